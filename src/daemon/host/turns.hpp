#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace grapevine::daemon {

/// Runs the tasks of each name one after the other, in order. One thread.
class Turns {
public:
    /// Ends a task. Called once, within the task or later; then the next one runs.
    using Done = std::function<void()>;
    using Task = std::function<void(Done)>;

    /// Tasks of one name that run or wait.
    static constexpr std::size_t kMax = 64;

    /// False: too many wait, and nothing has happened.
    [[nodiscard]] bool run(const std::string& name, Task task) {
        std::deque<Task>& tasks = tasks_[name];
        if (tasks.size() == kMax) return false;
        tasks.push_back(std::move(task));
        if (tasks.size() == 1) begin(name);
        return true;
    }

private:
    void begin(const std::string& name) {
        // It may end at once, and with it the queue that holds it.
        const Task task = tasks_.at(name).front();
        task([this, name] {
            std::deque<Task>& tasks = tasks_.at(name);
            tasks.pop_front();
            if (tasks.empty()) {
                tasks_.erase(name);
            } else {
                begin(name);
            }
        });
    }

    std::map<std::string, std::deque<Task>> tasks_;
};

/// Lets several tasks continue when all of them have reached this point. One thread.
class Barrier {
public:
    explicit Barrier(std::size_t expected) : missing_(expected) {}

    void arrive(std::function<void()> go_on) {
        waiting_.push_back(std::move(go_on));
        if (--missing_ > 0) return;
        for (const auto& each : std::exchange(waiting_, {})) each();
    }

private:
    std::size_t missing_;
    std::deque<std::function<void()>> waiting_;
};

}  // namespace grapevine::daemon
