#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "control/conditions.hpp"
#include "service/selector.hpp"

namespace grapevine::service {

/// Finds the TCP ports that this host cannot reach although their daemons answer and report them as
/// working, as behind a firewall. It probes the services that programs on this host read.
///
/// It only reports, and nothing that chooses instances reads it: a reader need not be a caller.
/// Instances whose daemon is in doubt are left to Probes.
///
/// Its times are counted in ticks, so a stall of this host is not taken for a long failure. A tick
/// begins at most kSlowProbesPerSecondMax probes, and handles at most kSlowInstancesPerTickMax
/// changed instances and as many that are due. It follows at most kChosenServicesMax services.
class SlowProbes {
public:
    enum class Reach : std::uint8_t {
        open,      ///< Its last probe was accepted, or it is not probed.
        unproven,  ///< It has not been tried, or has only begun to fail.
        blocked,   ///< It has failed for kBlockedAfter.
    };

    /// Both outlive it.
    SlowProbes(const Catalogue& catalogue, Selector& selector)
        : catalogue_(catalogue), selector_(selector) {}

    /// Switching it off forgets all that it has found.
    void set_enabled(bool is_enabled);
    /// A program reads this service, which is probed until then.
    void want(const std::string& name, Instant until);
    /// Once a second; further calls do nothing. Returns the probes that begin now. Each must get
    /// a call of `answered`.
    [[nodiscard]] std::vector<Probes::Ask> tick(Instant now);
    /// Without an answer, this host could not try it.
    void answered(const Probes::Ask& ask, std::optional<PortAnswer> answer);
    /// Also which of its ports have accepted.
    void forget(const std::string& name);

    [[nodiscard]] bool has_blocked(const std::string& name) const;
    [[nodiscard]] Reach reach_of(const control::ServiceRow& row) const;
    /// Its port has accepted a probe of this host, also under an earlier id.
    [[nodiscard]] bool has_accepted(const control::ServiceRow& row) const;
    /// One for each service with blocked ports, so that the reports of all hosts are one problem.
    void add_conditions(const std::string& overlay, std::vector<control::Condition>& found) const;
    [[nodiscard]] std::uint64_t begun() const { return last_number_; }

private:
    using Key = Probes::Key;
    using Tick = std::int64_t;
    using Queue = std::set<std::tuple<Tick, std::string, Key>>;

    struct Port {
        std::shared_ptr<const control::ServiceRow> row;
        Tick changed_at = 0;
        Tick due = 0;               ///< Or when the running probe began.
        std::uint64_t running = 0;  ///< The number of the probe. It is in no queue meanwhile.
        std::optional<Tick> failing_since{};
        bool is_open = false;  ///< See Reach.
        bool has_accepted = false;
    };
    struct Service {
        Instant until{};
        std::uint64_t index = 0;  ///< Of the last list that `ports` has completely.
        std::map<Key, Port> ports{};
        /// With their last answer; without one if their own host reports the cause.
        std::map<Key, std::optional<PortAnswer>> blocked{};
        /// Addresses of former instances that had accepted; at most kFormerPortsMax.
        std::deque<std::string> former{};
    };

    void follow_list(const std::string& name, Service& service, std::size_t& room);
    void take_row(Service& service, const std::shared_ptr<const control::ServiceRow>& row);
    void remove(Service& service, const Key& key);
    void unplan(const Port& port);
    void plan(Port& port, Tick due);
    void plan_next(Port& port, Duration pause);
    void visit_first(Instant now, Queue& queue, std::vector<Probes::Ask>& starting);
    [[nodiscard]] const Port* port_of(const control::ServiceRow& row) const;

    const Catalogue& catalogue_;
    Selector& selector_;
    bool is_enabled_ = true;
    std::map<std::string, Service> services_;
    /// Two queues, so that a failure is confirmed quickly among thousands of ports that are due.
    Queue failing_;
    Queue others_;
    Tick tick_ = 0;
    Instant next_tick_at_{};
    std::uint64_t last_number_ = 0;
};

}  // namespace grapevine::service
