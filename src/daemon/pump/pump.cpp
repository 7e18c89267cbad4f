#include "daemon/pump/pump.hpp"

#include <algorithm>
#include <charconv>
#include <fmt/core.h>
#include <span>
#include <utility>

#include "base/overloaded.hpp"
#include "daemon/gossiperl/gossiperl_views.hpp"
#include "daemon/host/definitions.hpp"
#include "daemon/pump/views.hpp"
#include "runtime/clock.hpp"
#include "runtime/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

constexpr Duration kFarewellPoll = std::chrono::milliseconds(20);

}  // namespace

Pump::Pump(runtime::Loop& loop, runtime::Resolver& resolver, Sinks sinks)
    : loop_(loop),
      resolver_(resolver),
      sinks_(std::move(sinks)),
      started_at_(loop.now()),
      started_wall_(runtime::wall_now()),
      publishes_(loop, {[this](Instant now) { return publish_at(now); },
                        [this] { overlay_->node(loop_.now())->held_up(); },
                        [this](control::Publish wanted) { return publish_now(std::move(wanted)); },
                        [this](Instant now) { return pressure_of(*overlay_, now); }}),
      timer_(loop, [this] { on_timer(); }),
      farewell_timer_(loop, [] {}),
      record_ages_(started_at_) {}

Pump::~Pump() {
    lifetime_.end();
    for (auto& [number, done] : std::exchange(gathering_, {})) {
        done(refuse(Refusal::Code::unavailable, "the overlay ended before all had answered",
                    "ask again when it is running", "overlay"));
    }
    for (auto& [number, run] : std::exchange(queries_, {})) run.break_off();
    for (auto& [run, waiting] : std::exchange(estimating_, {})) {
        waiting.reply(refuse(Refusal::Code::unavailable,
                             "the overlay ended before the estimate was made",
                             "ask again when it is running", "overlay"));
    }
}

const Endpoint& Pump::bound() const {
    return socket_->bound();
}

// -- Inputs --

void Pump::on_received(std::span<const runtime::Received> datagrams) {
    const Instant now = loop_.now();
    tell_wall(now);
    for (const runtime::Received& datagram : datagrams) {
        statistics_.count(now, "datagram", overlay::Statistics::Direction::in,
                          datagram.bytes.size());
        overlay_->receive(now, datagram.from, datagram.bytes, datagram.to);
        perform(now);
    }
    settle();
}

void Pump::on_unreachable(const Endpoint& to, Obstacle obstacle) {
    overlay_->unreachable(loop_.now(), to, obstacle);
    drain();
}

void Pump::on_announcement(const Endpoint& from, ByteView bytes) {
    overlay_->announcement(loop_.now(), from, bytes);
    drain();
}

void Pump::on_timer() {
    if (writes_->failure()) overlay_->write_failed();
    overlay_->advance(loop_.now());
    drain();
    auto conditions = join_watch_.look(loop_.now(), *overlay_, bound());
    if (conditions && sinks_.conditions) sinks_.conditions(*std::move(conditions));
}

void Pump::publish(control::Publish wanted, control::Reply<control::PublishReceipt> reply) {
    publishes_.publish(std::move(wanted), std::move(reply));
}

// Waits until our own network has sent the queued datagrams. Those that do not fit into the queue
// of the socket are lost, and other members must repair the loss.
Instant Pump::publish_at(Instant now) {
    constexpr Duration kSendPause = std::chrono::milliseconds(2);
    if (socket_->waiting() > kSendQueueDatagramsMax / 2) return now + kSendPause;
    return overlay_->node(now)->publish_at(now);
}

Outcome<control::KeyValue> Pump::set_record(const std::string& key, const std::string& value) {
    const Instant now = loop_.now();
    const auto version = overlay_->node(now)->set_record(now, key, value);
    drain_change();
    if (!version) return std::unexpected(version.error());
    return control::KeyValue{key, value, version->value()};
}

Outcome<void> Pump::erase_record(const std::string& key) {
    const Instant now = loop_.now();
    const auto version = overlay_->node(now)->erase_record(now, key);
    drain_change();
    if (!version) return std::unexpected(version.error());
    return {};
}

