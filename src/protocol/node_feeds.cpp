// Connects a node's buses of events with the machines of feeds. See feeds/feed_client.hpp.

#include <utility>

#include "base/overloaded.hpp"
#include "protocol/node.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::protocol {

void Node::connection_opened(Instant now, FeedConnection connection) {
    if (connection.role == FeedConnection::Role::client) {
        feed_client_.opened(now, connection.peer);
    } else {
        feed_server_.opened(now, connection.peer);
        if (!is_peer(connection.peer)) feed_server_.drop(connection.peer);
    }
    finish_events(now);
}

void Node::connection_received(Instant now, FeedConnection connection, ByteView frame) {
    if (connection.role == FeedConnection::Role::client) {
        feed_client_.handle(now, connection.peer, frame);
    } else {
        feed_server_.handle(now, connection.peer, frame);
    }
    finish_events(now);
}

void Node::connection_closed(Instant now, FeedConnection connection) {
    if (connection.role == FeedConnection::Role::client) {
        feed_client_.closed(now, connection.peer);
    } else {
        feed_server_.closed(connection.peer);
    }
    finish_events(now);
}

void Node::close_connections(Instant now) {
    feed_client_.drop_all();
    feed_server_.drop_all();
    finish_events(now);
}

FeedChecks Node::feed_checks() {
    return {.can_serve =
                [this](Instant now, MemberId member) {
                    return !has_left_ && is_peer(member) && feed_client_.can_ask(now, member) &&
                           wire::native::serves_feeds(*membership_.find(member)->record);
                },
            .is_subscribed =
                [this](MemberId member, const wire::StreamId& stream) {
                    return feed_server_.is_subscribed(member, stream);
                }};
}

const Events* Node::find_bus(std::uint32_t channel) const {
    return channel == 0 ? &events_ : channels_.find(channel);
}

void Node::with_bus(Instant now, std::uint32_t channel, const std::function<void(Events&)>& input) {
    if (channel == 0) return input(events_);
    channels_.with_bus(now, channel, input);
}

void Node::pass(Instant now, const FeedWanted& wanted) {
    feed_client_.want(now, wanted.source, wanted.stream);
}

void Node::pass(Instant now, const FeedAbandoned& abandoned) {
    feed_server_.abandoned(now, abandoned.member, abandoned.stream);
}

void Node::pass(Instant now, const FeedAdvanced& advanced) {
    feed_server_.advanced(now, advanced.stream);
}

void Node::pass(Instant /*now*/, const FeedOutrun& outrun) {
    // Other members bring the events of a source that has died, whatever the path to it was.
    if (is_peer(outrun.source)) outbox_.push(outrun);
}

bool Node::settle_feeds(Instant now) {
    const auto to_driver = [this](auto& action) { outbox_.push(std::move(action)); };
    const auto subscribe = [&](FeedClient::Ready& ready) {
        with_bus(now, ready.stream.channel, [&](Events& bus) {
            if (const auto first = bus.begin_feed(now, ready.stream, ready.source))
                feed_client_.subscribe(now, ready.source, ready.stream, *first);
        });
    };
    const auto receive = [&](FeedClient::Received& received) {
        const wire::StreamId stream = received.run->stream;
        bool is_wanted = false;
        with_bus(now, stream.channel, [&](Events& bus) {
            is_wanted =
                bus.handle_run(now, received.source, std::move(received.run), received.highest);
        });
        if (!is_wanted) feed_client_.stop(now, received.source, stream);
    };
    const auto end = [&](FeedClient::Ended& ended) {
        with_bus(now, ended.stream.channel, [&](Events& bus) {
            if (ended.has_stalled) return bus.yield_feed(now, ended.stream, ended.source);
            bus.end_feed(now, ended.stream, ended.source);
            if (ended.frontier)
                bus.handle(now, ended.source, wire::EventFrontier{false, {*ended.frontier}});
        });
    };
    const bool is_busy = drain(feed_client_, Overloaded{subscribe, receive, end, to_driver});
    return drain(feed_server_, to_driver) || is_busy;
}

}  // namespace grapevine::protocol
