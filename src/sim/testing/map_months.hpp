#pragma once

#include <cstdint>
#include <string>

namespace grapevine::sim {

/// Four months of a shared map that begins on one host and grows to 1, 2, 3 or 10, by the seed.
/// Hosts are off or cut off for hours to weeks, meet for moments, get damaged and restored disks,
/// and are all replaced. Returns the first broken promise, or an empty text:
///
/// * No write is lost while a disk that had it survives.
/// * A deleted key stays away beside the host that deleted it, and else returns only with a report.
/// * Cells and bytes follow the living data.
///
/// It runs protocol::SharedMap without nodes, with the default grace.
std::string map_months(std::uint64_t seed);

}  // namespace grapevine::sim
