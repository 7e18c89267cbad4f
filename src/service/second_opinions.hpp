#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "control/choice/wishes.hpp"
#include "service/catalogue.hpp"
#include "service/port_probes.hpp"

namespace grapevine::service {

/// Decides which instances this host asks itself because their daemon is silent, and what their
/// answers mean. docs/internals/selection.md has the table.
class SecondOpinions {
public:
    /// A daemon that returns needs up to Health::kReconnectMax to notice the end of a program.
    static constexpr Duration kReturnPatience = std::chrono::seconds(15);
    /// The members return one by one, and the first must not get all requests.
    static constexpr Duration kIsolationEcho = std::chrono::seconds(5);

    struct Verdicts {
        std::map<PortProbes::Key, control::Opinion> opinions;
        std::map<PortProbes::Key, PortProbes::Target> targets;
    };

    /// Both outlive it.
    SecondOpinions(const Catalogue& catalogue, const PortProbes& probes)
        : catalogue_(catalogue), probes_(probes) {}

    /// For so long after its daemon fell silent an instance can be used.
    void set_reserve_time(Duration time) { reserve_time_ = time; }
    /// True if this host has begun or ceased to count as isolated.
    bool follow_isolation(Instant now);
    /// No daemon answers our pings. That is known seconds before the others count as dead, and all
    /// instances are asked meanwhile. True if it has changed.
    bool set_cut_off(bool is_cut_off) {
        return std::exchange(is_cut_off_, is_cut_off) != is_cut_off;
    }
    /// These daemons are either overloaded or dead. Their instances are asked, because a kernel
    /// accepts connections also when its processes wait. True if it has changed.
    bool set_overdue(const std::set<MemberId>& hosts) {
        return std::exchange(overdue_, hosts) != hosts;
    }
    /// `paths`: whether each watched host is silent for this one.
    [[nodiscard]] Verdicts judge(Instant now, const control::ServiceList& list,
                                 const std::map<MemberId, bool>& paths);

private:
    struct Case {
        const control::ServiceInstance& instance;
        MemberId host_id;
        const HostRecord& host;
        PortProbes::Key key;
        PortProbes::Findings findings;
        control::WhenSilent wish;
        bool fails_checks;

        [[nodiscard]] bool can_be_asked() const {
            return instance.port != 0 && wish <= control::WhenSilent::prefer;
        }
    };

    [[nodiscard]] bool is_unheard(MemberId id) const {
        return is_cut_off_ || overdue_.contains(id);
    }
    void judge_available(Instant now, const Case& one, bool is_path_silent,
                         Verdicts& verdicts) const;
    void judge_lost(Instant now, const Case& one, Verdicts& verdicts);
    [[nodiscard]] control::Opinion opinion_of_lost(Instant now, const Case& one) const;
    /// Another member lives at its addresses.
    [[nodiscard]] bool is_superseded(const HostRecord& host);

    const Catalogue& catalogue_;
    const PortProbes& probes_;
    Duration reserve_time_ = Catalogue::kRememberedMax;
    Instant isolated_until_ = Instant::min();
    bool is_isolated_ = false;
    bool is_cut_off_ = false;
    std::set<MemberId> overdue_;
    std::set<std::vector<Endpoint>> living_addresses_;
    std::uint64_t addresses_index_ = 0;  ///< Of the hosts, when that was made.
};

[[nodiscard]] MemberId host_of(const std::string& id);

}  // namespace grapevine::service
