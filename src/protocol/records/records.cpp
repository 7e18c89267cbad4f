#include "protocol/records/records.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/limits.hpp"
#include "base/mutant.hpp"
#include "protocol/limits.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "protocol/refuse.hpp"
#include "wire/rules.hpp"

namespace grapevine::protocol {
namespace {

using wire::StateDelta;
using wire::StateItem;

/// The highest version that an honest record can reach. A higher one could make ours overflow.
constexpr Version kVersionMax{std::uint64_t{1} << 62U};

/// When our record turns out to be old, we continue this far above the version that was reported.
/// The member that reported it may not have the newest of our lost writes. This leaves room for a
/// thousand more; the exact value is not important.
constexpr std::uint64_t kAdoptStride = 1024;

Outcome<void> check_item(std::string_view key, std::string_view value) {
    if (key.empty()) return refuse(Refusal::Code::invalid, "the key is empty", "name it", "key");
    if (!is_plain(key)) {
        return refuse(Refusal::Code::invalid, "the key has control characters",
                      "use printable text for keys", "key");
    }
    if (key.size() > kRecordKeyBytesMax) {
        return refuse_size("the key", key.size(), kRecordKeyBytesMax, "key");
    }
    if (value.size() > kRecordValueBytesMax) {
        return refuse(
            Refusal::Code::over_limit, fmt::format("the value has {} bytes", value.size()),
            fmt::format("at most {} are possible; publish larger things as events, or store them "
                        "elsewhere and put their address here",
                        kRecordValueBytesMax),
            "value");
    }
    return {};
}

struct Size {
    std::size_t keys = 0;
    std::size_t bytes = 0;  ///< Of keys and values that are not deleted.
};

enum class Whose : std::uint8_t { all, users };

Size size_of(const Record& record, Whose whose) {
    Size size;
    for (const auto& [key, item] : record.items) {
        if (item.is_tombstone || (whose == Whose::users && is_reserved_key(key))) continue;
        ++size.keys;
        size.bytes += key.size() + item.value.size();
    }
    return size;
}

}  // namespace

std::vector<StateItem> deletions_of(const Record& record) {
    std::vector<StateItem> deletions;
    for (const auto& [key, item] : record.items) {
        if (!item.is_tombstone) deletions.push_back({key, {}, true, item.version});
    }
    std::ranges::sort(deletions, {}, &StateItem::version);
    return deletions;
}

namespace {

void drop_tombstones(Record& record, Version up_to) {
    std::erase_if(record.items, [up_to](const auto& entry) {
        return entry.second.is_tombstone && entry.second.version <= up_to;
    });
}

}  // namespace

Records::Records(MemberId self, Record own, ProtocolConfig config)
    : self_(self), config_(std::move(config)) {
    own.version = std::max(own.version, own.collected);
    for (const auto& [key, item] : own.items) own.version = std::max(own.version, item.version);
    drop_tombstones(own, own.collected);
    for (const auto& [key, item] : own.items) {
        if (item.is_tombstone) tombstones_.emplace(item.version, Instant{});
    }
    records_.emplace(self, std::move(own));
}

Outcome<Version> Records::set(Instant now, std::string_view key, std::string_view value) {
    GV_TRY_VOID(check_item(key, value));
    const StateItem* held = own().find(key);
    if (held != nullptr && held->value == value) return held->version;

    // Keys of the daemon must never be refused because of what users have stored.
    if (is_reserved_key(key))
        return write(now, StateItem{std::string(key), std::string(value), false, {}});
    const Size size = size_of(own(), Whose::users);
    if (held == nullptr && size.keys >= kRecordKeysMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the record has {} keys already", size.keys), "erase one first",
                      "key");
    }
    const std::size_t freed = held != nullptr ? key.size() + held->value.size() : 0;
    const std::size_t bytes = size.bytes - freed + key.size() + value.size();
    if (bytes > kRecordBytesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the record would have {} bytes", bytes),
                      fmt::format("at most {} are possible", kRecordBytesMax), "value");
    }
    return write(now, StateItem{std::string(key), std::string(value), false, {}});
}

Outcome<Version> Records::erase(Instant now, std::string_view key) {
    if (own().find(key) == nullptr) {
        return refuse(Refusal::Code::not_found, fmt::format("the record has no key \"{}\"", key),
                      "list the record to see its keys", "key");
    }
    return write(now, StateItem{std::string(key), {}, true, {}});
}

