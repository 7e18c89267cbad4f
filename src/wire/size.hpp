#pragma once

#include <cstddef>

#include "wire/messages.hpp"

namespace grapevine::wire {

/// Bytes of `section` in a packet, with its type and length. Exactly what the native codec writes,
/// so that a packet can be filled up to its limit without encoding it twice.
std::size_t encoded_size(const Section& section);

/// The same without type and length.
std::size_t encoded_body_size(const Section& section);

/// Bytes of a part of a section: RumorItem, StateItem, SyncEntry, SyncPull::Item,
/// EventFrontier::Item, JobSpan, Notice, or MemberRecord (with signature, without a length in
/// front).
template <typename Part>
std::size_t encoded_size(const Part& part);

/// Depends on where the range begins.
std::size_t encoded_size(const StateRange& range, const StatePosition& lower);

/// Frame of a section around its items: type, length and the fixed fields of an empty one.
/// A `StateDelta` has the longest: 1 + 2, member 8, flags 1, three versions of up to 10, count 2.
inline constexpr std::size_t kSectionFrameBytesMax = 44;

/// A position in full, as `StateCells` lists them.
inline constexpr std::size_t kStatePositionBytes = 16;

}  // namespace grapevine::wire
