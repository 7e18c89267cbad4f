#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "storage/batch.hpp"
#include "wire/state_map.hpp"

namespace grapevine::storage {

/// The shared map of one overlay as it is stored. Each entry has a checksum; damaged entries are
/// omitted.
struct StateImage {
    wire::StateSalt salt;
    wire::StateFloor floor;
    std::vector<Bytes> cells;  ///< As protocol/map/cell.hpp encodes them.
    std::optional<wire::StateHorizon> horizon;
    /// The ids of the cells that cannot be read; empty for each of `stray_rows`.
    std::vector<std::string> damaged_ids;
    std::vector<std::string> stray_rows;  ///< Keys of rows that are neither a cell nor `meta`.
    std::uint32_t damaged_entries = 0;
};

/// "state/NAME"
std::string state_bucket_of(std::string_view overlay);
/// Whether the bucket is that of a shared map.
bool is_state_bucket(std::string_view bucket);

/// "horizon/NAME".
std::string horizon_bucket_of(std::string_view overlay);

StateImage load_state(std::vector<Entry> entries, const std::vector<Entry>& horizon);

/// Cells by id; an id without a cell is removed. Lazy, because cells of other members
/// can be fetched again. The daemon flushes those that a user waits for.
Batch save_cells(std::string_view overlay,
                 const std::vector<std::pair<std::string, std::optional<Bytes>>>& cells);
Write save_state_meta(std::string_view overlay, const wire::StateSalt& salt,
                      const wire::StateFloor& floor);
Batch save_horizon(std::string_view overlay, const wire::StateHorizon& horizon);
Batch erase_stray_rows(std::string_view overlay, const StateImage& image);

}  // namespace grapevine::storage
