#pragma once

#include <cstddef>
#include <cstdint>

// The limits that this folder enforces.
namespace grapevine {

/// A line of JSON; the largest event in base64 is 1.4 MB.
/// At the limit: the line is dropped.
inline constexpr std::size_t kMaelstromLineBytesMax = 2 * 1024 * 1024;
/// Nodes of one test. Maelstrom's own have 25.
/// At the limit: `init` is refused.
inline constexpr std::size_t kMaelstromNodesMax = 256;
/// Values of broadcasts that a node keeps: fifty times what the broadcast challenges send.
/// At the limit: refused; dropped and counted, if others sent them.
inline constexpr std::size_t kMaelstromValuesMax = 100'000;
/// What one node may add to a counter, so that the sum of all is a number in JSON.
/// At the limit: refused.
inline constexpr std::uint64_t kMaelstromRowMax = std::uint64_t{1} << 52U;

}  // namespace grapevine
