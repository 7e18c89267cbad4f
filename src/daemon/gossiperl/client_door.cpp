#include "daemon/gossiperl/client_door.hpp"

#include <utility>

#include "base/limits.hpp"
#include "base/overloaded.hpp"
#include "daemon/gossiperl/gossiperl_pump.hpp"
#include "daemon/gossiperl/saved_sessions.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {

using overlay::ClientPort;

ClientDoor::ClientDoor(runtime::Loop& loop, std::string overlay, Sinks sinks)
    : loop_(loop), overlay_(std::move(overlay)), sinks_(std::move(sinks)), timer_(loop, [this] {
          port_->advance(loop_.now(), runtime::wall_now());
          drain();
          tell_types();
      }) {}

ClientDoor::~ClientDoor() {
    sinks_.bridges->remove(*this);
}

Outcome<std::unique_ptr<ClientDoor>> ClientDoor::open(runtime::Loop& loop, std::string overlay,
                                                      std::uint16_t port,
                                                      ClientPort::Settings settings, MemberId self,
                                                      std::vector<client::SavedSession> saved,
                                                      Sinks sinks) {
    std::unique_ptr<ClientDoor> door(new ClientDoor(loop, std::move(overlay), std::move(sinks)));
    GV_TRY_VOID(door->bind(Endpoint::v4(127, 0, 0, 1, port)));
    Endpoint v6 = *Endpoint::parse("[::1]:0");
    v6.port = door->bound().port;
    if (const auto bound = door->bind(v6); !bound) {
        runtime::log::info("overlay", "'{}': old clients are served over IPv4 only: {}",
                           door->overlay_, describe(bound.error()));
    }
    ClientPort::Start start;
    start.sessions = std::move(saved);
    runtime::os_random(start.iv_secret);
    start.seed = runtime::os_random_seed();
    settings.sessions.own_port = door->bound().port;
    settings.sessions.handover = client::kHandover;
    door->port_ =
        std::make_unique<ClientPort>(std::move(settings), self, std::move(start), loop.now());
    door->drain();
    door->sinks_.bridges->add(door->overlay_, *door);
    return door;
}

Outcome<void> ClientDoor::bind(const Endpoint& endpoint) {
    runtime::UdpOptions options;
    options.bind = endpoint;
    options.datagram_bytes_max = kOldDatagramBytesMax;
    auto socket = runtime::UdpSocket::open(
        loop_, options,
        {[this](std::span<const runtime::Received> datagrams) {
             for (const runtime::Received& datagram : datagrams) {
                 port_->receive(loop_.now(), runtime::wall_now(), datagram.from, datagram.bytes);
                 drain();
             }
             tell_types();
         },
         // Clients are judged by their silence alone.
         {}});
    if (!socket) return std::unexpected(socket.error());
    sockets_.push_back(std::move(*socket));
    return {};
}

void ClientDoor::member_changed(const protocol::MemberChange& change) {
    port_->member_changed(loop_.now(), runtime::wall_now(), change);
    drain();
}

void ClientDoor::event(const protocol::Event& event, const overlay::EventOrigin& origin) {
    GossiperlPump* const old = sinks_.bridges->old_end(overlay_);
    overlay::pass_event(loop_.now(), event, origin, *port_,
                        old == nullptr ? nullptr : &old->machine());
    drain();
    if (old != nullptr) old->drain();
}

void ClientDoor::deliver(const wire::gossiperl::Letter& letter) {
    port_->deliver(loop_.now(), letter);
    drain();
}

void ClientDoor::publish(const gossiperl::Node::HandedOver& handed) {
    using Source = overlay::EventOrigin::Source;
    const auto& message = std::get<wire::gossiperl::Application>(handed.letter.message);
    sinks_.publish({handed.is_of_client ? Source::old_client : Source::api, message.type},
                   *message.payload);
}

void ClientDoor::tell_types() {
    sinks_.heard();
    if (GossiperlPump* const old = sinks_.bridges->old_end(overlay_)) old->set_bridge(this);
}

void ClientDoor::drain() {
    std::vector<ClientPort::Publish> published;
    while (auto action = port_->poll()) {
        std::visit(
            Overloaded{
                [&](ClientPort::Transmit& transmit) {
                    auto& socket = transmit.to.is_v4() ? sockets_.front() : sockets_.back();
                    socket.queue({transmit.to, std::move(transmit.bytes)});
                },
                [&](ClientPort::Publish& publish) { published.push_back(std::move(publish)); },
                // Other daemons do not need to know of clients: native overlays have members.
                [](const ClientPort::ClientChanged&) {},
                [&](ClientPort::Persist& write) {
                    sinks_.persist(save_session(overlay_, write.name, write.session));
                },
            },
            *action);
    }
    for (runtime::UdpSocket& socket : sockets_) socket.flush();
    timer_.arm(port_->deadline());
    // Publishing returns the event to us as an input, so publish only after draining.
    for (ClientPort::Publish& publish : published) {
        sinks_.publish({overlay::EventOrigin::Source::native_client, std::move(publish.type)},
                       std::move(publish.payload));
    }
}

}  // namespace grapevine::daemon
