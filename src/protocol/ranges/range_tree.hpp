#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <tuple>
#include <vector>

#include "wire/limits.hpp"
#include "wire/state_ranges.hpp"

namespace grapevine::protocol {

/// The hash of an entry with a key that only members have, or a sum of such hashes modulo 2^128.
struct StateHash {
    std::uint64_t high = 0;
    std::uint64_t low = 0;

    constexpr StateHash& operator+=(const StateHash& other) {
        low += other.low;
        high += other.high + (low < other.low ? 1 : 0);
        return *this;
    }
    constexpr StateHash& operator-=(const StateHash& other) {
        high -= other.high + (low < other.low ? 1 : 0);
        low -= other.low;
        return *this;
    }
    friend constexpr bool operator==(const StateHash&, const StateHash&) = default;
};

/// How many entries there are in a range, and the sum of their hashes.
struct RangeSum {
    std::uint64_t count = 0;
    StateHash hashes;

    constexpr RangeSum& operator+=(const RangeSum& other) {
        count += other.count;
        hashes += other.hashes;
        return *this;
    }
    constexpr RangeSum& operator-=(const RangeSum& other) {
        count -= other.count;
        hashes -= other.hashes;
        return *this;
    }
    friend constexpr RangeSum operator+(RangeSum a, const RangeSum& b) { return a += b; }
    friend constexpr RangeSum operator-(RangeSum a, const RangeSum& b) { return a -= b; }
    friend constexpr bool operator==(const RangeSum&, const RangeSum&) = default;
};

/// The part of a sum that is sent. Equal sums have equal fingerprints, and different sums with
/// equal counts have different ones. Part of the protocol (wire/native/FORMAT.md, 6.24).
wire::StateFingerprint fingerprint_of(const RangeSum& sum);

/// Entries of a shared map in the order of time: by stamp, then by the low half of the hash. The
/// cost to sum, count or split any range of them is logarithmic in the number of all entries.
///
/// It stores only the order; the owner finds the content of an entry by `handle`. To change an
/// entry, erase it and insert it again, because its stamp and hash change too.
///
/// A B+-tree: the entries are in leaves, linked in order, and inner nodes hold for each child the
/// sum of all entries below it. The sum of a range is the difference of two sums from the
/// beginning, because the hashes form a group under addition. (XOR is a group too, but an attacker
/// who knows the hashes can cancel them by linear algebra. A sum of n terms needs 2^(128 / (1 + log
/// n)) work by Wagner's algorithm, "A Generalized Birthday Problem", 2002, and the key.)
///
/// Source: Meyer, "Range-Based Set Reconciliation and Authenticated Set Representations", 2022.
///
/// 28 bytes per entry in the leaves. Leaves are full after inserts in the order of time, and about
/// 70 % full after random inserts: 29 and 42 bytes with the inner nodes (docs/internals/ranges.md).
/// Memory of erased entries is used again, but freed only with the tree.
class RangeTree {
public:
    struct Item {
        Stamp stamp;  ///< Not the highest stamp (wire::kStateEnd).
        StateHash hash;
        std::uint32_t handle = 0;  ///< The owner's.

        [[nodiscard]] wire::StatePosition position() const { return {stamp, hash.low}; }
        friend bool operator==(const Item&, const Item&) = default;
    };

    RangeTree();

    /// False, without a change, if the position is taken or there are kStateCellsMax entries.
    bool insert(const Item& item);
    /// Returns the erased entry; nothing if there was none.
    std::optional<Item> erase(const wire::StatePosition& position);

    [[nodiscard]] std::optional<Item> find(const wire::StatePosition& position) const;
    [[nodiscard]] std::uint64_t count() const { return total_.count; }
    /// The sum of all entries.
    [[nodiscard]] const RangeSum& total() const { return total_; }
    /// The sum of the entries before `bound`.
    [[nodiscard]] RangeSum before(const wire::StatePosition& bound) const;
    /// The sum of the entries in [lower, upper); zero if upper <= lower.
    [[nodiscard]] RangeSum in(const wire::StatePosition& lower,
                              const wire::StatePosition& upper) const;
    /// Reads entries in order from a given one. Valid until the tree changes.
    class Cursor {
    public:
        /// The next one, or nothing at the end.
        [[nodiscard]] std::optional<Item> next();

    private:
        friend class RangeTree;
        Cursor(const RangeTree& tree, std::uint32_t leaf, std::size_t slot)
            : tree_(&tree), leaf_(leaf), slot_(slot) {}

        const RangeTree* tree_;
        std::uint32_t leaf_;
        std::size_t slot_;
    };
    /// From the first entry that is not before `bound`.
    [[nodiscard]] Cursor from(const wire::StatePosition& bound) const;
    /// From the entry that has `index` entries before it.
    [[nodiscard]] Cursor from_index(std::uint64_t index) const;

    /// The first entries of [lower, upper), at most `count_max`.
    [[nodiscard]] std::vector<Item> items(const wire::StatePosition& lower,
                                          const wire::StatePosition& upper,
                                          std::size_t count_max) const;

