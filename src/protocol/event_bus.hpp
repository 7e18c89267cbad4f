#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/outbox.hpp"
#include "base/overloaded.hpp"
#include "protocol/events/channels.hpp"
#include "protocol/events/events.hpp"
#include "protocol/feeds/feed_client.hpp"
#include "protocol/feeds/feed_server.hpp"
#include "protocol/machine.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/packer.hpp"
#include "protocol/records/records.hpp"

namespace grapevine::protocol {

/// The events of users in one overlay: `Events` for those to all members, `Channels` for those to
/// subscribers, both machines of feeds, and the ends of our own streams. It passes the actions of
/// these machines to each other, their sections to the packer, and their keys to our record.
///
/// After each input its owner calls `take_persist` and the `drain_` functions until all are idle.
class EventBus {
public:
    /// Store this for `restore_streams`. No datagram depends on it.
    struct Persist {
        std::string text;
        bool is_opening = false;  ///< It must survive a power failure.
    };

    /// `peers`: to whom `Events` may send. See `Node` for `epoch` and `subscriber_topics`.
    EventBus(const Membership& membership, const Peers& peers, Records& records, Packer& packer,
             Epoch epoch, const ProtocolConfig& config, std::vector<std::string> subscriber_topics,
             std::uint64_t events_seed, std::uint64_t channels_seed);
    EventBus(const EventBus&) = delete;
    EventBus& operator=(const EventBus&) = delete;
    /// The last `Persist` of an earlier start, before any input.
    void restore_streams(Instant now, std::string_view text, std::size_t cached_peers) {
        own_streams_.restore(now, text);
        if (!own_streams_.is_empty() && cached_peers > 0) events_.await_own_past(now);
    }
    /// `observer` sees each run that is delivered, and must give the bus no input.
    void on_delivery(std::function<void(Instant, const Run&)> observer) {
        on_delivery_ = std::move(observer);
    }
    void configure(Instant now, const ProtocolConfig& config);
    /// Our streams begin again in this epoch.
    void begin_epoch(Epoch epoch);
    /// Reads the subscriptions and the ends of streams in a member's record.
    void follow_record(Instant now, const Records::Changed& changed);

    Outcome<EventSequence> publish(Instant now, WallTime wall, std::string topic, Bytes payload,
                                   PublishOptions options);
    /// See `Events::publish_run`. Nothing if we are not in the channel.
    std::optional<EventSequence> publish_run(Instant now, WallTime wall, std::uint32_t channel,
                                             ByteView entries, std::uint32_t count);
    /// Puts the ends of our earlier streams into our record; false if that is not due.
    bool announce_ends(Instant now);
    /// Closes our stream, and asks for no further feeds.
    void leave(Instant now);
    /// See `Events::hand_over`; for the events of all channels.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over() const {
        return events_.is_handed_over() && channels_.is_handed_over();
    }
    /// Stores where our stream ends. A later event opens it again.
    void close_stream(Instant now);
    /// If not, the next event on channel 0 causes a write.
    [[nodiscard]] bool is_stream_open() const { return own_streams_.is_open(); }
    /// See `Events::publish_at`.
    [[nodiscard]] Instant publish_at(Instant now) {
        return std::max(events_.publish_at(now), channels_.publish_at(now));
    }
    void held_up() {
        events_.held_up();
        channels_.held_up();
    }

    // -- The connections of feeds (feeds/feed_connection.hpp). The driver has authenticated the
    // peer --
    void connection_opened(Instant now, FeedConnection connection);
    void connection_received(Instant now, FeedConnection connection, ByteView frame);
    void connection_closed(Instant now, FeedConnection connection);
    /// Closes all connections, because their keys may no longer be valid. Datagrams take over.
    void close_connections();

