#include "protocol/feeds/feed_server.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/events/age.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

void FeedServer::opened(Instant now, MemberId client) {
    clients_.erase(client);
    if (clients_.size() == kFeedPeersMax)
        return outbox_.push(CloseConnection{{client, FeedConnection::Role::server}});
    review_at_ = std::min(review_at_, now + interval_);
    Client& state = clients_[client];
    state.used_at = now;
    serve(now, client, state);
}

void FeedServer::handle(Instant now, MemberId client, ByteView frame) {
    Client* const state = find_value(clients_, client);
    if (state == nullptr) return;
    while (!frame.empty()) {
        const auto message = wire::native::pop_feed_message(frame);
        if (message && handle(now, client, *state, *message)) continue;
        ++malformed_count_;
        return drop(client);
    }
    serve(now, client, *state);
}

bool FeedServer::handle(Instant now, MemberId id, Client& client,
                        const wire::native::FeedMessage& message) {
    using namespace wire::native;
    std::vector<Feed>& feeds = client.feeds;
    return std::visit(Overloaded{
                          [&](const FeedSubscribe& wanted) {
                              if (find_by(feeds, &Feed::number, wanted.feed) != nullptr)
                                  return false;
                              feeds.push_back({wanted.feed, wanted.stream, wanted.first, now});
                              if (feeds.size() > kFeedsPerPeerMax)
                                  end(now, id, client, feeds.end() - 1);
                              return true;
                          },
                          [&](const FeedStop& stop) {
                              const auto feed = std::ranges::find(feeds, stop.feed, &Feed::number);
                              if (feed != feeds.end()) end(now, id, client, feed);
                              return true;
                          },
                          [&](const FeedAck&) { return client.window.acked(now); },
                          [](const auto& /*message of a server*/) { return false; },
                      },
                      message);
}

void FeedServer::drop(MemberId client) {
    if (clients_.erase(client) > 0)
        outbox_.push(CloseConnection{{client, FeedConnection::Role::server}});
}

void FeedServer::drop_all() {
    while (!clients_.empty()) drop(clients_.begin()->first);
}

void FeedServer::advanced(Instant now, const wire::StreamId& stream) {
    for (auto& [id, client] : clients_) {
        if (find_by(client.feeds, &Feed::stream, stream) != nullptr) serve(now, id, client);
    }
}

void FeedServer::abandoned(Instant now, MemberId client, const wire::StreamId& stream) {
    Client* const state = find_value(clients_, client);
    if (state == nullptr) return;
    const auto feed = std::ranges::find(state->feeds, stream, &Feed::stream);
    // The subscription can overtake a request that was sent before it.
    if (feed != state->feeds.end() && now - feed->begun_at >= request_grace_)
        end(now, client, *state, feed);
}

void FeedServer::serve(Instant now, MemberId id, Client& client) {
    ConnectionWindow& window = client.window;
    for (;;) {
        if (window.take_ping(now)) send(id, wire::native::FeedPing{});
        if (!window.has_room()) return;
        SendOnConnection part{{id, FeedConnection::Role::server}, {}};
        if (client.unsent.size == 0 && !begin_run(now, id, client, part.head)) return;
        // Small parts on a thin line show the receiver that the feed makes progress.
        part.body = client.unsent;
        part.body.size =
            std::min({part.body.size, window.size() / 4, SendOnConnection::kBodyBytesMax});
        wire::native::append_feed_message(part.head, wire::native::FeedData{part.body.view()});
        client.unsent.offset += part.body.size;
        client.unsent.size -= part.body.size;
        if (client.unsent.size == 0) client.unsent = {};
        window.sent(part.size());
        outbox_.push(std::move(part));
    }
}

bool FeedServer::begin_run(Instant now, MemberId id, Client& client, Bytes& head) {
    for (std::size_t idle = 0; idle < client.feeds.size();) {
        client.turn %= client.feeds.size();
        const auto feed = client.feeds.begin() + static_cast<std::ptrdiff_t>(client.turn++);
        const Events* const bus = find_bus_(feed->stream.channel);
        const Run* const run = bus != nullptr ? bus->retained({feed->stream, feed->next}) : nullptr;
        const EventSequence highest = frontier_of(feed->stream).highest;
        if (run == nullptr && highest != EventSequence() && feed->next == highest.next()) {
            ++idle;
            continue;
        }
        if (run == nullptr) {
            end(now, id, client, feed);
            idle = 0;
            continue;
        }
        const std::uint32_t skipped = GV_MUTANT(feed_whole_run) ? 0 : run->index_of(feed->next);
        const ByteView entries = run->entries.view_from(skipped);
        wire::native::append_feed_message(
            head, wire::native::FeedRun{.feed = feed->number,
                                        .first = feed->next,
                                        .count = run->entries.count - skipped,
                                        .published_at = run->published_at,
                                        .has_dependencies = run->has_dependencies,
                                        .is_traced = run->is_traced,
                                        .hops = run->hops,
                                        .age_ms = age_to_send(now, *run),
                                        .highest = highest,
                                        .total_bytes = static_cast<std::uint32_t>(entries.size())});
        client.unsent = {run->entries.bytes, run->entries.view().size() - entries.size(),
                         entries.size()};
        client.unsent_feed = feed->number;
        feed->next = run->last().next();
        return true;
    }
    return false;
}

void FeedServer::end(Instant now, MemberId id, Client& client, std::vector<Feed>::iterator feed) {
    const wire::EventFrontier::Item frontier = frontier_of(feed->stream);
    send(id, wire::native::FeedEnd{feed->number, frontier.lowest, frontier.highest});
    if (client.unsent_feed == feed->number) client.unsent = {};
    client.feeds.erase(feed);
    client.used_at = now;
}

wire::EventFrontier::Item FeedServer::frontier_of(const wire::StreamId& stream) const {
    const Events* const bus = find_bus_(stream.channel);
    return bus != nullptr ? bus->frontier(stream)
                          : wire::EventFrontier::Item{stream, EventSequence(1), EventSequence()};
}

void FeedServer::advance(Instant now) {
    if (now < review_at_) return;
    const Instant limit = now - kSilentIntervals * interval_;
    for (auto next = clients_.begin(); next != clients_.end();) {
        const auto& [id, client] = *next++;
        const bool is_unused = client.feeds.empty() && client.used_at <= limit;
        if (is_unused || client.window.waiting_since() <= limit) drop(id);
    }
    review_at_ = clients_.empty() ? kNever : now + interval_;
}

bool FeedServer::is_subscribed(MemberId client, const wire::StreamId& stream) const {
    const Client* const state = find_value(clients_, client);
    return state != nullptr && find_by(state->feeds, &Feed::stream, stream) != nullptr;
}

std::size_t FeedServer::feed_count() const {
    std::size_t count = 0;
    for (const auto& [id, client] : clients_) count += client.feeds.size();
    return count;
}

}  // namespace grapevine::protocol
