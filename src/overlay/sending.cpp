#include <algorithm>
#include <functional>
#include <utility>

#include "base/limits.hpp"
#include "base/mutant.hpp"
#include "overlay/overlay.hpp"
#include "overlay/peers/handshake.hpp"
#include "overlay/peers/routes.hpp"
#include "protocol/find.hpp"
#include "wire/limits.hpp"

namespace grapevine::overlay {
namespace {

/// Whether a section belongs to failure detection. These contain nothing about us that must survive
/// a restart.
bool is_probe(const wire::Section& section) {
    return std::visit(
        []<typename T>(const T&) {
            return std::same_as<T, wire::Ping> || std::same_as<T, wire::Ack> ||
                   std::same_as<T, wire::PingReq> || std::same_as<T, wire::Nack> ||
                   std::same_as<T, wire::BurstRequest> || std::same_as<T, wire::BurstVerdict> ||
                   std::same_as<T, wire::Coordinate> || std::same_as<T, wire::Heartbeats>;
        },
        section);
}

}  // namespace

// -- Sending a datagram --

void Overlay::challenge(Instant now, const AddressPair& path, const native::DatagramHeader& header,
                        std::uint64_t nonce, std::size_t asked_bytes) {
    native::Challenge message;
    message.nonce = nonce;
    message.cookie = cookies_.make(now, header.sender, header.boot, path.remote);
    // Use the key of the request: the sender may hold no other.
    Bytes bytes = sealer_.seal(header.key, native::DatagramKind::challenge,
                               {header.sender, header.boot}, native::encode_challenge(message));
    if (GV_MUTANT(answer_more_than_asked)) bytes.resize(asked_bytes + 1);
    // Never more than was received.
    if (bytes.size() > asked_bytes && !GV_MUTANT(answer_more_than_asked)) return;
    ++counters_.challenges_sent;
    transmit(path, std::move(bytes));
}

void Overlay::say_hello(Instant now, const Endpoint& to, MemberId expected, SendFlags flags) {
    ++counters_.hellos_sent;
    native::Hello hello;
    hello.nonce = random_.next();
    remember_unanswered({hello.nonce, expected, Boot{}, to, now, {}});
    transmit({to},
             sealer_.seal(key_for_hello(), native::DatagramKind::hello, {kNobody, Boot{}},
                          native::encode_hello(hello)),
             flags);
}

void Overlay::transmit(const AddressPair& path, Bytes bytes, SendFlags flags) {
    if (!twins_.yielded_to() && !ledger().is_evicted(identity_.member()))
        put_out(path, std::move(bytes), flags);
}

void Overlay::put_out(const AddressPair& path, Bytes bytes, SendFlags flags) {
    ++counters_.datagrams_sent;
    counters_.bytes_sent += bytes.size();
    outbox_.push(
        Transmit{path.remote, std::move(bytes), flags.is_dependent, path.local, flags.is_bulk});
}

void Overlay::send(Instant now, MemberId to, const wire::Packet& packet, SendFlags flags) {
    Peer* peer = route(to);
    if (peer == nullptr) return;  // Forgotten between the decision and this moment.
    const bool is_ping = std::ranges::any_of(packet, [](const wire::Section& section) {
        return std::holds_alternative<wire::Ping>(section);
    });
    if (peer->is_guess || (is_ping && peer->awaits_ack)) race(now, to, *peer, kRacePause, flags);
    peer->awaits_ack |= is_ping;
    const std::uint64_t datagrams = counters_.datagrams_sent;
    const std::uint64_t bytes = counters_.bytes_sent;
    if (is_writing_) {
        send_apart(now, to, *peer, packet, flags);
    } else {
        send_sections(now, to, *peer, encode_signed(packet), flags);
    }
    const bool is_inside = node_.zones().is_inside(to);
    (is_inside ? counters_.zone_inside_datagrams : counters_.zone_across_datagrams) +=
        counters_.datagrams_sent - datagrams;
    (is_inside ? counters_.zone_inside_bytes : counters_.zone_across_bytes) +=
        counters_.bytes_sent - bytes;
}

void Overlay::send_in_turn(Instant now, protocol::Node::Send message) {
    wire::Packet& packet = message.packet;
    if (!std::ranges::all_of(packet, is_bulk)) {
        if (!bulk_.is_backed_up() || std::ranges::none_of(packet, is_bulk)) {
            send(now, message.to, packet);
            return node_.give_back(std::move(packet));
        }
        wire::Packet urgent = packet;
        std::erase_if(urgent, is_bulk);
        std::erase_if(packet, std::not_fn(is_bulk));
        send(now, message.to, urgent);
    }
    if (!bulk_.push(std::move(message))) ++counters_.bulk_dropped;
    send_bulk(now);
}

void Overlay::allow_bulk(Instant now, std::size_t count) {
    bulk_.allow(count);
    send_bulk(now);
}

void Overlay::send_bulk(Instant now) {
    while (auto next = bulk_.pop()) {
        send(now, next->to, next->packet, {.is_bulk = true});
        node_.give_back(std::move(next->packet));
    }
}

/// While a write is under way, probes go in a datagram of their own: a member that waits for an
/// answer must not wait for our disk. All else may depend on the write.
void Overlay::send_apart(Instant now, MemberId to, Peer& peer, const wire::Packet& packet,
                         SendFlags flags) {
    wire::Packet probes;
    wire::Packet others;
    for (const wire::Section& section : packet) {
        (is_probe(section) ? probes : others).push_back(section);
    }
    if (!probes.empty()) send_sections(now, to, peer, encode_signed(probes), flags);
    if (others.empty()) return;
    flags.is_dependent = true;
    send_sections(now, to, peer, encode_signed(others), flags);
}

void Overlay::send_sections(Instant now, MemberId to, Peer& peer, ByteView sections,
                            SendFlags flags) {
    if (!ledger().lets_in(to)) return;
    if (peer.unheard_count < kUnheardMax) {
        const bool is_counted = !flags.is_bulk || now >= peer.bulk_counts_at;
        if (is_counted) ++peer.unheard_count;
        if (is_counted && flags.is_bulk) peer.bulk_counts_at = now + kBulkCountPause;
    } else {
        peer.is_confirmed = false;
        seek(now, to, peer, flags);
        race(now, to, peer, kSilentRacePause, flags);
    }
    // A peer that has proven the key of the pair can open it, unless it has forgotten us since.
    const PairKey* pair = pair_with(now, to, peer.boot);
    const bool must_pair = ledger().is_enforced() && !GV_MUTANT(send_unpaired);
    if (must_pair && pair == nullptr) return;
    const bool is_paired =
        must_pair || (pair != nullptr && peer.is_confirmed && peer.paired_boot == peer.boot);
    std::optional<native::Proof> proof;
    if (!peer.is_confirmed && peer.cookie && now < peer.cookie_expires) {
        proof = native::Proof{*peer.cookie};
    }
    body_.clear();
    native::append_data_prefix(body_, proof);
    body_.insert(body_.end(), sections.begin(), sections.end());
    if (!peer.is_confirmed) {
        const std::size_t tag_bytes =
            pair == nullptr || is_paired ? 0 : native::kPairTagSectionBytes;
        native::pad_to(body_, kStrangerDatagramBytesMin - kSealBytes - tag_bytes);
    }
    const auto kind = is_paired ? native::DatagramKind::paired : native::DatagramKind::data;
    Bytes datagram = sealer_.seal(key_for(to, peer), kind, {to, peer.boot}, body_);
    if (!peer.is_confirmed) {
        Bytes copy = sealer_.buffer_for(sections.size());
        copy.assign(sections.begin(), sections.end());
        remember_unanswered(
            {sealer_.last_counter(), to, peer.boot, peer.endpoint, now, std::move(copy)});
        if (peer.is_guess) unanswered_.back().datagram = datagram;
    }
    transmit({peer.endpoint, peer.source}, std::move(datagram), flags);
}

void Overlay::remember_unanswered(Unanswered sent) {
    while (!unanswered_.empty() && (unanswered_.size() >= kUnansweredMax ||
                                    sent.sent - unanswered_.front().sent > kUnansweredLife)) {
        give_back(std::move(unanswered_.front().sections));
        unanswered_.pop_front();
    }
    unanswered_.push_back(std::move(sent));
}

/// Sends a hello to a member that is silent while datagrams in its name are older than its window.
/// The answer shows its counter and its address.
void Overlay::seek(Instant now, MemberId member, Peer& peer, SendFlags flags) {
    Session* session = sessions_.find_session(member, peer.boot);
    const protocol::Member* known = node_.membership().find(member);
    if (session == nullptr || !session->is_behind || known == nullptr) return;
    session->is_behind = false;  // Once, until another such datagram arrives.
    for (const Endpoint& address : routes_to(known->record->addresses, settings_.subnets))
        say_hello(now, address, member, flags);
}

ByteView Overlay::encode_signed(const wire::Packet& packet) {
    Bytes& sections = signer_.encode(packet);
    const auto has_summary = [](const wire::Section& section) {
        return std::holds_alternative<wire::Ping>(section) ||
               std::holds_alternative<wire::Heartbeats>(section);
    };
    // The rest of the sections is for padding and the pair tag.
    if (!ledger().is_in_use() || packet.size() > kSectionsMax / 2 ||
        std::ranges::none_of(packet, has_summary))
        return sections;
    const Bytes section = gates_.fingerprints();
    if (sections.size() + section.size() + kProofBytesMax + native::kPairTagSectionBytes <=
        kPacketBytesMax)
        sections.insert(sections.end(), section.begin(), section.end());
    return sections;
}

/// The first key of the ring, except for a newcomer during a rotation. It knows only the key of its
/// invitation, so we answer with that key until it has confirmed the ring.
KeyId Overlay::key_for(MemberId to, const Peer& peer) const {
    const KeyId sending = sealer_.ring().sending();
    const bool is_held = peer.heard_under && sealer_.holds(*peer.heard_under);
    if (!admin_.rotation().plan() || !is_held || *peer.heard_under == sending) return sending;
    const auto state = Rotation::state_of(node_, to);
    const bool holds_ours = state && contains(state->holds, sending);
    return holds_ours ? sending : *peer.heard_under;
}

/// A member that does not know us yet may be at an earlier or later stage of a rotation, so we use
/// each key in turn.
KeyId Overlay::key_for_hello() {
    return admin_.rotation().plan() ? sealer_.next_key() : sealer_.ring().sending();
}

}  // namespace grapevine::overlay
