// The datagrams and records of other lives of our own identity: FORMAT.md 4.6. `Twins` decides.

#include <variant>

#include "base/overloaded.hpp"
#include "overlay/overlay.hpp"
#include "overlay/peers/routes.hpp"

namespace grapevine::overlay {
namespace {

/// Members that get a hello when we take our identity back. The others learn of it by rumor.
constexpr std::size_t kReclaimedPeers = 16;

}  // namespace

void Overlay::receive_from_twin(Instant now, const AddressPair& path, ByteView datagram,
                                const native::DatagramHeader& header) {
    const bool is_hello = header.kind == native::DatagramKind::hello;
    if (!is_hello && header.kind != native::DatagramKind::challenge) return;
    const auto key = stranger_key(now, path.remote, header);
    const MemberId receiver = is_hello ? kNobody : identity_.member();
    if (!key || !open(datagram, header, *key, receiver, is_hello ? Boot{} : boot_)) return;
    if (!greetings_.take(now)) return drop_input(counters_.dropped_limited);
    const wire::MemberRecord& own = *node_.membership().self_record();
    if (is_hello) {
        if (!native::decode_hello(*sealer_.plaintext()))
            return drop_input(counters_.dropped_malformed);
        twins_.hear_hello(now, own, path.remote, header.boot);
    } else {
        const auto greeting = native::decode_greeting(*sealer_.plaintext());
        if (!greeting) return drop_input(counters_.dropped_malformed);
        const Bytes text = native::encode_greeting_signed_part(*greeting, header.boot, boot_);
        if (!crypto::verify(identity_.public_key(), text, greeting->signature))
            return drop_input(counters_.dropped_unauthenticated);
        twins_.hear_greeting(now, own, path.remote, header.boot, *greeting);
    }
    drain_twins(now, header.key, path.local);
    finish(now);
}

void Overlay::look_for_twins(Instant now, const wire::Packet& packet) {
    for (const wire::Section& section : packet) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (const wire::RumorItem& item : push->items) {
            const auto* record = std::get_if<wire::SharedRecord>(&item);
            if (record != nullptr && (*record)->member == identity_.member())
                twins_.hear_record(now, *node_.membership().self_record(), **record);
        }
    }
}

void Overlay::drain_twins(Instant now, std::optional<KeyId> key, const Endpoint& local) {
    if (const std::uint64_t adopted = node_.records().counters().adopted;
        std::exchange(adopted_records_, adopted) != adopted) {
        twins_.note_old_disk(now);
    }
    const auto greet = [&](Twins::Greet& wanted) {
        wanted.greeting.signature = identity_.sign(
            native::encode_greeting_signed_part(wanted.greeting, boot_, wanted.boot));
        // Also after we have yielded: the last greeting tells the twin so.
        put_out({wanted.to, local},
                sealer_.seal(key ? *key : key_for_hello(), native::DatagramKind::challenge,
                             {identity_.member(), wanted.boot},
                             native::encode_greeting(wanted.greeting)),
                {});
    };
    const auto outrank = [&](const Twins::Outrank& wanted) {
        node_.outrank(now, wanted.above);
        // Members that have met the twin take data of this life again only after a handshake.
        const protocol::Membership& membership = node_.membership();
        for (const MemberId peer : membership.pick(random_, kReclaimedPeers, kNobody)) {
            for (const Endpoint& address : routes_of(peer)) say_hello(now, address, peer);
        }
    };
    while (auto action = twins_.poll()) std::visit(Overloaded{greet, outrank}, *action);
}

}  // namespace grapevine::overlay
