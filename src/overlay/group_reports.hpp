#pragma once

#include <set>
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
    /// About eight minutes of attempts.
    static constexpr std::uint32_t kFailuresOfWarning = 20;

    void add_conditions(Instant now, const Overlay& overlay,
                        std::vector<control::Condition>& present);

private:
    /// A backlog lasts from half of the bytes until a third, so that it does not page repeatedly.
    std::set<wire::GroupId> with_backlog_;
};

}  // namespace grapevine::overlay
