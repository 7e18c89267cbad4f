// The events that this member publishes, and the ends of its streams.

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/event_batch.hpp"
#include "base/mutant.hpp"
#include "protocol/node.hpp"
#include "protocol/records/reserved_keys.hpp"

namespace grapevine::protocol {

Outcome<EventSequence> Node::publish(Instant now, WallTime wall, std::string topic, Bytes payload,
                                     PublishOptions options) {
    wall = date_of_event(wall);
    const std::uint32_t channel = channels_.channel_of(topic);
    auto sequence = channel == 0 ? events_.publish(now, wall, std::move(topic), std::move(payload),
                                                   std::move(options))
                                 : channels_.publish(now, wall, channel, std::move(topic),
                                                     std::move(payload), std::move(options));
    if (sequence) note_published(now, channel, *sequence);
    finish_events(now);
    return sequence;
}

Outcome<std::vector<Node::Published>> Node::publish_batch(Instant now, WallTime wall,
                                                          ByteView batch) {
    struct Part {
        BatchEntry first;
        ByteView entries;
        std::uint32_t count = 0;
        std::uint32_t channel = 0;
    };
    std::vector<Part> parts;
    for (ByteView rest = batch; !rest.empty();) {
        const ByteView begin = rest;
        const BatchEntry entry = pop_entry(rest);
        const bool is_plain_case = !parts.empty() && entry.topic == parts.back().first.topic &&
                                   entry.payload.size() <= kEventPayloadBytesMax;
        if (!is_plain_case) GV_TRY_VOID(Events::check_publish(entry.topic, entry.payload));
        const std::uint32_t channel =
            is_plain_case ? parts.back().channel : channels_.channel_of(entry.topic);
        if (parts.empty() || parts.back().channel != channel ||
            !fits_run(parts.back().first, parts.back().count, parts.back().entries.size(), entry))
            parts.push_back({entry, begin.first(0), 0, channel});
        Part& part = parts.back();
        part.entries = {part.entries.data(), rest.data()};
        ++part.count;
    }
    wall = date_of_event(wall);
    std::vector<Published> published;
    for (const Part& part : parts) {
        with_bus(now, part.channel, [&](Events& bus) {
            const std::uint64_t first =
                bus.publish_run(now, wall, part.entries, part.count).value();
            if (published.empty() || published.back().channel != part.channel)
                published.push_back({first, 0, part.channel});
            published.back().count += part.count;
            note_published(now, part.channel, EventSequence(first + part.count - 1));
        });
        settle(now);
    }
    finish_events(now);
    return published;
}

// Members drop events that are dated before a wipe, even if the clock of that wipe was ahead.
WallTime Node::date_of_event(WallTime wall) const {
    return std::max(WallTime{wall.unix_ms + clocks_.correction_ms()},
                    wall_of(notices_.wiped_before(kEventsPart)));
}

void Node::note_published(Instant now, std::uint32_t channel, EventSequence last) {
    if (channel == 0 && own_streams_.published(now, epoch_, last) && !GV_MUTANT(forget_open_stream))
        outbox_.push(PersistStreams{.text = own_streams_.to_store(now), .is_opening = true});
}

void Node::hand_over(Instant now) {
    channels_.hand_over(now);
    events(now)->hand_over(now);
}

void Node::close_stream(Instant now) {
    if (own_streams_.is_empty() || GV_MUTANT(end_never_known)) return;
    own_streams_.close();
    outbox_.push(PersistStreams{own_streams_.to_store(now)});
}

void Node::announce_ends(Instant now) {
    const auto text = own_streams_.take_announcement(now);
    if (!text) return;
    const MemberId self = membership_.self();
    // The record may have this very value from our last start, and then reports no change.
    events_.take_ends(now, self, parse_stream_ends(now, self, *text));
    [[maybe_unused]] const auto version = records_.set(now, kStreamsKey, *text);
    assert(version && "room is reserved for the daemon's keys");
    outbox_.push(PersistStreams{own_streams_.to_store(now)});
    settle(now);
}

}  // namespace grapevine::protocol
