// Cells that are sent, received and wiped. See map.hpp; writes are in map_writes.cpp, comparisons
// in map_sync.cpp, reads in map_views.cpp.

#include "protocol/map/map.hpp"

#include <algorithm>
#include <cassert>
#include <limits>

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
    (void)clock_.observe(std::numeric_limits<std::uint64_t>::max() >> 17U, cell->stamp);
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
    if (expired_up_to_.first != Stamp{}) return;
    expired_up_to_ = {stamp_at(moment.unix_ms), CellMap::kLastHandle};
    life_began_ = clock_.read(moment.unix_ms);
}

/// Sets the birth of the map at its first cell, and creates a salt if we have received none.
void SharedMap::born() {
    const Stamp now = clock_.read(moment_.unix_ms);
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
    if (!clock_.observe(moment_.unix_ms, cell.stamp)) return drop_input(counters_.dropped_future);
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
        merged.stamp = clock_.read(moment_.unix_ms);
        ++counters_.redated;
    }
    if (cells_.count() == 0) born();
    if (!keep(merged)) return drop_input(counters_.dropped_full);
    // After a copy, subscribers read the whole map again (`Reloaded`).
    if (source != Source::copy) changed_.insert(cell.id.key);
    ++counters_.taken;
}

bool SharedMap::is_wiped(const Cell& cell) const {
    return std::ranges::any_of(wiped_, [&](const auto& wipe) {
        return cell.stamp < wipe.second && cell.id.key.starts_with(wipe.first);
    });
}

bool SharedMap::keep(const Cell& cell) {
    if (!cells_.put(cell)) return false;
    unwritten_.push_back({encode(cell.id), encode(cell)});
    return true;
}

/// Ends an input: first writes to disk, then sends to other members.
void SharedMap::settle() {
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
    if (wiped >= before) return;
    wiped = before;
    sweep_at_ = 0;
    sweep_wiped();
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
