// Reports about members that cannot keep up with a stream. They go along its tree to the publisher.
// See events.hpp and pressure.hpp.

#include <algorithm>

#include "protocol/events/events.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

void Events::watch_backlog(Instant now, Flow& flow) {
    const std::uint64_t missing = flow.stream.lacking();
    const auto shortfall = flow.backlog.sample(now, pressure_interval(), self_, missing,
                                               flow.stream.known() - missing);
    if (shortfall) relay(now, flow.stream.id(), *shortfall);
}

void Events::take(Instant now, MemberId from, const wire::EventPressure& pressure) {
    const wire::StreamId& stream = pressure.stream;
    // A report about us, or from the member to which we send ours, has gone in a circle.
    if (pressure.slowest == self_ || find(stream) == nullptr) return;
    const Shortfall shortfall{pressure.slowest, pressure.backlog, pressure.rate};
    if (stream.publisher == self_) {
        ++(pace_.heard(now, shortfall) ? counters_.pressure_heard : counters_.pressure_ignored);
        return;
    }
    if (from == spreader_->upstream(stream)) return;
    relay(now, stream, shortfall);
}

// Each member on the path sends one report per interval, however many it receives: the slowest
// member sets the rate, and a thousand slow members must not overload the publisher.
void Events::relay(Instant now, const wire::StreamId& stream, const Shortfall& shortfall) {
    if (!relayed_.contains(stream) && relayed_.size() >= kPressuredStreamsMax) {
        relayed_.erase(std::ranges::min_element(
            relayed_, {}, [](const auto& entry) { return entry.second.heard_at; }));
    }
    const auto [entry, is_new] = relayed_.try_emplace(stream, Relayed{shortfall, now, {}});
    Relayed& relayed = entry->second;
    const bool is_over = now - relayed.heard_at > Pace::kWordIntervals * pressure_interval();
    const bool is_same = relayed.worst.slowest == shortfall.slowest;
    if (is_over || is_same || shortfall.rate < relayed.worst.rate) {
        relayed.worst = shortfall;
        relayed.heard_at = now;
    }
    // A little less than an interval, so that we do not drop every second report of a member.
    if (!is_new && now - relayed.told_at < pressure_interval() * 3 / 4) return;
    relayed.told_at = now;
    const MemberId upstream = spreader_->upstream(stream);
    const MemberId to = upstream == kNobody ? stream.publisher : upstream;
    if (to == self_) return;  // An earlier epoch of ours, in which we no longer publish.
    ++counters_.pressure_told;
    const Shortfall& worst = relayed.worst;
    outbox_.push(Send{to, wire::EventPressure{stream, worst.slowest, worst.backlog, worst.rate}});
}

}  // namespace grapevine::protocol
