// The writes of users. See map.hpp.

#include <algorithm>
#include <cassert>
#include <fmt/core.h>

#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "protocol/limits.hpp"
#include "protocol/map/map.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

/// The limit for one member in one direction, so that sums of counters cannot overflow.
constexpr std::uint64_t kCounterMax = std::uint64_t{1} << 52U;

std::unexpected<Refusal> counter_full() {
    return refuse(Refusal::Code::over_limit, "the counter is full", "delete it, and start again",
                  "change");
}

/// Appends the cells that users see and whose ids begin with `prefix`.
void add_living(const CellMap& map, const std::string& prefix, Moment moment,
                std::vector<Cell>& cells) {
    map.visit(prefix, prefix, [&](ByteView bytes) {
        Cell cell = decode_cell(bytes).value();
        if (!is_dead(cell, moment.unix_ms)) cells.push_back(std::move(cell));
        return true;
    });
}

std::unexpected<Refusal> mismatch(std::string_view what) {
    return refuse(Refusal::Code::conflict, fmt::format("the key {}", what),
                  "read the key again, and decide again", "version");
}

std::string_view name_of(CellKind kind) {
    return kind == CellKind::value ? "value" : kind == CellKind::counter ? "counter" : "set";
}

}  // namespace

Outcome<void> check_elements(const std::vector<std::string>& elements) {
    if (std::ranges::all_of(elements, is_state_element)) return {};
    return refuse(
        Refusal::Code::invalid, "this is not a valid element of a set",
        fmt::format("give 1 to {} bytes without control characters", kStateElementBytesMax),
        "elements");
}

Outcome<void> SharedMap::check_write(Moment moment, std::string_view key, CellKind kind,
                                     std::optional<Stamp> expected) const {
    if (!is_state_key(key)) {
        return refuse(
            Refusal::Code::invalid, "this is not a valid key of the key-value store",
            fmt::format("give 1 to {} bytes without control characters", kStateKeyBytesMax), "key");
    }
    if (is_wiped(key, std::max(clock_.last().next(), stamp_at(moment.unix_ms + lead_ms_)))) {
        return refuse(Refusal::Code::conflict,
                      "a wipe of this key is dated ahead of the clock, and would delete the write",
                      "set the clocks right; then repeat the wipe, which replaces its date", "key");
    }
    const auto held = find(moment, key, 0);
    if (held && held->kind != kind) {
        return refuse(
            Refusal::Code::conflict,
            fmt::format("the key holds a {}, not a {}", name_of(held->kind), name_of(kind)),
            "delete it first, or use another key", "key");
    }
    if (!expected) return {};
    if (*expected == Stamp{} && held) return mismatch("exists already");
    if (*expected != Stamp{} && !held) return mismatch("does not exist");
    if (held && held->version != *expected) {
        return mismatch("has another version here");
    }
    return {};
}

/// Keeps a cell that we have changed, and sends it to all members.
Outcome<void> SharedMap::write(Cell cell) {
    if (!keep(cell, CellOrigin::write)) return refuse_full(cells_, self_, cell.id.key);
    ++counters_.writes;
    changed_.insert(cell.id.key);
    told(cell);
    return {};
}

Outcome<Stamp> SharedMap::put(Moment moment, std::string_view key, std::string_view value,
                              const PutOptions& options) {
    observe(moment);
    GV_TRY_VOID(check_write(moment, key, CellKind::value, options.expected));
    if (value.size() > kStateValueBytesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("the value has {} bytes", value.size()),
                      fmt::format("at most {}: put larger things where they belong, and their "
                                  "address here",
                                  kStateValueBytesMax),
                      "value");
    }
    const Stamp stamp = next_stamp();
    ValueContent content{{}, {}, false, 0, std::string(value)};
    if (options.lifetime_ms) content.expires_ms = moment.unix_ms + *options.lifetime_ms;
    const auto written = write(next_value(key, stamp, std::move(content)));
    settle();
    GV_TRY_VOID(written);
    return stamp;
}

