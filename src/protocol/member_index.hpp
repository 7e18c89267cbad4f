#pragma once

#include <cassert>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/size.hpp"

namespace grapevine::protocol {

/// Reserves room for one more. Grows by a quarter: doubling would waste half of the largest tables.
template <typename T>
void reserve_one_more(std::vector<T>& items) {
    if (items.size() == items.capacity()) items.reserve(items.size() + items.size() / 4 + 4);
}

/// A vector with one entry per member, which finds the position of a member in constant time.
///
/// Why not std::unordered_map? One process simulates 10,000 nodes with 10,000 members each, so each
/// byte per member is 100 MB. A node of a map costs 40 bytes and more, a slot here 4 to 10. And the
/// owner determines the order of the entries, not a hash.
///
/// Open addressing with linear probing, at most three quarters full. Erasing shifts slots back, so
/// there are no tombstones.
template <typename Entry>
class IndexedMembers {
public:
    [[nodiscard]] std::optional<std::uint32_t> find(MemberId member) const {
        if (slots_.empty()) return std::nullopt;
        const std::uint32_t position = slots_[slot_of(member)];
        return position == kEmpty ? std::nullopt : std::optional(position);
    }
    /// The member must be absent.
    void push_back(Entry entry) {
        if ((entries_.size() + 1) * 4 > slots_.size() * 3) grow();
        const std::size_t slot = slot_of(id_of(entry));
        assert(slots_[slot] == kEmpty);
        slots_[slot] = static_cast<std::uint32_t>(entries_.size());
        reserve_one_more(entries_);
        entries_.push_back(std::move(entry));
    }
    void swap(std::size_t first, std::size_t second) {
        if (first == second) return;
        std::swap(slots_[slot_of(id_of(entries_[first]))],
                  slots_[slot_of(id_of(entries_[second]))]);
        std::swap(entries_[first], entries_[second]);
    }
    /// Moves the last entry to its position.
    void erase(std::size_t position) {
        swap(position, entries_.size() - 1);
        std::size_t hole = slot_of(id_of(entries_.back()));
        // Slots that a collision moved past the hole move back into it.
        for (std::size_t slot = next(hole); slots_[slot] != kEmpty; slot = next(slot)) {
            const std::size_t home = home_of(id_of(entries_[slots_[slot]]));
            const std::size_t mask = slots_.size() - 1;
            if (((slot - home) & mask) >= ((slot - hole) & mask)) {
                slots_[hole] = slots_[slot];
                hole = slot;
            }
        }
        slots_[hole] = kEmpty;
        entries_.pop_back();
    }

    /// The member of an entry must not change.
    [[nodiscard]] Entry& operator[](std::size_t position) { return entries_[position]; }
    [[nodiscard]] const Entry& operator[](std::size_t position) const { return entries_[position]; }
    [[nodiscard]] std::span<const Entry> all() const { return entries_; }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }
    [[nodiscard]] bool empty() const { return entries_.empty(); }
    [[nodiscard]] auto begin() { return entries_.begin(); }
    [[nodiscard]] auto end() { return entries_.end(); }
    [[nodiscard]] auto begin() const { return entries_.begin(); }
    [[nodiscard]] auto end() const { return entries_.end(); }

private:
    static constexpr std::uint32_t kEmpty = UINT32_MAX;

    static MemberId id_of(const Entry& entry) {
        if constexpr (std::same_as<Entry, MemberId>) {
            return entry;
        } else if constexpr (requires { entry.member; }) {
            return entry.member;
        } else {
            return entry.record->member;
        }
    }
    [[nodiscard]] std::size_t next(std::size_t slot) const {
        return (slot + 1) & (slots_.size() - 1);
    }
    /// Fibonacci hashing, because ids of tests are 1, 2, 3. Other ids are already hashes.
    [[nodiscard]] std::size_t home_of(MemberId member) const {
        return to_size((member.value() * 0x9e3779b97f4a7c15ULL >> 20) & (slots_.size() - 1));
    }
    /// The slot that contains the position of `member`, or would contain it.
    [[nodiscard]] std::size_t slot_of(MemberId member) const {
        std::size_t slot = home_of(member);
        while (slots_[slot] != kEmpty && id_of(entries_[slots_[slot]]) != member) slot = next(slot);
        return slot;
    }
    void grow() {
        const std::vector<std::uint32_t> old = std::move(slots_);
        slots_.assign(old.empty() ? 8 : old.size() * 2, kEmpty);
        for (const std::uint32_t position : old) {
            if (position != kEmpty) slots_[slot_of(id_of(entries_[position]))] = position;
        }
    }

    std::vector<Entry> entries_;
    std::vector<std::uint32_t> slots_;  ///< Positions; a power of two of them, or none.
};

}  // namespace grapevine::protocol