Version Records::write(Instant now, StateItem item) {
    Record& record = own();
    record.version = record.version.next();
    item.version = record.version;
    const auto [position, is_new] = record.items.try_emplace(item.key);
    if (!is_new && position->second.is_tombstone) tombstones_.erase(position->second.version);
    position->second = item;
    if (!is_reserved_key(item.key)) {
        if (item.is_tombstone) {
            written_.erase(item.key);
        } else {
            written_[item.key] = now;
        }
    }
    if (item.is_tombstone) tombstones_.emplace(item.version, now);
    if (tombstones_.size() > kRecordTombstonesMax) {
        counters_.collected_early += collect(tombstones_.begin()->first);
    }
    outbox_.push(Persist{{item}, record.version, record.collected});
    outbox_.push(Changed{self_, {std::move(item)}, false});
    return record.version;
}

std::size_t Records::collect(Version up_to) {
    Record& record = own();
    const auto end = tombstones_.upper_bound(up_to);
    const auto count = static_cast<std::size_t>(std::distance(tombstones_.begin(), end));
    tombstones_.erase(tombstones_.begin(), end);
    drop_tombstones(record, up_to);
    if (!GV_MUTANT(forget_collection)) record.collected = std::max(record.collected, up_to);
    counters_.collected += count;
    return count;
}

bool Records::handle_delta(Instant /*now*/, const StateDelta& delta) {
    if (!is_well_formed(delta)) return drop_input(counters_.dropped_malformed, false);
    if (delta.member == self_) return handle_own(delta);

    const auto found = records_.find(delta.member);
    static const Record kNothing;
    const Record& held = found == records_.end() ? kNothing : found->second;
    if (!is_wiped(held, delta)) return drop_input(counters_.dropped_wiped, false);
    const Fit fit = judge(held, delta);
    if (fit == Fit::known) ++counters_.dropped_known;
    if (fit == Fit::gap) ++counters_.dropped_gap;
    if (fit == Fit::known || fit == Fit::gap) return false;
    const bool has_room = found != records_.end() || records_.size() < kMembersMax;
    if (!has_room || !fits_limits(held, delta, fit))
        return drop_input(counters_.dropped_full, false);
    apply(delta, fit);
    return true;
}

bool Records::is_well_formed(const StateDelta& delta) {
    if (delta.member == kNobody || delta.from > delta.to) return false;
    if (delta.to > kVersionMax || delta.collected > kVersionMax) return false;
    Version previous = delta.from;
    for (const StateItem& item : delta.items) {
        if (item.version <= previous || item.version > delta.to) return false;
        previous = item.version;
    }
    return !delta.is_reset || delta.from == Version{};
}

Records::Fit Records::judge(const Record& held, const StateDelta& delta) {
    // The copy knows all deletions up to here: one by one, or from a reset.
    const Version seen = std::max(held.version, held.collected);
    if (delta.collected > seen && !GV_MUTANT(skip_reset_rule)) {
        return delta.is_reset ? Fit::reset : Fit::gap;
    }

    if (delta.to <= held.version) {
        const bool collects = delta.collected > held.collected;
        return collects ? Fit::collect : Fit::known;
    }
    if (delta.from > held.version) return Fit::gap;
    // This copy is in the middle of a reset. A holder that has collected less may send a key whose
    // tombstone comes after the end of this delta, and nobody would send us that tombstone later.
    const bool is_catching_up = held.version < held.collected;
    if (is_catching_up && delta.collected != held.collected && delta.to < held.collected) {
        return Fit::gap;
    }
    return Fit::append;
}

bool Records::fits_limits(const Record& held, const StateDelta& delta, Fit fit) {
    std::size_t count = fit == Fit::reset ? 0 : held.items.size();
    std::size_t bytes = fit == Fit::reset ? 0 : size_of(held, Whose::all).bytes;
    for (const StateItem& item : delta.items) {
        const auto found = held.items.find(item.key);
        const bool replaces = fit != Fit::reset && found != held.items.end();
        if (!replaces) ++count;
        if (replaces && !found->second.is_tombstone) {
            bytes -= item.key.size() + found->second.value.size();
        }
        if (!item.is_tombstone) bytes += item.key.size() + item.value.size();
    }
    return count <= kRecordItemsMax && bytes <= 2 * kRecordBytesMax;
}

