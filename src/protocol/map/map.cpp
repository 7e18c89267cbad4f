// Cells that are sent, received and wiped. See map.hpp; writes are in map_writes.cpp, comparisons
// in map_sync.cpp, reads in map_views.cpp, old deletions and expiry in map_deletions.cpp.

#include "protocol/map/map.hpp"

#include <algorithm>
#include <cassert>

#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/reader.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

SharedMap::SharedMap(MemberId self, Duration interval, Duration grace, Hash hash,
                     std::function<View()> view, std::uint64_t seed)
    : self_(self),
      interval_(interval),
      hash_(std::move(hash)),
      view_(std::move(view)),
      random_(seed),
      floor_(grace),
      cells_([this](ByteView bytes) { return hash_(salt_, bytes); }),
      returned_(grace),
      damaged_(grace) {}

void SharedMap::restore_damaged(std::string id) {
    floor_.note_damage();
    // Hosts publish their services again by themselves.
    if (is_of_services(id)) return outbox_.push(Persist{{{std::move(id), std::nullopt}}});
    damaged_.add(moment_.now, std::move(id));
}

void SharedMap::restore(const Bytes& bytes) {
    const auto cell = decode_cell(bytes);
    if (!cell) {
        ++counters_.dropped_malformed;
        return restore_damaged({});
    }
    // The process ended in the middle of a wipe.
    if (is_wiped(*cell)) return outbox_.push(Persist{{{encode(cell->id), std::nullopt}}});
    if (is_below_floor(*cell)) {
        dormant_.put(*cell);
    } else if (!cells_.put(*cell, room_for(cells_, self_, cell->id.key, CellOrigin::disk))) {
        ++counters_.dropped_full;
        return restore_damaged({});
    } else if (floor_.view().birth == wire::kUnborn) {
        floor_.note_birth(cell->stamp);  // The stored birth was damaged.
    }
    // A damaged row can have the id of a sound one.
    if (damaged_.count() > 0) damaged_.erase(encode(cell->id));
    catch_up_until_ = kNever;
    // Accept any stamp from our disk: new writes must be above it, even if our clock was set back.
    clock_.follow(cell->stamp);
    const std::string own_part = counter_part(self_, {}).substr(0, sizeof(MemberId));
    if (cell->id.kind == CellKind::counter && cell->id.part.starts_with(own_part))
        life_began_ = std::max(life_began_, counter_birth(cell->id.part));
}

void SharedMap::restore(const Meta& meta) {
    floor_.restore(meta.floor, meta.horizon);
    stored_horizon_ = meta.horizon;
    stored_synced_ = meta.floor.synced;
    if (meta.salt == salt_) return;
    salt_ = meta.salt;
    if (cells_.count() > 0) {
        cells_.rehash([this](ByteView bytes) { return hash_(salt_, bytes); });
    }
}

void SharedMap::observe(Moment moment) {
    moment_ = moment;
    // Here and not only at the upkeep: a clock can step back and forth between two of those.
    is_sweep_due_ = is_sweep_due_ || wipe_phase() != swept_phase_;
    const bool is_first = expired_up_to_.first == Stamp{};
    if (is_first) life_began_ = std::max(life_began_, next_stamp());
    // Also after the clock has stepped back: what expires from now on must be reported.
    if (is_first || milliseconds_of(expired_up_to_.first) > moment.unix_ms + kSettleMs)
        expired_up_to_ = {stamp_at(moment.unix_ms), CellMap::kLastHandle};
}

/// Sets the birth of the map at its first cell, and creates a salt if we have received none.
void SharedMap::born() {
    const Stamp now = next_stamp();
    floor_.note_birth(now);
    if (salt_ == wire::StateSalt{}) salt_ = {now, random_.next()};
    is_meta_changed_ = true;
}

// -- Sending --

void SharedMap::told(const Cell& cell) {
    if (!is_of_services(cell.id.key)) return add_to_spread(encode(cell));
    batch_.note_write(moment_.now);
    const Duration pause = batch_pause();
    if (!batch_.is_open() && pause == Duration::zero()) return add_to_spread(encode(cell));
    batch_.add(moment_.now, pause, encode(cell));
}

