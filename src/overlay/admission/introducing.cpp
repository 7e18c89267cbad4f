// The datagrams of admission. `Gates` decides.

#include <utility>

#include "base/overloaded.hpp"
#include "overlay/overlay.hpp"

namespace grapevine::overlay {

void Overlay::send_introduction(const AddressPair& path, const native::DatagramHeader& header,
                                const std::optional<native::Proof>& proof,
                                const admission::Messages& messages, SendFlags flags) {
    for (const Bytes& section : encode_sections(native::SectionType::introduction, messages)) {
        Bytes body = native::encode_data_prefix(proof);
        body.insert(body.end(), section.begin(), section.end());
        transmit(path,
                 sealer_.seal(header.key, native::DatagramKind::data, {header.sender, header.boot},
                              body),
                 flags);
    }
}

/// Its sender is not authenticated, so it changes no session. Only a request is answered.
void Overlay::receive_introduction(Instant now, const AddressPair& path,
                                   const native::DatagramHeader& header, ByteView sections,
                                   Introducing kind) {
    const Endpoint& from = path.remote;
    ++counters_.introductions;
    if (!gates_.has_room_for(now, from, is_at_home(header.sender, from)))
        return drop_input(counters_.dropped_limited);
    const auto body = Reader(sections.subspan(1)).sized_bytes(kPacketBytesMax, "introduction");
    auto messages = admission::decode_messages(body.value_or(ByteView()));
    if (!body || !messages) return drop_input(counters_.dropped_malformed);
    const Gates::Hearing hearing =
        gates_.hear(now,
                    {header.sender, header.boot, *std::move(messages), kind == Introducing::request,
                     !seeds_.has_cache()},
                    *signer_.signed_self(node_.membership().self_record()), *records_);
    if (kind == Introducing::request) {
        send_introduction(path, header, {}, hearing.answer);
        drain_gates(now);
        send_introduction(path, header, {}, hearing.sponsoring, {.is_dependent = is_writing_});
        return;
    }
    Peer* const peer = sessions_.find(header.sender);
    if (hearing.is_let_in && peer != nullptr && std::exchange(peer->awaits_introduction, false)) {
        gates_.introductions().accepted();
        introduce(now, header.sender);
    } else if (hearing.has_news_for_us) {
        say_hello(now, from, kNobody);
    }
}

/// Rulings go first, so that a member that was away stops serving evicted hosts.
void Overlay::introduce(Instant now, MemberId peer) {
    gates_.introduce(peer);
    node_.introduce(now, peer);
    finish(now);
}

void Overlay::drain_gates(Instant now) {
    const Overloaded perform{
        [&](storage::Batch& batch) { persist(std::move(batch)); },
        [&](Gates::Send& wanted) {
            if (Peer* const peer = route(wanted.to))
                send_sections(now, wanted.to, *peer, wanted.section);
        },
        [&](Gates::Greet& wanted) {
            for (const Endpoint& address : routes_of(wanted.sponsor))
                say_hello(now, address, kNobody);
        },
        [&](Gates::Evicted& evicted) {
            admin_.rotation().forget(evicted.host);
            // After a rotation it could not read this. An unmodified daemon falls silent.
            const Peer* const peer = sessions_.find(evicted.host);
            if (peer == nullptr || !peer->is_confirmed) return;
            native::DatagramHeader to;
            to.key = key_for(evicted.host, *peer);
            to.sender = evicted.host;
            to.boot = peer->boot;
            send_introduction({peer->endpoint, peer->source}, to, {},
                              ledger().papers_of(evicted.host));
        },
        [&](auto& for_users) { outbox_.push(std::move(for_users)); },
    };
    gates_.follow(now);
    twins_.set_original(gates_.is_original());
    while (auto action = gates_.poll()) std::visit(perform, *action);
}

}  // namespace grapevine::overlay