void Records::apply(const StateDelta& delta, Fit fit) {
    Record& record = records_[delta.member];
    Changed changed{delta.member, {}, fit == Fit::reset};
    ++counters_.applied;
    if (fit == Fit::reset) {
        ++counters_.resets;
        Record before;
        before.items.swap(record.items);
        for (const StateItem& item : delta.items) before.items.erase(item.key);
        changed.items = deletions_of(before);
        record.version = Version{};
    }
    for (const StateItem& item : delta.items) {
        if (item.version <= record.version) continue;
        record.items.insert_or_assign(item.key, item);
        changed.items.push_back(item);
    }
    // A reset sets the version of the delta, even if it is below ours: what we held above it
    // belongs to a state that cannot be continued. The pair (collected, version) still grows.
    record.version = std::max(record.version, delta.to);
    record.collected = std::max(record.collected, delta.collected);
    drop_tombstones(record, record.collected);
    outbox_.push(std::move(changed));
}

bool Records::handle_own(const StateDelta& delta) {
    const Version theirs = std::max(delta.to, delta.collected);
    if (theirs <= own().version) return drop_input(counters_.dropped_own, false);
    ++counters_.adopted;
    adopt(theirs);
    return true;
}

void Records::renew(std::uint64_t random) {
    if (own().version != Version{}) adopt(Version{own().version.value() + random % kAdoptStride});
}

// Another member holds a version of our record that we have not written: our disk was restored from
// a snapshot, and others hold writes that we lost. At our old version, different items would get
// equal versions. So we write all items again above their version, and set `collected` between the
// two: all copies are below it, and the reset rule replaces them completely.
void Records::adopt(Version theirs) {
    Record& record = own();
    const Version base{theirs.value() + kAdoptStride};
    drop_tombstones(record, record.version);
    tombstones_.clear();

    std::vector<StateItem> items;
    items.reserve(record.items.size());
    for (const auto& [key, item] : record.items) items.push_back(item);
    std::ranges::sort(items, {}, &StateItem::version);
    rewrite_own(base, items);
    outbox_.push(Persist{items, record.version, record.collected});
    outbox_.push(Changed{self_, std::move(items), true});
}

/// Replaces the content of our record by `items`, with new versions above `base`.
void Records::rewrite_own(Version base, std::vector<StateItem>& items) {
    Record& record = own();
    record.items.clear();
    record.version = base;
    record.collected = base;
    for (StateItem& item : items) {
        record.version = record.version.next();
        item.version = record.version;
        record.items[item.key] = item;
    }
}

void Records::advance(Instant now) {
    Version up_to;
    for (const auto& [version, made] : tombstones_) {
        if (made + config_.tombstone_life > now) break;
        up_to = version;
    }
    if (up_to == Version{}) return;
    collect(up_to);
    outbox_.push(Persist{{}, own().version, own().collected});
    outbox_.push(Changed{self_, {}, false});
}

Instant Records::deadline() const {
    if (tombstones_.empty()) return kNever;
    return tombstones_.begin()->second + config_.tombstone_life;
}

const std::string* Records::value(MemberId member, std::string_view key) const {
    const Record* record = find(member);
    const StateItem* item = record == nullptr ? nullptr : record->find(key);
    return item == nullptr ? nullptr : &item->value;
}

void Records::check_invariants() const {
    assert(records_.contains(self_));
    for (const auto& [member, record] : records_) {
        std::map<Version, int> versions;
        for (const auto& [key, item] : record.items) {
            assert(key == item.key);
            assert(item.version != Version{} && item.version <= record.version);
            assert(++versions[item.version] == 1);
            assert(!item.is_tombstone || (item.value.empty() && item.version > record.collected));
        }
        assert(record.items.size() <= kRecordItemsMax);
    }
    const Record& mine = records_.at(self_);
    assert(mine.collected <= mine.version);
    const Size size = size_of(mine, Whose::users);
    assert(size.keys <= kRecordKeysMax && size.bytes <= kRecordBytesMax);
    assert(mine.items.size() == size_of(mine, Whose::all).keys + tombstones_.size());
    assert(tombstones_.size() <= kRecordTombstonesMax);
}

}  // namespace grapevine::protocol