Duration SharedMap::batch_pause() const {
    if (slowdown_ == 1 && !batch_.is_busy(moment_.now)) return {};
    return ServiceBatch::pause_for(view_().members) * (slowdown_ + 1) / 2;
}

void SharedMap::send_batch() {
    for (Bytes& cell : batch_.take()) add_to_spread(std::move(cell));
    tell_spread();
}

void SharedMap::add_to_spread(Bytes cell) {
    if (untold_bytes_ + cell.size() > kStateSpreadBytesMax) tell_spread();
    untold_bytes_ += cell.size();
    untold_.push_back(std::move(cell));
    if (untold_.size() == kStateSpreadCellsMax) tell_spread();
}

void SharedMap::tell_spread() {
    if (untold_.empty()) return;
    Bytes body;
    Writer writer(body);
    writer.integer(salt_.created.value());
    writer.integer(salt_.random);
    for (const Bytes& cell : untold_) writer.sized_bytes(cell);
    untold_.clear();
    untold_bytes_ = 0;
    outbox_.push(Spread{std::move(body)});
}

void SharedMap::take_spread(Moment moment, MemberId from, ByteView body) {
    observe(moment);
    if (from == self_) return;
    Reader reader(body);
    const auto created = reader.integer<std::uint64_t>("spread.salt");
    const auto random = reader.integer<std::uint64_t>("spread.salt");
    if (!created || !random) return drop_input(counters_.dropped_malformed);
    // A member without cells takes over the salt, so members that start together agree at once.
    if (cells_.count() == 0 && Stamp(*created) != Stamp{}) {
        adopt_salt({Stamp(*created), *random});
    }
    sender_ = from;
    (void)take_all(reader, Source::told);
}

/// Takes the remaining cells in `reader`. False if one is malformed: the rest is dropped.
bool SharedMap::take_all(Reader& reader, Source source) {
    bool is_right = true;
    while (is_right && !reader.at_end()) {
        const auto bytes = reader.sized_bytes(kStateCellBytesMax, "cell");
        is_right = bytes && take(*bytes, source);
        if (!bytes) ++counters_.dropped_malformed;
    }
    settle();
    return is_right;
}

// -- Receiving --

/// False if the cell is malformed.
bool SharedMap::take(ByteView bytes, Source source) {
    auto cell = decode_cell(bytes);
    if (cell) {
        take(std::move(*cell), source);
    } else {
        ++counters_.dropped_malformed;
    }
    return cell.has_value();
}

void SharedMap::take(Cell cell, Source source) {
    if (!clock_.observe(dating_ms(), cell.stamp)) return refuse_date(cell);
    std::erase_if(refused_, [&](const auto& refused) { return refused.second.id == cell.id; });
    if (is_wiped(cell)) return drop_input(counters_.dropped_wiped);
    strip_expired(cell, moment_.unix_ms);
    auto held = cells_.find(cell.id);
    if (held && sweep_at_ && is_wiped(*held)) held.reset();
    if (!held) held = dormant_for(cell);
    Cell merged = held ? *held : cell;
    if (held) {
        strip_expired(merged, moment_.unix_ms);
        merge(merged, cell);
    }
    // An old deletion has met what it deletes, so some members have missed it. With a new date it
    // reaches all of them. Its rank stays, so it undoes no later write.
    if (held && is_below_floor(merged) && !(is_below_floor(*held) && is_below_floor(cell))) {
        merged.stamp = next_stamp();
        ++counters_.redated;
        take_merged(held, merged, source);
        return told(merged);
    }
    if (merged == held) return drop_input(counters_.known);
    floor_.note_taken(merged.stamp);
    if (!is_below_floor(merged)) return take_merged(held, merged, source);
    unwritten_.push_back({encode(merged.id), encode(merged)});
    make_dormant(merged);
}

