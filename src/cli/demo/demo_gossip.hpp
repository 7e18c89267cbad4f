#pragma once

#include <string>

#include "cli/demo/demo_stage.hpp"
#include "cli/json.hpp"

namespace grapevine::cli {

/// The first steps of the demo, which show gossip itself. Call them in this order.
///
/// The last daemon is the seed. The first one never stops, because the user's commands go there.
class DemoGossip {
public:
    /// All three must outlive it.
    DemoGossip(DemoStage& stage, DemoCluster& cluster, DemoTraffic& traffic)
        : stage_(stage), cluster_(cluster), traffic_(traffic), seed_(cluster.size() - 1) {}

    /// Starts the daemons. Returns the time until all knew each other.
    Attempt<Duration> join();
    Attempt<void> spread_message();
    Attempt<void> share_key();
    Attempt<void> lose_seed();

private:
    Attempt<void> begin_step(const std::string& title);
    /// Publishes on the first daemon. Returns the trace when so many daemons have the message.
    Attempt<json::value> publish_traced(std::size_t daemon_count);
    /// On the first daemon.
    Attempt<void> write_key(const std::string& value);
    Attempt<void> until_seed_reads(const std::string& value);

    DemoStage& stage_;
    DemoCluster& cluster_;
    DemoTraffic& traffic_;
    std::size_t seed_;
};

}  // namespace grapevine::cli
