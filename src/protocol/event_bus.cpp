#include "protocol/event_bus.hpp"

#include <cassert>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/records/reserved_keys.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::protocol {

EventBus::EventBus(const Membership& membership, const Peers& peers, Records& records,
                   Packer& packer, Epoch epoch, const ProtocolConfig& config,
                   std::vector<std::string> subscriber_topics, std::uint64_t events_seed,
                   std::uint64_t channels_seed)
    : membership_(membership),
      records_(records),
      packer_(packer),
      epoch_(epoch),
      events_(membership.self(), epoch, config, peers, events_seed),
      own_streams_(membership.self()),
      channels_(membership.self(), epoch, config, std::move(subscriber_topics),
                *records_.find(membership.self()), channels_seed,
                [this](const EventKey& event) {
                    if (event.stream.channel == 0) return events_.has_told(event);
                    return channels_.has_told(event);
                }),
      feed_client_(config,
                   [this](const wire::StreamId& stream) {
                       const Events* const bus = find(stream.channel);
                       return bus != nullptr && bus->is_behind(stream);
                   }),
      feed_server_(config, [this](std::uint32_t channel) { return find(channel); }) {
    events_.ask_elsewhere([this](const EventKey& event) { return channels_.has_told(event); });
    if (wire::native::serves_feeds(*membership.self_record())) {
        events_.use_feeds(feed_checks());
        channels_.use_feeds(feed_checks());
    }
    events_.ask_presence([this](MemberId member) { return membership_.is_peer(member); });
}

void EventBus::configure(Instant now, const ProtocolConfig& config) {
    events_.configure(now, config);
    channels_.configure(now, config);
    feed_client_.configure(config);
    feed_server_.configure(config);
}

void EventBus::begin_epoch(Epoch epoch) {
    epoch_ = epoch;
    own_streams_.supersede();
    events_.begin_life(epoch_);
    channels_.begin_life(epoch_);
}

void EventBus::follow_record(Instant now, const Records::Changed& changed) {
    const bool is_about_us = std::ranges::any_of(changed.items, [](const wire::StateItem& item) {
        return item.key == kInterestKey || item.key == kChannelsKey;
    });
    const Record* record = records_.find(changed.member);
    if (is_about_us && record != nullptr)
        channels_.note_record(now, changed.member, membership_.is_peer(changed.member), *record);
    for (const wire::StateItem& item : changed.items) {
        if (item.key != kStreamsKey) continue;
        events_.take_ends(now, changed.member, parse_stream_ends(now, changed.member, item.value));
    }
}

Events::Counters EventBus::counters() const {
    Events::Counters sum = events_.counters();
    sum += channels_.event_counters();
    return sum;
}

Outcome<EventSequence> EventBus::publish(Instant now, WallTime wall, std::string topic,
                                         Bytes payload, PublishOptions options) {
    const std::uint32_t channel = channels_.channel_of(topic);
    auto sequence = channel == 0 ? events_.publish(now, wall, std::move(topic), std::move(payload),
                                                   std::move(options))
                                 : channels_.publish(now, wall, channel, std::move(topic),
                                                     std::move(payload), std::move(options));
    if (sequence) note_published(now, channel, *sequence);
    return sequence;
}

std::optional<EventSequence> EventBus::publish_run(Instant now, WallTime wall,
                                                   std::uint32_t channel, ByteView entries,
                                                   std::uint32_t count) {
    std::optional<EventSequence> first;
    with_channel(now, channel,
                 [&](Events& bus) { first = bus.publish_run(now, wall, entries, count); });
    if (first) note_published(now, channel, EventSequence(first->value() + count - 1));
    return first;
}

void EventBus::note_published(Instant now, std::uint32_t channel, EventSequence last) {
    if (channel == 0 && own_streams_.published(now, epoch_, last) && !GV_MUTANT(forget_open_stream))
        persist_ = Persist{.text = own_streams_.to_store(now), .is_opening = true};
}

void EventBus::hand_over(Instant now) {
    channels_.hand_over(now);
    events_.hand_over(now);
}

void EventBus::close_stream(Instant now) {
    if (own_streams_.is_empty() || GV_MUTANT(end_never_known)) return;
    own_streams_.close();
    persist_ = Persist{own_streams_.to_store(now)};
}

