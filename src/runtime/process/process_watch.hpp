#pragma once

#include <cstdint>
#include <string>

#include "base/error.hpp"
#include "runtime/handle.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// Names a process of this host also after a restart of ours: the system uses numbers again, but
/// not with the same start.
struct ProcessIdentity {
    std::int64_t pid = 0;
    /// In ticks since boot. 0: the system hides it from us (ProtectProc=invisible). Then a process
    /// with the same number counts as the same one.
    std::uint64_t started = 0;
    std::string boot;  ///< Of the machine.
    friend bool operator==(const ProcessIdentity&, const ProcessIdentity&) = default;
};

/// Of a process that runs now.
ProcessIdentity identify_process(std::int64_t pid);
/// Whether processes have other ids for that process than for us, as in a container. False if
/// /proc hides it.
[[nodiscard]] bool is_in_inner_pid_namespace(std::int64_t pid);

/// Learns within a millisecond when a process ends that is not our child (pidfd_open, Linux 5.3).
/// Without that call it checks every 100 ms. Then a process that /proc hides from us counts as
/// running until its parent has reaped it.
class ProcessWatch {
public:
    /// Refuses a process that does not run any more. Calls `on_end` once, from the loop.
    static Outcome<ProcessWatch> open(Loop& loop, const ProcessIdentity& process,
                                      Loop::Task on_end);

private:
    struct State;
    explicit ProcessWatch(Handle<State> state);
    Handle<State> state_;
};

}  // namespace grapevine::runtime