Outcome<void> SharedMap::put_all(Moment moment,
                                 const std::vector<std::pair<std::string, std::string>>& values) {
    observe(moment);
    assert(values.size() <= kStateSpreadCellsMax);
    for (const auto& [key, value] : values) {
        GV_TRY_VOID(check_write(moment, key, CellKind::value, std::nullopt));
        assert(value.size() <= kStateValueBytesMax);
    }
    Outcome<void> outcome;
    for (const auto& [key, value] : values) {
        auto written = write(next_value(key, next_stamp(), {{}, {}, false, 0, value}));
        if (outcome) outcome = std::move(written);
    }
    settle();
    return outcome;
}

Outcome<Stamp> SharedMap::erase(Moment moment, std::string_view key,
                                std::optional<Stamp> expected) {
    observe(moment);
    const auto held = find(moment, key, 0);
    if (!held && !expected && GV_TRY(erase_damaged(key))) return clock_.last();
    if (!held) {
        return refuse(Refusal::Code::not_found, "no such key in the key-value store",
                      "list them with: grapevine state list", "key");
    }
    GV_TRY_VOID(check_write(moment, key, held->kind, expected));
    const Stamp stamp = next_stamp();
    std::vector<Cell> cells;
    add_living(cells_, std::string(key) + '\0', moment, cells);
    const auto written = write_tombstones(std::move(cells), stamp);
    settle();
    GV_TRY_VOID(written);
    return stamp;
}

/// Gives up the cells of this key that are damaged on our disk. False if there are none.
Outcome<bool> SharedMap::erase_damaged(std::string_view key) {
    std::vector<std::string> ids;
    std::ranges::copy_if(damaged_.ids(), std::back_inserter(ids),
                         [&](const std::string& id) { return key_in(id) == key; });
    if (ids.empty() || !is_state_key(key)) return false;
    for (std::string& id : ids) {
        damaged_.erase(id);
        unwritten_.push_back({std::move(id), std::nullopt});
    }
    // A member that is away may still hold the value.
    const auto written = write(next_value(key, next_stamp(), {{}, {}, true, 0, {}}));
    settle();
    GV_TRY_VOID(written);
    return true;
}

Outcome<std::optional<std::string>> SharedMap::shrink_set(Moment moment, std::string_view key,
                                                          Stamp up_to, std::string_view start) {
    observe(moment);
    std::vector<Cell> cells;
    std::optional<std::string> next;
    // All kinds: a value that the set hides must not appear when the set is gone.
    cells_.visit(std::string(key) + '\0', start, [&](ByteView bytes) {
        if (cells.size() == kStepCells) {
            next = encoded_id(bytes);
        } else {
            cells.push_back(decode_cell(bytes).value());
        }
        return !next;
    });
    std::erase_if(cells, [&](const Cell& cell) { return cell.stamp > up_to; });
    const auto written = write_tombstones(std::move(cells), next_stamp());
    settle();
    GV_TRY_VOID(written);
    return next;
}

Outcome<void> SharedMap::write_tombstones(std::vector<Cell> cells, Stamp stamp) {
    for (Cell& cell : cells) {
        cell.stamp = stamp;
        std::visit(Overloaded{
                       [&](ValueContent& value) {
                           value = {std::max(stamp, value.written.next()), self_, true, 0, {}};
                       },
                       [](CounterContent& counter) {
                           counter.plus_gone = counter.plus;
                           counter.minus_gone = counter.minus;
                       },
                       [](ElementContent& element) { element.removed = element.added; },
                   },
                   cell.content);
        GV_TRY_VOID(write(std::move(cell)));
    }
    return {};
}

/// The entry of `key` after a write to a counter or a set.
Outcome<StateEntry> SharedMap::entry_after(const Outcome<void>& written, std::string_view key,
                                           CellKind kind, Stamp stamp) {
    settle();
    GV_TRY_VOID(written);
    if (auto entry = find(moment_, key)) return *std::move(entry);
    // `find` does not return a counter of zero or an empty set.
    StateEntry empty;
    empty.key = key;
    empty.kind = kind;
    empty.version = stamp;
    return empty;
}

Outcome<StateEntry> SharedMap::count(Moment moment, std::string_view key, std::int64_t change) {
    observe(moment);
    GV_TRY_VOID(check_write(moment, key, CellKind::counter, std::nullopt));
    const Stamp stamp = next_stamp();
    return entry_after(write_count(key, change, stamp), key, CellKind::counter, stamp);
}

