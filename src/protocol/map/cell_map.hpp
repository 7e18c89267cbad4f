#pragma once

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "protocol/limits.hpp"
#include "protocol/map/cell.hpp"
#include "protocol/ranges/range_tree.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

/// The cells of a shared map: by id, in the order in which members compare, and by the time at
/// which they end.
///
/// A cell is held as its encoding, one piece of memory, because a million of them are held.
/// Tombstones have an index of their own, so that they cost readers nothing.
/// Bounds: kStateCellsMax cells, kStateBytesMax bytes of encodings.
class CellMap {
public:
    /// Hashes an encoded cell. All members must use the same function.
    using Hash = std::function<StateHash(ByteView)>;
    using Handle = std::uint32_t;

    explicit CellMap(Hash hash);
    CellMap(const CellMap&) = delete;
    CellMap& operator=(const CellMap&) = delete;

    /// Inserts the cell, or replaces the one with the same id. Returns false, without a change, if
    /// there is no room within `bytes_max`. There is always room to delete a cell or to shrink it.
    bool put(const Cell& cell, std::size_t bytes_max = kStateBytesMax);
    bool erase(std::string_view id);
    void clear();
    /// Computes all hashes again, with another key. This takes half a second for a million cells.
    /// If two cells then have the same position in the tree, one is dropped. An attacker can cause
    /// this, because it may have chosen the key for such cells.
    void rehash(Hash hash);

    [[nodiscard]] std::optional<Cell> find(const CellId& id) const;
    [[nodiscard]] Cell at(Handle handle) const;
    [[nodiscard]] ByteView bytes_at(Handle handle) const;
    [[nodiscard]] wire::StatePosition position_at(Handle handle) const;
    /// Calls `visit` with each encoding whose id begins with `prefix` and is not before `start`, in
    /// the order of ids, until `visit` returns false. Leaves out tombstones.
    void visit(std::string_view prefix, std::string_view start,
               const std::function<bool(ByteView)>& visit) const;
    /// The cell with the highest id that begins with `prefix`, even if it is a tombstone.
    [[nodiscard]] std::optional<Cell> last_with(std::string_view prefix) const;

    /// Of the elements of one key that are not removed.
    struct SetSummary {
        std::size_t element_count = 0;
        std::map<Stamp, std::uint32_t> cells_by_stamp;  ///< Never empty.
    };
    /// Null if the key has none.
    [[nodiscard]] const SetSummary* set_at(std::string_view key) const;

    /// When a cell died or will expire.
    using End = std::pair<Stamp, Handle>;
    static constexpr Handle kLastHandle = ~Handle{0};
    /// The first ends in (after, up_to].
    [[nodiscard]] std::vector<End> ending(End after, Stamp up_to, std::size_t count_max) const;
    /// When the next cell after `after` ends; nothing if none does.
    [[nodiscard]] std::optional<Stamp> next_end(Stamp after) const;

    [[nodiscard]] const RangeTree& tree() const { return tree_; }
    [[nodiscard]] std::size_t count() const { return present_.size() + tombstones_.size(); }
    /// All handles are below this. One that is not in use has no bytes.
    [[nodiscard]] std::size_t handle_count() const { return slots_.size(); }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] std::size_t ending_count() const { return ends_.size(); }
    void check_invariants() const;

private:
    struct Slot {
        std::unique_ptr<std::uint8_t[]> bytes;
        std::uint32_t size = 0;
        std::uint64_t low = 0;  ///< Low half of the hash, for its position in the tree.
    };
    struct ById {
        using is_transparent = void;
        const CellMap* map;
        bool operator()(Handle a, Handle b) const;
        bool operator()(Handle a, std::string_view b) const;
        bool operator()(std::string_view a, Handle b) const;
    };

    using Index = std::set<Handle, ById>;

    [[nodiscard]] std::optional<Handle> handle_of(std::string_view id) const;
    [[nodiscard]] bool is_only_addition(Index::const_iterator place) const;
    void add_to_indexes(Handle handle, const Cell& cell);
    void remove_from_indexes(Handle handle, const Cell& cell);
    [[nodiscard]] std::string_view id_at(Handle handle) const;
    [[nodiscard]] static std::optional<Stamp> end_of(const Cell& cell);
    void unlink(Handle handle);
    void release(Handle handle);
    bool link(Handle handle, const Cell& cell, const Bytes& bytes);

    Hash hash_;
    std::deque<Slot> slots_;
    std::vector<Handle> free_;
    Index present_{ById{this}};  ///< With values that have expired.
    Index tombstones_{ById{this}};
    std::map<std::string, SetSummary, std::less<>> sets_;
    std::set<End> ends_;
    RangeTree tree_;
    std::size_t bytes_ = 0;
};

}  // namespace grapevine::protocol
