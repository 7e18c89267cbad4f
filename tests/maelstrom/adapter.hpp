#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "maelstrom/limits.hpp"
#include "maelstrom/message.hpp"
#include "maelstrom/topology.hpp"
#include "protocol/events/events.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::maelstrom {

struct Settings {
    protocol::ProtocolConfig protocol{};
    Topology::Shape shape = Topology::Shape::full;
    /// Frontier digests of all nodes together; `init` computes `protocol.frontier_interval` from
    /// it. Fewer nodes therefore repair faster.
    std::uint32_t digests_per_second = 12;
    std::size_t values_max = kMaelstromValuesMax;
};

/// Lets Maelstrom, which tests distributed systems, judge our event streams. This is one node of
/// its protocol, lines of JSON in and out, around the `Events` that the daemon runs. A machine
/// (protocol/machine.hpp); an action is a line for standard output.
///
/// It answers `init`, `topology`, `echo`, `generate` (unique ids), `broadcast` and its `read`,
/// `add` and its `read` (a counter that only grows). Other requests are refused with an error of
/// Maelstrom's, and change nothing. A line without a sender is dropped and counted.
///
/// A broadcast is an event to all nodes. The counter has a row for each node, which only that node
/// writes: each `add` publishes the new total of the row, and a reader adds up the greatest total
/// of each. Therefore an `add` may arrive twice, late, or not at all, because a later one contains
/// it. `read` returns the values if there was a `topology` or a `broadcast`, and else the counter,
/// whose workload has neither.
///
/// `init` gives the members, which do not change, so there is no failure detection: a silent node
/// is asked again like any other. Packets between nodes have the native format, in base64, several
/// in one message, and are not sealed: every sender is trusted.
///
/// Bounds: `values_max` values of broadcasts, of which the newest are refused, or dropped if other
/// nodes sent them; kMaelstromNodesMax nodes; those of `Events`.
class Adapter {
public:
    using Action = std::string;
    struct Counters {
        std::uint64_t dropped_unreadable = 0;  ///< Invalid lines and packets.
        std::uint64_t dropped_unexpected = 0;  ///< Answers, and packets of unknown nodes.
    };

    /// `seed` also goes into the ids that `generate` gives, so each run needs another one.
    Adapter(Settings settings, std::uint64_t seed);

    void receive(Instant now, std::string_view line);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll();
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// JSON of all values that `read` would give, in the order in which they came.
    [[nodiscard]] const std::vector<std::string>& values() const { return values_; }
    [[nodiscard]] std::uint64_t counter() const;
    void check_invariants() const;

private:
    using Reply = std::expected<boost::json::object, Failure>;

    [[nodiscard]] Reply answer(Instant now, const Message& request);
    Reply init(Instant now, const Message& request);
    Reply broadcast(Instant now, const Message& request);
    Reply add(Instant now, const Message& request);
    Reply generate();
    [[nodiscard]] Reply read() const;
    Reply publish(Instant now, std::string topic, const std::string& text, const char* answer);

    void receive_packets(Instant now, const Message& message);
    void settle(Instant now);
    void deliver(const protocol::Run& event);
    void flush(MemberId to, std::vector<wire::Section>& sections);

    Settings settings_;
    std::uint64_t seed_;
    std::string name_;  ///< Empty before `init`.
    std::unique_ptr<Topology> topology_;
    std::unique_ptr<protocol::Events> events_;

    bool has_broadcasts_ = false;
    std::set<std::string> known_;
    std::vector<std::string> values_;
    std::map<MemberId, std::uint64_t> rows_;
    std::uint64_t last_id_ = 0;

    std::deque<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::maelstrom
