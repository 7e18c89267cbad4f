#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/choice/rank.hpp"
#include "service/catalogue.hpp"
#include "service/offer/path_report.hpp"
#include "service/offer/probes.hpp"

namespace grapevine::service {

/// Gathers what this host knows about each instance whose daemon does not plainly answer: from the
/// agreed lists, the paths to its host, and probes of the instance itself. It also decides what to
/// probe. It ranks nothing; control::rank_of does.
///
/// What the probes show must outlast the reading of a service, and this daemon. So it notes two
/// facts in the catalogue, which stores them and erases them when the silent daemon returns: the
/// breaks of instances, and that a machine is off.
///
/// This host is *cut off* while no member answers, and two or more were there at the last answer.
/// Then the fault is more likely its own. It is the only such test in the choice of instances.
class EvidenceCollector {
public:
    struct Collected {
        /// Where that differs from control::evidence_in.
        std::map<Probes::Key, control::Evidence> evidence{};
        std::map<Probes::Key, Probes::Target> targets{};
        Instant valid_until = kNever;  ///< Without a further input.
        /// The hosts that are behind a NAT, and whose announced address does not answer.
        std::set<MemberId> misaddressed{};
    };

    /// Both outlive it.
    EvidenceCollector(Catalogue& catalogue, Probes& probes)
        : catalogue_(catalogue), probes_(probes) {}

    // -- Each of these returns true if the evidence of any service may have changed --
    /// For so long after its daemon fell silent an instance can be used. With 0 nothing is probed.
    bool set_reserve_time(Duration time) { return std::exchange(reserve_time_, time) != time; }
    bool take_paths(Instant now, const PathReport& report);
    /// Call it after changes of the members too.
    bool follow_cut_off();

    /// After Probes::answered.
    void follow_port(Instant now, MemberId host, PortAnswer answer);
    [[nodiscard]] Collected collect(Instant now, const control::ServiceList& list);

    [[nodiscard]] bool is_cut_off() const { return is_cut_off_; }
    [[nodiscard]] std::size_t silent_paths() const;

private:
    enum class Path : std::uint8_t { answers, overdue, silent };
    /// One row of a list, with its records.
    struct Subject {
        const control::ServiceRow& row;
        Probes::Key key;
        MemberId host_id;
        const HostRecord& host;
        const InstanceRecord& instance;
        Probes::Findings findings;
    };

    [[nodiscard]] control::Evidence::Daemon daemon_of(const control::ServiceRow& row,
                                                      MemberId id) const;
    /// From when it is out whatever it answers.
    [[nodiscard]] Instant gone_at(const Subject& one) const;
    void collect_heard(Instant now, const Subject& one, Collected& collected);
    void collect_unheard(Instant now, const Subject& one, control::Evidence::Daemon daemon,
                         Collected& collected);
    void add_probes(const Subject& one, control::Evidence& evidence, Collected& collected);
    void space_probes(const std::string& service, Collected& collected) const;

    Catalogue& catalogue_;
    Probes& probes_;
    Duration reserve_time_ = Catalogue::kRememberedMax;
    std::map<MemberId, Path> paths_;  ///< Of the watched hosts.
    bool has_troubled_path_ = false;  ///< Saves a large service one search for each instance.
    /// Their ports were silent, and they have not answered this host since. Other members may say
    /// that one of them has returned while the link from here is still broken.
    std::set<MemberId> unreached_;
    std::vector<MemberId> translated_;
    std::optional<Instant> last_answer_;  ///< Of any member, while none answers.
    bool is_cut_off_ = false;
};

}  // namespace grapevine::service
