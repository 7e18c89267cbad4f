#pragma once

#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "wire/limits.hpp"

// How two members compare the shared state of an overlay by ranges (range-based set reconciliation,
// Meyer 2022). Entries are ordered by their stamp, then by an id that is derived from their hash.
namespace grapevine::wire {

/// The position of an entry in the order, or the bound of a range. A bound need not be the position
/// of an entry.
struct StatePosition {
    Stamp stamp;
    std::uint64_t id = 0;
    friend constexpr auto operator<=>(const StatePosition&, const StatePosition&) = default;
};

/// Before and after all entries: no entry has the highest stamp.
inline constexpr StatePosition kStateBegin{};
inline constexpr StatePosition kStateEnd{Stamp(std::numeric_limits<std::uint64_t>::max()), 0};

/// The two parts of a stamp: milliseconds since 1970 and a counter.
constexpr std::uint64_t milliseconds_of(Stamp stamp) {
    return stamp.value() >> 16U;
}
constexpr std::uint16_t counter_of(Stamp stamp) {
    return static_cast<std::uint16_t>(stamp.value());
}
constexpr Stamp make_stamp(std::uint64_t milliseconds, std::uint16_t counter) {
    return Stamp(milliseconds << 16U | counter);
}

/// How many leading bytes of the id are encoded in a bound. The others are zeros.
constexpr std::size_t id_prefix_bytes(std::uint64_t id) {
    return id == 0 ? 0 : 8 - static_cast<std::size_t>(std::countr_zero(id)) / 8;
}

/// Equal for equal ranges (protocol/ranges/range_tree.hpp).
struct StateFingerprint {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    friend constexpr bool operator==(const StateFingerprint&, const StateFingerprint&) = default;
};

/// A statement about the entries from the end of the previous range up to `upper` (exclusive).
struct StateRange {
    /// No statement. At the end of a reply: there was no room for the answer, so ask again.
    struct Skip {
        friend bool operator==(const Skip&, const Skip&) = default;
    };
    /// Only in a reply: the fingerprint and number of the sender's entries.
    struct Counted {
        StateFingerprint fingerprint;
        std::uint32_t count = 0;  ///< At most kStateCellsMax.
        friend bool operator==(const Counted&, const Counted&) = default;
    };
    /// Only in a request: asks for a list of the entries.
    struct Ask {
        friend bool operator==(const Ask&, const Ask&) = default;
    };
    /// Only in a reply: the sender has the same entries.
    struct Equal {
        friend bool operator==(const Equal&, const Equal&) = default;
    };
    /// In a reply: all entries of the sender. In a want: the requested ones. In no order; at most
    /// kStateIdsMax.
    using Ids = std::vector<std::uint64_t>;
    using Content = std::variant<Skip, StateFingerprint, Ids, Ask, Equal, Counted>;

    StatePosition upper;
    Content content;
    friend bool operator==(const StateRange&, const StateRange&) = default;
};

/// A comparison of ranges from `lower` on. Each section is complete: if one is lost, the others
/// still work. The receiver of a request answers with replies and keeps no state.
struct StateRanges {
    std::uint32_t number = 0;  ///< Of the exchange; a reply repeats it.
    bool is_reply = false;
    std::uint64_t total = 0;  ///< Number of entries of the sender; at most kStateCellsMax.
    StatePosition lower;
    std::vector<StateRange> ranges;  ///< 1 .. kStateRangesMax, in ascending order.
    friend bool operator==(const StateRanges&, const StateRanges&) = default;
};

/// Asks for the entries with these ids: ranges with ids, and skips between them. The ranges are
/// those in which the receiver listed the ids, so that it finds them quickly.
struct StateWant {
    StatePosition lower;
    std::vector<StateRange> ranges;  ///< 1 .. kStateRangesMax
    friend bool operator==(const StateWant&, const StateWant&) = default;
};

}  // namespace grapevine::wire
