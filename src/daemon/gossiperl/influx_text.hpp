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

/// Writes `points`, all of one overlay.
///
///     v08  POST /db/OVERLAY/series?u=U&p=P   [{"points":[[1,SIZE]],"name":"digest-in",
///                                              "columns":["count","size"]}]
///     v1   POST /write?db=DATABASE&precision=ms&u=U&p=P          lines
///     v2   POST /api/v2/write?org=O&bucket=B&precision=ms        lines; Authorization: Token T
///
/// A line is `digest-in,overlay=OVERLAY count=1i,size=330i UNIX_MS`; `size` only if it is known. In
/// v08 points are grouped by series, and the server adds the time, as with the original. Control
/// characters and backslashes in names could end a line: they are written as "_".
[[nodiscard]] InfluxRequest influx_write(const InfluxSettings& settings,
                                         std::span<const InfluxPoint> points);

/// "host:port", for logs.
[[nodiscard]] std::string influx_place(const InfluxSettings& settings);

}  // namespace grapevine::daemon
