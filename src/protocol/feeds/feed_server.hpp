#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/outbox.hpp"
#include "base/time.hpp"
#include "protocol/events/events.hpp"
#include "protocol/feeds/connection_window.hpp"
#include "protocol/feeds/feed_connection.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// Sends runs from the retention to the members that have subscribed to them (feed_client.hpp).
///
/// The state of a feed is a position, so a slow receiver holds no events here. If the event at the
/// position is not retained and is not the next one to come, the feed ends with our frontier. The
/// feeds of a connection take turns, one run each, while its `ConnectionWindow` has room.
///
/// A connection is closed if a ping has no ack after kSilentIntervals of `frontier_interval`, and
/// if it has had no feed for as long.
///
/// Memory: kFeedPeersMax connections with kFeedsPerPeerMax feeds. The bytes under way are shared
/// with the retention. A machine (protocol/machine.hpp).
class FeedServer {
public:
    using Action = std::variant<SendOnConnection, CloseConnection>;
    /// The events of a channel; null if we are not in it. It is only read.
    using FindBus = std::function<const Events*(std::uint32_t channel)>;

    /// Longer than the client waits, so that the client usually decides.
    static constexpr int kSilentIntervals = 3;

    FeedServer(const ProtocolConfig& config, FindBus find_bus) : find_bus_(std::move(find_bus)) {
        configure(config);
    }
    void configure(const ProtocolConfig& config) {
        interval_ = config.frontier_interval;
        request_grace_ = config.repair_retry;
    }

    /// A connection of `client` is open. It replaces an earlier one.
    void opened(Instant now, MemberId client);
    void handle(Instant now, MemberId client, ByteView frame);
    void closed(MemberId client) { clients_.erase(client); }
    /// Closes the connection of a member, or those of all.
    void drop(MemberId client);
    void drop_all();

    /// We have new events of `stream`, or have given some up.
    void advanced(Instant now, const wire::StreamId& stream);
    /// `client` has requested fragments of `stream`, so its feed ends.
    void abandoned(Instant now, MemberId client, const wire::StreamId& stream);

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const { return review_at_; }

    [[nodiscard]] bool is_subscribed(MemberId client, const wire::StreamId& stream) const;
    [[nodiscard]] std::size_t feed_count() const;
    /// Frames that ended their connection.
    [[nodiscard]] std::uint64_t malformed_count() const { return malformed_count_; }

private:
    struct Feed {
        std::uint32_t number = 0;
        wire::StreamId stream;
        EventSequence next;
        Instant begun_at;
    };
    struct Client {
        std::vector<Feed> feeds;
        std::size_t turn = 0;  ///< The feed that sends next.
        ConnectionWindow window;
        Instant used_at;
        /// The bytes of the current run that are not sent yet, and the number of its feed.
        wire::Slice unsent;
        std::uint32_t unsent_feed = 0;
    };

    /// Returns false if the message breaks the rules.
    bool handle(Instant now, MemberId id, Client& client, const wire::native::FeedMessage& message);
    void serve(Instant now, MemberId id, Client& client);
    /// Appends the head of the next run of any feed to `head`. Returns false if no feed has one.
    bool begin_run(Instant now, MemberId id, Client& client, Bytes& head);
    void end(Instant now, MemberId id, Client& client, std::vector<Feed>::iterator feed);
    [[nodiscard]] wire::EventFrontier::Item frontier_of(const wire::StreamId& stream) const;
    void send(MemberId to, const wire::native::FeedMessage& message) {
        outbox_.push(SendOnConnection::of({to, FeedConnection::Role::server}, message));
    }

    FindBus find_bus_;
    Duration interval_{};
    Duration request_grace_{};
    std::map<MemberId, Client> clients_;
    Instant review_at_ = kNever;
    Outbox<Action> outbox_;
    std::uint64_t malformed_count_ = 0;
};

}  // namespace grapevine::protocol
