// What becomes of deleted and expired cells. See map.hpp, floor.hpp and dormant.hpp.

#include <algorithm>

#include "base/mutant.hpp"
#include "protocol/map/map.hpp"

namespace grapevine::protocol {

// -- Old deletions --

std::optional<Cell> SharedMap::dormant_for(const Cell& arrived) const {
    if (dormant_.count() == 0 || GV_MUTANT(collect_by_time)) return std::nullopt;
    auto tombstone = dormant_.find(encode(arrived.id));
    if (!tombstone || is_wiped(*tombstone)) return std::nullopt;
    // A later writer does not see the tombstone, so it cannot outrank one that a wrong clock made.
    // The cell of a counter is different: it still has the increments that were deleted.
    const bool is_later_write = !is_tombstone(arrived) && arrived.stamp > tombstone->stamp;
    if (is_later_write && arrived.id.kind != CellKind::counter) return std::nullopt;
    return tombstone;
}

/// Its row stays on the disk: at a start, the floor shows that it is dormant.
void SharedMap::make_dormant(const Cell& tombstone) {
    const std::string id = encode(tombstone.id);
    cells_.erase(id);
    damaged_.erase(id);
    dormant_.put(tombstone);
    forget_one();
}

bool SharedMap::forget_one() {
    const auto oldest = dormant_.pop_excess(floor_.forgotten());
    if (!oldest) return false;
    if (!is_of_services(oldest->id.key)) floor_.note_forgotten(oldest->stamp);
    unwritten_.push_back({encode(oldest->id), std::nullopt});
    return true;
}

void SharedMap::collect() {
    const auto& deaths = cells_.deaths();
    for (std::size_t count = 0; count < kStepCells; ++count) {
        if (!deaths.empty() && deaths.begin()->first <= floor_.collected()) {
            make_dormant(cells_.at(deaths.begin()->second));
            ++counters_.collected;
        } else if (!forget_one()) {
            return;
        }
    }
    continue_soon();
}

void SharedMap::report_if_returned(const Cell& cell) {
    // A host deletes the entries of its services again by itself.
    if (is_tombstone(cell) || is_of_services(cell.id.key) || GV_MUTANT(return_in_silence)) return;
    const Stamp since =
        cell.id.kind == CellKind::counter ? counter_birth(cell.id.part) : cell.stamp;
    if (since > floor_.horizon().date) return;
    if (returned_.add(moment_.now, encode(cell.id))) newly_returned_.push_back(cell.id.key);
}

// -- Expiry --

/// Reports expired entries as changed, and later drops their bytes.
void SharedMap::expire() {
    constexpr std::size_t kAtOnce = 4 * kStepCells;  // They are only read.
    const Stamp now = stamp_at(moment_.unix_ms);
    const auto& ends = cells_.expiries();
    std::size_t count = 0;
    for (auto end = ends.upper_bound(expired_up_to_); end != ends.end() && end->first <= now;
         ++end) {
        if (count++ == kAtOnce) return continue_soon();
        changed_.emplace(key_in(encoded_id(cells_.bytes_at(end->second))));
        expired_up_to_ = *end;
    }
    expired_up_to_ = std::max(expired_up_to_, CellMap::End{now, CellMap::kLastHandle});
    for (count = 0; !ends.empty() && ends.begin()->first <= before(now, kStripAfterMs); ++count) {
        if (count == kStepCells) return continue_soon();
        Cell cell = cells_.at(ends.begin()->second);
        strip_expired(cell, moment_.unix_ms);
        // It is refused only if another cell has its position, in one case of 2^64.
        if (!keep(cell, CellOrigin::member)) remove(cell.id);
    }
}

Instant SharedMap::expiry_deadline() const {
    constexpr std::uint64_t kFarMs = 3'600'000;  // The upkeep looks again long before.
    const auto& ends = cells_.expiries();
    if (ends.empty()) return kNever;
    std::uint64_t due_ms = milliseconds_of(ends.begin()->first) + kStripAfterMs;
    if (const auto next = ends.upper_bound(expired_up_to_); next != ends.end())
        due_ms = std::min(due_ms, milliseconds_of(next->first));
    const std::uint64_t left_ms = std::max(due_ms, moment_.unix_ms) + 1 - moment_.unix_ms;
    return left_ms < kFarMs ? moment_.now + std::chrono::milliseconds(left_ms) : kNever;
}

}  // namespace grapevine::protocol
