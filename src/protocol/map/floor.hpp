#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/map/clock.hpp"
#include "wire/state_map.hpp"

namespace grapevine::protocol {

using Raise = wire::StateRaise;
using FloorView = wire::StateFloor;
using Horizon = wire::StateHorizon;

/// Decides when tombstones leave the map, and knows which deletions this member may have missed.
/// It never decides about a living cell.
///
/// *The floor.* With `grace` G (a day), a group makes a *raise* every G/8: a small record that
/// spreads with the anti-entropy of the map. A raise at r makes the tombstones from before r - G
/// dormant (dormant.hpp), on all members at once, so their maps stay equal. It is at most G/4 after
/// the raise before it, so that a week without power or a wrong clock ages no tombstone much.
///
/// *The horizon.* Dormant tombstones are not compared. So a newcomer lacks them, and so does a
/// member that was away for their whole day. If an old cell arrives that such a member does not
/// hold, it cannot tell a deleted key from one that was written behind a partition. It keeps the
/// cell, and reports it if the cell is not newer than its horizon.
///
/// A *gap* is a date before which somebody may lack deletions. It arises when two members have had
/// no raise in common for G/2, or a cell arrives more than G/4 late, and it spreads with the
/// hellos. It becomes the horizon of a member when that has caught up, because until then old cells
/// are what it expects.
///
/// Pure. `now` below is civil time; `raises` have their own times.
class Floor {
public:
    explicit Floor(Duration grace);
    /// A map that is stored without a `horizon` has no dormant tombstones either.
    void restore(FloorView view, const std::optional<Horizon>& horizon);

    /// What our reply to a hello says: the raises, and the gap in the place of `synced`.
    [[nodiscard]] FloorView shown() const;
    /// Adopts the raises and the gap of a hello.
    void follow(Stamp now, const FloorView& theirs);

    /// We hold the same as another member.
    void note_synced(Stamp now);
    /// We have got what another member had, although we may never have held the same. The earliest
    /// date says so, and makes no absence seem shorter.
    void note_caught_up() { view_.synced = std::max(view_.synced, Stamp(1)); }
    /// A member has gone. It may be the last that had the deletions which we lack.
    void note_departure();
    /// We have taken a cell with this stamp from another member.
    void note_taken(Stamp stamp);
    /// A dormant tombstone of this date was dropped.
    void note_forgotten(Stamp date);
    /// A part of the stored map was lost, perhaps with a dormant tombstone.
    void note_damage() { note_gap(late()); }
    /// Moves the dates that lie after `now` back to it, after a clock was ahead.
    void rewind(Stamp now);
    /// Notes the first cell of an empty map, or that the last cell was removed (wire::kUnborn).
    void note_birth(Stamp birth) { view_.birth = birth; }

    /// Whether this member should make a raise now. `rank`: 0 for the member that makes it, 1 for
    /// the one that makes it if the first does not, ... The first call starts the wait.
    [[nodiscard]] bool is_due(Stamp now, std::uint32_t rank);
    void raise(Stamp now, MemberId by, std::uint32_t members);

    /// Tombstones of this time or earlier are dormant.
    [[nodiscard]] Stamp collected() const { return before(newest(), grace_ms_); }
    /// Tombstones of this time or earlier are dropped.
    [[nodiscard]] Stamp forgotten() const { return before(newest(), kDormantDaysMax * grace_ms_); }

    [[nodiscard]] const FloorView& view() const { return view_; }
    [[nodiscard]] const Horizon& horizon() const { return horizon_; }

private:
    [[nodiscard]] Stamp newest() const;
    [[nodiscard]] Stamp late() const { return before(newest(), grace_ms_ / 4); }
    void take_raises(const std::vector<Raise>& raises);
    void note_gap(Stamp gap);
    void move_horizon();

    std::uint64_t grace_ms_;
    FloorView view_;
    Horizon horizon_;
    Stamp seen_at_{};  ///< When the newest raise was made or taken here.
    /// When we were first in sync after the last gap or late cell.
    std::optional<Stamp> calm_since_;
};

}  // namespace grapevine::protocol