    [[nodiscard]] std::size_t memory_bytes() const;

    /// Asserts that order, sums and sizes of nodes are correct. Reads the whole tree.
    void check_invariants() const;

private:
    static constexpr std::size_t kLeafItems = 64;
    static constexpr std::size_t kFanout = 32;
    /// After an erase, a node with fewer takes items from its neighbour or is joined with it.
    static constexpr std::size_t kLeafItemsMin = kLeafItems / 4;
    static constexpr std::size_t kFanoutMin = kFanout / 4;
    /// Two nodes with at most this many items together are joined. The result is not quite full, so
    /// that the next insert does not split it again.
    static constexpr std::size_t kLeafJoinMax = kLeafItems * 3 / 4;
    static constexpr std::size_t kFanoutJoinMax = kFanout * 3 / 4;
    /// The highest number of inner levels. All nodes except the last of each level have at least
    /// kFanoutMin children or kLeafItemsMin entries: 2,000,000 / 16 / 8^6 < 1.
    static constexpr std::size_t kHeightMax = 8;
    static constexpr std::uint32_t kNone = 0xffff'ffff;

    struct Leaf {
        std::uint32_t size = 0;
        std::uint32_t next = kNone;
        std::array<std::uint64_t, kLeafItems> stamps;
        std::array<std::uint64_t, kLeafItems> highs;
        std::array<std::uint64_t, kLeafItems> lows;
        std::array<std::uint32_t, kLeafItems> handles;

        auto arrays() { return std::tie(stamps, highs, lows, handles); }
        [[nodiscard]] wire::StatePosition position(std::size_t slot) const {
            return {Stamp(stamps[slot]), lows[slot]};
        }
        [[nodiscard]] Item item(std::size_t slot) const {
            return {Stamp(stamps[slot]), {highs[slot], lows[slot]}, handles[slot]};
        }
        [[nodiscard]] wire::StatePosition first() const { return position(0); }
        [[nodiscard]] std::size_t lower_bound(const wire::StatePosition& position) const;
        [[nodiscard]] RangeSum sum(std::size_t slots) const;
        void set(std::size_t slot, const Item& item);
    };
    /// Child i holds the entries at or after `bounds[i]` and before `bounds[i + 1]`. A search does
    /// not read `bounds[0]`.
    struct Inner {
        std::uint32_t size = 0;
        std::array<std::uint32_t, kFanout> children;
        std::array<std::uint32_t, kFanout> counts;
        std::array<StateHash, kFanout> hashes;
        std::array<wire::StatePosition, kFanout> bounds;

        auto arrays() { return std::tie(children, counts, hashes, bounds); }
        [[nodiscard]] wire::StatePosition first() const { return bounds[0]; }
        [[nodiscard]] std::size_t child_of(const wire::StatePosition& position) const;
        [[nodiscard]] RangeSum sum(std::size_t slots) const;
        void add(std::size_t slot, const RangeSum& sum);
        void subtract(std::size_t slot, const RangeSum& sum);
    };
    /// The path from the root to a leaf: the node at each inner level, and the slot of its child.
    struct Step {
        std::uint32_t node = kNone;
        std::size_t slot = 0;
    };
    struct Path {
        std::array<Step, kHeightMax> steps;
        std::uint32_t leaf = kNone;
    };
    /// A new node that a split has created, to be added to its parent.
    struct Twin {
        std::uint32_t node = kNone;
        wire::StatePosition bound;
        RangeSum sum;
    };

    [[nodiscard]] Path path_to(const wire::StatePosition& position) const;
    Twin split(std::uint32_t leaf, std::size_t slot, const Item& item, bool is_last);
    Twin split(const Step& step, const Twin& twin, bool is_last);
    void put(Inner& parent, std::size_t slot, const Twin& twin);
    void tell_parents(const Path& path, Twin twin, bool is_last);
    void mend(const Path& path);
    /// Joins two neighbouring children, or makes their sizes about equal. True if it joined them.
    template <typename Node>
    static bool join(Inner& parent, std::size_t left_slot, Node& left, Node& right,
                     std::size_t join_max);
    bool join_leaves(Inner& parent, std::size_t left);
    bool join_inners(Inner& parent, std::size_t left);
    std::uint32_t new_leaf();
    template <typename Node>
    static std::uint32_t new_node(std::deque<Node>& nodes, std::vector<std::uint32_t>& free);
    RangeSum check(std::uint32_t node, std::size_t level, const wire::StatePosition& lower,
                   const wire::StatePosition& upper, bool is_last) const;

    std::deque<Leaf> leaves_;
    std::deque<Inner> inners_;
    std::vector<std::uint32_t> free_leaves_;
    std::vector<std::uint32_t> free_inners_;
    std::size_t height_ = 0;  ///< Inner levels above the leaves.
    std::uint32_t root_ = 0;  ///< A leaf if there are no inner levels.
    RangeSum total_;
};

}  // namespace grapevine::protocol
