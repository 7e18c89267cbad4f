#include "daemon/gossiperl/gossiperl_pump.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <utility>

#include "base/checksum.hpp"
#include "base/event_batch.hpp"
#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "daemon/gossiperl/client_door.hpp"
#include "daemon/gossiperl/gossiperl_views.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "daemon/limits.hpp"
#include "daemon/settings/gossiperl_settings.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

using gossiperl::Node;
using std::chrono::duration_cast;

constexpr Duration kRejoinInterval = std::chrono::seconds(30);

/// Members of the old protocol have names only; the same name has the same id on every host.
MemberId id_of(std::string_view name) {
    return MemberId(fnv1a(as_bytes(name)));
}

/// In the words of native overlays, so that one set of tools shows both.
control::MemberStatus status_of(client::Reachability reachability) {
    switch (reachability) {
        case client::Reachability::reachable:
            return control::MemberStatus::alive;
        case client::Reachability::quarantine:
            return control::MemberStatus::suspect;
        case client::Reachability::unreachable:
            return control::MemberStatus::dead;
    }
    std::unreachable();
}

/// `drop` is always followed by `out`, and both are one departure to a native subscriber.
control::MemberEvent kind_of(client::MemberEvent event) {
    switch (event) {
        case client::MemberEvent::in:
            return control::MemberEvent::joined;
        case client::MemberEvent::quarantine:
            return control::MemberEvent::suspected;
        case client::MemberEvent::unreachable:
            return control::MemberEvent::died;
        case client::MemberEvent::rejoin:
            return control::MemberEvent::returned;
        case client::MemberEvent::drop:
            return control::MemberEvent::forgotten;
        case client::MemberEvent::out:
            return control::MemberEvent::left;
    }
    std::unreachable();
}

/// What an application may send: the protocol's own types are for daemons and clients alone.
Outcome<void> check_message(std::string_view topic, ByteView payload) {
    if (topic.empty() || topic.size() > kOldTextBytesMax ||
        wire::gossiperl::is_internal_type(topic)) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' cannot be the type of a message", printable(topic)),
                      fmt::format("use 1 to {} bytes, and none of the protocol's own types",
                                  kOldTextBytesMax),
                      "topic");
    }
    if (payload.size() > kOldPayloadBytesMax) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("{} bytes do not fit a datagram of the gossiperl protocol", payload.size()),
            fmt::format("send at most {} bytes", kOldPayloadBytesMax), "payload");
    }
    return {};
}

}  // namespace

GossiperlPump::GossiperlPump(runtime::Loop& loop, std::string name, Sinks sinks,
                             std::shared_ptr<Bridges> bridges)
    : loop_(loop),
      name_(std::move(name)),
      sinks_(std::move(sinks)),
      bridges_(std::move(bridges)),
      timer_(loop,
             [this] {
                 overlay_->advance(loop_.now(), runtime::wall_now());
                 drain();
             }),
      rejoin_timer_(loop, [this] { rejoin(); }) {}

GossiperlPump::~GossiperlPump() {
    bridges_->remove(*this);
}

// -- Beginning --

Outcome<std::unique_ptr<OverlayPump>> GossiperlPump::open(
    runtime::Loop& loop, const std::string& name, control::gossiperl::Settings settings,
    std::vector<client::SavedSession> sessions, Sinks sinks, std::shared_ptr<Bridges> bridges) {
    std::unique_ptr<GossiperlPump> pump(
        new GossiperlPump(loop, name, std::move(sinks), std::move(bridges)));
    pump->settings_ = GV_TRY(completed(name, std::move(settings)));
    GV_TRY_VOID(pump->open_sockets());
    pump->begin(std::move(sessions));
    pump->bridges_->add(name, *pump);
    runtime::log::warn("overlay",
                       "'{}' uses the gossiperl protocol: datagrams are encrypted but not "
                       "authenticated, recorded ones can be replayed, and every holder of the key "
                       "can impersonate any member; see docs/guide/gossiperl.md",
                       name);
    return pump;
}

Outcome<runtime::UdpSocket> GossiperlPump::bind(const runtime::UdpOptions& options, Via via) {
    return runtime::UdpSocket::open(
        loop_, options,
        {[this, via](std::span<const runtime::Received> datagrams) { on_received(via, datagrams); },
         // The old protocol does not use it: only timeouts detect failures.
         {}});
}

