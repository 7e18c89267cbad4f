#include "protocol/feeds/feed_client.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "protocol/events/causal.hpp"
#include "protocol/feeds/feed_demand.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {
namespace {

/// Whether `entries` are the events that `head` announces, within the limits of a publisher.
bool are_valid_entries(const wire::native::FeedRun& head, ByteView entries) {
    const std::size_t payload_max = head.count > 1          ? kRunPayloadBytesMax
                                    : head.has_dependencies ? kEventBytesMax
                                                            : kEventPayloadBytesMax;
    Reader reader(entries);
    std::string_view checked_topic;
    for (std::uint32_t index = 0; index < head.count; ++index) {
        const auto entry = read_batch_entry(reader);
        if (!entry || entry->payload.size() > payload_max) return false;
        if (head.has_dependencies && !decode_dependencies(entry->payload)) return false;
        if (index > 0 && entry->topic == checked_topic) continue;
        if (entry->topic.size() > kTopicBytesMax || !is_plain_name(entry->topic)) return false;
        checked_topic = entry->topic;
    }
    return reader.at_end();
}

}  // namespace

bool FeedClient::can_ask(Instant now, MemberId source) const {
    if (const Source* const known = find_value(sources_, source)) {
        return now >= known->avoided_until &&
               known->feeds.size() + known->wanted.size() < kFeedsPerPeerMax;
    }
    return sources_.size() < kFeedPeersMax;
}

void FeedClient::want(Instant now, MemberId source, const wire::StreamId& stream) {
    if (!can_ask(now, source)) return;
    review_at_ = std::min(review_at_, now + interval_ / 4);
    Source& state = sources_[source];
    state.used_at = now;
    if (state.connection == Source::Connection::open) return outbox_.push(Ready{source, stream});
    if (!contains(state.wanted, stream)) state.wanted.push_back(stream);
    if (std::exchange(state.connection, Source::Connection::opening) == Source::Connection::closed)
        outbox_.push(OpenConnection{source});
}

void FeedClient::opened(Instant now, MemberId source) {
    Source* const state = find_value(sources_, source);
    if (state == nullptr || state->connection != Source::Connection::opening) return;
    state->connection = Source::Connection::open;
    state->used_at = now;
    for (const wire::StreamId& stream : std::exchange(state->wanted, {}))
        outbox_.push(Ready{source, stream});
}

void FeedClient::subscribe(Instant now, MemberId source, const wire::StreamId& stream,
                           EventSequence first) {
    Source* const state = find_value(sources_, source);
    if (state == nullptr || state->connection != Source::Connection::open ||
        state->feeds.size() == kFeedsPerPeerMax)
        return outbox_.push(Ended{source, stream});
    const std::uint32_t number = next_number_++;
    state->feeds.emplace(number, Feed{stream, now, now});
    ++counters_.begun;
    send(source, wire::native::FeedSubscribe{number, stream, first});
}

void FeedClient::stop(Instant now, MemberId source, const wire::StreamId& stream) {
    Source* const state = find_value(sources_, source);
    if (state == nullptr) return;
    for (auto& [number, feed] : state->feeds) {
        if (feed.stream == stream) request_stop(now, source, number, feed);
    }
}

void FeedClient::request_stop(Instant now, MemberId id, std::uint32_t number, Feed& feed) {
    if (std::exchange(feed.is_stopping, true)) return;
    feed.progress_at = now;
    send(id, wire::native::FeedStop{number});
}

void FeedClient::handle(Instant now, MemberId source, ByteView frame) {
    Source* const state = find_value(sources_, source);
    if (state == nullptr || state->connection != Source::Connection::open) return;
    while (!frame.empty()) {
        const auto message = wire::native::pop_feed_message(frame);
        if (message && handle(now, source, *state, *message)) continue;
        ++counters_.malformed;
        avoid(now, *state);
        return close(source, *state);
    }
}

bool FeedClient::handle(Instant now, MemberId id, Source& source,
                        const wire::native::FeedMessage& message) {
    using namespace wire::native;
    return std::visit(
        Overloaded{
            // The source does not finish a run whose feed has ended.
            [&](const FeedRun& head) {
                source.head = head;
                source.entries = Bytes();
                source.entries.reserve(head.total_bytes);
                return true;
            },
            [&](const FeedData& data) { return add_data(now, id, source, data.bytes); },
            [&](const FeedEnd& end) {
                if (const auto feed = source.feeds.extract(end.feed)) {
                    const wire::StreamId& stream = feed.mapped().stream;
                    outbox_.push(Ended{id, stream, {{stream, end.lowest, end.highest}}});
                    source.used_at = now;
                }
                return true;
            },
            [&](const FeedPing&) {
                send(id, FeedAck{});
                return true;
            },
            [](const auto& /*message of a client*/) { return false; },
        },
        message);
}