    [[nodiscard]] bool has_persist() const { return persist_.has_value(); }
    [[nodiscard]] Persist take_persist() { return *std::exchange(persist_, std::nullopt); }
    /// These put the actions for the driver into `outbox`, and return whether there was any action.
    template <typename Action>
    bool drain_events(Instant now, Outbox<Action>& outbox) {
        while (const auto mark = events_.poll_mark()) outbox.push(*mark);
        return route(now, events_, outbox);
    }
    template <typename Action>
    bool drain_channels(Instant now, Outbox<Action>& outbox) {
        return route(now, channels_, outbox);
    }
    template <typename Action>
    bool drain_feeds(Instant now, Outbox<Action>& outbox) {
        const bool is_busy = route(now, feed_client_, outbox);
        return route(now, feed_server_, outbox) || is_busy;
    }
    [[nodiscard]] Instant deadline() const {
        return std::min({events_.deadline(), channels_.deadline(), feed_client_.deadline(),
                         feed_server_.deadline()});
    }

    /// The events for all members.
    [[nodiscard]] Events& events() { return events_; }
    [[nodiscard]] const Events& events() const { return events_; }
    [[nodiscard]] Channels& channels() { return channels_; }
    [[nodiscard]] const Channels& channels() const { return channels_; }
    [[nodiscard]] FeedClient& feed_client() { return feed_client_; }
    [[nodiscard]] const FeedClient& feed_client() const { return feed_client_; }
    [[nodiscard]] FeedServer& feed_server() { return feed_server_; }
    [[nodiscard]] const FeedServer& feed_server() const { return feed_server_; }
    /// The events on this channel; null if we are not in it.
    [[nodiscard]] const Events* find(std::uint32_t channel) const;
    /// The sum over all channels.
    [[nodiscard]] Events::Counters counters() const;
    /// The epoch of the stream that we publish in.
    [[nodiscard]] Epoch epoch() const { return epoch_; }

private:
    template <typename Machine, typename Action>
    bool route(Instant now, Machine& machine, Outbox<Action>& outbox) {
        const Overloaded visitor{
            [&](Events::Send& send) { packer_.add(send.to, std::move(send.section)); },
            [&](Events::Deliver& deliver) {
                moved(now, deliver.run->stream);
                if (on_delivery_) on_delivery_(now, *deliver.run);
                outbox.push(std::move(deliver));
            },
            [&](Events::Gap& gap) {
                moved(now, gap.stream);
                outbox.push(gap);
            },
            [&](FeedOutrun& outrun) {
                // Other members bring the events of a source that has died, whatever its path was.
                if (membership_.is_peer(outrun.source)) outbox.push(outrun);
            },
            [&](FeedWanted& wanted) { feed_client_.want(now, wanted.source, wanted.stream); },
            [&](FeedAbandoned& feed) { feed_server_.abandoned(now, feed.member, feed.stream); },
            [&](FeedAdvanced& feed) { feed_server_.advanced(now, feed.stream); },
            [&](OpenConnection& open) { outbox.push(open); },
            [&](SendOnConnection& send) { outbox.push(std::move(send)); },
            [&](CloseConnection& close) { outbox.push(close); },
            [&](auto& other) { pass(now, other); },
        };
        return drain(machine, visitor);
    }
    void pass(Instant now, const Channels::Write& write);
    void pass(Instant now, const FeedClient::Ready& ready);
    void pass(Instant now, FeedClient::Received& received);
    void pass(Instant now, const FeedClient::Ended& ended);
    void moved(Instant now, const wire::StreamId& stream);
    [[nodiscard]] FeedChecks feed_checks();
    /// Gives the events on this channel one input, if we are in it.
    void with_channel(Instant now, std::uint32_t channel,
                      const std::function<void(Events&)>& input);
    void note_published(Instant now, std::uint32_t channel, EventSequence last);

    const Membership& membership_;
    Records& records_;
    Packer& packer_;
    Epoch epoch_;
    bool has_left_ = false;
    std::optional<Persist> persist_;
    std::function<void(Instant, const Run&)> on_delivery_;
    Events events_;
    OwnStreams own_streams_;
    Channels channels_;
    FeedClient feed_client_;
    FeedServer feed_server_;
};

}  // namespace grapevine::protocol
