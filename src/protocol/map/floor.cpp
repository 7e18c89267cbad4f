#include "protocol/map/floor.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

/// A member has caught up when it is in sync and has got no late cell for this long. To be equal
/// to one other member is not enough, because that one may be catching up too.
constexpr std::uint64_t kCaughtUpAfterMs = 30'000;

/// Since when the owner of `own` may have missed what the owner of `other` has.
Stamp parted_at(const FloorView& own, const FloorView& other) {
    Stamp common{};
    for (const Raise& raise : own.raises) {
        if (std::ranges::binary_search(other.raises, raise)) common = std::max(common, raise.at);
    }
    // A member adopts raises before it has the cells.
    return std::min(common, own.synced);
}

}  // namespace

Floor::Floor(Duration grace)
    : grace_ms_(static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(grace).count())) {
    assert(grace_ms_ >= 8);
}

void Floor::restore(FloorView view, const std::optional<Horizon>& horizon) {
    assert(view.raises.size() <= kFloorRaisesMax && std::ranges::is_sorted(view.raises));
    view_ = std::move(view);
    horizon_ = horizon.value_or(Horizon{collected(), std::min(collected(), view_.synced)});
    // We had caught up before the stop, but perhaps only just.
    if (view_.synced >= newest()) move_horizon();
    seen_at_ = Stamp{};
}

FloorView Floor::shown() const {
    return {.birth = wire::kUnborn, .synced = horizon_.gap, .raises = view_.raises};
}

void Floor::follow(Stamp now, const FloorView& theirs) {
    const Stamp parted = parted_at(view_, theirs);
    std::vector<Raise> raises = theirs.raises;
    // A raise of a clock that is far ahead would make every new tombstone dormant at once.
    std::erase_if(raises, [&](const Raise& one) { return before(one.at, grace_ms_ / 2) > now; });
    take_raises(raises);
    if (!raises.empty() && before(newest(), grace_ms_ / 2) > parted) note_gap(late());
    note_gap(std::min(theirs.synced, late()));
}

void Floor::note_gap(Stamp gap) {
    if (gap <= horizon_.gap) return;
    horizon_.gap = gap;
    calm_since_.reset();
}

void Floor::note_synced(Stamp now) {
    view_.synced = std::max(view_.synced, now);
    calm_since_ = std::min(calm_since_.value_or(now), now);
    if (before(now, kCaughtUpAfterMs) >= *calm_since_) move_horizon();
}

void Floor::note_departure() {
    if (calm_since_ && view_.birth != wire::kUnborn) move_horizon();
}

void Floor::move_horizon() {
    horizon_.date = std::max(horizon_.date, std::min(horizon_.gap, collected()));
}

void Floor::note_taken(Stamp stamp) {
    if (stamp > late()) return;
    note_gap(late());
    calm_since_.reset();
}

void Floor::note_forgotten(Stamp date) {
    horizon_.date = std::max(horizon_.date, date);
    horizon_.gap = std::max(horizon_.gap, date);
}

void Floor::rewind(Stamp now) {
    view_.synced = std::min(view_.synced, now);
    seen_at_ = std::min(seen_at_, now);
    if (view_.birth != wire::kUnborn) view_.birth = std::min(view_.birth, now);
    std::erase_if(view_.raises,
                  [&](const Raise& one) { return before(one.at, grace_ms_ / 2) > now; });
    horizon_ = {std::min(horizon_.gap, late()), std::min(horizon_.date, collected())};
}

void Floor::take_raises(const std::vector<Raise>& raises) {
    if (!raises.empty() && raises.back().at > newest()) seen_at_ = Stamp{};
    std::vector<Raise> all;
    std::ranges::set_union(view_.raises, raises, std::back_inserter(all));
    if (all.size() > kFloorRaisesMax) {
        all.erase(all.begin(), all.end() - static_cast<std::ptrdiff_t>(kFloorRaisesMax));
    }
    view_.raises = std::move(all);
}

bool Floor::is_due(Stamp now, std::uint32_t rank) {
    if (seen_at_ == Stamp{}) seen_at_ = now;
    return before(now, grace_ms_ / 8 + rank * (grace_ms_ / 32)) >= seen_at_;
}

void Floor::raise(Stamp now, MemberId by, std::uint32_t members) {
    assert(view_.birth != wire::kUnborn);
    const Stamp last = view_.raises.empty() ? view_.birth : newest();
    const Stamp at = std::min(now, Stamp(last.value() + ((grace_ms_ / 4) << 16U)));
    take_raises({{at, by, members}});
    seen_at_ = now;
}

Stamp Floor::newest() const {
    return view_.raises.empty() ? Stamp{} : view_.raises.back().at;
}

}  // namespace grapevine::protocol
