#include <algorithm>
#include <bit>
#include <cassert>
#include <functional>
#include <utility>

#include "base/limits.hpp"
#include "base/mutant.hpp"
#include "overlay/overlay.hpp"
#include "overlay/peers/handshake.hpp"
#include "overlay/peers/routes.hpp"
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

void Overlay::challenge(Instant now, const Endpoint& to, const native::DatagramHeader& header,
                        std::uint64_t nonce, std::size_t asked_bytes) {
    native::Challenge message;
    message.nonce = nonce;
    message.cookie = cookies_.make(now, header.sender, header.boot, to);
    // Use the key of the request: the sender may hold no other.
    Bytes bytes = seal(header.key, native::DatagramKind::challenge, header.sender, header.boot,
                       ++counter_, native::encode_challenge(message));
    if (GV_MUTANT(answer_more_than_asked)) bytes.resize(asked_bytes + 1);
    // Never more than was received.
    if (bytes.size() > asked_bytes && !GV_MUTANT(answer_more_than_asked)) return;
    ++counters_.challenges_sent;
    transmit(to, std::move(bytes), asked_at_);
}

void Overlay::say_hello(Instant now, const Endpoint& to, MemberId expected) {
    ++counters_.hellos_sent;
    native::Hello hello;
    hello.nonce = random_.next();
    remember_unanswered({hello.nonce, expected, Boot{}, to, now, {}});
    transmit(to, seal(key_for_hello(), native::DatagramKind::hello, kNobody, Boot{}, ++counter_,
                      native::encode_hello(hello)));
}

Bytes Overlay::seal(KeyId key, native::DatagramKind kind, MemberId receiver, Boot receiver_boot,
                    std::uint64_t counter, ByteView body) {
    native::DatagramHeader header;
    header.kind = kind;
    header.key = key;
    header.sender = identity_.member();
    header.boot = boot_;
    header.counter = counter;
    const native::HeaderBytes head = native::encode_header(header);
    const auto associated = native::associated_data(head, receiver, receiver_boot);
    PairKey* pair = pairs_.find(receiver, receiver_boot);
    const crypto::SubKey* shared = pair == nullptr ? nullptr : key_to(*pair, key, receiver);
    if (kind == native::DatagramKind::data && shared != nullptr &&
        body.size() + native::kPairTagSectionBytes <= kPacketBytesMax) {
        tagged_.assign(body.begin(), body.end());
        native::append_pair_tag(tagged_, pair_tag(*shared, counter, associated, body));
        body = tagged_;
    }
    const bool is_paired = kind == native::DatagramKind::paired;
    Bytes datagram = buffer_for(head.size() + body.size() + native::kTagBytes);
    datagram.assign(head.begin(), head.end());
    aead_.seal(is_paired ? *shared : own_key(key), counter, associated, body, datagram);
    assert(datagram.size() <= kDatagramBytesMax);
    return datagram;
}

Bytes Overlay::buffer_for(std::size_t size) {
    Bytes buffer = buffers_.take();
    // Rounded up, so that a buffer that is reused grows only a few times.
    buffer.reserve(std::min(std::bit_ceil(size), kDatagramBytesMax));
    return buffer;
}

void Overlay::transmit(const Endpoint& to, Bytes bytes, const Endpoint& from) {
    if (!twins_.yielded_to() && !ledger().is_evicted(identity_.member()))
        put_out(to, std::move(bytes), from);
}

void Overlay::put_out(const Endpoint& to, Bytes bytes, const Endpoint& from) {
    ++counters_.datagrams_sent;
    counters_.bytes_sent += bytes.size();
    outbox_.push(Transmit{to, std::move(bytes), is_dependent_, from, is_bulk_});
}

