#pragma once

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
#include "service/second_opinions.hpp"
#include "service/zone_order.hpp"

namespace grapevine::service {

/// Whether a host answers this one; see protocol::PathWatch.
struct PathVerdict {
    MemberId host;
    bool is_silent = false;
    std::optional<Duration> round_trip{};
    bool is_stale = false;
    bool is_overdue = false;
};

/// Keeps the control::Outlook of each service that is read on this host, and has the paths to the
/// hosts of these services watched. A service counts as read for kInterest after the last time. One
/// whose instances are all on one host leaves nothing to choose, and costs no pings. The instances
/// of silent daemons are asked themselves (SecondOpinions).
///
/// When an outlook changes, the service gets a new index in the catalogue, so its readers are woken
/// as by any other change. A machine (protocol/machine.hpp), without randomness.
class Selector {
public:
    static constexpr Duration kInterest = std::chrono::minutes(1);
    /// An instance that was broken or in doubt must work for this long to end a failover.
    static constexpr Duration kCalm = std::chrono::seconds(10);
    /// While nobody asks, changes of the catalogue are looked at together.
    static constexpr Duration kLookPause = std::chrono::milliseconds(100);
    /// A deploy that changes the policy of a service has this time to reach all instances.
    static constexpr Duration kDisputePatience = std::chrono::minutes(10);
    /// A reserve that is used for a shorter time is not reported.
    static constexpr Duration kReservePatience = std::chrono::seconds(3);

    /// Watch these hosts, and no others. Pass the verdicts to `take_verdicts`.
    struct WatchPaths {
        std::vector<MemberId> hosts;
    };
    /// Requests for a service have begun or ceased to go beyond its first tier.
    struct Shift {
        std::string service;
        bool is_failover = false;
        std::string reason;
    };
    using Action = std::variant<WatchPaths, Shift, PortProbes::Connect>;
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
    void take_verdicts(Instant now, const std::vector<PathVerdict>& verdicts);
    void set_reserve_time(Duration time) { opinions_.set_reserve_time(time); }
    /// See PortProbes::answered.
    void take_answer(Instant now, const PortProbes::Connect& connect,
                     std::optional<PortAnswer> answer);
    /// Hosts that are not missed. `dismissed`: those of them that will not return (HostTable).
    void set_retired_hosts(std::set<std::string> ids, std::set<MemberId> dismissed = {});
    /// The service is read now. Call it before you read its index, which may rise.
    [[nodiscard]] std::shared_ptr<const control::Outlook> read(Instant now, const std::string& name,
                                                               Duration time = kInterest);
    /// `read` has found something, so `advance` is due. Cheaper than `deadline`.
    [[nodiscard]] bool has_news() const { return has_news_; }
    /// The services that count as read.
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
    [[nodiscard]] std::uint64_t probes_begun() const { return probes_.begun(); }
    [[nodiscard]] std::uint64_t failovers_begun() const { return failovers_begun_; }
    [[nodiscard]] std::size_t silent_hosts() const;

private:
    struct Interest {
        Instant until{};
        std::uint64_t index = 0;  ///< Of the list that `outlook` was made for.
        std::shared_ptr<const control::Outlook> outlook{};
        /// Until when an instance recovers; kNever while it is broken or in doubt.
        std::map<control::Outlook::Key, Instant> troubles{};
        Instant renew_at = kNever;  ///< When the outlook may change without a change of the list.
        /// Suspicions make a new list with the same index.
        std::weak_ptr<const control::ServiceList> list{};
        std::set<MemberId> reserve_hosts{};  ///< Their daemons are silent, and they get requests.
        Instant reserve_since = kNever;
        std::vector<MemberId> hosts{};
        std::optional<Failover> failover{};
        bool is_unmatched = false;
    };

    [[nodiscard]] control::Policy policy_of(const control::ServiceRows& rows,
                                            const control::Outlook& outlook) const;
    [[nodiscard]] std::optional<control::Doubt> doubt_of(MemberId id,
                                                         const control::ServiceInstance& one) const;
    [[nodiscard]] control::Outlook look(Instant now, const control::ServiceList& list,
                                        std::map<PortProbes::Key, control::Opinion> opinions,
                                        Interest& interest) const;
    [[nodiscard]] std::set<control::Outlook::Key> made_up_for(
        const control::ServiceRows& rows) const;
    void refresh(Instant now, const std::string& name, Interest& interest);
    void follow_reserve(Instant now, Interest& interest, const control::Choice& choice);
    void follow_hosts();
    void follow_failover(Instant now, const std::string& name, Interest& interest,
                         std::string reason);

    Catalogue& catalogue_;
    PortProbes probes_;
    SecondOpinions opinions_{catalogue_, probes_};
    std::string zone_label_;
    control::Policy policy_;
    std::map<MemberId, bool> is_silent_;
    std::set<std::string> retired_hosts_;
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
