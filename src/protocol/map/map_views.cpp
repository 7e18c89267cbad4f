// Makes entries for users from the cells. See map.hpp.

#include <algorithm>
#include <array>
#include <cassert>
#include <limits>
#include <utility>

#include "base/limits.hpp"
#include "protocol/map/map.hpp"

namespace grapevine::protocol {
namespace {

/// Sorts after all cells of this key or element, in whose ids a zero follows it.
std::string id_after(std::string_view name) {
    return std::string(name) + '\x01';
}

/// Combines the cells of one key, added one after the other, into its entry.
///
/// A key can have cells of several kinds, if members without contact chose different ones. Users
/// see the kind that was changed last; the others are hidden until it is deleted.
class Entries {
public:
    explicit Entries(std::uint64_t unix_ms) : unix_ms_(unix_ms) {}

    /// A cell of a value or a counter.
    void add(Cell cell) {
        if (is_dead(cell, unix_ms_)) return;
        StateEntry& entry = kinds_[static_cast<std::size_t>(cell.id.kind) - 1];
        entry.kind = cell.id.kind;
        entry.version = std::max(entry.version, cell.stamp);
        if (auto* value = std::get_if<ValueContent>(&cell.content)) {
            entry.value = std::move(value->bytes);
            entry.writer = value->writer;
            entry.expires_ms = value->expires_ms;
        } else if (const auto* counter = std::get_if<CounterContent>(&cell.content)) {
            add_saturated(entry.count, counter->plus - counter->plus_gone, true);
            add_saturated(entry.count, counter->minus - counter->minus_gone, false);
        }
    }

    /// Adds the set of `key`, which has one, without reading more than the listed elements. Returns
    /// the bytes that it has read.
    std::size_t add_set(const CellMap& cells, std::string_view key, std::size_t elements_max,
                        std::string_view after) {
        const CellMap::SetSummary* const set = cells.set_at(key);
        assert(set != nullptr);
        StateEntry& entry = kinds_.back();
        entry.kind = CellKind::element;
        entry.version = set->cells_by_stamp.rbegin()->first;
        entry.element_count = set->element_count;
        entry.elements.reserve(std::min(elements_max, set->element_count));
        const std::string prefix = encode(CellId{std::string(key), CellKind::element, {}});
        std::size_t bytes = 0;
        cells.visit(prefix, prefix + id_after(after), [&](ByteView cell) {
            if (entry.elements.size() == elements_max) return false;
            bytes += cell.size();
            const std::string_view element = element_of(encoded_id(cell).substr(prefix.size()));
            // Several members may have added the same one.
            if (entry.elements.empty() || entry.elements.back() != element) {
                entry.elements.emplace_back(element);
            }
            return true;
        });
        return bytes;
    }

    /// Returns the entry of `key`, if users can see one, and prepares for the next key.
    std::optional<StateEntry> take(std::string_view key) {
        const auto newest = std::ranges::max_element(kinds_, {}, &StateEntry::version);
        std::optional<StateEntry> entry;
        if (newest->version != Stamp{}) {
            entry = std::move(*newest);
            entry->key = key;
        }
        kinds_ = {};
        return entry;
    }

private:
    static void add_saturated(std::int64_t& sum, std::uint64_t by, bool is_up) {
        constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max();
        const auto step = static_cast<std::int64_t>(std::min<std::uint64_t>(by, kMost));
        if (is_up) {
            sum = sum > kMost - step ? kMost : sum + step;
        } else {
            sum = sum < step - kMost ? -kMost : sum - step;
        }
    }

    std::uint64_t unix_ms_;
    std::array<StateEntry, 3> kinds_;
};

std::string_view key_of(ByteView cell) {
    return key_in(encoded_id(cell));
}

/// These are the last cells of their key.
bool is_of_set(ByteView cell) {
    return static_cast<CellKind>(encoded_id(cell)[key_of(cell).size() + 1]) == CellKind::element;
}

}  // namespace

std::optional<StateEntry> SharedMap::find(Moment moment, std::string_view key,
                                          std::size_t elements_max,
                                          std::string_view elements_after) const {
    if (!is_state_key(key)) return std::nullopt;
    Entries entries(moment.unix_ms);
    cells_.visit(std::string(key) + '\0', {}, [&](ByteView cell) {
        if (is_of_set(cell)) {
            entries.add_set(cells_, key, elements_max, elements_after);
            return false;
        }
        entries.add(decode_cell(cell).value());
        return true;
    });
    return entries.take(key);
}

SharedMap::Page SharedMap::list(Moment moment, std::string_view prefix, std::string_view after,
                                std::size_t keys_max, std::size_t bytes_max) const {
    assert(keys_max > 0 && bytes_max > 0);
    Page page;
    Entries entries(moment.unix_ms);
    std::string key(after);
    std::size_t keys = 0;
    std::size_t bytes = 0;
    const auto close = [&] {
        if (auto entry = entries.take(key)) page.entries.push_back(*std::move(entry));
    };
    // The walk begins again behind each set.
    for (bool is_at_set = true; std::exchange(is_at_set, false);) {
        cells_.visit(prefix, id_after(key), [&](ByteView cell) {
            if (key_of(cell) != key) {
                if (keys == keys_max || bytes >= bytes_max) {
                    page.next = key;
                    return false;
                }
                close();
                key = key_of(cell);
                ++keys;
            }
            is_at_set = is_of_set(cell);
            if (is_at_set) return false;
            bytes += cell.size();
            entries.add(decode_cell(cell).value());
            return true;
        });
        if (is_at_set) bytes += entries.add_set(cells_, key, kStateElementsMax, {});
    }
    close();
    return page;
}

}  // namespace grapevine::protocol