void Overlay::send(Instant now, MemberId to, const wire::Packet& packet) {
    Peer* peer = route(to);
    if (peer == nullptr) return;  // Forgotten between the decision and this moment.
    const bool is_ping = std::ranges::any_of(packet, [](const wire::Section& section) {
        return std::holds_alternative<wire::Ping>(section);
    });
    if (peer->is_guess || (is_ping && peer->awaits_ack)) race(now, to, *peer, kRacePause);
    peer->awaits_ack |= is_ping;
    const std::uint64_t datagrams = counters_.datagrams_sent;
    const std::uint64_t bytes = counters_.bytes_sent;
    if (is_writing_) {
        send_apart(now, to, *peer, packet);
    } else {
        send_sections(now, to, *peer, encode_signed(packet));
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
    is_bulk_ = true;
    while (auto next = bulk_.pop()) {
        send(now, next->to, next->packet);
        node_.give_back(std::move(next->packet));
    }
    is_bulk_ = false;
}

/// While a write is under way, probes go in a datagram of their own: a member that waits for an
/// answer must not wait for our disk. All else may depend on the write.
void Overlay::send_apart(Instant now, MemberId to, Peer& peer, const wire::Packet& packet) {
    wire::Packet probes;
    wire::Packet others;
    for (const wire::Section& section : packet) {
        (is_probe(section) ? probes : others).push_back(section);
    }
    if (!probes.empty()) send_sections(now, to, peer, encode_signed(probes));
    if (others.empty()) return;
    is_dependent_ = true;
    send_sections(now, to, peer, encode_signed(others));
    is_dependent_ = false;
}

void Overlay::send_sections(Instant now, MemberId to, Peer& peer, ByteView sections) {
    if (!ledger().lets_in(to)) return;
    if (peer.unheard_count < kUnheardMax) {
        const bool is_counted = !is_bulk_ || now >= peer.bulk_counts_at;
        if (is_counted) ++peer.unheard_count;
        if (is_counted && is_bulk_) peer.bulk_counts_at = now + kBulkCountPause;
    } else {
        peer.is_confirmed = false;
        seek(now, to, peer);
        race(now, to, peer, kSilentRacePause);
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
    const bool is_reused = GV_MUTANT(reuse_counter) && counter_ % 16 == 15;
    const std::uint64_t counter = is_reused ? counter_ : ++counter_;
    if (!peer.is_confirmed) {
        const std::size_t tag_bytes =
            pair == nullptr || is_paired ? 0 : native::kPairTagSectionBytes;
        native::pad_to(body_, kStrangerDatagramBytesMin - kSealBytes - tag_bytes);
        Bytes copy = buffer_for(sections.size());
        copy.assign(sections.begin(), sections.end());
        remember_unanswered({counter, to, peer.boot, peer.endpoint, now, std::move(copy)});
    }
    const auto kind = is_paired ? native::DatagramKind::paired : native::DatagramKind::data;
    Bytes datagram = seal(key_for(to, peer), kind, to, peer.boot, counter, body_);
    if (!peer.is_confirmed && peer.is_guess) unanswered_.back().datagram = datagram;
    transmit(peer.endpoint, std::move(datagram), peer.source);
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
void Overlay::seek(Instant now, MemberId member, Peer& peer) {
    Session* session = sessions_.find_session(member, peer.boot);
    const protocol::Member* known = node_.membership().find(member);
    if (session == nullptr || !session->is_behind || known == nullptr) return;
    session->is_behind = false;  // Once, until another such datagram arrives.
    for (const Endpoint& address : routes_to(known->record->addresses, settings_.subnets))
        say_hello(now, address, member);
}

ByteView Overlay::encode_signed(const wire::Packet& packet) {
    const MemberId self = identity_.member();
    const auto is_own = [self](const wire::RumorItem& item) {
        const auto* record = std::get_if<wire::SharedRecord>(&item);
        return record != nullptr && (*record)->member == self;
    };
    const auto has_own = [&](const wire::Section& section) {
        const auto* push = std::get_if<wire::RumorPush>(&section);
        return has_own_vote(section) ||
               (push != nullptr && std::ranges::any_of(push->items, is_own));
    };
    sections_.clear();
    if (std::ranges::none_of(packet, has_own)) {
        native::append(sections_, packet);
        add_fingerprints(packet);
        return sections_;
    }
    wire::Packet signed_packet = packet;
    for (wire::Section& section : signed_packet) {
        sign_own_votes(section);
        auto* push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (wire::RumorItem& item : push->items) {
            if (is_own(item)) item = signed_self(std::get<wire::SharedRecord>(item));
        }
    }
    native::append(sections_, signed_packet);
    add_fingerprints(packet);
    return sections_;
}

void Overlay::add_fingerprints(const wire::Packet& packet) {
    const auto has_summary = [](const wire::Section& section) {
        return std::holds_alternative<wire::Ping>(section) ||
               std::holds_alternative<wire::Heartbeats>(section);
    };
    // The rest of the sections is for padding and the pair tag.
    if (!ledger().is_in_use() || packet.size() > kSectionsMax / 2 ||
        std::ranges::none_of(packet, has_summary))
        return;
    const Bytes section = gates_.fingerprints();
    if (sections_.size() + section.size() + kProofBytesMax + native::kPairTagSectionBytes <=
        kPacketBytesMax)
        sections_.insert(sections_.end(), section.begin(), section.end());
}

wire::SharedRecord Overlay::signed_self(const wire::SharedRecord& record) {
    if (record == unsigned_self_) return signed_self_;
    wire::MemberRecord copy = *record;
    copy.signature = identity_.sign(native::encode_record_signed_part(copy));
    unsigned_self_ = record;
    signed_self_ = std::make_shared<const wire::MemberRecord>(std::move(copy));
    return signed_self_;
}

}  // namespace grapevine::overlay