Outcome<void> Pump::forget(const std::string& member) {
    const MemberId id = GV_TRY(find(member, Prefer::gone));
    const Instant now = loop_.now();
    auto outcome = overlay_->node(now)->forget(now, id);
    drain();
    return outcome;
}

Outcome<void> Pump::join(const std::vector<std::string>& seeds) {
    overlay_->join(loop_.now(), seeds);
    drain();
    return {};
}

void Pump::change(const control::OverlaySpec& before, const control::OverlaySpec& after) {
    overlay::Settings settings = settings_of(after);
    if (before.keys != after.keys) {
        overlay_->set_keys(loop_.now(), std::move(settings.keys));
        copies_->use_keys(overlay_->copy_keys());
    }
    drain();
    if (before.seeds != after.seeds) (void)join(settings.seeds);
    if (before.member_name == after.member_name && before.labels == after.labels) return;
    overlay_->change_self(loop_.now(), std::move(settings.member_name), std::move(settings.labels),
                          overlay_->settings().addresses);
    drain();
}

void Pump::leave(std::function<void()> done) {
    overlay_->leave(loop_.now());
    drain();
    wait_for_farewell(loop_.now() + kFarewellMax, std::move(done));
}

void Pump::wait_for_farewell(Instant until, std::function<void()> done) {
    const bool is_told = overlay_->node().rumors().hot_count() == 0 ||
                         overlay_->node().membership().peer_count() == 0;
    if (is_told || loop_.now() >= until) {
        done();
        return;
    }
    farewell_timer_ = runtime::Timer(loop_, [this, until, done = std::move(done)]() mutable {
        // The timer that holds this function is replaced in the call: keep what it captured.
        auto next = std::move(done);
        wait_for_farewell(until, std::move(next));
    });
    farewell_timer_.arm(loop_.now() + kFarewellPoll);
}

// -- Outputs --

void Pump::drain() {
    perform(loop_.now());
    settle();
}

void Pump::drain_change() {
    writes_->collect([this] { drain(); });
}

void Pump::when_written(std::move_only_function<void(Outcome<void>)> done) {
    if (!rest_of_change_) return writes_->when_written(std::move(done));
    write_in_steps(std::exchange(rest_of_change_, nullptr), std::move(done));
}

void Pump::settle() {
    socket_->flush();
    arm();
    if (!news_.empty()) sinks_.news(std::exchange(news_, {}));
}

// While events flow, each moves the deadline a little further away. To wake up a little early once
// is harmless, and cheaper than to set the timer a thousand times a second.
void Pump::arm() {
    constexpr Duration kEarlyMax = std::chrono::milliseconds(20);
    const Instant deadline = overlay_->deadline();
    const bool is_close = armed_at_ <= deadline && deadline - armed_at_ < kEarlyMax;
    if (timer_.is_armed() && is_close) return;
    armed_at_ = deadline;
    timer_.arm(deadline);
}

