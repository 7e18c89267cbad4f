#pragma once

#include <chrono>
#include <optional>
#include <utility>

#include "base/time.hpp"
#include "daemon/settings/common_settings.hpp"
#include "protocol/node.hpp"

namespace grapevine::daemon {

/// The common settings that an operator has decided; empty if there are none.
[[nodiscard]] inline CommonSettings decided_common_settings(const protocol::Node& node) {
    const wire::Notice* const notice = node.notices().find(wire::NoticeKind::common);
    return notice != nullptr ? common_settings_in(*notice) : CommonSettings();
}

/// Says when this member should obey a decision about the common settings. To obey it, the daemon
/// opens the overlay again. So the member first passes the decision on, and members take turns.
class CommonWatch {
public:
    static constexpr Duration kDelayMin = std::chrono::seconds(1);
    static constexpr std::uint64_t kSpreadMs = 4000;

    /// Returns each decision once, when it is due.
    [[nodiscard]] std::optional<CommonSettings> look(Instant now, const protocol::Node& node) {
        CommonSettings held = decided_common_settings(node);
        if (held != held_) {
            held_ = std::move(held);
            due_ = now + kDelayMin +
                   std::chrono::milliseconds(node.membership().self().value() % kSpreadMs);
        }
        if (now < due_ || !has_stored_peers(now, node.membership())) return std::nullopt;
        due_ = kNever;
        return held_;
    }

private:
    /// A member that has stored no peer could not tell anybody of its return, and would be
    /// declared dead. The overlay stores its peers every ten seconds.
    static bool has_stored_peers(Instant now, const protocol::Membership& membership) {
        bool has_old_peer = membership.peer_count() == 0;
        membership.for_each([&](const protocol::Member& member) {
            has_old_peer |= member.is_present() && member.record->member != membership.self() &&
                            now - member.since > std::chrono::seconds(11);
        });
        return has_old_peer;
    }

    CommonSettings held_;
    Instant due_ = kNever;
};

}  // namespace grapevine::daemon