void EventBus::leave(Instant now) {
    close_stream(now);
    has_left_ = true;
}

bool EventBus::announce_ends(Instant now) {
    const auto text = own_streams_.take_announcement(now);
    if (!text) return false;
    const MemberId self = membership_.self();
    // The record may have this very value from our last start, and then reports no change.
    events_.take_ends(now, self, parse_stream_ends(now, self, *text));
    [[maybe_unused]] const auto version = records_.set(now, kStreamsKey, *text);
    assert(version && "room is reserved for the daemon's keys");
    persist_ = Persist{own_streams_.to_store(now)};
    return true;
}

void EventBus::connection_opened(Instant now, FeedConnection connection) {
    if (connection.role == FeedConnection::Role::client) {
        feed_client_.opened(now, connection.peer);
    } else {
        feed_server_.opened(now, connection.peer);
        if (!membership_.is_peer(connection.peer)) feed_server_.drop(connection.peer);
    }
}

void EventBus::connection_received(Instant now, FeedConnection connection, ByteView frame) {
    if (connection.role == FeedConnection::Role::client) {
        feed_client_.handle(now, connection.peer, frame);
    } else {
        feed_server_.handle(now, connection.peer, frame);
    }
}

void EventBus::connection_closed(Instant now, FeedConnection connection) {
    if (connection.role == FeedConnection::Role::client) {
        feed_client_.closed(now, connection.peer);
    } else {
        feed_server_.closed(connection.peer);
    }
}

void EventBus::close_connections() {
    feed_client_.drop_all();
    feed_server_.drop_all();
}

FeedChecks EventBus::feed_checks() {
    return {.can_serve =
                [this](Instant now, MemberId member) {
                    return !has_left_ && membership_.is_peer(member) &&
                           feed_client_.can_ask(now, member) &&
                           wire::native::serves_feeds(*membership_.find(member)->record);
                },
            .is_subscribed =
                [this](MemberId member, const wire::StreamId& stream) {
                    return feed_server_.is_subscribed(member, stream);
                }};
}

const Events* EventBus::find(std::uint32_t channel) const {
    return channel == 0 ? &events_ : channels_.find(channel);
}

void EventBus::with_channel(Instant now, std::uint32_t channel,
                            const std::function<void(Events&)>& input) {
    if (channel == 0) return input(events_);
    channels_.with_bus(now, channel, input);
}

/// Events of one channel may wait for events of another.
void EventBus::moved(Instant now, const wire::StreamId& stream) {
    if (stream.channel != 0) events_.moved_elsewhere(stream);
    channels_.moved(stream);
    feed_server_.advanced(now, stream);
}

void EventBus::pass(Instant now, const Channels::Write& write) {
    // Room is reserved for our own keys, so this succeeds; erasing a missing key does nothing.
    if (write.value.empty()) {
        (void)records_.erase(now, write.key);
    } else {
        (void)records_.set(now, write.key, write.value);
    }
}

void EventBus::pass(Instant now, const FeedClient::Ready& ready) {
    with_channel(now, ready.stream.channel, [&](Events& bus) {
        if (const auto first = bus.begin_feed(now, ready.stream, ready.source))
            feed_client_.subscribe(now, ready.source, ready.stream, *first);
    });
}

void EventBus::pass(Instant now, FeedClient::Received& received) {
    const wire::StreamId stream = received.run->stream;
    bool is_wanted = false;
    with_channel(now, stream.channel, [&](Events& bus) {
        is_wanted = bus.handle_run(now, received.source, std::move(received.run), received.highest);
    });
    if (!is_wanted) feed_client_.stop(now, received.source, stream);
}

void EventBus::pass(Instant now, const FeedClient::Ended& ended) {
    with_channel(now, ended.stream.channel, [&](Events& bus) {
        if (ended.has_stalled) return bus.yield_feed(now, ended.stream, ended.source);
        bus.end_feed(now, ended.stream, ended.source);
        if (ended.frontier)
            bus.handle(now, ended.source, wire::EventFrontier{false, {*ended.frontier}});
    });
}

}  // namespace grapevine::protocol