Outcome<void> GossiperlPump::open_sockets() {
    runtime::UdpOptions options;
    options.bind = bind_of(settings_);
    options.receive_buffer_bytes = static_cast<int>(settings_.incoming_data_buffer_size);
    options.send_buffer_bytes = static_cast<int>(settings_.outgoing_data_buffer_size);
    options.datagram_bytes_max = kOldDatagramBytesMax;
    runtime::UdpOptions clients = options;
    if (settings_.multicast) {
        runtime::MulticastGroup group;
        group.address = group_of(settings_);
        if (!options.bind.is_unspecified()) group.interface_address = options.bind;
        group.hops = static_cast<int>(settings_.multicast->ttl);
        options.group = group;
    }
    socket_.emplace(GV_TRY(bind(options, Via::overlay)));
    settings_.port = socket_->bound().port;
    if (!settings_.multicast) return {};
    if (settings_.multicast->local_port == 0) settings_.multicast->local_port = settings_.port + 1;
    clients.bind =
        options.bind.is_v4() ? Endpoint::v4(127, 0, 0, 1, 0) : *Endpoint::parse("[::1]:0");
    clients.bind.port = static_cast<std::uint16_t>(settings_.multicast->local_port);
    client_socket_.emplace(GV_TRY(bind(clients, Via::clients)));
    rejoin_timer_.arm(loop_.now() + kRejoinInterval);
    return {};
}

/// Joins the group again, because interfaces may have been added or removed.
void GossiperlPump::rejoin() {
    if (const auto joined = socket_->rejoin(); !joined) {
        runtime::log::warn("overlay", "'{}': {}", name_, describe(joined.error()));
    }
    rejoin_timer_.arm(loop_.now() + kRejoinInterval);
}

overlay::GossiperlOverlay::Settings GossiperlPump::overlay_settings() const {
    return {settings_.symmetric_key, node_config_of(settings_, bound())};
}

void GossiperlPump::begin(std::vector<client::SavedSession> sessions) {
    overlay::GossiperlOverlay::Start start;
    start.sessions = std::move(sessions);
    runtime::os_random(start.iv_secret);
    start.seed = runtime::os_random_seed();
    overlay_.emplace(overlay_settings(), std::move(start), loop_.now());
    overlay_->advance(loop_.now(), runtime::wall_now());
    drain();
    if (!sinks_.statistics) return;
    statistics_feed_.emplace(
        loop_, [this] { return overlay_->take_new_statistics(); }, sinks_.statistics);
}

const Endpoint& GossiperlPump::bound() const {
    return socket_->bound();
}

// -- Inputs --

void GossiperlPump::on_received(Via via, std::span<const runtime::Received> datagrams) {
    const Instant now = loop_.now();
    const WallTime wall = runtime::wall_now();
    for (const runtime::Received& datagram : datagrams) {
        overlay_->receive(now, wall, via, datagram.from, datagram.bytes);
        drain();
    }
}

void GossiperlPump::publish(control::Publication wanted,
                            control::Reply<control::PublishReceipt> reply) {
    if (auto* const event = std::get_if<control::Publish>(&wanted))
        return reply(publish_now(std::move(*event)));
    reply(publish_batch(std::get<control::PublishBatch>(wanted).entries));
}

/// The protocol has one message for each event, and a message cannot be taken back. So all entries
/// are checked before the first is sent: after a refusal the client may send any of them again.
Outcome<control::PublishReceipt> GossiperlPump::publish_batch(ByteView batch) {
    std::size_t number = 1;
    for (ByteView rest = batch; !rest.empty(); ++number) {
        const BatchEntry entry = pop_entry(rest);
        if (auto checked = check_message(entry.topic, entry.payload); !checked) {
            checked.error().message += fmt::format(" (event {})", number);
            return std::unexpected(checked.error());
        }
    }
    control::PublishReceipt receipt{control::id_text(id_of(*settings_.member_name))};
    for_each_entry(batch, [&](const BatchEntry& entry) {
        const std::uint64_t sequence =
            send(std::string(entry.topic), Bytes(entry.payload.begin(), entry.payload.end()));
        auto& runs = receipt.runs;
        if (runs.empty() || runs.back().sequence + runs.back().count != sequence)
            runs.push_back({.sequence = sequence});
        ++runs.back().count;
    });
    return receipt;
}