void SharedMap::take_merged(const std::optional<Cell>& held, const Cell& merged, Source source) {
    const bool is_repair = damaged_.count() > 0 && damaged_.ids().contains(encode(merged.id));
    if (!keep(merged, CellOrigin::member)) return drop_input(counters_.dropped_full);
    ++counters_.taken;
    if (source == Source::told && is_of_services(merged.id.key)) batch_.note_write(moment_.now);
    // By the time up to which subscribers have heard of expiries.
    const bool was_dead = held && is_dead(*held, milliseconds_of(before(expired_up_to_.first, 1)));
    if (was_dead && is_tombstone(merged)) return;
    if ((was_dead || !held) && !is_repair) report_if_returned(merged);
    // After a copy, subscribers read the whole map again (`Reloaded`).
    if (source != Source::copy) changed_.insert(merged.id.key);
}

bool SharedMap::keep(const Cell& cell, CellOrigin origin) {
    if (cells_.count() == 0) born();
    if (!cells_.put(cell, room_for(cells_, self_, cell.id.key, origin))) return false;
    std::string id = encode(cell.id);
    dormant_.erase(id);
    damaged_.erase(id);
    // A counter that counts on still has the increments that may have been deleted.
    if (cell.id.kind != CellKind::counter || is_tombstone(cell)) returned_.erase(id);
    unwritten_.push_back({std::move(id), encode(cell)});
    return true;
}

void SharedMap::remove(const CellId& id) {
    unwritten_.push_back({encode(id), std::nullopt});
    cells_.erase(unwritten_.back().id);
    returned_.erase(unwritten_.back().id);
}

/// Ends an input: first writes to disk, then sends to other members.
void SharedMap::settle() {
    sender_ = kNobody;
    if (cells_.count() == 0 && floor_.view().birth != wire::kUnborn) {
        floor_.note_birth(wire::kUnborn);
        is_meta_changed_ = true;
    }
    // Otherwise a restart without other members would make it a newcomer again.
    if (stored_synced_ == Stamp() && has_caught_up() && cells_.count() > 0) {
        floor_.note_caught_up();
        stored_synced_ = floor_.view().synced;
        is_meta_changed_ = true;
    }
    const bool is_horizon_changed =
        !floor_.view().raises.empty() && stored_horizon_ != floor_.horizon();
    if (is_horizon_changed) stored_horizon_ = floor_.horizon();
    if (!unwritten_.empty() || is_meta_changed_ || is_horizon_changed) {
        outbox_.push(Persist{std::exchange(unwritten_, {}), std::exchange(is_meta_changed_, false),
                             is_horizon_changed});
    }
    if (!changed_.empty() || !newly_returned_.empty()) {
        Changed changed{.keys = {}, .returned = std::exchange(newly_returned_, {})};
        changed.keys.assign(changed_.begin(), changed_.end());
        changed_.clear();
        outbox_.push(std::move(changed));
    }
    if (moment_.now >= batch_.deadline()) send_batch();
    tell_spread();
}

void SharedMap::wipe(Moment moment, std::string_view prefix, Stamp before) {
    observe(moment);
    Stamp& wiped = wiped_[std::string(prefix)];
    if (wiped == before) return;
    wiped = before;
    wipe_learned_at_ = moment.now;
    begin_sweep();
    settle();
}

/// One step of a wipe.
void SharedMap::sweep_wiped() {
    // Removing a cell costs about as much as looking at eight.
    constexpr std::size_t kRemoval = 8;
    for (std::size_t work = 0; *sweep_at_ < cells_.handle_count(); ++*sweep_at_, ++work) {
        if (work >= 2 * kStepCells * kRemoval) return continue_soon();
        if (cells_.bytes_at(*sweep_at_).empty()) continue;
        const Cell cell = cells_.at(*sweep_at_);
        if (must_outlive_wipe(cell)) {
            date_again(cell);
            work += kRemoval;
            continue;
        }
        if (!is_wiped(cell)) continue;
        remove(cell.id);
        ++swept_count_;
        work += kRemoval;
    }
    sweep_at_.reset();
    if (swept_count_ == 0) return;
    outbox_.push(Reloaded{Reloaded::Reason::wiped, std::exchange(swept_count_, 0)});
}

}  // namespace grapevine::protocol