bool FeedClient::add_data(Instant now, MemberId id, Source& source, ByteView bytes) {
    if (!source.head || bytes.size() > source.head->total_bytes - source.entries.size())
        return false;
    const wire::native::FeedRun head = *source.head;
    Writer(source.entries).bytes(bytes);
    Feed* const feed = find_value(source.feeds, head.feed);
    if (feed != nullptr) {
        feed->progress_at = now;
        feed->period_bytes += bytes.size();
    }
    if (source.entries.size() < head.total_bytes) return true;
    source.head.reset();
    auto entries = std::make_shared<Bytes>(std::exchange(source.entries, {}));
    if (!are_valid_entries(head, *entries)) return false;
    if (feed == nullptr) return true;
    auto run = std::make_shared<Run>(Run{.stream = feed->stream,
                                         .sequence = head.first,
                                         .published_at = head.published_at,
                                         .entries = {std::move(entries), head.count},
                                         .has_dependencies = head.has_dependencies,
                                         .is_traced = head.is_traced,
                                         .hops = head.hops});
    run->existed_at = now - std::chrono::milliseconds(head.age_ms);
    read_dependencies(*run);
    counters_.events += head.count;
    outbox_.push(Received{id, std::move(run), head.highest});
    return true;
}

void FeedClient::closed(Instant now, MemberId source) {
    Source* const state = find_value(sources_, source);
    if (state == nullptr || state->connection == Source::Connection::closed) return;
    if (state->connection == Source::Connection::opening || !state->feeds.empty())
        avoid(now, *state);
    reset(source, *state);
}

void FeedClient::drop(MemberId source) {
    if (auto found = sources_.extract(source)) close(source, found.mapped());
}

void FeedClient::drop_all() {
    while (!sources_.empty()) drop(sources_.begin()->first);
}

void FeedClient::advance(Instant now) {
    if (now < review_at_) return;
    // After a pause of this member, the bytes of its feeds still wait in their sockets.
    if (now - review_at_ <= interval_ / 4) {
        for (auto& [id, source] : sources_) review(now, id, source);
    }
    // A failure is remembered beyond the next attempt, so that the pause can grow.
    std::erase_if(sources_, [now](const auto& each) {
        const Source& source = each.second;
        return source.connection == Source::Connection::closed &&
               now >= source.avoided_until + std::max(source.avoid_time, kAvoidMax / 8);
    });
    review_at_ = sources_.empty() ? kNever : now + interval_ / 4;
}

void FeedClient::review(Instant now, MemberId id, Source& source) {
    if (source.connection != Source::Connection::open) return;
    bool has_stalled = false;
    for (auto each = source.feeds.begin(); each != source.feeds.end();) {
        auto& [number, feed] = *each;
        const bool is_behind = is_behind_(feed.stream);
        const bool is_silent = now - feed.progress_at >= interval_ && !GV_MUTANT(feed_never_stalls);
        if (is_silent && (is_behind || feed.is_stopping)) {
            has_stalled = true;
            request_stop(now, id, number, feed);
            outbox_.push(Ended{.source = id, .stream = feed.stream, .has_stalled = true});
            each = source.feeds.erase(each);
            continue;
        }
        if (now - feed.period_start >= interval_) {
            if (feed.period_bytes >= FeedDemand::kBusyBytes) {
                source.avoid_time = {};
            } else if (!is_behind) {
                request_stop(now, id, number, feed);
            }
            feed.period_start = now;
            feed.period_bytes = 0;
        }
        ++each;
    }
    if (has_stalled) avoid(now, source);
    if (source.feeds.empty() && (has_stalled || now - source.used_at >= interval_))
        close(id, source);
}

void FeedClient::avoid(Instant now, Source& source) {
    ++counters_.failures;
    source.avoid_time = std::min(std::max(2 * source.avoid_time, avoid_min_), kAvoidMax);
    source.avoided_until = now + source.avoid_time;
}

void FeedClient::close(MemberId id, Source& source) {
    if (source.connection != Source::Connection::closed)
        outbox_.push(CloseConnection{{id, FeedConnection::Role::client}});
    reset(id, source);
}

void FeedClient::reset(MemberId id, Source& source) {
    for (const auto& [number, feed] : source.feeds) outbox_.push(Ended{id, feed.stream});
    source = {.avoided_until = source.avoided_until, .avoid_time = source.avoid_time};
}

std::size_t FeedClient::feed_count() const {
    std::size_t count = 0;
    for (const auto& [id, source] : sources_) count += source.feeds.size();
    return count;
}

}  // namespace grapevine::protocol
