#pragma once

#include <string_view>

// Keys of a member's record that its daemon writes itself. Users cannot write keys that begin like
// these, and these do not count against what users may store.
namespace grapevine::protocol {

inline constexpr std::string_view kReservedPrefix = "gv.";
/// Patterns of local subscribers that overlap a marked pattern (events/channels.hpp), one per line.
inline constexpr std::string_view kInterestKey = "gv.interest";
/// Patterns whose events this member sends to subscribers only, one per line.
inline constexpr std::string_view kChannelsKey = "gv.channels";
/// The keys of the overlay that it holds, and the one it seals with (FORMAT.md, section 7.2).
inline constexpr std::string_view kKeysKey = "gv.keys";
/// The epoch of the last wipe that the member has applied; the first item of its record.
inline constexpr std::string_view kWipedKey = "gv.wiped";
/// Which configuration epoch the member uses, and how well it works (FORMAT.md, section 7.2).
inline constexpr std::string_view kConfigKey = "gv.config";
/// Where its earlier streams of events have ended (events/stream_ends.hpp). Users do not see it.
inline constexpr std::string_view kStreamsKey = "gv.streams";
/// The groups for which it has workers (groups/groups.hpp). Users do not see it.
inline constexpr std::string_view kGroupsKey = "gv.groups";
/// Why it is a poor standby for jobs (groups/standbys.hpp). Users do not see it.
inline constexpr std::string_view kDiskKey = "gv.disk";

inline bool is_hidden_key(std::string_view key) {
    return key == kStreamsKey || key == kGroupsKey || key == kDiskKey;
}

inline bool is_reserved_key(std::string_view key) {
    return key.starts_with(kReservedPrefix);
}

}  // namespace grapevine::protocol
