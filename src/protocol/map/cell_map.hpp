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
/// Bounds: kStateCellsMax cells, and what the caller of `put` allows.
class CellMap {
public:
    /// Hashes an encoded cell. All members must use the same function.
    using Hash = std::function<StateHash(ByteView)>;
    using Handle = std::uint32_t;
    struct Size {
        std::size_t cells = 0;
        std::size_t bytes = 0;
    };

    explicit CellMap(Hash hash);
    CellMap(const CellMap&) = delete;
    CellMap& operator=(const CellMap&) = delete;

    /// Inserts the cell, or replaces the one with the same id. Returns false, without a change, if
    /// its part of the map (services, or all the rest) would grow above `room`. There is always
    /// room to delete a cell or to shrink it.
    bool put(const Cell& cell, Size room);
    bool erase(std::string_view id);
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

    /// When a cell died or expires.
    using End = std::pair<Stamp, Handle>;
    static constexpr Handle kLastHandle = ~Handle{0};
    /// The tombstones, the oldest first.
    [[nodiscard]] const std::set<End>& deaths() const { return deaths_; }
    /// The values with a lifetime that still have their bytes.
    [[nodiscard]] const std::set<End>& expiries() const { return expiries_; }

    /// Of the part of the map to which this key belongs.
    [[nodiscard]] Size size_of_part(std::string_view key) const {
        return is_of_services(key) ? services_ : users_;
    }
    /// Of the entries of services that this member has written or deleted.
    [[nodiscard]] Size size_of_services(MemberId writer) const;

    [[nodiscard]] const RangeTree& tree() const { return tree_; }
    [[nodiscard]] std::size_t count() const { return present_.size() + tombstones_.size(); }
    /// The keys of users that are not deleted, with those that have just expired.
    [[nodiscard]] std::size_t key_count() const { return key_count_; }
    /// All handles are below this. One that is not in use has no bytes.
    [[nodiscard]] std::size_t handle_count() const { return slots_.size(); }
    [[nodiscard]] std::size_t bytes() const { return users_.bytes + services_.bytes; }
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
    [[nodiscard]] bool is_only_cell_of_user_key(Index::const_iterator place) const;
    void add_to_indexes(Handle handle, const Cell& cell);
    void remove_from_indexes(Handle handle, const Cell& cell);
    [[nodiscard]] std::string_view id_at(Handle handle) const;
    void change_sizes(const Cell& cell, std::size_t bytes, auto change);
    void unlink(Handle handle);
    void release(Handle handle);
    bool link(Handle handle, const Cell& cell, const Bytes& bytes);

    Hash hash_;
    std::deque<Slot> slots_;
    std::vector<Handle> free_;
    Index present_{ById{this}};  ///< With values that have just expired.
    Index tombstones_{ById{this}};
    std::map<std::string, SetSummary, std::less<>> sets_;
    std::set<End> deaths_;
    std::set<End> expiries_;
    RangeTree tree_;
    std::size_t key_count_ = 0;
    Size users_;
    Size services_;
    std::map<MemberId, Size> services_by_writer_;
};

}  // namespace grapevine::protocol
