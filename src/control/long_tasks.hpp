#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "base/error.hpp"
#include "base/lifetime.hpp"

namespace grapevine::control {

inline Refusal overlay_ended() {
    return {Refusal::Code::unavailable, "the overlay ended before the request was complete",
            "ask again when it is running", "overlay"};
}

/// Runs requests that are too large for one turn of a thread, a step at a time. Datagrams, timers
/// and other requests are served between two steps. The first `side_by_side` take turns; the others
/// wait, so that their partial answers take no memory. Lives on one thread.
class LongTasks {
public:
    enum class Progress : std::uint8_t { more, done };
    /// Works for a fraction of a millisecond. A refusal ends the task.
    using Step = std::move_only_function<Outcome<Progress>()>;
    using Done = std::move_only_function<void(Outcome<void>)>;

    /// Runs a function in a later turn.
    using Defer = std::function<void(std::function<void()>)>;

    LongTasks(Defer defer, std::size_t side_by_side)
        : defer_(std::move(defer)), side_by_side_(side_by_side) {}
    /// Refuses the tasks that are left.
    ~LongTasks() {
        lifetime_.end();
        for (Task& task : tasks_) task.done(std::unexpected(overlay_ended()));
    }
    LongTasks(const LongTasks&) = delete;
    LongTasks& operator=(const LongTasks&) = delete;

    /// Takes the first step within this call. Calls `done` once.
    void run(Step step, Done done) { advance({std::move(step), std::move(done)}, tasks_.size()); }
    /// Like `run`, but even the first step waits for its turn. This is for work that hundreds of
    /// callers can begin in one turn.
    void queue(Step step, Done done) {
        tasks_.push_back({std::move(step), std::move(done)});
        post();
    }
    /// Those taken so far, of all tasks.
    [[nodiscard]] std::uint64_t steps() const { return steps_; }

private:
    struct Task {
        Step step;
        Done done;
    };

    void advance(Task task, std::size_t next_place) {
        ++steps_;
        const auto progress = task.step();
        if (!progress) {
            task.done(std::unexpected(progress.error()));
        } else if (*progress == Progress::done) {
            task.done({});
        } else {
            tasks_.insert(tasks_.begin() + static_cast<std::ptrdiff_t>(next_place),
                          std::move(task));
        }
        post();
    }

    void post() {
        if (tasks_.empty() || std::exchange(is_posted_, true)) return;
        defer_(lifetime_.guard([this] { advance_first(); }));
    }

    void advance_first() {
        is_posted_ = false;
        Task task = std::move(tasks_.front());
        tasks_.pop_front();
        advance(std::move(task), std::min(tasks_.size(), side_by_side_ - 1));
    }

    Defer defer_;
    std::size_t side_by_side_;
    std::uint64_t steps_ = 0;
    std::deque<Task> tasks_;
    bool is_posted_ = false;
    Lifetime lifetime_;
};

}  // namespace grapevine::control
