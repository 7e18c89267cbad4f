#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those with an "At the
// limit:".
namespace grapevine::cli {

/// Instances whose hosts `service show` asks for the output of their checks, all at once. Ten
/// outputs fill a screen.
/// At the limit: the others show the first line of their output, and a note says how to get more.
inline constexpr std::size_t kInstancesAskedMax = 10;
/// Members, instances or hosts that `status` lists under one problem; nothing special in this
/// value.
/// At the limit: the others are counted.
inline constexpr std::size_t kDetailsShownMax = 5;

}  // namespace grapevine::cli
