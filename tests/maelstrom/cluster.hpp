#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "base/time.hpp"
#include "maelstrom/adapter.hpp"

namespace grapevine::maelstrom {

/// Maelstrom's network in one process and virtual time: adapters, and lines between them. A line
/// between nodes takes `latency`. A line to or from a client takes no time, as in Maelstrom. The
/// same seed gives the same run.
class Cluster {
public:
    /// Whether a line from one node to another is lost now. Nodes count from 0.
    using Cut = std::function<bool(std::size_t from, std::size_t to)>;
    /// A node has received the value (JSON) of a broadcast.
    using Learned = std::function<void(std::size_t node, const std::string& value)>;

    /// The nodes are called n0, n1, and so on. `count` is at least 1.
    Cluster(std::size_t count, const Settings& settings, Duration latency, std::uint64_t seed);

    /// Runs until `now()` is `end`.
    void run_until(Instant end);
    /// A client's request: the answer's body, empty if there was none.
    boost::json::object ask(std::size_t node, boost::json::object body);

    void set_cut(Cut cut) { is_cut_ = std::move(cut); }
    void set_learned(Learned learned) { learned_ = std::move(learned); }

    [[nodiscard]] Instant now() const { return now_; }
    [[nodiscard]] std::size_t size() const { return nodes_.size(); }
    /// Also lost ones.
    [[nodiscard]] std::uint64_t lines_between_nodes() const { return lines_; }

private:
    struct Node {
        std::unique_ptr<Adapter> adapter;
        std::size_t told = 0;  ///< How many of its values were passed to `learned_`.
    };
    struct Line {
        Instant at;
        std::uint64_t order;
        std::size_t to;
        std::string text;
        friend bool operator<(const Line& a, const Line& b) {
            return std::pair(a.at, a.order) > std::pair(b.at, b.order);
        }
    };

    bool step(Instant end);
    void drain(std::size_t index);

    Duration latency_;
    Instant now_{};
    std::vector<Node> nodes_;
    std::priority_queue<Line> underway_;  ///< The earliest on top.
    std::uint64_t lines_ = 0;
    std::int64_t last_request_ = 0;
    boost::json::object answer_;  ///< The last one for the client.
    Cut is_cut_ = [](std::size_t, std::size_t) { return false; };
    Learned learned_ = [](std::size_t, const std::string&) {};
};

}  // namespace grapevine::maelstrom
