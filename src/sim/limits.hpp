#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Members that a page of the lab draws one by one.
/// At the limit: pages show numbers instead.
inline constexpr std::size_t kLabDrawnMax = 1000;
/// Members of a run with whole overlays, which cost a hundred times as much.
/// At the limit: refused.
inline constexpr std::size_t kLabOverlayMembersMax = 1000;
/// Members of a run that tells every message and every list (the experiments story and service).
/// At the limit: refused.
inline constexpr std::size_t kLabToldMembersMax = 8;
/// Messages, and changes of lists, in one frame of such a run.
/// At the limit: the others are only counted.
inline constexpr std::size_t kLabToldMax = 500;
/// Actions during one run, and the text that lists them with all settings. If full, the newest is
/// refused.
/// At the limit: refused.
inline constexpr std::size_t kLabActionsMax = 1000;
/// Datagrams and notes that one frame lists one by one; the others are counted.
/// At the limit: the others are only counted.
inline constexpr std::size_t kLabSentShownMax = 500;
/// Notes in one frame.
/// At the limit: the others are only counted.
inline constexpr std::size_t kLabNotesMax = 500;

}  // namespace grapevine
