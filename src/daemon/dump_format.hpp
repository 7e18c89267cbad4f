#pragma once

#include <cstddef>
#include <string_view>

#include "daemon/sql/shared_definitions.hpp"
#include "protocol/limits.hpp"
#include "service/publication.hpp"
#include "wire/limits.hpp"

// What the tool must know of the shared map to load a dump: its limits, and the daemon's own keys.
namespace grapevine::daemon {

inline constexpr std::string_view kAggregateKeys = SharedDefinitions::kPrefix;
inline constexpr std::string_view kServiceKeys = service::kPrefix;

/// Bytes of one line of a dump: twice the longest that `grapevine state dump` prints.
/// At the limit: the dump is refused.
inline constexpr std::size_t kDumpLineBytesMax = 1024 * 1024;

}  // namespace grapevine::daemon