Outcome<control::PublishReceipt> GossiperlPump::publish_now(control::Publish wanted) {
    GV_TRY_VOID(check_message(wanted.topic, wanted.payload));
    if (wanted.is_traced || !wanted.after.empty()) {
        return refuse(Refusal::Code::conflict,
                      "gossiperl overlays support neither traces nor an order between messages",
                      "publish without them, or in an overlay with protocol = \"grapevine\"",
                      wanted.is_traced ? "trace" : "after");
    }
    return control::PublishReceipt{control::id_text(id_of(*settings_.member_name)), 0,
                                   send(std::move(wanted.topic), std::move(wanted.payload))};
}

std::uint64_t GossiperlPump::send(std::string topic, Bytes payload) {
    overlay_->publish(loop_.now(), runtime::wall_now(), std::move(topic), std::move(payload));
    drain();
    return passed_;
}

Outcome<void> GossiperlPump::send_digest(control::gossiperl::Digest digest) {
    if (!digest.recipient) {
        GV_TRY_VOID(publish_now({std::move(digest.type), std::move(digest.payload)}));
        return {};
    }
    GV_TRY_VOID(check_message(digest.type, digest.payload));
    const auto to = Endpoint::parse(*digest.recipient);
    if (!to || to->port == 0) {
        return refuse(
            Refusal::Code::invalid,
            fmt::format("'{}' is not an IP address with a port", printable(*digest.recipient)),
            "write one such as 192.0.2.7:6666", "recipient");
    }
    overlay_->send_to(loop_.now(), *to, digest.type, std::move(digest.payload));
    drain();
    return {};
}

void GossiperlPump::change(const control::OverlaySpec&, const control::OverlaySpec& after) {
    auto next = completed(name_, *after.gossiperl);
    if (!next) return;  // Checked by the host before; an interface may have vanished since.
    next->member_name = settings_.member_name;
    next->port = settings_.port;
    if (next->multicast) next->multicast->local_port = settings_.multicast->local_port;
    settings_ = std::move(*next);
    overlay_->change(loop_.now(), overlay_settings());
    drain();
}

void GossiperlPump::set_bridge(const ClientDoor* door) {
    if (door == nullptr) return overlay_->set_bridge(std::nullopt);
    overlay_->set_bridge(door->port().sessions().event_types());
}

void GossiperlPump::leave(wire::Absence /*absence*/, std::function<void()> done) {
    overlay_->leave(loop_.now(), runtime::wall_now());
    drain();
    done();
}

// -- Outputs --

void GossiperlPump::drain() {
    ClientDoor* const door = bridges_->native_end(name_);
    std::vector<Node::HandedOver> handed_over;
    while (auto action = overlay_->poll()) {
        std::visit(Overloaded{
                       [&](overlay::GossiperlOverlay::Transmit& transmit) {
                           auto& socket = transmit.via == Via::clients && client_socket_
                                              ? *client_socket_
                                              : *socket_;
                           socket.queue({transmit.to, std::move(transmit.bytes)});
                       },
                       [&](Node::MemberChanged& changed) { note(changed); },
                       [&](Node::MessageSeen& seen) {
                           note(seen);
                           if (door != nullptr && !seen.from.empty()) door->deliver(seen.letter);
                       },
                       [&](Node::HandedOver& handed) { handed_over.push_back(std::move(handed)); },
                       [&](Node::Persist& write) {
                           sinks_.persist(save_session(name_, write.name, write.session),
                                          [name = name_](const Outcome<void>& written) {
                                              if (written) return;
                                              runtime::log::error("store", "{}: {}", name,
                                                                  describe(written.error()));
                                          });
                       },
                   },
                   *action);
    }
    socket_->flush();
    if (client_socket_) client_socket_->flush();
    timer_.arm(overlay_->deadline());
    if (auto news = std::exchange(news_, {}); !news.empty()) sinks_.news(news);
    // Publishing returns the message to us as an input, so publish only after draining.
    assert(door != nullptr || handed_over.empty());
    for (const Node::HandedOver& handed : handed_over) door->publish(handed);
}

