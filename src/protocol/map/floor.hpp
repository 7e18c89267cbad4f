#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/map/clock.hpp"
#include "wire/state_map.hpp"

namespace grapevine::protocol {

using Raise = wire::StateRaise;
using FloorView = wire::StateFloor;

/// Decides when deletions can be forgotten, so that deleted entries never return.
///
/// The problem: a deletion must be remembered (a tombstone), or a member that missed it brings
/// the entry back. But it cannot be remembered forever. If tombstones are removed by age alone,
/// a longer absence brings entries back. No member writes the whole map, so versions cannot be
/// counted by an owner (state/records.hpp). And if all members had to acknowledge, one dead
/// host would block everything.
///
/// The idea: with `grace` G (a day), a group makes a *raise* every G/8: a small record that
/// spreads with the anti-entropy of the map. A raise at r removes what is dead since before r -
/// G. It is at most G/4 after the raise before it, so that a group that was down for a week
/// does not look like one that continued without its members. Each member keeps the last
/// raises. When two members meet, the newest raise that both know, c, shows since when they may
/// have missed each other. What the other one has removed since then was dead before r - G. If
/// r - c <= G/2, that is before c - G/2, and we have received it (see *Late*). Otherwise we may
/// hold deleted entries without knowing it: we *reset*, which means that we drop our copy and
/// take theirs. If both would have to, because each side of a long partition made raises, the
/// side with the smaller group does.
///
///     main     --- c ---- r1 ---- r2 ---- r3 ---- r4 ---- r5 -->
///     absent   --- c                                        | meets: r5 - c > G/2: reset
///     apart    --- c ---- q1 ---- q2 ---- q3 ---- q4 -------| both too far: the smaller resets
///
/// *Late* news: a tombstone that arrives long after it was made (more than G/4), from a part
/// that was cut off, gets a new date (Demers 1987, section 2.1: the activation time of a
/// dormant death certificate). So its G begins when the group learns of it. Therefore, what is
/// dead since before c - G/2 was in the group before c - G/4, and each member that was in the
/// group at c has it.
///
/// A map that is younger than its contacts holds only what was written since its *birth*, until
/// it takes data from another one: then it is as old as that one. The data of a member may be
/// older than its raises. Therefore `synced` is the time when it last held the same as another
/// member, and counts instead of c if it is earlier.
///
/// Pure. `now` below is on the hybrid clock; `raises` have their own times.
class Floor {
public:
    enum class Verdict : std::uint8_t {
        same,    ///< Nothing to do (or they are behind, and will see it).
        adopt,   ///< They have raises that we lack: take them.
        reset,   ///< We must drop our copy, then take theirs.
        refuse,  ///< They must drop theirs before anything of it is taken.
    };

    explicit Floor(Duration grace);
    void restore(FloorView view);

    [[nodiscard]] Verdict compare(const FloorView& theirs) const;
    /// Call it when we start to accept their cells. Adopts their raises that we lack, and the age
    /// of their map. If our map holds nothing older than our first contact, it is as far behind as
    /// theirs.
    void follow(const FloorView& theirs);
    /// Forgets our raises, because our map is now empty.
    void reset();
    void note_synced(Stamp now) { view_.synced = std::max(view_.synced, now); }
    /// Moves the dates that lie after `now` back to it, after a clock was ahead.
    void rewind(Stamp now);
    /// Notes the first cell of an empty map, or that the last cell was removed (wire::kUnborn).
    void note_birth(Stamp birth);

    /// Whether this member should make a raise now. `rank`: 0 for the member that makes it, 1 for
    /// the one that makes it if the first does not, ... The first call starts the wait.
    [[nodiscard]] bool is_due(Stamp now, std::uint32_t rank);
    void raise(Stamp now, MemberId by, std::uint32_t members);

    /// Cells that died at this time or earlier are removed.
    [[nodiscard]] Stamp collected() const { return before(newest(), grace_ms_); }
    /// A tombstone of this time or earlier gets a new date if it arrives now.
    [[nodiscard]] Stamp late_before(Stamp now) const { return before(now, grace_ms_ / 4); }
    /// We have not held the same as another member for a while: we are late, not what we receive.
    [[nodiscard]] bool is_behind(Stamp now) const;

    [[nodiscard]] const FloorView& view() const { return view_; }

private:
    [[nodiscard]] Stamp newest() const;
    [[nodiscard]] Stamp common_with(const FloorView& theirs) const;
    void take_raises(const std::vector<Raise>& raises);
    [[nodiscard]] static bool is_too_far(Stamp newest, Stamp base, std::uint64_t half_ms);

    std::uint64_t grace_ms_;
    FloorView view_;
    Stamp source_birth_ = wire::kUnborn;  ///< Of the oldest map that ours took cells from.
    Stamp seen_at_{};                     ///< When the newest raise was made or taken here.
};

}  // namespace grapevine::protocol
