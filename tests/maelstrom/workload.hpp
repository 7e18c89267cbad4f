#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.hpp"
#include "maelstrom/adapter.hpp"

namespace grapevine::maelstrom {

/// A workload: clients send requests to random nodes at a mean rate. After a quiet time, each node
/// is read for the last time.
struct Plan {
    std::size_t nodes = 25;
    Duration latency = std::chrono::milliseconds(100);
    std::uint32_t operations_per_second = 100;
    Duration duration = std::chrono::seconds(20);
    Duration quiet = std::chrono::seconds(10);
    /// If not zero, the network is split into two random parts for this time, then whole for this
    /// time, and so on. It is whole after `duration`.
    Duration partition = Duration::zero();
};

struct BroadcastReport {
    std::uint64_t operations = 0;  ///< With the last reads.
    std::uint64_t broadcasts = 0;
    std::uint64_t messages = 0;  ///< Between nodes.
    /// Values that are missing in the last reads of all nodes, and values that were never
    /// broadcast.
    std::uint64_t lost = 0;
    std::uint64_t invented = 0;
    /// From the answer to each broadcast, or from the last healing after it, until the last node
    /// had received it; sorted.
    std::vector<Duration> stable_latencies;

    [[nodiscard]] double messages_per_operation() const;
    /// `share` 0.5 is the median, 1 the longest. Zero if there are none.
    [[nodiscard]] Duration stable_latency(double share) const;
};

/// Maelstrom's workload of broadcasts: half of the requests are broadcasts, half are reads.
BroadcastReport run_broadcast(const Plan& plan, const Settings& settings, std::uint64_t seed);

struct CounterReport {
    std::uint64_t operations = 0;
    std::uint64_t sum = 0;              ///< Of all additions.
    std::vector<std::uint64_t> totals;  ///< The last read of each node.
    std::uint64_t decreases = 0;        ///< Reads below an earlier one of the same node.
    std::uint64_t excesses = 0;         ///< Reads above the sum at that time.
};
/// Maelstrom's workload of a counter that only grows: 3 nodes, 50 ms apart, split every other 5 s.
CounterReport run_counter(const Settings& settings, std::uint64_t seed);

}  // namespace grapevine::maelstrom
