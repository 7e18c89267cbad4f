#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/conditions.hpp"
#include "control/groups.hpp"
#include "overlay/overlay.hpp"

// What users see of the groups of workers.
namespace grapevine::overlay {

[[nodiscard]] control::GroupView view_of_group(const protocol::Node& node, Instant now,
                                               wire::GroupId id);
/// By name and topic.
[[nodiscard]] std::vector<control::GroupView> group_views(const protocol::Node& node, Instant now);

/// Finds the conditions of groups. Each host reports them, so that a page outlasts the restart of
/// any one. Their texts have no changing figures, because each change is sent to all members.
class GroupWatch {
public:
    /// Longer than a deploy that stops all workers at once.
    static constexpr Duration kWorkersAwayMax = std::chrono::minutes(2);
    static constexpr Duration kSlowJobTime = std::chrono::hours(1);
    static constexpr Duration kOverdueTime = std::chrono::seconds(30);
    /// Without a success, failures are a warning after this time, and so many page after the next.
    static constexpr Duration kFailingWarningTime = std::chrono::minutes(1);
    static constexpr Duration kFailingPageTime = std::chrono::minutes(2);
    static constexpr std::uint64_t kFailingJobsOfPage = 5;

    void add_conditions(Instant now, const Overlay& overlay,
                        std::vector<control::Condition>& present);

private:
    struct Failing {
        enum class Extent : std::uint8_t { one_job, some_jobs, all_jobs, parking_full };
        Extent extent = Extent::one_job;
        /// The example stays until its job is finished, because errors can differ in each attempt.
        wire::JobFailure example{};
    };

    /// Returns nothing if the group is well, or this host knows none of its failures.
    [[nodiscard]] static std::optional<Failing> find_failing(Instant now,
                                                             const protocol::Group& group,
                                                             const protocol::Group::Status& status,
                                                             const Failing* earlier);
    [[nodiscard]] static std::string text_of(const Failing& failing);

    std::map<wire::GroupId, Failing> failing_;
    /// A backlog lasts from half of the bytes until a third, so that it does not page repeatedly.
    std::set<wire::GroupId> with_backlog_;
};

}  // namespace grapevine::overlay
