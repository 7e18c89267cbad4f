#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "protocol/map/cell.hpp"

namespace grapevine::protocol {

/// The tombstones that have left the shared map. They are neither compared nor copied. If a member
/// that was away brings a cell that one of them deletes, that one returns to the map with a new
/// date. So a living cell is only ever removed by the deletion that a user asked for, and never
/// because another copy lacks it.
///
/// Source: Demers et al. 1987, sections 2.1 and 2.2 (dormant death certificates).
/// Deviation: every member that saw a deletion keeps it, not a few chosen ones, because hosts are
/// replaced.
///
/// Bounds: kDormantCellsMax. Expired values and entries of services have room of their own, so
/// that a cache or a restart loop displaces no deletion.
class DormantTombstones {
public:
    DormantTombstones() = default;
    DormantTombstones(const DormantTombstones&) = delete;
    DormantTombstones& operator=(const DormantTombstones&) = delete;

    /// Replaces the one with the same id. Call `pop_excess` afterwards.
    void put(const Cell& tombstone);
    /// `id`: the result of `encode(CellId)`.
    void erase(std::string_view id);
    [[nodiscard]] std::optional<Cell> find(std::string_view id) const;
    /// Removes and returns one that is above a limit, or dated at `forgotten` or before.
    std::optional<Cell> pop_excess(Stamp forgotten);
    [[nodiscard]] std::size_t count() const { return cells_.size(); }

private:
    struct ById {
        using is_transparent = void;
        static std::string_view id_of(std::string_view id) { return id; }
        static std::string_view id_of(const Bytes& cell) { return encoded_id(cell); }
        bool operator()(const auto& a, const auto& b) const { return id_of(a) < id_of(b); }
    };
    struct Queue {
        std::size_t count_max = 0;
        std::set<std::pair<Stamp, std::string_view>> ids;  ///< The views point into `cells_`.
    };

    Queue& queue_of(const Cell& tombstone);

    std::set<Bytes, ById> cells_;
    Queue deleted_{kDormantCellsMax, {}};
    Queue expired_{kDormantCellsMax / 10, {}};
    Queue services_{kDormantCellsMax / 10, {}};
};

}  // namespace grapevine::protocol