void Pump::perform(Instant now) {
    while (auto action = overlay_->poll()) {
        std::visit(
            Overloaded{
                [&](overlay::Overlay::Transmit& transmit) {
                    statistics_.count(now, "datagram", overlay::Statistics::Direction::out,
                                      transmit.bytes.size());
                    this->transmit(std::move(transmit));
                },
                [&](overlay::Overlay::Announce& announce) {
                    if (!groups_) return;
                    if (!writes_->must_wait(true)) return groups_->send(announce.bytes);
                    writes_->hold([this, bytes = announce.bytes] { groups_->send(bytes); });
                },
                [&](overlay::Overlay::Persist& write) { writes_->write(write.batch); },
                [&](overlay::Overlay::Resolve& wanted) { resolve(wanted.name); },
                [&](overlay::Overlay::MemberChanged& changed) {
                    if (clients_) clients_->member_changed(changed.change);
                    if (changed.change.kind == protocol::MemberChange::Kind::forgotten) {
                        record_ages_.forget(changed.change.member.record->member);
                    }
                    note(control::LogItem::Member{std::string(kind_text(changed.change.kind)),
                                                  view_of_change(changed.change)});
                },
                [&](overlay::Overlay::PathChanged& changed) {
                    const auto* member = overlay_->node().membership().find(changed.member);
                    if (member == nullptr) return;
                    note(control::LogItem::Member{"path", view_of_member(*member)});
                    runtime::log::info("overlay", "'{}': the path to {} is {}",
                                       overlay_->settings().name, member->record->name,
                                       to_string(changed.path));
                },
                [&](overlay::Overlay::MembersChanged& together) {
                    control::LogItem::Members members;
                    members.kind = kind_text(together.changes.front().kind);
                    for (const protocol::MemberChange& change : together.changes) {
                        if (clients_) clients_->member_changed(change);
                        members.members.push_back(view_of_change(change));
                    }
                    note(std::move(members));
                },
                [&](const overlay::Overlay::ViewSettled& view) {
                    note(control::LogItem::View{view.size,
                                                fmt::format("{:016x}", view.fingerprint)});
                },
                [&](overlay::Overlay::RecordChanged& changed) {
                    record_ages_.changed(now, changed.member, changed.items);
                    control::LogItem::Record record{
                        id_text(changed.member), {}, changed.version.value()};
                    for (wire::StateItem& item : changed.items) {
                        record.changes.emplace_back(std::move(item.key),
                                                    item.is_tombstone
                                                        ? std::nullopt
                                                        : std::optional(std::move(item.value)));
                    }
                    note(std::move(record));
                },
                [&](overlay::Overlay::EventDelivered& delivered) {
                    const protocol::Event& event = *delivered.event;
                    tell_clients(event);
                    note(log_item_of(delivered));
                },
                [&](const overlay::Overlay::LiarFound& liar) {
                    runtime::log::warn("overlay", "{}: member {} sends false votes",
                                       overlay_->settings().name, id_text(liar.member));
                },
                [&](overlay::Overlay::EventGap& gap) {
                    note(control::LogItem::Gap{id_text(gap.stream.publisher),
                                               gap.stream.epoch.value(), gap.first.value(),
                                               gap.last.value(), gap.stream.channel});
                },
                [&](overlay::Overlay::Gathered& gathered) { on_gathered(std::move(gathered)); },
                [&](const overlay::Overlay::StateChanged& changed) { note_state(changed); },
                [&](const overlay::Overlay::StateReloaded& reloaded) { note_reload(reloaded); },
                [&](const overlay::Overlay::CopyWanted& wanted) {
                    copies_->fetch(wanted.addresses);
                },
                [&](overlay::Overlay::Answered& answered) { on_answered(answered); },
                [&](overlay::Overlay::Asked& asked) { on_asked(std::move(asked)); },
                [&](const overlay::Overlay::KeysChanged& changed) { keys_changed(changed); },
                [&](const overlay::Overlay::ConfigChanged& changed) { config_changed(changed); },
                [&](const overlay::Overlay::Estimated& told) { on_estimated(told); },
            },
            *action);
    }
}

bool Pump::is_refill(const protocol::Event& event) const {
    constexpr Duration kRefillMax = std::chrono::seconds(10);
    return loop_.now() < started_at_ + kRefillMax && event.published_at < started_wall_;
}

void Pump::tell_clients(const protocol::Event& event) {
    if (!clients_ || is_refill(event)) return;
    const bool is_ours = event.stream.publisher == overlay_->node().membership().self();
    clients_->event(event, is_ours && !is_publishing_for_others_
                               ? overlay::ClientPort::Publisher::client_here
                               : overlay::ClientPort::Publisher::anybody);
}

void Pump::resolve(const std::string& name) {
    if (!resolving_.insert(name).second) return;
    resolver_.resolve(
        name, loop_, lifetime_.guard([this, name](const Outcome<std::vector<Endpoint>>& found) {
            resolving_.erase(name);
            if (!found) runtime::log::warn("discovery", "{}", describe(found.error()));
            overlay_->resolved(loop_.now(), name, found ? *found : std::vector<Endpoint>{});
            drain();
        }));
}

