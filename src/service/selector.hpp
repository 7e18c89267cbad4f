#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "control/choice/choice.hpp"
#include "service/catalogue.hpp"
#include "service/offer/evidence_collector.hpp"
#include "service/zone_order.hpp"

namespace grapevine::service {

/// Keeps the control::Outlook of each service that is read on this host, and has the paths to the
/// hosts of these services watched. A service counts as read for kReadLife after the last time. The
/// instances of silent daemons are asked themselves (Probes). The same is done for a service that
/// is only *inspected*, to judge whether it works; that causes no failover and uses no reserve.
///
///     catalogue, paths, probes -> EvidenceCollector -> Outlook -> rank_of -> Choice
///
/// When an outlook changes, the service gets a new index in the catalogue, so its readers are woken
/// as by any other change. A machine (protocol/machine.hpp), without randomness.
class Selector {
public:
    /// A deploy that changes the policy of a service has this time to reach all instances.
    static constexpr Duration kDisputePatience = std::chrono::minutes(10);
    /// A reserve that is used for a shorter time is not reported.
    static constexpr Duration kReservePatience = std::chrono::seconds(3);
    /// One call of `advance` begins no further service after so many instances: a millisecond.
    static constexpr std::size_t kRefreshedRowsMax = 200;

    /// Watch these hosts, and no others. Pass the verdicts to `take_paths`.
    struct WatchPaths {
        std::vector<MemberId> hosts;
    };
    /// Requests for a service have begun or ceased to go beyond its first tier.
    struct Shift {
        std::string service;
        bool is_failover = false;
        std::string reason;
    };
    using Action = std::variant<WatchPaths, Shift, Probes::Ask>;
    struct Failover {
        std::string service;
        std::string reason;
        Instant since{};
    };

    /// `catalogue` outlives it.
    explicit Selector(Catalogue& catalogue) : catalogue_(catalogue) {}

    /// The overlay runs (again), and watches nothing.
    void start();
    void configure(const std::string& zone_label, const control::Policy& policy);
    void take_paths(Instant now, const PathReport& report);
    void set_reserve_time(Duration time);
    void take_answer(Instant now, const Probes::Ask& ask, PortAnswer answer);
    void take_answer(Instant now, const Probes::Ask& ask, CheckAnswer answer);
    void not_tried(const Probes::Ask& ask) { probes_.not_tried(ask); }
    /// See Probes::has_spare.
    [[nodiscard]] bool has_spare_probe(Instant now) const { return probes_.has_spare(now); }
    void spend_probe(Instant now) { probes_.spend(now); }
    /// The service is read now. Call it before you read its index, which may rise.
    [[nodiscard]] std::shared_ptr<const control::Outlook> read(Instant now,
                                                               const std::string& name);
    /// Inspected services take at most half of the room, so that they cannot displace those read.
    void inspect(Instant now, const std::string& name);
    [[nodiscard]] bool has(const std::string& name) const { return interests_.contains(name); }
    /// Null unless the service is read or inspected. It has the present index then.
    [[nodiscard]] std::shared_ptr<const control::Outlook> outlook_of(Instant now,
                                                                     const std::string& name);
    /// `read` has found something, so `advance` is due. Cheaper than `deadline`.
    [[nodiscard]] bool has_news() const { return has_news_; }
    /// The services that count as read or inspected.
    [[nodiscard]] std::vector<std::string> names() const;

    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }

    [[nodiscard]] const std::string& zone_label() const { return zone_label_; }
    /// By service.
    [[nodiscard]] std::vector<Failover> failovers() const;
    /// The services that have instances, but none in any tier of their policy; with that policy.
    [[nodiscard]] std::vector<std::pair<std::string, control::Policy>> unmatched() const;
    struct Dispute {
        std::string own_policy;
        std::string other_policy;
        std::string other_host;
    };
    /// By service: an instance of this host names a policy, and another one wants a different one.
    /// Both are available, and were registered at least kDisputePatience ago.
    [[nodiscard]] std::map<std::string, Dispute> disputes(Instant now) const;
    /// The services whose requests have gone to instances of silent daemons for kReservePatience.
    [[nodiscard]] std::vector<std::string> reserves_in_use(Instant now) const;
    /// The instances of silent daemons that are known to work; see control::is_proven.
    [[nodiscard]] std::set<Probes::Key> proven() const;
    /// The instances of silent daemons whose ports have never stopped accepting connections.
    [[nodiscard]] std::set<Probes::Key> still_open() const;
    /// Whether no member answers this host, which has lost two or more by that.
    [[nodiscard]] bool is_cut_off() const { return collector_.is_cut_off(); }
    [[nodiscard]] std::uint64_t probes_begun() const { return probes_.begun(); }
    [[nodiscard]] std::uint64_t failovers_begun() const { return failovers_begun_; }
    [[nodiscard]] std::size_t silent_hosts() const { return collector_.silent_paths(); }
    [[nodiscard]] bool is_probing(const std::string& name) const {
        return probes_.has_targets(name);
    }
    /// See EvidenceCollector::Collected.
    [[nodiscard]] std::set<MemberId> misaddressed() const;
    void check_invariants() const;

private:
    struct Interest {
        Instant until{};
        Instant read_until{};     ///< After that it is only inspected.
        bool is_read = false;     ///< When `outlook` was made.
        std::uint64_t index = 0;  ///< Of the list that `outlook` was made for.
        std::shared_ptr<const control::Outlook> outlook{};
        /// Until when an instance recovers; kNever while it is broken or in doubt.
        std::map<control::Outlook::Key, Instant> troubles{};
        Instant renew_at = kNever;  ///< When the outlook may change without a change of the list.
        Instant rest_until{};       ///< Before this, only a reader of a new list causes a refresh.
        /// Suspicions make a new list with the same index.
        std::weak_ptr<const control::ServiceList> list{};
        std::set<MemberId> reserve_hosts{};  ///< Their daemons are silent, and they get requests.
        Instant reserve_since = kNever;
        std::vector<MemberId> hosts{};
        std::set<MemberId> misaddressed{};
        std::vector<Probes::Key> proven{};
        std::optional<Failover> failover{};
        bool is_unmatched = false;

        void renew_from(Instant at) { renew_at = std::min(renew_at, std::max(at, rest_until)); }
    };

    [[nodiscard]] control::Policy policy_of(const control::ServiceRows& rows,
                                            const control::Outlook& outlook) const;
    [[nodiscard]] control::Outlook look(Instant now, const control::ServiceList& list,
                                        std::map<Probes::Key, control::Evidence> evidence,
                                        Interest& interest) const;
    [[nodiscard]] std::set<control::Outlook::Key> made_up_for(
        const control::ServiceRows& rows) const;
    [[nodiscard]] bool is_missed(const control::ServiceRow& broken) const;
    void refresh_if_old(Instant now, const std::string& name, Interest& interest);
    void refresh_soon(Instant now, const std::string& name);
    void refresh(Instant now, const std::string& name, Interest& interest);
    void follow_reserve(Instant now, Interest& interest, const control::Choice& choice);
    void follow_hosts();
    void follow_failover(Instant now, const std::string& name, Interest& interest,
                         std::string reason);

    Catalogue& catalogue_;
    Probes probes_;
    EvidenceCollector collector_{catalogue_, probes_};
    std::string zone_label_;
    control::Policy policy_;
    ZoneOrder zone_order_;
    std::map<std::string, Interest, std::less<>> interests_;  ///< At most kChosenServicesMax.
    std::vector<MemberId> watched_;
    std::set<MemberId> reserve_hosts_;
    bool are_all_old_ = false;    ///< Something has changed that all outlooks depend on.
    bool are_hosts_old_ = false;  ///< The hosts of an interest have changed.
    bool has_news_ = false;
    std::uint64_t looked_index_ = 0;
    Instant look_at_ = kNever;
    std::uint64_t failovers_begun_ = 0;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
