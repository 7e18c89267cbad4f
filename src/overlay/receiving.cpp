#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "overlay/overlay.hpp"
#include "overlay/peers/handshake.hpp"
#include "overlay/peers/routes.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {
// -- Receiving a datagram --

void Overlay::receive(Instant now, const Endpoint& from, ByteView datagram, const Endpoint& to) {
    const AddressPair path{.remote = from, .local = to};
    ++counters_.datagrams_received;
    counters_.bytes_received += datagram.size();
    const auto header = native::decode_header(datagram);
    if (!header) {
        if (native::decode_refusal(datagram))
            seeds_.note(now, from, discovery::Seeds::Reaction::other_version);
        const bool is_version = header.error().code == Error::Code::unsupported &&
                                header.error().field == "datagram.version";
        if (!is_version) return drop_input(counters_.dropped_size);
        ++counters_.dropped_version;
        if (!strangers_.admit(now, from, false)) return;
        const auto refusal = native::encode_refusal({});
        transmit(path, Bytes(refusal.begin(), refusal.end()));
        return;
    }
    if (header->sender == identity_.member()) {
        // With our boot it is our own datagram, from a seed that is ourselves.
        if (header->boot != boot_) receive_from_twin(now, path, datagram, *header);
        return;
    }
    switch (header->kind) {
        case native::DatagramKind::data:
        case native::DatagramKind::paired:
            receive_data(now, path, datagram, *header);
            break;
        case native::DatagramKind::hello:
            receive_hello(now, path, datagram, *header);
            break;
        case native::DatagramKind::challenge:
            receive_challenge(now, path, datagram, *header);
            break;
    }
    finish(now);
}

/// Whether we open a datagram without a session: not if we lack its key, or if too many arrive.
bool Overlay::is_admitted(Instant now, const Endpoint& from, const native::DatagramHeader& header) {
    if (!sealer_.holds(header.key)) return drop_input(counters_.dropped_key, false);
    if (strangers_.admit(now, from, is_at_home(header.sender, from))) return true;
    ++counters_.dropped_limited;
    return false;
}

/// The key of such a datagram, if it is admitted.
std::optional<crypto::SubKey> Overlay::stranger_key(Instant now, const Endpoint& from,
                                                    const native::DatagramHeader& header) {
    if (!is_admitted(now, from, header)) return std::nullopt;
    return sealer_.ring().derive(header.key, header.sender, header.boot);
}

bool Overlay::open(ByteView datagram, const native::DatagramHeader& header,
                   const crypto::SubKey& key, MemberId receiver, Boot receiver_boot) {
    return sealer_.open(datagram, header, key, {receiver, receiver_boot}) ||
           drop_input(counters_.dropped_unauthenticated, false);
}

/// The key of a data datagram of this kind, sender and life; nothing, and counted, if it is not
/// available.
std::optional<crypto::SubKey> Overlay::key_of(Instant now, const native::DatagramHeader& header,
                                              Session* session) {
    if (header.kind == native::DatagramKind::paired) {
        PairKey* pair = pair_with(now, header.sender, header.boot);
        if (pair == nullptr) return drop_input(counters_.dropped_unpaired, std::nullopt);
        if (const auto* key = sealer_.key_from(*pair, header.key, header.sender)) return *key;
        ++counters_.dropped_key;
        return std::nullopt;
    }
    if (session != nullptr && session->key_id == header.key) return session->key;
    const auto key = sealer_.ring().derive(header.key, header.sender, header.boot);
    if (!key) {
        ++counters_.dropped_key;
    } else if (session != nullptr) {
        session->key = *key;
        session->key_id = header.key;
    }
    return key;
}

bool Overlay::is_at_home(MemberId member, const Endpoint& from) const {
    const protocol::Member* known = node_.membership().find(member);
    return known != nullptr && is_among(known->record->addresses, from);
}

MemberId Overlay::member_at(const Endpoint& endpoint) const {
    MemberId found = kNobody;
    node_.membership().for_each([&](const protocol::Member& member) {
        const auto& addresses = member.record->addresses;
        if (member.is_present() && is_among(addresses, endpoint)) {
            found = member.record->member;
        }
    });
    return found;
}

/// Whether a member sends from an address in its record, in the life that the record names, while
/// we write to another address or life. Then it uses another of its networks, or has returned, or
/// an impostor has proven that other address in its name.
bool Overlay::is_back_home(const native::DatagramHeader& header, const Endpoint& from,
                           const Peer& peer) const {
    if (peer.endpoint == from && peer.boot == header.boot) return false;
    const protocol::Member* known = node_.membership().find(header.sender);
    return known != nullptr && known->record->boot == header.boot &&
           is_at_home(header.sender, from);
}

