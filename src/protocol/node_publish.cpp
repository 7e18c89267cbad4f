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
    auto sequence = add_event(now, wall, std::move(topic), std::move(payload), std::move(options));
    finish_events(now);
    return sequence;
}

Outcome<std::vector<Node::Run>> Node::publish_batch(Instant now, WallTime wall, ByteView batch) {
    std::size_t fragments = 0;
    for (Reader reader(batch); !reader.at_end();) {
        const BatchEntry entry = read_batch_entry(reader).value();
        GV_TRY_VOID(Events::check_publish(entry.topic, entry.payload));
        fragments +=
            std::min<std::size_t>(fragment_count_of(entry.payload.size()), kEagerFragmentsMax);
    }
    std::vector<Run> runs;
    for_each_entry(batch, [&](const BatchEntry& entry) {
        const auto sequence = add_event(now, wall, std::string(entry.topic),
                                        Bytes(entry.payload.begin(), entry.payload.end()), {});
        assert(sequence && "it was checked");
        const std::uint32_t channel = channels_.channel_of(entry.topic);
        if (runs.empty() || runs.back().channel != channel)
            runs.push_back({sequence->value(), 0, channel});
        ++runs.back().count;
        settle_spread();
        for (Waiting& waiting : waiting_) waiting.sections.reserve(fragments);
    });
    finish_events(now);
    return runs;
}

Outcome<EventSequence> Node::add_event(Instant now, WallTime wall, std::string topic, Bytes payload,
                                       PublishOptions options) {
    // Members drop events that are dated before a wipe, even if the clock of that wipe was ahead.
    wall = std::max(WallTime{wall.unix_ms + clocks_.correction_ms()},
                    wall_of(notices_.wiped_before(kEventsPart)));
    const std::uint32_t channel = channels_.channel_of(topic);
    auto sequence = channel == 0 ? events_.publish(now, wall, std::move(topic), std::move(payload),
                                                   std::move(options))
                                 : channels_.publish(now, wall, channel, std::move(topic),
                                                     std::move(payload), std::move(options));
    if (sequence && channel == 0 && own_streams_.published(now, epoch_, *sequence) &&
        !GV_MUTANT(forget_open_stream))
        outbox_.push(PersistStreams{.text = own_streams_.to_store(now), .is_opening = true});
    return sequence;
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
