#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/time.hpp"

namespace grapevine::cli {

/// All numbers of the demo about events.
struct DemoCounts {
    std::uint64_t published = 0;
    std::uint64_t expected = 0;  ///< Deliveries.
    std::uint64_t delivered = 0;
    std::uint64_t gaps = 0;
    std::optional<Duration> latency_median{};
    std::optional<Duration> latency_p99{};
    std::string publish_failure{};  ///< Why the last failed event failed; empty: none has.

    [[nodiscard]] bool is_complete() const { return delivered == expected; }
};

/// Counts which daemon of the demo should have received which event, and which has.
///
/// An event is *expected* at a daemon if, when it was published, the daemon's subscriber was
/// attached and every daemon saw it alive, and that stays so. A daemon that is down or starting is
/// not expected to receive it; if it does, that is not counted. When a daemon is killed, events
/// published within `kSettle` before are not expected there any more, because they may have been on
/// their way. An event counts once per daemon, also if it arrives again.
///
/// One thread. Memory: events that are not delivered everywhere, at most `kOpenMax` (older ones are
/// dropped, and stay missing), and the last `kLatenciesMax` latencies.
class DemoLedger {
public:
    /// Loopback takes milliseconds, and a repair tens of them.
    static constexpr Duration kSettle = std::chrono::seconds(1);
    static constexpr std::size_t kOpenMax = 10'000;
    static constexpr std::size_t kLatenciesMax = 2'000;

    /// From now on, the daemon must receive every event.
    void attach(std::size_t daemon) { attached_.insert(daemon); }
    /// It was killed, or its stream broke.
    void detach(Instant now, std::size_t daemon);

    void publish(Instant now, std::uint64_t number);
    /// No daemon accepted it.
    void withdraw(std::uint64_t number, const std::string& reason);
    void deliver(Instant now, std::size_t daemon, std::uint64_t number);
    void gap() { ++counts_.gaps; }

    [[nodiscard]] DemoCounts counts() const;
    /// From just before an event was sent to its daemon until a subscriber had it: this part of the
    /// latest deliveries took no longer.
    [[nodiscard]] std::optional<Duration> latency(double fraction) const;

private:
    struct Open {
        Instant published_at{};
        std::set<std::size_t> missing;  ///< Daemons that must still receive it.
    };

    std::set<std::size_t> attached_;
    std::map<std::uint64_t, Open> open_;
    std::deque<Duration> latencies_;
    DemoCounts counts_;
};

}  // namespace grapevine::cli
