#pragma once

#include <condition_variable>
#include <cstddef>
#include <list>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/error.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::runtime {

/// Reaps programs after SIGKILL, so that no loop waits for them: on a dead mount, a process does
/// not end until the mount answers. Meanwhile it refuses further copies, which would hang too.
///
/// A program counts until its whole process group has ended, because what hangs is usually a child
/// of a shell. Any thread may call. Its own thread starts with the first program that it keeps.
class KilledPrograms {
public:
    /// The one that all runs share, with kKilledProgramsMax. It is never destroyed.
    static KilledPrograms& of_process();

    explicit KilledPrograms(std::size_t count_max) : count_max_(count_max) {}
    ~KilledPrograms();

    /// `child` has a group of its own, which the caller has killed.
    void keep(std::vector<std::string> arguments, ChildProcess child);
    /// Refuses while a program with these arguments is kept, or `count_max` of any kind. That also
    /// holds for a moment after an ordinary kill, so ask again before you report it.
    Outcome<void> check_start(const std::vector<std::string>& arguments);

private:
    struct Program {
        std::vector<std::string> arguments;
        ChildProcess child;
        pid_t survivor = 0;  ///< The member of its group that was last seen alive.

        bool has_ended();
    };

    void reap_ended();
    void serve();

    std::size_t count_max_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::list<Program> programs_;
    bool is_ending_ = false;
    std::jthread thread_;  ///< The last, so that it is joined first.
};

}  // namespace grapevine::runtime
