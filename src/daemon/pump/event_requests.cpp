#include "daemon/pump/event_requests.hpp"

#include <algorithm>
#include <utility>

#include "client/event_run.hpp"
#include "daemon/gossiperl/gossiperl_views.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "daemon/pump/event_ids.hpp"
#include "daemon/pump/views.hpp"
#include "runtime/clock.hpp"
#include "runtime/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

/// An event that follows the last one so soon has been waiting for us. Such events share datagrams,
/// so that a daemon that is behind catches up. Reading a request takes about half of the gap.
constexpr Duration kBurstGap = std::chrono::microseconds(150);
/// About ten requests, which fill a datagram.
constexpr Duration kBurstGather = std::chrono::microseconds(750);
/// An SD card takes some tens of milliseconds. A disk that hangs must not stop a publisher.
constexpr Duration kOpeningPatience = std::chrono::milliseconds(250);

bool opens_stream(const control::PublishReceipt& receipt) {
    const auto is_first = [](const auto& each) { return each.channel == 0 && each.sequence == 1; };
    return is_first(receipt) || std::ranges::any_of(receipt.runs, is_first);
}

}  // namespace

EventRequests::EventRequests(const PumpContext& pump, const runtime::UdpSocket& socket,
                             JobStorage& jobs)
    : pump_(pump),
      socket_(socket),
      jobs_(jobs),
      publishes_(pump.loop,
                 {[this](Instant now) { return publish_at(now); },
                  [this] { overlay_.node(pump_.loop.now())->bus().held_up(); },
                  [this](control::Publication wanted) { return publish_now(std::move(wanted)); },
                  [this](Instant now) { return pressure_of(overlay_, now); }}) {}

Outcome<control::PublishReceipt> EventRequests::publish_now(control::Publication wanted) {
    GV_TRY_VOID(overlay_.gates().check_may_change());
    if (auto* const event = std::get_if<control::Publish>(&wanted))
        return publish_event(std::move(*event));
    return publish_batch(std::get<control::PublishBatch>(wanted).entries);
}

Outcome<control::PublishReceipt> EventRequests::publish_event(control::Publish wanted) {
    protocol::PublishOptions options;
    options.is_traced = wanted.is_traced;
    for (const control::EventId& id : wanted.after)
        options.after.push_back(GV_TRY(event_key_of(id)));
    const std::uint32_t channel = overlay_.node().bus().channels().channel_of(wanted.topic);
    const Instant now = pump_.loop.now();
    const bool is_burst = now < published_at_ + kBurstGap && channel == 0 &&
                          wanted.payload.size() <= kFragmentBytesMax / 2;
    if (is_burst) options.gather = kBurstGather;
    const auto event =
        overlay_.node(now)->publish(now, runtime::wall_now(), std::move(wanted.topic),
                                    std::move(wanted.payload), std::move(options));
    if (event && channel == 0 && event->value() == 1) {
        pump_.drain_change();
    } else {
        pump_.drain();
    }
    published_at_ = pump_.loop.now();
    if (!event) return std::unexpected(event.error());
    const auto& membership = overlay_.node().membership();
    return control::PublishReceipt{id_text(membership.self()),
                                   overlay_.node().bus().epoch().value(), event->value(), channel};
}

Outcome<control::PublishReceipt> EventRequests::publish_batch(ByteView batch) {
    const Instant now = pump_.loop.now();
    const auto runs = overlay_.node(now)->publish_batch(now, runtime::wall_now(), batch);
    if (!runs) return std::unexpected(runs.error());
    control::PublishReceipt receipt{id_text(overlay_.node().membership().self()),
                                    overlay_.node().bus().epoch().value()};
    for (const auto& run : *runs) receipt.runs.push_back({run.first, run.count, run.channel});
    if (opens_stream(receipt)) {
        pump_.drain_change();
    } else {
        pump_.drain();
    }
    return receipt;
}

void EventRequests::set_interest(std::vector<std::string> patterns) {
    reader_topics_ = std::move(patterns);
    tell_interest();
}

