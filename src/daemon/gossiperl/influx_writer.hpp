#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "daemon/gossiperl/influx_text.hpp"
#include "daemon/limits.hpp"

namespace grapevine::daemon {

/// Writes statistics to InfluxDB on a separate thread, because the HTTP client blocks.
///
/// `write` never blocks: it puts points into a queue. The thread sends them about once per
/// `Pace::batch`, the points of one overlay in one request. Before the first points of an overlay
/// it creates the database. If the server is absent, slow or answers with 429 or 5xx, the thread
/// tries again after pauses that double, and not before its Retry-After; the points wait in their
/// order. Points that the server refuses (4xx), also after their database was created again, are
/// dropped. Dropped points are counted, and logged once per `Pace::log`.
///
/// At most `kInfluxQueueMax` points wait; newer ones are dropped. The destructor does not wait: a
/// running request ends by itself, and waiting points are lost.
class InfluxWriter {
public:
    struct Pace {
        Duration batch = std::chrono::seconds(1);
        Duration retry_min = std::chrono::seconds(1);
        Duration retry_max = std::chrono::seconds(30);
        Duration log = std::chrono::minutes(1);
    };
    struct Counters {
        std::uint64_t points_written = 0;
        std::uint64_t points_dropped_full = 0;     ///< The queue was full.
        std::uint64_t points_dropped_refused = 0;  ///< The server refused them.
        std::uint64_t requests_failed = 0;         ///< No answer, or 5xx; sent again.
        std::uint64_t points_waiting = 0;          ///< Now.
    };

    /// `host_name`: of this host, for the tag `host`.
    InfluxWriter(InfluxSettings settings, std::string host_name);
    InfluxWriter(InfluxSettings settings, std::string host_name, Pace pace);
    ~InfluxWriter();
    InfluxWriter(const InfluxWriter&) = delete;
    InfluxWriter& operator=(const InfluxWriter&) = delete;

    /// Writes the counts of an overlay since the last call, up to `at`
    /// (`overlay::Statistics::take_new`). Any thread.
    void write(const std::string& overlay, std::vector<control::gossiperl::Series> series,
               WallTime at);

    /// Any thread.
    [[nodiscard]] Counters counters() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace grapevine::daemon
