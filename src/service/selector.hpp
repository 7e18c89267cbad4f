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
#include "service/zone_order.hpp"

namespace grapevine::service {

/// Whether a host answers this one; see protocol::PathWatch.
struct PathVerdict {
    MemberId host;
    bool is_silent = false;
    std::optional<Duration> round_trip{};
};

/// Keeps the control::Outlook of each service that is read on this host, and has the paths to the
/// hosts of these services watched. A service counts as read for kInterest after the last time. One
/// whose instances are all on one host leaves nothing to choose, and costs no pings.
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
    using Action = std::variant<WatchPaths, Shift>;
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
    /// Dead hosts that an operator has dismissed, or that were installed again.
    void set_retired_hosts(std::set<std::string> ids);
    /// The service is read now. Call it before you read its index, which may rise.
    [[nodiscard]] std::shared_ptr<const control::Outlook> read(Instant now,
                                                               const std::string& name);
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
    [[nodiscard]] std::uint64_t failovers_begun() const { return failovers_begun_; }
    [[nodiscard]] std::size_t silent_hosts() const;

private:
    struct Interest {
        Instant until{};
        std::uint64_t index = 0;  ///< Of the list that `outlook` was made for.
        std::shared_ptr<const control::Outlook> outlook{};
        /// Until when an instance recovers; kNever while it is broken or in doubt.
        std::map<control::Outlook::Key, Instant> troubles{};
        Instant calm_at = kNever;  ///< The earliest of these.
        std::vector<MemberId> hosts{};
        std::optional<Failover> failover{};
        bool is_unmatched = false;
    };

    [[nodiscard]] control::Policy policy_of(const control::ServiceRows& rows) const;
    [[nodiscard]] std::optional<control::Doubt> doubt_of(MemberId id,
                                                         const control::ServiceInstance& one) const;
    [[nodiscard]] control::Outlook look(Instant now, const control::ServiceList& list,
                                        Interest& interest) const;
    void refresh(Instant now, const std::string& name, Interest& interest);
    void follow_failover(Instant now, const std::string& name, Interest& interest,
                         std::string reason);

    Catalogue& catalogue_;
    std::string zone_label_;
    control::Policy policy_;
    std::map<MemberId, bool> is_silent_;
    std::set<std::string> retired_hosts_;
    ZoneOrder zone_order_;
    std::map<std::string, Interest, std::less<>> interests_;  ///< At most kChosenServicesMax.
    std::vector<MemberId> watched_;
    bool are_all_old_ = false;    ///< Something has changed that all outlooks depend on.
    bool are_hosts_old_ = false;  ///< `Interest::hosts` has changed.
    bool has_news_ = false;
    std::uint64_t looked_index_ = 0;
    Instant look_at_ = kNever;
    std::uint64_t failovers_begun_ = 0;
    Outbox<Action> outbox_;
};

}  // namespace grapevine::service
