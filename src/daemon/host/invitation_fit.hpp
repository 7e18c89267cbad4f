#pragma once

#include <cstdint>
#include <vector>

#include "base/error.hpp"
#include "control/overlay_spec.hpp"
#include "daemon/settings/invitation.hpp"

namespace grapevine::daemon {

/// What a daemon takes from an invitation to an overlay whose name it already has.
enum class InvitationUse : std::uint8_t {
    seeds,           ///< It has the key, or a later one.
    keys_and_seeds,  ///< It has missed a rotation.
};

/// What this daemon has of that overlay.
struct OwnOverlay {
    control::OverlaySpec spec;
    std::vector<KeyText> ring;  ///< The valid keys, at least one; the first seals.
    bool is_alone = true;       ///< No other member is alive.
};

/// Refused (conflict) if the invitation is of another overlay with the same name, because its key
/// would merge the two.
///
/// An overlay has no id but its keys, so without a common key this is decided by signs: a rotation
/// keeps cipher and operators, and counts the id of the key up, while every new overlay begins
/// with the same id. Without operators these signs are weak, so the daemon must also be alone.
[[nodiscard]] Outcome<InvitationUse> fit_invitation(const Invitation& invitation,
                                                    const OwnOverlay& own);

}  // namespace grapevine::daemon
