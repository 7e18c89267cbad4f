#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/limits.hpp"
#include "control/limits.hpp"
#include "daemon/settings/common_settings.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {

/// The longest token: a name of 64, 8 keys of 33 and 64 seeds of 264 bytes make 17,236; in base64
/// 22,982 characters. Wrapped at every character it would have twice as many.
inline constexpr std::size_t kInvitationBytesMax = 48 * 1024;

/// Everything that another host needs to join an overlay, as one word that can be pasted into a
/// chat.
///
/// The token contains the overlay keys: treat it like a password. Without a ticket it is not bound
/// to one member, and works until its keys have been rotated out.
///
///     token   "gv1." base64url(body), or with a ticket "gv2."
///     body    length u16, of all that follows the length, checksum included
///             with "gv2.": the ticket and its seed (sized; FORMAT.md, 12.1)
///             overlay name (sized), cipher u8, profile u8,
///             key count u8, per key: id u8, secret 32 bytes
///             seed count u8, per seed: "host:port" (sized)
///             detector u8, if it differs from the profile's or operators follow: its index in
///             kDetectorNames, 255 for that of the profile
///             operator count u8 (1 or more), if there are any, per operator: public key 32 bytes
///             checksum u32: CRC-32 (IEEE 802.3) of all bytes before it
///
/// Common settings stand before that:
///
///     "gvs." base64url(settings as in FORMAT.md 7.2, kind 5; their CRC-32) "-."
///
/// The length distinguishes an incomplete token from an altered one, because people often copy
/// incompletely.
struct Invitation {
    std::string overlay;
    std::string cipher = "chacha20-poly1305";
    std::string profile = "lan";
    std::string detector;                  ///< Empty: as the profile says.
    std::vector<KeyText> keys;             ///< 1 to kKeysMax; the first is used to send.
    std::vector<std::string> seeds;        ///< At most kSeedsMax; may be empty.
    std::vector<std::string> operators{};  ///< At most kOperatorsMax; base64url.
    std::string ticket{};                  ///< See admission::parse_ticket; may be empty.
    CommonSettings common{};

    friend bool operator==(const Invitation&, const Invitation&) = default;
};

/// The token. The invitation must hold what `parse_invitation` would accept; asserted.
std::string format_invitation(const Invitation& invitation);

/// Reads a token. White space in it is ignored, because terminals and mail wrap lines. A refusal
/// says where the token is damaged but never repeats it, because it is a secret.
Outcome<Invitation> parse_invitation(std::string_view token);

/// The overlay that joining by this invitation creates.
control::OverlaySpec to_spec(const Invitation& invitation);

/// Whether a text contains an invitation, whole or damaged. No message may repeat such a text.
bool looks_like_invitation(std::string_view text);

}  // namespace grapevine::daemon
