// What the shared map does about dates that a wrong clock has made. See map.hpp and clocks.hpp.

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/find.hpp"
#include "protocol/map/map.hpp"

namespace grapevine::protocol {
void SharedMap::use_lead(Moment moment, std::uint64_t lead_ms) {
    lead_ms_ = lead_ms;
    observe(moment);
}

Cell SharedMap::next_value(std::string_view key, Stamp stamp, ValueContent content) const {
    CellId id{std::string(key), CellKind::value, {}};
    content.writer = self_;
    content.written = stamp;
    if (const auto held = cells_.find(id))
        content.written = std::max(stamp, std::get<ValueContent>(held->content).written.next());
    return {std::move(id), stamp, std::move(content)};
}

// -- Cells of others --

void SharedMap::refuse_date(const Cell& cell) {
    drop_input(counters_.dropped_future);
    if (sender_ == kNobody) return;
    if (refused_.size() == kRefusedMax && !refused_.contains(sender_))
        refused_.erase(refused_.begin());
    refused_[sender_] = {.id = cell.id, .stamp = cell.stamp};
    outbox_.push(DatedAhead{sender_});
}

std::vector<MemberId> SharedMap::refused_members() const {
    std::vector<MemberId> members;
    for (const auto& [member, refused] : refused_) {
        if (!is_near(refused.stamp)) members.push_back(member);
    }
    return members;
}

// -- Cells that we hold --

void SharedMap::redate(Moment moment) {
    observe(moment);
    const Stamp now = stamp_at(dating_ms());
    if (GV_MUTANT(keep_dates_ahead)) return;
    clock_.rewind(dating_ms());
    floor_.rewind(now);
    stored_synced_ = std::min(stored_synced_, now);
    is_meta_changed_ = true;
    redate_from_ = {stamp_at(dating_ms() + kClockAheadMaxMs / 2), 0};
    redate_some();
    settle();
}

void SharedMap::redate_some() {
    if (!redate_from_) return;
    std::vector<Cell> ahead;
    auto cursor = cells_.tree().from(*redate_from_);
    redate_from_.reset();
    while (const auto item = cursor.next()) {
        if (ahead.size() == kStepCells) {
            redate_from_ = item->position();
            continue_soon();
            break;
        }
        ahead.push_back(cells_.at(item->handle));
    }
    for (Cell& cell : ahead) {
        // It was written after a wipe that lies ahead too, and must stay after it.
        if (is_wiped(cell.id.key, stamp_at(dating_ms()))) {
            kept_ahead_ = std::max(kept_ahead_, cell.stamp);
        } else {
            // The end of a lifetime was computed with the same wrong clock.
            if (const auto end = expiry_of(cell); end && *end > cell.stamp) {
                std::get<ValueContent>(cell.content).expires_ms =
                    dating_ms() + milliseconds_of(*end) - milliseconds_of(cell.stamp);
            }
            date_again(std::move(cell));
        }
    }
}

void SharedMap::date_again(Cell cell) {
    cell.stamp = next_stamp();
    if (!keep(cell, CellOrigin::member)) return drop_input(counters_.dropped_full);
    ++counters_.redated;
    changed_.insert(cell.id.key);
    // Others send their own values, or comparisons find them.
    const auto* const value = std::get_if<ValueContent>(&cell.content);
    if (value == nullptr || value->writer == self_) told(cell);
}

// -- Wipes --

bool SharedMap::is_wiped(std::string_view key, Stamp stamp) const {
    return std::ranges::any_of(wiped_, [&](const auto& wipe) {
        const auto& [prefix, date] = wipe;
        if (stamp >= date || !key.starts_with(prefix)) return false;
        return !is_of_services(key) || reaches_services(date);
    });
}

bool SharedMap::reaches_services(Stamp wipe) const {
    // A member that learns of it late needs time too, to fetch the entries with their new dates.
    return dating_ms() > milliseconds_of(wipe) + kServicesWipedAfterMs &&
           moment_.now > wipe_learned_at_ + std::chrono::milliseconds(kServicesWipedAfterMs);
}

bool SharedMap::must_outlive_wipe(const Cell& cell) const {
    const auto* const value = std::get_if<ValueContent>(&cell.content);
    if (value == nullptr || value->writer != self_) return false;
    if (!is_of_services(cell.id.key)) return false;
    return std::ranges::any_of(wiped_, [&](const auto& wipe) {
        const auto& [prefix, date] = wipe;
        return cell.stamp < date && date <= clock_.last() && cell.id.key.starts_with(prefix);
    });
}

std::size_t SharedMap::wipe_phase() const {
    std::size_t phase = 0;
    for (const auto& [prefix, date] : wiped_) {
        if (is_near(date)) ++phase;
        if (reaches_services(date)) ++phase;
    }
    return phase;
}

void SharedMap::begin_sweep() {
    // What we write from now on is dated after each wipe, unless that lies far ahead.
    for (const auto& [prefix, date] : wiped_) (void)clock_.observe(dating_ms(), date);
    // The cells that a wipe has kept ahead may get a new date now.
    clock_.follow(std::exchange(kept_ahead_, Stamp{}));
    swept_phase_ = wipe_phase();
    is_sweep_due_ = false;
    sweep_at_ = 0;
    sweep_wiped();
}

std::optional<Stamp> SharedMap::wipe_ahead() const {
    std::optional<Stamp> latest;
    for (const auto& [prefix, date] : wiped_) {
        if (!is_near(date)) latest = std::max(latest.value_or(date), date);
    }
    return latest;
}

}  // namespace grapevine::protocol