bool Overlay::is_vouched(const Endpoint& from, const native::DatagramHeader& header) const {
    const protocol::Member* known = node_.membership().find(header.sender);
    return known != nullptr && known->record->boot == header.boot &&
           sessions_.may_be_vouched(header.sender, header.boot) && is_at_home(header.sender, from);
}

void Overlay::receive_data(Instant now, const AddressPair& path, ByteView datagram,
                           const native::DatagramHeader& header) {
    const Endpoint& from = path.remote;
    Session* session = sessions_.find_session(header.sender, header.boot);
    if (session == nullptr && !is_admitted(now, from, header)) return;
    if (session != nullptr && !session->window.check(header.counter)) {
        session->is_behind |= session->window.is_behind(header.counter);
        ++counters_.dropped_replayed;
        return;
    }
    const auto key = key_of(now, header, session);
    // With admission even first datagrams are paired. The challenge asks for an introduction.
    if (!key && ledger().is_in_use() && sealer_.holds(header.key) &&
        strangers_.admit(now, from, false))
        challenge(now, path, header, header.counter, datagram.size());
    if (!key || !open(datagram, header, *key, identity_.member(), boot_)) return;
    const auto body = native::decode_data_body(*sealer_.plaintext());
    if (!body) return drop_input(counters_.dropped_malformed);
    const bool is_proven =
        body->proof && cookies_.check(now, header.sender, header.boot, from, body->proof->cookie);
    const bool is_expected = session != nullptr
                                 ? session->endpoint == from || is_at_home(header.sender, from)
                                 : is_vouched(from, header);
    if (!is_expected && !is_proven) {
        ++counters_.dropped_unproven;
        // The counter is not marked as seen, so a member's datagram can repeat: limit it like
        // strangers.
        if (session == nullptr || strangers_.admit(now, from, false)) {
            challenge(now, path, header, header.counter, datagram.size());
        }
        return;
    }
    if (!body->sections.empty() &&
        body->sections.front() == std::to_underlying(native::SectionType::introduction))
        return receive_introduction(now, path, header, body->sections,
                                    is_proven ? Introducing::request : Introducing::answer);
    const Speaker speaker = speaker_of(now, datagram, header, session);
    // Only an admitted host has the key of a pair.
    if (speaker != Speaker::itself &&
        (ledger().is_enforced() || !ledger().lets_in(header.sender)) &&
        !GV_MUTANT(hear_any_sender)) {
        if (is_proven && gates_.has_room_for(now, from, false)) {
            send_introduction(path, header, {}, gates_.introductions().notice_for(header.sender));
            if (const auto decoded = native::decode(body->sections, *records_))
                gates_.introductions().note_unfit(now, header.sender, decoded->packet);
        }
        return drop_input(counters_.dropped_unadmitted);
    }
    if (speaker == Speaker::another && !(is_proven && begins_life(header, body->sections))) {
        ++counters_.dropped_unpaired;
        if (is_proven) tell_record(now, path, header);
        return look_for_own_record(now, from, header.sender, body->sections);
    }
    accept_data(now, path, header, body->sections, speaker, is_proven);
}

void Overlay::accept_data(Instant now, const AddressPair& path,
                          const native::DatagramHeader& header, ByteView sections, Speaker speaker,
                          bool is_proven) {
    const Endpoint& from = path.remote;
    Session* session = sessions_.find_session(header.sender, header.boot);
    const bool is_new = session == nullptr && is_proven;
    if (is_new) tell_former_life(now, path, header);
    if (session == nullptr) {
        session = begin_session(now, from, header, is_proven);
        if (session == nullptr) return;
    } else {
        session->window.commit(header.counter);
    }
    session->last_heard = now;
    Peer& peer = sessions_.peer(header.sender);
    peer.heard_under = header.key;
    if (is_proven || is_back_home(header, from, peer)) {
        session->endpoint = from;
        peer.boot = header.boot;
        peer.move_to(from);
    }
    if (peer.endpoint == from) {
        peer.source = path.local;
        peer.is_guess = false;
    }
    if (speaker == Speaker::itself) {
        session->pairing_until = Instant{};
        peer.paired_boot = header.boot;
    }
    confirm(header.sender, header.boot);
    deliver(now, header.sender, sections);
    if (is_new) introduce(now, header.sender);
}

