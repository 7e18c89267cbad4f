#include "api/streams/socket_session.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>
#include <variant>

#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "base/event_batch.hpp"

namespace grapevine::api {
namespace {

/// Items of one turn of one subscription.
constexpr std::size_t kSocketReadItemsMax = 64;

}  // namespace

SocketSession::SocketSession(control::Control& control, std::shared_ptr<control::Log> log,
                             std::string overlay, Caller caller, std::shared_ptr<SocketSink> sink)
    : BufferedStream(std::move(overlay), caller.token_id(), std::move(sink)),
      control_(control),
      log_(std::move(log)),
      caller_(std::move(caller)) {}

void SocketSession::start() {
    connect();
    sink().on_messages([weak = weak_from_this(), this](std::span<const std::string> messages) {
        if (const auto self = weak.lock()) take(messages);
    });
}

void SocketSession::advance() {
    if (!is_open()) return;
    if (control_.log(overlay()) != log_) {
        end("overlay_removed");
        return;
    }
    keep_alive(encode_heartbeat());
}

void SocketSession::end(std::string_view reason) {
    if (!is_open()) return;
    send(encode_ended(reason));
    end_reason_ = reason;
    close_when_sent();
}

std::optional<control::ClientView> SocketSession::client() const {
    control::ClientView view{control::ClientView::Kind::websocket, program};
    for (const Feed& feed : feeds_) view.add(feed.backlog());
    return view;
}

void SocketSession::take(std::span<const std::string> messages) {
    for (const std::string& message : messages) take(message);
    publish_gathered();
}

void SocketSession::take(const std::string& message) {
    if (!is_open()) return;
    if (message.size() > kSocketMessageBytesMax) {
        close(kMessageTooBig, "the message is too large");
        return;
    }
    std::string id;
    auto decoded = decode_socket_message(message, id);
    if (!decoded || !std::holds_alternative<PublishMessage>(*decoded)) publish_gathered();
    if (!decoded) {
        refuse(id, to_problem(decoded.error()));
        return;
    }
    std::visit([this](auto&& what) { handle(std::forward<decltype(what)>(what)); },
               *std::move(decoded));
}

void SocketSession::handle(SubscribeMessage message) {
    if (const auto allowed = authorize(caller_, Scope::read, overlay()); !allowed) {
        refuse(message.id, allowed.error());
        return;
    }
    if (std::ranges::find(feeds_, message.id, &Feed::subscription) != feeds_.end()) {
        refuse(message.id, to_problem({Refusal::Code::conflict,
                                       fmt::format("\"{}\" is already subscribed", message.id),
                                       "choose another id, or unsubscribe first", "id"}));
        return;
    }
    if (feeds_.size() >= kSocketSubscriptionsMax) {
        refuse(message.id,
               to_problem({Refusal::Code::over_limit,
                           fmt::format("there are {} subscriptions", feeds_.size()),
                           "unsubscribe one, or give one subscription several topics", ""}));
        return;
    }
    const auto start = parse_feed_start(message.cursor, message.from, "cursor");
    if (!start) {
        refuse(message.id, to_problem(start.error()));
        return;
    }
    control::Log::Filter filter{std::move(message.topics), message.with_members,
                                message.with_records, std::move(message.state_prefixes),
                                std::move(message.services)};
    feeds_.emplace_back(log_, std::move(filter), *start, message.id).account(program);
    feeds_.back().wake_with(waker());
    send(encode_subscribed(message.id, feeds_.back().cursor()));
    pump();
}

void SocketSession::handle(const UnsubscribeMessage& message) {
    const auto feed = std::ranges::find(feeds_, message.id, &Feed::subscription);
    if (feed == feeds_.end()) {
        refuse(message.id, to_problem({Refusal::Code::not_found,
                                       fmt::format("\"{}\" is not subscribed", message.id),
                                       "give the id of a subscription of this connection", "id"}));
        return;
    }
    feeds_.erase(feed);
    send(encode_unsubscribed(message.id));
}

void SocketSession::handle(PublishMessage message) {
    if (const auto allowed = authorize(caller_, Scope::publish, overlay()); !allowed) {
        refuse(message.id, allowed.error());
        return;
    }
    if (const auto allowed = caller_.limits().permit_topic(message.event.topic); !allowed) {
        refuse(message.id, to_problem(allowed.error()));
        return;
    }
    constexpr std::size_t kSmallPayloadBytesMax = 4096;  // A group of messages then fits a batch.
    const EventBody& event = message.event;
    // A gossiperl overlay, which has no services, can refuse a whole batch for one of its topics.
    const bool is_alone = event.is_traced || !event.after.empty() ||
                          event.payload.size() > kSmallPayloadBytesMax ||
                          (gathered_.empty() && !control_.services(overlay()));
    if (is_alone) publish_gathered();
    gathered_.push_back(std::move(message));
    if (is_alone) publish_gathered();
}

void SocketSession::publish_gathered() {
    if (gathered_.empty()) return;
    std::vector<std::string> ids;
    ids.reserve(gathered_.size());
    for (PublishMessage& message : gathered_) ids.push_back(std::move(message.id));
    control::Publication wanted;
    if (EventBody& event = gathered_.front().event; gathered_.size() == 1) {
        wanted = control::Publish{std::move(event.topic), std::move(event.payload), event.is_traced,
                                  std::move(event.after)};
    } else {
        Bytes& batch = wanted.emplace<control::PublishBatch>().entries;
        for (const PublishMessage& each : gathered_)
            append_batch_entry(batch, {each.event.topic, each.event.payload});
    }
    gathered_.clear();
    publishes_in_flight_ += ids.size();
    sink().pause_reading(publishes_in_flight_ >= kSocketPublishesMax);
    control_.publish(overlay(), std::move(wanted),
                     [weak = weak_from_this(), this,
                      ids = std::move(ids)](const Outcome<control::PublishReceipt>& receipt) {
                         if (const auto self = weak.lock()) answer_publishes(ids, receipt);
                     });
}

void SocketSession::answer_publishes(const std::vector<std::string>& ids,
                                     const Outcome<control::PublishReceipt>& receipt) {
    publishes_in_flight_ -= ids.size();
    if (!receipt) {
        for (const std::string& id : ids) refuse(id, to_problem(receipt.error()));
    } else if (receipt->runs.empty()) {
        send(encode_published(ids.front(), *receipt));
    } else {
        control::PublishReceipt one{receipt->publisher, receipt->epoch};
        auto id = ids.begin();
        for (const control::PublishReceipt::Run& run : receipt->runs) {
            one.channel = run.channel;
            for (one.sequence = run.sequence; one.sequence < run.sequence + run.count;
                 ++one.sequence)
                send(encode_published(*id++, one));
        }
    }
    sink().pause_reading(publishes_in_flight_ >= kSocketPublishesMax);
}

void SocketSession::refuse(std::string_view id, const Problem& problem) {
    send(encode_error(id, to_json(problem)));
}

bool SocketSession::read_next_source(std::size_t room_bytes) {
    next_feed_ = (next_feed_ + 1) % feeds_.size();
    return feeds_[next_feed_].read(kSocketReadItemsMax, room_bytes,
                                   [this](const StreamItem& item) { send(item.json); });
}

void SocketSession::close_sink() {
    close(kGoingAway, end_reason_);
}

void SocketSession::send(std::string_view message) {
    if (!is_open()) return;
    write(message);
    if (unsent_bytes() > kSocketUnsentBytesMax) {
        note_not_reading();
        close(kPolicyViolation, "answers are not being read");
    }
}

void SocketSession::close(std::uint16_t status, std::string_view reason) {
    if (is_closed_) return;
    is_closed_ = true;
    sink().close(status, reason);
}

}  // namespace grapevine::api
