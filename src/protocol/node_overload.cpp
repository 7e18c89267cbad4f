// An overloaded group gossips more slowly. Otherwise its members repeat what is only waiting for a
// processor, and the repetitions keep it overloaded. See detection/overload.hpp.

#include <utility>

#include "protocol/node.hpp"

namespace grapevine::protocol {

/// A driver reads the clock once for all datagrams that it finds in its socket.
void Node::note_backlog(Instant now) {
    if (std::exchange(received_at_, now) != now) return;
    detector_->note_waiting(now);
    path_watch_.note_waiting(now);
}

void Node::follow_overload(Instant now) {
    // The gossip of a small group is not what overloads its hosts.
    const bool is_large = membership_.member_count() >= ServiceBatch::kMembersMin;
    const Duration patience = is_large ? detector_->patience(now) : Duration();
    const int slowdown = 1 + static_cast<int>(patience / (2 * config_.ring_period));
    if (std::exchange(slowdown_, slowdown) != slowdown) apply_slowdown(now);
}

void Node::apply_slowdown(Instant now) {
    ProtocolConfig slow = config_;
    for (Duration* time :
         {&slow.probe_period, &slow.ping_timeout, &slow.rumor_interval, &slow.sync_interval,
          &slow.frontier_interval, &slow.repair_delay, &slow.repair_retry, &slow.gap_patience})
        *time *= slowdown_;
    membership_.configure(slow);
    detector_->configure(slow);
    paths_.configure(slow);
    rumors_.configure(slow);
    state_.use_interval(slow.sync_interval);
    state_.use_slowdown(slowdown_);
    sync_.use_slowdown(slowdown_);
    state_events_.configure(now, for_state_stream(slow));
}

}  // namespace grapevine::protocol