Outcome<void> SharedMap::write_count(std::string_view key, std::int64_t change, Stamp stamp) {
    // Use only a cell that we created after our start. Of an older one we may have lost the last
    // value that we sent, and a sum based on a lower value is below what others hold.
    const std::string owner = counter_part(self_, {}).substr(0, sizeof(MemberId));
    auto own = cells_.last_with(encode(CellId{std::string(key), CellKind::counter, owner}));
    if (!own || counter_birth(own->id.part) <= life_began_ || is_wiped(*own)) {
        // After a wrong clock, earlier births can lie ahead of `stamp`.
        const Stamp last = own ? std::max(life_began_, counter_birth(own->id.part)) : life_began_;
        const Stamp birth = std::max(stamp, last.next());
        own = Cell{{std::string(key), CellKind::counter, counter_part(self_, birth)},
                   stamp,
                   CounterContent{}};
    }
    own->stamp = stamp;
    auto& content = std::get<CounterContent>(own->content);
    std::uint64_t& side = change < 0 ? content.minus : content.plus;
    const std::uint64_t step =
        change < 0 ? 0 - static_cast<std::uint64_t>(change) : static_cast<std::uint64_t>(change);
    if (side > kCounterMax - std::min(step, kCounterMax)) return counter_full();
    side += step;
    return write(*std::move(own));
}

Outcome<StateEntry> SharedMap::change_set(Moment moment, std::string_view key,
                                          const std::vector<std::string>& added,
                                          const std::vector<std::string>& removed) {
    observe(moment);
    GV_TRY_VOID(check_write(moment, key, CellKind::element, std::nullopt));
    GV_TRY_VOID(check_elements(added));
    GV_TRY_VOID(check_elements(removed));
    const Stamp stamp = next_stamp();
    std::vector<Cell> going;
    for (const std::string& element : removed) {
        add_living(cells_, encode(CellId{std::string(key), CellKind::element, element + '\0'}),
                   moment, going);
    }
    auto written = write_tombstones(std::move(going), stamp);
    if (written) written = write_elements(key, added, stamp);
    return entry_after(written, key, CellKind::element, stamp);
}

Outcome<void> SharedMap::write_elements(std::string_view key,
                                        const std::vector<std::string>& elements, Stamp stamp) {
    for (const std::string& element : elements) {
        CellId id{std::string(key), CellKind::element, element_part(self_, element)};
        Cell cell = cells_.find(id).value_or(Cell{id, stamp, ElementContent{}});
        cell.stamp = stamp;
        auto& content = std::get<ElementContent>(cell.content);
        content.added = std::max({stamp, content.added.next(), content.removed.next()});
        GV_TRY_VOID(write(std::move(cell)));
    }
    return {};
}

Outcome<void> SharedMap::check_load(Moment moment, const StateEntry& entry) const {
    assert(entry.value.size() <= kStateValueBytesMax);
    GV_TRY_VOID(check_write(moment, entry.key, entry.kind, std::nullopt));
    return check_elements(entry.elements);
}

Outcome<void> SharedMap::load(Moment moment, const std::vector<StateEntry>& entries,
                              std::size_t& loaded) {
    observe(moment);
    Outcome<void> written;
    for (const StateEntry& entry : entries) {
        written = write_loaded(entry);
        if (!written) break;
        ++loaded;
    }
    settle();
    return written;
}

Outcome<void> SharedMap::write_loaded(const StateEntry& entry) {
    if (entry.expires_ms != 0 && entry.expires_ms <= moment_.unix_ms) return {};
    GV_TRY_VOID(check_load(moment_, entry));
    const Stamp stamp = next_stamp();
    if (entry.kind == CellKind::element) return write_elements(entry.key, entry.elements, stamp);
    if (entry.kind == CellKind::value) {
        return write(next_value(entry.key, stamp, {{}, {}, false, entry.expires_ms, entry.value}));
    }
    const auto held = find(moment_, entry.key, 0);
    if (!held && entry.count == 0) {
        // A counter exists only after it has counted.
        GV_TRY_VOID(write_count(entry.key, 1, stamp));
        return write_count(entry.key, -1, stamp);
    }
    std::int64_t change = entry.count;
    if (held && __builtin_sub_overflow(entry.count, held->count, &change)) return counter_full();
    return change == 0 ? Outcome<void>() : write_count(entry.key, change, stamp);
}

}  // namespace grapevine::protocol
