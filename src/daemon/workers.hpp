#pragma once

#include <atomic>
#include <cassert>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "runtime/clock.hpp"
#include "runtime/loop.hpp"
#include "runtime/threads.hpp"
#include "runtime/turn_meter.hpp"

namespace grapevine::daemon {

/// The threads of the overlays, each with a loop. Overlays are distributed in turn and share
/// nothing. The destructor ends the threads, and waits for their current tasks.
class Workers {
public:
    /// `count` is at least 1. All loops share `clock`, so their Instants can be compared.
    Workers(std::size_t count, const runtime::SteadyClock& clock) {
        for (std::size_t index = 0; index < count; ++index) loops_.emplace_back(clock);
        for (runtime::Loop& loop : loops_) {
            threads_.push_back(runtime::start_needed_thread([this, &loop] { loop.run(meter_); }));
        }
    }
    ~Workers() {
        for (runtime::Loop& loop : loops_) loop.stop();
    }
    Workers(const Workers&) = delete;
    Workers& operator=(const Workers&) = delete;

    [[nodiscard]] runtime::Loop& next() { return loops_[next_++ % loops_.size()]; }
    /// For overlays that must share a thread.
    [[nodiscard]] runtime::Loop& first() { return loops_.front(); }
    /// Calls `then` on `home` when each thread has run a task, so not while one of them hangs.
    /// `home` must outlive the workers.
    void when_all_respond(runtime::Loop& home, const std::function<void()>& then) {
        const auto missing = std::make_shared<std::atomic<std::size_t>>(loops_.size());
        for (runtime::Loop& loop : loops_) {
            loop.post([missing, &home, then] {
                if (--*missing == 0) home.post(then);
            });
        }
    }
    [[nodiscard]] const runtime::TurnMeter& meter() const { return meter_; }

private:
    runtime::TurnMeter meter_;
    std::deque<runtime::Loop> loops_;
    std::vector<std::jthread> threads_;
    std::size_t next_ = 0;
};

/// Posts tasks to the threads of overlays from a thread that can outlive them, such as the store's.
class WayBack {
public:
    void post(runtime::Loop& loop, runtime::Loop::Task task) {
        const std::scoped_lock lock(mutex_);
        if (!is_closed_) loop.post(std::move(task));
    }
    /// From now on tasks are dropped. Before the loops end.
    void close() {
        const std::scoped_lock lock(mutex_);
        is_closed_ = true;
    }

private:
    std::mutex mutex_;
    bool is_closed_ = false;
};

/// A thread for work that may take long, such as statements and the disk: its tasks run one after
/// the other, and hold up neither an overlay nor the API. The destructor waits for the current task
/// and drops the others. Callers must limit how many tasks wait.
class SlowThread {
public:
    explicit SlowThread(const runtime::SteadyClock& clock) : loop_(clock) {}
    ~SlowThread() { end(); }
    SlowThread(const SlowThread&) = delete;
    SlowThread& operator=(const SlowThread&) = delete;

    /// To be called before `post`. Refuses if this host has no room for a thread.
    Outcome<void> start() {
        if (!thread_.joinable()) {
            thread_ = GV_TRY(runtime::start_thread([this] { loop_.run(); }));
        }
        return {};
    }
    void post(runtime::Loop::Task task) {
        assert(thread_.joinable() && "a thread that was not started");
        loop_.post(std::move(task));
    }
    /// Ends the thread before its loop, for owners of what runs on that loop.
    void end() {
        loop_.stop();
        if (thread_.joinable()) thread_.join();
    }
    [[nodiscard]] Instant now() const { return loop_.now(); }
    /// For the tasks: what they begin here ends with the thread.
    [[nodiscard]] runtime::Loop& loop() { return loop_; }

private:
    runtime::Loop loop_;
    std::jthread thread_;
};

}  // namespace grapevine::daemon