void GossiperlPump::note(const Node::MemberChanged& changed) {
    control::MemberView view;
    view.id = id_of(changed.name);
    view.name = changed.name;
    view.status = control::MemberStatus::left;  // Unless it is still listed.
    if (const auto known = member(changed.name)) view = *known;
    news_.push_back(
        {0, runtime::wall_now(), control::LogItem::Member{kind_of(changed.event), view}});
}

void GossiperlPump::note(const Node::MessageSeen& seen) {
    const auto& message = std::get<wire::gossiperl::Application>(seen.letter.message);
    control::LogItem::Event event;
    event.publisher =
        control::id_text(id_of(seen.from.empty() ? *settings_.member_name : seen.from));
    // The old protocol numbers nothing: this is the order in which messages passed here.
    event.sequence = ++passed_;
    event.published_at = runtime::wall_now();
    event.entries = SharedBatch::of({message.type, *message.payload});
    news_.push_back({0, event.published_at, std::move(event)});
}

// -- Questions --

std::int64_t GossiperlPump::heartbeat_of(Instant last_heard) const {
    const auto age = duration_cast<std::chrono::milliseconds>(loop_.now() - last_heard).count();
    return (runtime::wall_now().unix_ms - age) / 1000;
}

std::vector<control::MemberView> GossiperlPump::members() const {
    std::vector<control::MemberView> views;
    const Instant now = loop_.now();
    for (const Node::MemberInfo& info : overlay_->node().members(now)) {
        control::MemberView view;
        view.id = id_of(info.name);
        view.name = info.name;
        view.status = status_of(info.reachability);
        view.addresses = {info.address};
        view.labels = {{"kind", info.is_local ? "client" : "daemon"}};
        view.status_age_ms =
            duration_cast<std::chrono::milliseconds>(now - info.last_heard).count();
        view.is_self = info.is_self;
        views.push_back(std::move(view));
    }
    return views;
}

Outcome<control::MemberView> GossiperlPump::member(const std::string& member) const {
    for (control::MemberView& view : members()) {
        if (view.name == member || control::id_text(view.id) == member) return std::move(view);
    }
    return refuse(Refusal::Code::not_found,
                  fmt::format("no member has the name or id '{}'", printable(member)),
                  "list them with: grapevine members", "member");
}

std::vector<control::gossiperl::MemberView> GossiperlPump::gossiperl_members() const {
    std::vector<control::gossiperl::MemberView> views;
    for (const Node::MemberInfo& info : overlay_->node().members(loop_.now())) {
        views.push_back({info.name, std::string(client::to_string(info.reachability)),
                         ip_to_string(info.address), info.address.port,
                         heartbeat_of(info.last_heard)});
    }
    return views;
}

std::vector<control::gossiperl::SubscriptionView> GossiperlPump::subscriptions() const {
    std::vector<control::gossiperl::SubscriptionView> views;
    for (const Node::Subscription& entry : overlay_->node().subscriptions(loop_.now())) {
        views.push_back(
            {entry.event_type, entry.member_name, entry.origin, heartbeat_of(entry.heartbeat)});
    }
    return views;
}

control::gossiperl::Settings GossiperlPump::gossiperl_settings() const {
    return settings_;
}

Outcome<control::gossiperl::StatisticsView> GossiperlPump::statistics(
    const std::string& window) const {
    return overlay::view_of(overlay_->statistics(), loop_.now(), window);
}

control::OverlayView GossiperlPump::view() const {
    control::OverlayView view;
    view.name = name_;
    view.protocol = "gossiperl";
    view.id = id_of(*settings_.member_name);
    view.member_name = *settings_.member_name;
    view.bind = to_string(bound());
    view.seeds = settings_.racks.at(settings_.rack_name);
    view.cipher = "aes-256-cbc";
    for (const control::MemberView& member : members()) {
        if (member.status == control::MemberStatus::alive) ++view.members_alive;
        if (member.status == control::MemberStatus::suspect) ++view.members_suspect;
        if (member.status == control::MemberStatus::dead) ++view.members_dead;
    }
    view.counters = counters_of(*overlay_);
    return view;
}

}  // namespace grapevine::daemon
