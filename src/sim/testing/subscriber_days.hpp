#pragma once

#include <cstdint>
#include <string>

namespace grapevine::sim {

/// Two to five hosts publish, and have subscribers on the daemon's own log and reader. One or two
/// at a time stop or crash, with or without a link, stay away for seconds or beyond the retention,
/// and return with a late link and a wrong clock. The last host is new. Returns the first broken
/// promise, or an empty text:
///
/// * A subscriber gets each event that was published after it began, once and in the order of its
///   stream, or a notice. That its daemon has restarted is no such notice for a loss that a cursor
///   can show, because handlers do not run for it.
/// * It gets no event that is a second older than itself.
/// * A short, clean restart causes no notice of a loss, nor does the crash of a host that has
///   published nothing.
std::string subscriber_days(std::uint64_t seed);

/// As `subscriber_days`, with bursts of batches that open feeds, and with connections that lag,
/// stall, break and are blocked. The seed chooses a `Layout` of feed_scenarios.hpp. In channels no
/// host restarts, because they do not replay what a daemon has missed.
std::string busy_subscriber_days(std::uint64_t seed);

}  // namespace grapevine::sim