control::MemberView Pump::view_of_change(const protocol::MemberChange& change) const {
    control::MemberView view = view_of_member(change.member);
    view.is_refused = change.is_refused;
    return view;
}

void Pump::note(control::LogItem::What what) {
    news_.push_back({0, runtime::wall_now(), std::move(what)});
}

// -- Questions --

Outcome<MemberId> Pump::find(const std::string& member, Prefer prefer) const {
    const auto& membership = overlay_->node().membership();
    std::uint64_t number = 0;
    const auto [end, failure] =
        std::from_chars(member.data(), member.data() + member.size(), number, 16);
    const bool is_id = member.size() == 16 && failure == std::errc() && *end == '\0';
    if (is_id && membership.find(MemberId(number)) != nullptr) return MemberId(number);

    std::vector<MemberId> preferred;
    std::vector<MemberId> others;
    membership.for_each([&](const protocol::Member& known) {
        if (known.record->name != member) return;
        (known.is_present() == (prefer == Prefer::present) ? preferred : others)
            .push_back(known.record->member);
    });
    const auto& named = preferred.empty() ? others : preferred;
    if (named.size() == 1) return named.front();
    if (named.empty()) {
        return refuse(Refusal::Code::not_found,
                      fmt::format("no member has the name or id '{}'", member),
                      "list them with: grapevine members", "member");
    }
    return refuse(Refusal::Code::conflict,
                  fmt::format("{} members have the name '{}'", named.size(), member),
                  "give the id instead; grapevine members shows it", "member");
}

Outcome<control::MemberView> Pump::member(const std::string& member) const {
    const auto& membership = overlay_->node().membership();
    const MemberId id = GV_TRY(find(member));
    return view_of_member(*membership.find(id));
}

Outcome<control::RecordView> Pump::record(const std::string& member) const {
    const MemberId id =
        member.empty() ? overlay_->node().membership().self() : GV_TRY(find(member));
    return view_of(id, overlay_->node().records().find(id));
}

std::vector<control::MemberView> Pump::members() const {
    const auto& membership = overlay_->node().membership();
    std::vector<control::MemberView> views;
    views.reserve(membership.member_count());
    membership.for_each(
        [&](const protocol::Member& member) { views.push_back(view_of_member(member)); });
    return views;
}

Outcome<control::gossiperl::StatisticsView> Pump::statistics(const std::string& window) const {
    return overlay::view_of(statistics_, loop_.now(), window);
}

control::OverlayView Pump::view() const {
    control::OverlayView view = view_of(*overlay_);
    view.bind = to_string(bound());
    view.seed_reports = seed_reports(loop_.now(), *overlay_, bound());
    const auto& socket = socket_->counters();
    view.counters.emplace_back("socket_send_overflow_total", socket.send_overflow);
    view.counters.emplace_back("socket_send_failed_total", socket.send_failed);
    view.counters.emplace_back("socket_unreachable_total", socket.unreachable);
    view.counters.emplace_back("socket_oversize_total", socket.received_oversize);
    if (clients_) add_counters(view.counters, clients_->port().sessions());
    view.pressure = pressure_of(*overlay_, loop_.now());
    view.counters.emplace_back("publish_limit", view.pressure ? view.pressure->limit : 0);
    view.counters.emplace_back("members_left_behind",
                               overlay_->node().events().left_behind(loop_.now()) +
                                   overlay_->node().channels().left_behind(loop_.now()));
    view.counters.emplace_back("datagrams_held", writes_->held());
    view.counters.emplace_back("datagrams_held_dropped_total", writes_->dropped());
    view.counters.emplace_back("publishes_waiting", publishes_.size());
    view.counters.emplace_back("publishes_delayed_total", publishes_.counters().delayed);
    view.counters.emplace_back("publishes_refused_total", publishes_.counters().refused);
    view.counters.emplace_back("multicast_interfaces", groups_ ? groups_->interface_count() : 0);
    return view;
}

}  // namespace grapevine::daemon
