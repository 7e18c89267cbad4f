#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/choice/choice.hpp"
#include "service/offer/times.hpp"

namespace grapevine::service {

enum class PortAnswer : std::uint8_t { accepts, refuses, silent };
/// `forbidden`: the server answers that path only to some callers, such as its own host.
enum class CheckAnswer : std::uint8_t { passes, fails, not_found, forbidden };

/// Decides when this host asks the instances of silent daemons, and remembers their answers. It
/// judges nothing; control::rank_of does.
///
/// The port of each target is probed again and again. While it accepts, the instance's published
/// check runs too, more seldom. Any other answer of the port voids the result of the check, because
/// the next program to listen there may be another one.
///
///     port     accepts  accepts  accepts  refuses  accepts  accepts
///     check         passes                 (void)        fails
///
/// At most kPortProbesPerSecondMax of both kinds begin in any second, the longest overdue first.
class Probes {
public:
    using Key = control::Outlook::Key;

    struct Target {
        std::string address;
        std::uint64_t port = 0;
        Duration pause = kProbePause;  ///< After an accepted or refused probe; kNoMore for none.
        bool is_of_host = true;  ///< Its silence says something about the machine of its host.
        bool is_tcp = false;     ///< Its host has said so.
        bool has_break = false;  ///< From before this target was wanted.
        std::optional<control::ServiceCheck> check{};
        Instant check_from{};
        Duration check_delay{};  ///< After the port has begun to accept. It differs among readers.
        Duration check_pause{};
        Instant unheard_at{};  ///< The last time at which its daemon did not answer this host.
    };
    static constexpr Duration kNoMore = Duration::max();

    struct Findings {
        bool is_asked = false;
        std::optional<PortAnswer> port{};
        std::uint32_t silences = 0;  ///< In a row, counted up to 2.
        bool is_tcp = false;         ///< It has accepted, or its host has said so.
        bool has_refused = false;
        bool has_break = false;  ///< It has refused, or was silent twice.
        std::optional<CheckAnswer> check{};
        Instant unheard_at{};  ///< The latest of its targets.
    };
    /// Run `check`. Without one, probe the port within kProbeTimeout. Pass the result to
    /// `answered`.
    struct Ask {
        std::string service;
        Key key;
        std::uint64_t number = 0;
        std::string address;
        std::uint64_t port = 0;
        std::optional<control::ServiceCheck> check{};
    };
    /// What all ports of one host that are probed say about its machine.
    struct Machine {
        bool is_silent = false;  ///< Each of them, twice.
        bool has_tcp = false;
        Duration silent_for{};  ///< The shortest time, without that in which this host was cut off.
    };

    /// Replaces the targets of this service, and keeps what it knows of those that stay.
    void want(Instant now, const std::string& service, const std::map<Key, Target>& targets);
    void set_cut_off(bool is_cut_off) { is_cut_off_ = is_cut_off; }
    void answered(Instant now, const Ask& ask, PortAnswer answer);
    void answered(const Ask& ask, CheckAnswer answer);
    /// This host could not try it, which says nothing about the instance.
    void not_tried(const Ask& ask);
    /// Returns the probes that begin now.
    [[nodiscard]] std::vector<Ask> advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    /// SlowProbes shares the limit of a second, and gets only what these probes leave.
    [[nodiscard]] bool has_spare(Instant now) const;
    void spend(Instant now);

    [[nodiscard]] bool has_targets(const std::string& service) const {
        return services_.contains(service);
    }
    [[nodiscard]] bool has_targets(const std::string& service, MemberId host) const {
        const auto found = services_.find(service);
        return found != services_.end() && control::has_host(found->second, host);
    }
    [[nodiscard]] Findings findings(const std::string& service, const Key& key) const;
    [[nodiscard]] Machine machine_of(MemberId host_id) const;
    /// The ids of the hosts that are probed, if the last probe of each port got no answer.
    [[nodiscard]] std::set<MemberId> hosts_if_all_are_silent() const;
    [[nodiscard]] std::uint64_t begun() const { return last_number_; }
    void check_invariants() const;

private:
    struct Schedule {
        Instant due = kNever;
        Instant began{};
        std::uint64_t running = 0;  ///< The number of the probe. It is not due meanwhile.
    };
    struct Watched {
        Target target;
        Findings findings{};
        Schedule of_port{};
        Schedule of_check{};
        Instant answered_at{};
        Duration silent_for{};
    };

    /// Ends the probe, and plans the next one. Null if it is no longer wanted.
    Watched* end_probe(const Ask& ask);
    void plan(Schedule& schedule, Instant due);

    std::map<std::string, std::map<Key, Watched>> services_;
    std::deque<Instant> recent_;  ///< When the last kPortProbesPerSecondMax began.
    Instant due_ = kNever;        ///< Not later than that of any probe.
    std::uint64_t last_number_ = 0;
    bool is_cut_off_ = false;
};

}  // namespace grapevine::service
