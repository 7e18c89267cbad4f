#include "overlay/twins/conditions.hpp"

#include <fmt/core.h>
#include <optional>

namespace grapevine::overlay {
namespace {

/// A twin that still runs is found within this time, and then explains what looks like an old disk.
constexpr Duration kOldDiskPatience = std::chrono::seconds(2);
constexpr const char* kTwinLoss =
    "events and changes that either accepted while both had this identity may be lost";
constexpr const char* kTwinCure =
    "empty the state folder before you make an image; the copy has the same API tokens, so "
    "replace them";

}  // namespace

std::vector<control::Condition> twin_conditions(Instant now, const std::string& overlay,
                                                const Twins& twins) {
    const auto is_recent = [now](const std::optional<Twins::Finding>& finding) {
        return finding && now - finding->at < kTwinConditionLife;
    };
    std::vector<control::Condition> found;
    const auto& kept = twins.kept_from();
    const auto& contested = twins.contested_by();
    if (is_recent(kept) && (!contested || contested->at <= kept->at)) {
        found.push_back({control::ConditionKind::identity_cloned,
                         {overlay},
                         fmt::format("the daemon at {} was started from a copy of this state "
                                     "folder, and has given up the identity; {}",
                                     kept->where, kTwinLoss),
                         kTwinCure});
    } else if (is_recent(contested)) {
        found.push_back({control::ConditionKind::identity_cloned,
                         {overlay},
                         fmt::format("the daemon at {} has claimed the identity of this one, so "
                                     "one runs from a copy of the other's state folder; {}",
                                     contested->where, kTwinLoss),
                         kTwinCure});
    } else if (const auto at = twins.old_disk_at();
               at && now - *at >= kOldDiskPatience && now - *at < kTwinConditionLife) {
        found.push_back(
            {control::ConditionKind::state_restored,
             {overlay},
             "other members know a later state of this member than its state folder, "
             "so that is an old copy, unless its disk has refused writes or a clone "
             "runs elsewhere; with an old copy, record keys, "
             "services and tokens that came after the copy are lost, and events "
             "published right after this start may be",
             "set those keys and register those services again; the key-value store comes "
             "back from the other members"});
    }
    if (const auto& other = twins.of_other(); other && is_recent(other)) {
        found.push_back({control::ConditionKind::identity_cloned,
                         {overlay, other->where},
                         fmt::format("two daemons have run as the member '{}', from copies of one "
                                     "state folder; {}",
                                     other->where, kTwinLoss),
                         "see `grapevine info` on that host"});
    }
    return found;
}

control::Condition new_identity_condition(const std::string& overlay, const std::string& twin) {
    return {control::ConditionKind::identity_cloned,
            {overlay},
            fmt::format("the daemon at {} runs from a copy of the same state folder, so this one "
                        "has taken a new identity; {}",
                        twin, kTwinLoss),
            kTwinCure};
}

}  // namespace grapevine::overlay