/// What readers of the log want, and clients of the old protocol.
void EventRequests::tell_interest() {
    std::vector<std::string> patterns = reader_topics_;
    if (clients_) {
        for (const std::string& type : clients_->port().sessions().event_types()) {
            patterns.push_back(overlay::topic_of_type(type));
        }
    }
    std::ranges::sort(patterns);
    patterns.erase(std::ranges::unique(patterns).begin(), patterns.end());
    if (patterns == told_interest_) return;
    told_interest_ = std::move(patterns);
    const Instant now = pump_.loop.now();
    overlay_.node(now)->bus(now)->channels().set_interest(now, told_interest_);
    pump_.drain();
}

control::LogItem::Event EventRequests::log_item_of(
    const overlay::Overlay::EventDelivered& delivered) {
    const protocol::Run& event = *delivered.run;
    if (spare_events_.empty()) spare_events_.emplace_back();
    control::LogItem::Event item = std::move(spare_events_.back());
    spare_events_.pop_back();
    control::assign_id_text(item.publisher, event.stream.publisher);
    item.epoch = event.stream.epoch.value();
    item.sequence = event.sequence.value();
    item.published_at = event.published_at;
    item.entries = content_of(event);
    item.channel = event.stream.channel;
    item.is_traced = event.is_traced;
    item.existed_at = event.existed_at + pump_.log_clock_lead();
    for (const protocol::EventKey& key : event.after) item.after.push_back(id_of(key));
    item.is_causal_unknown = delivered.is_causal_unknown;
    return item;
}

void EventRequests::reuse(std::vector<control::LogItem>& news) {
    for (control::LogItem& item : news) {
        auto* const event = std::get_if<control::LogItem::Event>(&item.what);
        if (event == nullptr || spare_events_.size() == kDatagramBatch) continue;
        event->entries = {};
        event->after.clear();
        spare_events_.push_back(std::move(*event));
    }
}

void EventRequests::publish(control::Publication wanted,
                            control::Reply<control::PublishReceipt> reply) {
    const Outcome<bool> has_job = jobs_.admit(wanted);
    if (!has_job) return reply(std::unexpected(has_job.error()));
    if (*has_job) {
        reply = [this, reply = std::move(reply)](PublishQueue::Receipt receipt) {
            receipt ? jobs_.await(*std::move(receipt), reply) : reply(std::move(receipt));
        };
    }
    if (overlay_.node().bus().is_stream_open())
        return publishes_.publish(std::move(wanted), std::move(reply));
    publishes_.publish(std::move(wanted),
                       [this, reply = std::move(reply)](PublishQueue::Receipt receipt) {
                           if (!receipt || !opens_stream(*receipt))
                               return reply(std::move(receipt));
                           answer_when_stored(*std::move(receipt), reply);
                       });
}

// Only if the disk knows that the stream has begun do subscribers get a notice after a crash. The
// event is on its way whatever the disk does, and the condition disk_failing reports a failure.
void EventRequests::answer_when_stored(control::PublishReceipt receipt,
                                       control::Reply<control::PublishReceipt> reply) {
    const auto answer = [receipt = std::move(receipt), reply = std::move(reply),
                         is_answered = std::make_shared<bool>()] {
        if (!std::exchange(*is_answered, true)) reply(receipt);
    };
    opening_timer_.emplace(pump_.loop, answer).arm(pump_.loop.now() + kOpeningPatience);
    pump_.writes.when_written([answer](const Outcome<void>& /*either way*/) { answer(); });
}

// Waits until our own network has sent the queued datagrams, so that the queue stays short.
Instant EventRequests::publish_at(Instant now) {
    constexpr Duration kSendPause = std::chrono::milliseconds(2);
    if (socket_.waiting() + overlay_.bulk_waiting() > 2 * kBulkDatagramsMax)
        return now + kSendPause;
    return overlay_.node(now)->bus().publish_at(now);
}

bool EventRequests::is_refill(const protocol::Event& event) {
    constexpr Duration kRefillMax = std::chrono::seconds(10);
    // The clients had them from the old overlay, however late we join. Twice the default retention.
    constexpr Duration kBridgedRefillMax = std::chrono::minutes(10);
    if (!passed_ || !passed_->pass(event)) return true;
    return passed_->is_unknown(event) &&
           pump_.loop.now() <
               started_at_ + (clients_->is_bridged() ? kBridgedRefillMax : kRefillMax);
}

