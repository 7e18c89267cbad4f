#pragma once

#include <cstdint>
#include <string_view>

#include "base/error.hpp"
#include "protocol/map/cell_map.hpp"

// How the room of the shared map is divided. Services have their own, so that the keys of an
// application cannot stop service discovery. Within it, the host that takes most is refused first.
namespace grapevine::protocol {

/// Where a cell comes from. What has been acknowledged already gets more room than a new write,
/// because several members can fill the last of it at the same time.
enum class CellOrigin : std::uint8_t { write, member, disk };

/// How large the part of the map with `key` may become by such a cell on the member `self`.
[[nodiscard]] CellMap::Size room_for(const CellMap& cells, MemberId self, std::string_view key,
                                     CellOrigin origin);
/// Explains why a write has found no room.
[[nodiscard]] std::unexpected<Refusal> refuse_full(const CellMap& cells, MemberId self,
                                                   std::string_view key);

}  // namespace grapevine::protocol
