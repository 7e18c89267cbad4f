// The functions of `Events` that only channels need. See events.hpp and channels.hpp.

#include <algorithm>
#include <array>
#include <bit>
#include <functional>

#include "protocol/events/events.hpp"

namespace grapevine::protocol {

void Events::ignore_others() {
    is_following_ = false;
    for (auto flow = flows_.begin(); flow != flows_.end();) {
        if (flow->first == own_) {
            ++flow;
            continue;
        }
        spreader_->forget(flow->first);
        flow = flows_.erase(flow);
    }
    // Only streams of others have timers and requests.
    timers_.clear();
    load_ = {};
    relayed_.clear();
    expired_ = {};
    retention_.keep_only(own_);
}

void Events::follow_others(Instant now) {
    is_following_ = true;
    replay_ = Replay::none;
    // The first contact is now, even without peers: a stream that begins later is new to all
    // members, and its missing events must be reported as a gap.
    has_contact_ = false;
    touch(now);
}

void Events::compare(Instant now, MemberId peer) {
    touch(now);
    exchange(now, peer);
}

void Events::moved_elsewhere(const wire::StreamId& stream) {
    causal_.moved(stream);
    tell_subscribers();
}

Events::Counters& Events::Counters::operator+=(const Counters& other) {
    using All = std::array<std::uint64_t, sizeof(Counters) / sizeof(std::uint64_t)>;
    All sum = std::bit_cast<All>(*this);
    std::ranges::transform(sum, std::bit_cast<All>(other), sum.begin(), std::plus());
    return *this = std::bit_cast<Counters>(sum);
}

}  // namespace grapevine::protocol
