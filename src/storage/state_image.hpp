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
/// omitted and counted, because other members have them.
struct StateImage {
    wire::StateSalt salt;
    wire::StateFloor floor;
    std::vector<Bytes> cells;  ///< As protocol/map/cell.hpp encodes them.
    std::uint32_t damaged_entries = 0;
};

/// "state/NAME"
std::string state_bucket_of(std::string_view overlay);
/// Whether the bucket is that of a shared map.
bool is_state_bucket(std::string_view bucket);

StateImage load_state(std::vector<Entry> entries);

/// Cells by id; an id without a cell is removed. Lazy, because cells of other members
/// can be fetched again. The daemon flushes those that a user waits for.
Batch save_cells(std::string_view overlay,
                 const std::vector<std::pair<std::string, std::optional<Bytes>>>& cells);
Write save_state_meta(std::string_view overlay, const wire::StateSalt& salt,
                      const wire::StateFloor& floor);
/// Removes the whole map. Must be the first write of a batch.
Write erase_state(std::string_view overlay);

}  // namespace grapevine::storage
