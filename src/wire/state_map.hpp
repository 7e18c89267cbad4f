#pragma once

#include <compare>
#include <cstdint>
#include <limits>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "wire/limits.hpp"
#include "wire/state_ranges.hpp"

// Messages about the shared map, besides the comparison of ranges.
namespace grapevine::wire {

/// The key of the hashes that members compare. The oldest wins.
struct StateSalt {
    Stamp created;
    std::uint64_t random = 0;
    friend constexpr auto operator<=>(const StateSalt&, const StateSalt&) = default;
};

/// One step in which the group agreed to remove old tombstones (protocol/map/floor.hpp).
struct StateRaise {
    Stamp at;  ///< On the clock of raises, which stops while no member raises.
    MemberId by;
    std::uint32_t members = 0;  ///< In the view of `by`.
    friend constexpr auto operator<=>(const StateRaise&, const StateRaise&) = default;
};

/// The birth of an empty map, and the one in every hello.
inline constexpr Stamp kUnborn{std::numeric_limits<std::uint64_t>::max()};

/// Up to when a member has removed tombstones, and since when it may have missed deletions.
struct StateFloor {
    Stamp birth = kUnborn;  ///< Time of the first cell of the map.
    /// When it last was equal to the map of another member. In a hello: the gap.
    Stamp synced;
    std::vector<StateRaise> raises;  ///< Ascending, at most kFloorRaisesMax.
    friend bool operator==(const StateFloor&, const StateFloor&) = default;
};

/// Which deletions a member may not know (protocol/map/floor.hpp). Only `gap` is sent.
struct StateHorizon {
    Stamp gap;   ///< Some member may lack deletions up to this time.
    Stamp date;  ///< An unknown cell up to this time may be one that was deleted.
    friend bool operator==(const StateHorizon&, const StateHorizon&) = default;
};

/// Starts a comparison, and answers the start of one.
struct StateHello {
    bool wants_reply = false;
    std::uint64_t cells = 0;  ///< At most kStateCellsMax.
    StateSalt salt;
    StateFloor floor;
    friend bool operator==(const StateHello&, const StateHello&) = default;
};

/// Cells that the receiver does not have, encoded as in FORMAT.md, 11.1, and the positions of those
/// that are too large: the receiver asks for them.
struct StateCells {
    std::vector<Bytes> cells;          ///< Each at most kStateInlineBytesMax.
    std::vector<StatePosition> large;  ///< At most kStateFetchesMax.
    friend bool operator==(const StateCells&, const StateCells&) = default;
};

}  // namespace grapevine::wire
