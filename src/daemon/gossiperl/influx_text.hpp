#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "control/gossiperl.hpp"
#include "daemon/settings/settings_json.hpp"

// The requests to InfluxDB, in its three dialects.
namespace grapevine::daemon {

/// The counts of one series of one overlay, up to `at`.
struct InfluxPoint {
    std::string overlay;
    control::gossiperl::Series series;
    WallTime at;
};

struct InfluxRequest {
    std::string url;            ///< Contains passwords: never log it.
    std::string authorization;  ///< Value of the header; empty: none.
    std::string body;
};

/// Creates the database of an overlay; the server refuses if it exists (409 in v08). The URL is
/// empty for v2, because people create its buckets.
///
///     v08  POST /db?u=U&p=P                  {"name":"OVERLAY"}
///     v1   POST /query?u=U&p=P&q=CREATE DATABASE "DATABASE"
[[nodiscard]] InfluxRequest influx_creation(const InfluxSettings& settings,
                                            std::string_view overlay);

/// Writes `points`, all of one overlay, as those of the host `host_name`.
///
///     v08  POST /db/OVERLAY/series?u=U&p=P   [{"points":[[1,SIZE]],"name":"digest-in",
///                                              "columns":["count","size"]}]
///     v1   POST /write?db=DATABASE&precision=ms&u=U&p=P          lines
///     v2   POST /api/v2/write?org=O&bucket=B&precision=ms        lines; Authorization: Token T
///
/// A line is `digest-in,host=HOST,overlay=OVERLAY count=1i,size=330i UNIX_MS`; `size` only if it is
/// known. What a line cannot hold is written as "_": control characters, backslashes, and a "#" at
/// its start. v08 has no tags: points are grouped by series, and the server adds the time and a
/// sequence number, as with the original.
[[nodiscard]] InfluxRequest influx_write(const InfluxSettings& settings, std::string_view host_name,
                                         std::span<const InfluxPoint> points);

/// The pause that a header Retry-After asks for, in seconds or as a date (RFC 9110, 10.2.3); at
/// most kInfluxPauseSecondsMax. Zero if the text is neither.
[[nodiscard]] Duration influx_retry_after(std::string_view text, WallTime now);

/// "host:port", for logs.
[[nodiscard]] std::string influx_place(const InfluxSettings& settings);

}  // namespace grapevine::daemon
