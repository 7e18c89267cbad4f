// Cells that are sent, received and wiped. See map.hpp; writes are in map_writes.cpp, comparisons
// in map_sync.cpp, reads in map_views.cpp.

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
      cells_([this](ByteView bytes) { return hash_(salt_, bytes); }) {}

void SharedMap::restore(const Bytes& bytes) {
    const auto cell = decode_cell(bytes);
    if (!cell) return drop_input(counters_.dropped_malformed);
    // The process ended in the middle of a wipe.
    if (is_wiped(*cell)) return outbox_.push(Persist{{{encode(cell->id), std::nullopt}}});
    // Deletions may have taken the map above its limit.
    constexpr std::size_t kBytesMax = kStateBytesMax + kStateCellsMax * kStateCellFrameMax;
    if (!cells_.put(*cell, kBytesMax)) return drop_input(counters_.dropped_full);
    catch_up_until_ = kNever;
    // Accept any stamp from our disk: new writes must be above it, even if our clock was set back.
    clock_.follow(cell->stamp);
    const std::string own_part = counter_part(self_, {}).substr(0, sizeof(MemberId));
    if (cell->id.kind == CellKind::counter && cell->id.part.starts_with(own_part))
        life_began_ = std::max(life_began_, counter_birth(cell->id.part));
}

void SharedMap::restore(const Meta& meta) {
    floor_.restore(meta.floor);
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
    Bytes bytes = encode(cell);
    if (untold_bytes_ + bytes.size() > kStateSpreadBytesMax) tell_spread();
    untold_bytes_ += bytes.size();
    untold_.push_back(std::move(bytes));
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
    const auto cell = decode_cell(bytes);
    if (cell) {
        take(*cell, source);
    } else {
        ++counters_.dropped_malformed;
    }
    return cell.has_value();
}

void SharedMap::take(const Cell& cell, Source source) {
    if (!clock_.observe(dating_ms(), cell.stamp)) return refuse_date(cell);
    std::erase_if(refused_, [&](const auto& refused) { return refused.second.id == cell.id; });
    if (is_wiped(cell)) return drop_input(counters_.dropped_wiped);
    auto held = cells_.find(cell.id);
    if (held && sweep_at_ && is_wiped(*held)) held.reset();
    // The cell is dead, and so old that we have removed it already.
    if (!held && is_dead(cell, moment_.unix_ms) && dead_since(cell) <= floor_.collected())
        return drop_input(counters_.known);
    Cell merged = held ? *held : cell;
    if (held && !merge(merged, cell)) return drop_input(counters_.known);
    const Stamp now = stamp_at(moment_.unix_ms);
    if (is_dead(merged, moment_.unix_ms) && dead_since(merged) <= floor_.late_before(now) &&
        !floor_.is_behind(now)) {
        merged.stamp = next_stamp();
        ++counters_.redated;
    }
    if (cells_.count() == 0) born();
    if (!keep(merged)) return drop_input(counters_.dropped_full);
    // After a copy, subscribers read the whole map again (`Reloaded`).
    if (source != Source::copy) changed_.insert(cell.id.key);
    ++counters_.taken;
}

bool SharedMap::keep(const Cell& cell) {
    if (!cells_.put(cell)) return false;
    unwritten_.push_back({encode(cell.id), encode(cell)});
    return true;
}

/// Ends an input: first writes to disk, then sends to other members.
void SharedMap::settle() {
    sender_ = kNobody;
    if (cells_.count() == 0 && floor_.view().birth != wire::kUnborn) {
        floor_.note_birth(wire::kUnborn);
        is_meta_changed_ = true;
    }
    if (!unwritten_.empty() || is_meta_changed_) {
        outbox_.push(
            Persist{std::exchange(unwritten_, {}), std::exchange(is_meta_changed_, false), false});
    }
    if (!changed_.empty()) {
        Changed changed;
        changed.keys.assign(changed_.begin(), changed_.end());
        changed_.clear();
        outbox_.push(std::move(changed));
    }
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
        unwritten_.push_back({encode(cell.id), std::nullopt});
        cells_.erase(unwritten_.back().id);
        ++swept_count_;
        work += kRemoval;
    }
    sweep_at_.reset();
    if (swept_count_ == 0) return;
    outbox_.push(Reloaded{Reloaded::Reason::wiped, std::exchange(swept_count_, 0)});
}

}  // namespace grapevine::protocol
