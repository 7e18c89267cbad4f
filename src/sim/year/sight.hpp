#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/year/fleet.hpp"

namespace grapevine::sim::year {

/// What the host of a caller can have found out about the servers, whatever its daemon has made
/// of it. It follows from the faults alone, apart from the lists that the callers there have got.
class Sight {
public:
    /// A host that hears a daemon again has its instances by then, also one that was flapping.
    static constexpr Duration kListedAllowance = std::chrono::seconds(45);

    Sight(Fleet& fleet, HostIndex self)
        : fleet_(fleet), self_(self), servers_(fleet.world().size()) {}

    /// Before the requests of each step. `is_informed`: the daemon of this host answers lookups.
    void step(bool is_informed);
    /// A lookup on this host has given the program.
    void note_listed(HostIndex server, const Program& program);

    /// The daemon of the server runs, and its gossip with this host passes.
    [[nodiscard]] bool hears(HostIndex server) const { return servers_[server].is_heard; }
    /// The same for so long that the daemon must have missed a program that has not registered
    /// again.
    [[nodiscard]] bool has_long_heard(HostIndex server) const;
    /// The end of the time in which requests to this program may fail, or go astray.
    [[nodiscard]] Moment excused_until(HostIndex server, const Program& program) const;
    /// The program has been listed here since its last start, fault or drain, or it should be.
    /// `anywhere`: when any host first listed it.
    [[nodiscard]] bool has_listed(HostIndex server, const Program& program, Moment anywhere) const;
    /// Its daemon has reported it working since it last ended or was out of reach: while the two
    /// daemons heard each other, it was first listed here, or the time for that news has passed.
    [[nodiscard]] bool is_reported(const Program& program) const {
        return processes_.at(&program).is_reported;
    }
    /// The daemon of this host had the time to see that the program's port was closed or silent.
    [[nodiscard]] bool has_seen_end(const Program& program) const;
    /// The same for its whole machine, while this host heard another one and so was not cut off.
    [[nodiscard]] bool has_seen_machine_go(const Program& program) const;

private:
    struct Server {
        bool is_reached = false;
        bool is_heard = false;
        bool is_on = false;
        std::uint32_t daemon_starts = 0;
        bool was_unreachable = false;
        Moment path_changed_at{};  ///< Or when the daemon of an unreachable machine returned.
        Moment heard_changed_at{};
    };
    struct Process {
        std::int64_t pid = 0;
        Moment listed_at = kEndOfTime;
        bool is_reported = false;
        Duration heard_working{};    ///< For how long without a gap.
        Duration watched_end{};      ///< For how long without a gap, while its port was free.
        Duration watched_absence{};  ///< The same while its address was.
    };

    void follow(HostIndex server);

    Fleet& fleet_;
    HostIndex self_;
    std::vector<Server> servers_;
    std::map<const Program*, Process> processes_;
    std::uint32_t memory_losses_ = 0;
};

}  // namespace grapevine::sim::year
