#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"

// The types that views use for members, and how the API and SQL write them. Other code compares the
// values, and makes text of them only for messages.
namespace grapevine::control {

enum class MemberStatus : std::uint8_t { alive, suspect, dead, left };
inline constexpr std::array<std::string_view, 4> kMemberStatusNames = {"alive", "suspect", "dead",
                                                                       "left"};

/// Alive or suspect: it takes part in the overlay.
[[nodiscard]] constexpr bool is_present(MemberStatus status) {
    return status == MemberStatus::alive || status == MemberStatus::suspect;
}

/// What has happened to a member; see protocol::MemberChange. `path`: how we reach it has changed.
enum class MemberEvent : std::uint8_t {
    joined,
    updated,
    suspected,
    cleared,
    died,
    left,
    returned,
    forgotten,
    path
};

/// How we reach a member; see protocol::Path.
enum class MemberPath : std::uint8_t { unknown, both, in_only, out_only, relayed, none };
inline constexpr std::array<std::string_view, 6> kMemberPathNames = {
    "unknown", "both", "in only", "out only", "relayed", "none"};

[[nodiscard]] std::string_view to_string(MemberStatus status);
[[nodiscard]] std::string_view to_string(MemberEvent event);
[[nodiscard]] std::string_view to_string(MemberPath path);

/// 16 hexadecimal digits; empty for kNobody.
[[nodiscard]] std::string id_text(MemberId member);
/// The same into the memory of `text`.
void assign_id_text(std::string& text, MemberId member);
/// The reverse; kNobody for any other text.
[[nodiscard]] MemberId member_id_of(std::string_view text);

}  // namespace grapevine::control