void EventRequests::publish_for_client(overlay::EventOrigin origin, Bytes payload) {
    const Instant now = pump_.loop.now();
    std::string topic = overlay::topic_of_type(*origin.type);
    const std::uint32_t channel = overlay_.node().bus().channels().channel_of(topic);
    const auto publish = [&]() -> Outcome<EventSequence> {
        std::ignore = GV_TRY(jobs_.admit(std::string_view(topic)));
        return overlay_.node(now)->publish(now, runtime::wall_now(), std::move(topic),
                                           std::move(payload));
    };
    if (const auto sequence = publish()) {
        origins_.insert_or_assign({channel, *sequence}, std::move(origin));
    } else {
        // The client has its acknowledgement already: the old protocol gives it at once.
        runtime::log::warn("overlay", "'{}': a client's message was not published: {}",
                           overlay_.settings().name, describe(sequence.error()));
    }
    pump_.drain();
}

void EventRequests::tell_clients(const protocol::Event& event) {
    using Source = overlay::EventOrigin::Source;
    if (event.stream.publisher != overlay_.node().membership().self()) {
        if (!is_refill(event)) clients_->event(event, {Source::other_host, std::nullopt});
        return;
    }
    // Others may return what we published before a restart.
    if (event.stream.epoch != overlay_.node().bus().epoch()) return;
    const auto origin = origins_.extract({event.stream.channel, event.sequence});
    clients_->event(event,
                    origin ? origin.mapped() : overlay::EventOrigin{Source::api, std::nullopt});
}

Outcome<void> EventRequests::open_clients(OldClients clients) {
    overlay::ClientPort::Settings settings;
    settings.symmetric_key = std::move(clients.symmetric_key);
    settings.sessions.own_name = overlay_.settings().member_name;
    settings.sessions.is_local_delivery = clients.is_local_delivery;
    ClientDoor::Sinks sinks;
    sinks.persist = [this](const storage::Batch& batch) { pump_.writes.write(batch); };
    sinks.publish = [this](overlay::EventOrigin origin, Bytes payload) {
        publish_for_client(std::move(origin), std::move(payload));
    };
    sinks.bridges = std::move(clients.bridges);
    sinks.heard = [this] { tell_interest(); };
    clients_ = GV_TRY(ClientDoor::open(pump_.loop, overlay_.settings().name, clients.port,
                                       std::move(settings), overlay_.node().membership().self(),
                                       std::move(clients.saved), std::move(sinks)));
    // After a crash, what is stored would be out of date.
    if (clients.passed) pump_.writes.write(save_passed(overlay_.settings().name, nullptr));
    passed_ = std::move(clients.passed).value_or(PassedEvents(runtime::wall_now()));
    runtime::log::info("overlay", "'{}' serves old clients on {}", overlay_.settings().name,
                       to_string(clients_->bound()));
    tell_interest();
    return {};
}

void EventRequests::leave_clients() {
    if (passed_) pump_.writes.write(save_passed(overlay_.settings().name, &*passed_));
    passed_.reset();
}

void EventRequests::on_delivered(const overlay::Overlay::EventDelivered& delivered,
                                 control::LogItem* last) {
    const protocol::Run& run = *delivered.run;
    if (last == nullptr || !join_run(run, *last)) pump_.note(log_item_of(delivered));
    joinable_stream_ = run.entries.count == 1 ? run.stream : wire::StreamId();
    if (clients_) for_each_event(run, [this](const protocol::Event& each) { tell_clients(each); });
}

// Datagrams carry single events. This is the only place that joins them into runs again.
bool EventRequests::join_run(const protocol::Run& event, control::LogItem& last) const {
    auto* const run = std::get_if<control::LogItem::Event>(&last.what);
    if (run == nullptr || event.entries.count > 1 || event.stream != joinable_stream_ ||
        event.sequence.value() != run->sequence + run->entries.count)
        return false;
    const bool is_joined = event.published_at == run->published_at && !event.is_traced &&
                           !run->is_traced && !event.has_dependencies && run->after.empty() &&
                           client::extend_run(*run, event.entries.front());
    // Events with one date were published within a millisecond, and the run has one age for all.
    if (is_joined && run->entries.count == 2) run->existed_at += std::chrono::milliseconds(1);
    return is_joined;
}

void EventRequests::on_member_changed(const protocol::MemberChange& change) {
    if (clients_) clients_->member_changed(change);
}

void EventRequests::add_client_counters(Counters& counters) const {
    if (clients_) add_counters(counters, clients_->port().sessions());
}

}  // namespace grapevine::daemon
