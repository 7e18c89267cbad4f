#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "wire/messages.hpp"

// The extensions of a member's record (FORMAT.md, section 7). A record is never refused for them:
// invalid extensions are ignored.
namespace grapevine::wire::native {

/// Numbers of the items; a number is never used again for another item.
enum class Extension : std::uint8_t {
    boot_key = 1,   ///< The public half of the key pair of this boot: X25519, 32 bytes.
    operators = 2,  ///< The member knows admission, and names the operators with this mark.
    settings = 3,   ///< A hash of the settings that must be equal on all members.
    absence = 4,    ///< Only in a farewell, and without content: the member stays away for long.
    feeds = 5,      ///< Without content: the member serves feeds over TCP.
};

using BootKeyBytes = std::array<std::uint8_t, 32>;

/// Extensions that hold this key and nothing else.
Bytes encode_boot_key(const BootKeyBytes& key);

/// The boot key in this record, if there is one.
std::optional<BootKeyBytes> boot_key_of(const MemberRecord& record);

void append_operators_mark(Bytes& extensions, std::uint32_t mark);
std::optional<std::uint32_t> operators_mark_of(const MemberRecord& record);

void append_settings_mark(Bytes& extensions, std::uint32_t mark);
std::optional<std::uint32_t> settings_mark_of(const MemberRecord& record);

/// This item must be the last one, because a farewell needs its room.
void append_feeds(Bytes& extensions);
bool serves_feeds(const MemberRecord& record);

void append_absence(Bytes& extensions, Absence absence);
/// For a record with `leaving`.
Absence absence_of(const MemberRecord& record);

}  // namespace grapevine::wire::native
