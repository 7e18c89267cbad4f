// Connects a node's machines with the events that are sent to their subscribers only. See
// events/channels.hpp and docs/internals/events.md.

#include <algorithm>
#include <utility>

#include "base/overloaded.hpp"
#include "protocol/node.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {

Events::Counters Node::event_counters() const {
    Events::Counters sum = events_.counters();
    sum += channels_.event_counters();
    return sum;
}

bool Node::settle_channels(Instant now) {
    return drain(channels_, Overloaded{
                                [&](Channels::Write& write) {
                                    // Room is reserved for our own keys, so this succeeds;
                                    // erasing a key that does not exist does nothing.
                                    if (write.value.empty()) {
                                        (void)records_.erase(now, write.key);
                                    } else {
                                        (void)records_.set(now, write.key, write.value);
                                    }
                                },
                                [&](auto& action) { pass(now, action); },
                            });
}

void Node::pass(Instant /*now*/, Events::Send& send) {
    post(send.to, std::move(send.section));
}

void Node::pass(Instant now, Events::Deliver& told) {
    const wire::StreamId stream = told.run->stream;
    outbox_.push(std::move(told));
    moved(now, stream);
}

void Node::pass(Instant now, const Events::Gap& gap) {
    outbox_.push(gap);
    moved(now, gap.stream);
}

/// Events of one channel may wait for events of another.
void Node::moved(Instant now, const wire::StreamId& stream) {
    if (stream.channel != 0) events_.moved_elsewhere(stream);
    channels_.moved(stream);
    feed_server_.advanced(now, stream);
}

void Node::note_reserved_keys(Instant now, const Records::Changed& changed) {
    const bool is_about_us = std::ranges::any_of(changed.items, [](const wire::StateItem& item) {
        return item.key == kInterestKey || item.key == kChannelsKey;
    });
    const Record* record = records_.find(changed.member);
    if (!is_about_us || record == nullptr) return;
    channels_.note_record(now, changed.member, is_peer(changed.member), *record);
}

}  // namespace grapevine::protocol
