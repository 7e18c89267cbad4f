#pragma once

#include <optional>
#include <string_view>

#include "base/time.hpp"

namespace grapevine {

/// The parser of all durations that users write: "30s", "1.5h", "1m30s", "0". The units are ns, us
/// (or µs), ms, s, m (or min), h and d. Returns nothing for any other text, and above the 292
/// years that a Duration holds.
[[nodiscard]] std::optional<Duration> parse_duration(std::string_view text);

}  // namespace grapevine