/// The session of a life that contacts us for the first time; null, and counted, if there are too
/// many strangers.
Session* Overlay::begin_session(Instant now, const Endpoint& from,
                                const native::DatagramHeader& header, bool is_proven) {
    const bool is_full =
        sessions_.peer_count() >= node_.membership().member_count() + Sessions::kStrangersMax;
    if (is_proven && is_full && node_.membership().find(header.sender) == nullptr)
        return drop_input(counters_.dropped_limited, nullptr);
    Session& session = sessions_.open(now, header.sender, header.boot, from);
    ++counters_.sessions_opened;
    if (is_proven) {
        session.window.start_at(header.counter);
        session.pairing_until = now + kPairingPatience;
    } else {
        session.window.commit(header.counter);
    }
    return &session;
}

void Overlay::confirm(MemberId member, Boot boot) {
    Peer& peer = sessions_.peer(member);
    if (peer.boot == Boot{}) {
        peer.boot = boot;
        if (const Session* session = sessions_.find_session(member, boot)) {
            peer.move_to(session->endpoint);
        }
    }
    if (peer.boot != boot) return;
    peer.unheard_count = 0;
    if (peer.is_confirmed) return;
    peer.is_confirmed = true;
    peer.cookie.reset();
    const auto is_answered = [member](const Unanswered& sent) {
        return sent.to == member && !sent.is_race && !sent.is_trial;
    };
    for (Unanswered& sent : unanswered_) {
        if (is_answered(sent)) give_back(std::move(sent.sections));
    }
    unanswered_.erase(std::ranges::remove_if(unanswered_, is_answered).begin(), unanswered_.end());
}

/// `sections` lie in the plaintext of the sealer.
void Overlay::deliver(Instant now, MemberId from, ByteView sections) {
    if (!sessions_.peer(from).signatures.has_any(now)) return drop_input(counters_.dropped_limited);
    const auto verified = [this] {
        return records_->verification_count() + judged_count_ + ledger().verification_count();
    };
    const std::uint64_t before = verified();
    wire::Packet& packet = decoded_.packet;
    const auto decoded = native::decode_into(decoded_, sections, sealer_.plaintext(), *records_);
    if (decoded) {
        const auto is_ack = [](const wire::Section& section) {
            return std::holds_alternative<wire::Ack>(section);
        };
        if (std::ranges::any_of(packet, is_ack)) sessions_.peer(from).awaits_ack = false;
        if (!gates_.receive(now, from, decoded_)) ++counters_.dropped_malformed;
        const VoteChecker::Removed removed = votes_.check(now, packet);
        counters_.dropped_vote += removed.false_sections;
        counters_.unknown_voters += removed.unknown_votes;
        if (removed.is_report_due) outbox_.push(LiarFound{from});
        look_for_twins(now, packet);
        node_.receive(now, from, packet);
    } else {
        const bool is_record = decoded.error().field.starts_with("record.");
        ++(is_record ? counters_.dropped_record : counters_.dropped_malformed);
    }
    decoded_.clear();
    const std::uint64_t checked = verified() - before;
    sessions_.peer(from).signatures.charge(static_cast<double>(checked));
    finish(now);
}

void Overlay::receive_hello(Instant now, const AddressPair& path, ByteView datagram,
                            const native::DatagramHeader& header) {
    const Endpoint& from = path.remote;
    const auto key = stranger_key(now, from, header);
    if (!key || !open(datagram, header, *key, kNobody, Boot{})) {
        // During a rotation members try each of their keys.
        if (node_.membership().is_peer(header.sender) || ledger().is_evicted(header.sender)) return;
        if (key) refused_hello_ = {from, std::nullopt, now};
        if (!sealer_.holds(header.key)) refused_hello_ = {from, header.key, now};
        return;
    }
    if (refused_hello_ && refused_hello_->from == from) refused_hello_.reset();
    const auto hello = native::decode_hello(*sealer_.plaintext());
    if (!hello) return drop_input(counters_.dropped_malformed);
    challenge(now, path, header, hello->nonce, datagram.size());
}

void Overlay::receive_challenge(Instant now, const AddressPair& path, ByteView datagram,
                                const native::DatagramHeader& header) {
    const Endpoint& from = path.remote;
    if (unanswered_.empty()) return drop_input(counters_.dropped_unproven);
    const auto key = stranger_key(now, from, header);
    if (!key || !open(datagram, header, *key, identity_.member(), boot_)) return;
    const auto message = native::decode_challenge(*sealer_.plaintext());
    if (!message) return drop_input(counters_.dropped_malformed);
    const auto sent = std::ranges::find(unanswered_, message->nonce, &Unanswered::nonce);
    // Old, or never requested: a replay.
    if (sent == unanswered_.end() || now - sent->sent > kUnansweredLife)
        return drop_input(counters_.dropped_unproven);
    const bool is_hello = sent->boot == Boot{};
    // Only its receiver can open data, so the counter was guessed.
    if (!is_hello && (sent->to != header.sender || sent->boot != header.boot))
        return drop_input(counters_.dropped_unproven);
    if (is_hello) seeds_.note(now, sent->at, discovery::Seeds::Reaction::answered);
    if (is_hello && !is_at_home(header.sender, from) && is_impostor(header.sender, sent->at))
        return;
    if (sent->is_trial) {
        Peer* const tried = sent->to == header.sender ? sessions_.find(header.sender) : nullptr;
        if (tried != nullptr && !is_among(tried->answered_at, sent->at))
            tried->answered_at.push_back(sent->at);
        return;
    }
    if (sent->is_race) {
        if (sent->to != header.sender) return;  // Here that address leads to another member.
        Peer* raced = sessions_.find(header.sender);
        if (raced != nullptr && raced->boot == header.boot) return win_race(*raced, sent);
    }
    const Bytes sections = std::move(sent->sections);
    // Anybody may have forwarded the challenge. So we answer to the address to which we sent the
    // nonce, which is now proven, or to an address in the member's record.
    const bool is_home = is_at_home(header.sender, from);
    const Endpoint at = is_home ? from : sent->at;
    // This was its highest counter after our hello, so higher ones from before were not its own.
    // Those from later can be: they may have overtaken the challenge.
    if (Session* const known = sessions_.find_session(header.sender, header.boot);
        known != nullptr && is_hello && known->last_heard <= sent->sent &&
        known->window.is_behind(header.counter))
        known->window.start_at(header.counter);
    unanswered_.erase(sent);

    const auto nonce = is_hello ? Nonce::random : Nonce::guessable;
    Session& session = session_of_challenger(now, at, header, nonce);
    Peer& peer = sessions_.peer(header.sender);
    peer.heard_under = header.key;
    peer.boot = header.boot;
    // The peer has no address if its member was forgotten after we sent the datagram.
    if (is_hello || is_home || peer.endpoint.port == 0) {
        session.endpoint = at;
        peer.move_to(at);
        peer.is_guess = false;
    }
    peer.is_confirmed = false;
    peer.paired_boot = Boot{};  // A challenger may have forgotten us and our record.
    peer.cookie = message->cookie;
    peer.cookie_expires = now + kCookieLife;
    answer_challenge(now, {.remote = at, .local = path.local}, header, sections);
}

/// An evicted seed could answer a hello in the name of a member, and so divert what we send to it.
bool Overlay::is_impostor(MemberId member, const Endpoint& at) {
    if (!ledger().is_enforced() || !node_.membership().is_peer(member) || is_at_home(member, at))
        return false;
    const Peer* const peer = sessions_.find(member);
    return peer == nullptr || peer->endpoint != at;
}

/// Sends our record first, or the answer to `sections` could not prove the key of the pair.
void Overlay::answer_challenge(Instant now, const AddressPair& path,
                               const native::DatagramHeader& header, const Bytes& sections) {
    if (ledger().is_evicted(header.sender)) return;
    if (ledger().is_in_use()) {
        Peer& peer = sessions_.peer(header.sender);
        peer.awaits_introduction = true;
        send_introduction(
            path, header, native::Proof{*peer.cookie},
            gates_.introductions().request(*signer_.signed_self(node_.membership().self_record())));
    }
    if (!ledger().is_enforced()) introduce(now, header.sender);
    Peer* const challenger = sessions_.find(header.sender);
    if (challenger == nullptr || sections.empty()) return;
    send_sections(now, header.sender, *challenger, sections);
    // A member that refuses us would challenge it without end.
    if (ledger().is_enforced() && !unanswered_.empty() &&
        unanswered_.back().nonce == sealer_.last_counter())
        unanswered_.back().sections.clear();
}

/// The session of a member that has challenged us. A challenge is accepted only once, because its
/// nonce is. So its own counter is not checked; it only sets where the window of a stranger begins.
Session& Overlay::session_of_challenger(Instant now, const Endpoint& from,
                                        const native::DatagramHeader& header, Nonce nonce) {
    Session* session = sessions_.find_session(header.sender, header.boot);
    if (session == nullptr) {
        const protocol::Member* known = node_.membership().find(header.sender);
        const bool is_known = known != nullptr && known->record->boot == header.boot;
        session = &sessions_.open(now, header.sender, header.boot, from);
        ++counters_.sessions_opened;
        // If we hold its record, we send it ours before anything that it would answer.
        if (!is_known) session->pairing_until = now + kPairingPatience;
        // An attacker that guessed a counter must not set the window of a life that a record
        // vouches for.
        const bool is_vouched = is_known && sessions_.may_be_vouched(header.sender, header.boot);
        if (nonce == Nonce::random || !is_vouched) session->window.start_at(header.counter);
    }
    session->last_heard = now;
    return *session;
}

}  // namespace grapevine::overlay
