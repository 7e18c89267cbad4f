// Where an overlay obeys its ledger. See docs/internals/admission.md.

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/mutant.hpp"
#include "overlay/admission/entries.hpp"
#include "overlay/overlay.hpp"

namespace grapevine::overlay {

// -- Introductions --

void Overlay::send_introduction(const Endpoint& to, const native::DatagramHeader& header,
                                const std::optional<native::Proof>& proof,
                                const admission::Messages& messages) {
    for (const Bytes& section : encode_sections(native::SectionType::introduction, messages)) {
        Bytes body = native::encode_data_prefix(proof);
        body.insert(body.end(), section.begin(), section.end());
        transmit(to,
                 seal(header.key, native::DatagramKind::data, header.sender, header.boot,
                      ++counter_, body),
                 asked_at_);
    }
}

/// Its sender is not authenticated, so it changes no session. Only a request is answered.
void Overlay::receive_introduction(Instant now, const Endpoint& from,
                                   const native::DatagramHeader& header, ByteView sections,
                                   Introducing kind) {
    ++counters_.introductions;
    if (!introduction_gate_.admit(now, from, is_at_home(header.sender, from)))
        return drop_input(counters_.dropped_limited);
    const auto body = Reader(sections.subspan(1)).sized_bytes(kPacketBytesMax, "introduction");
    const auto messages = admission::decode_messages(body.value_or(ByteView()));
    if (!body || !messages) return drop_input(counters_.dropped_malformed);
    const wire::SharedRecord own = signed_self(node_.membership().self_record());
    const auto standing = [&] {
        return std::tuple(ledger_.is_in_use(), ledger_.is_enforced(),
                          introductions_.open_ticket(*own));
    };
    const auto before = standing();
    const auto heard = introductions_.hear(header.sender, *messages, *records_);
    const bool is_let_in = heard.record && heard.record->boot == header.boot &&
                           ledger_.lets_in(*heard.record) &&
                           (seeds_.has_cache() || introductions_.may_begin_with(header.sender));
    if (is_let_in) introduced_.put(life_of(header.sender, header.boot), heard.record);
    if (kind == Introducing::request) {
        if (heard.record)
            send_introduction(from, header, {}, introductions_.answer(now, *heard.record, *own));
        if (heard.claim) answer_claim(now, from, header, *heard.claim);
        return;
    }
    Peer* const peer = sessions_.find(header.sender);
    if (is_let_in && peer != nullptr && std::exchange(peer->awaits_introduction, false)) {
        introductions_.accepted();
        introduce(now, header.sender);
    } else if (standing() != before) {
        say_hello(now, from, kNobody);
    }
}

void Overlay::answer_claim(Instant now, const Endpoint& from, const native::DatagramHeader& header,
                           const admission::Claim& claim) {
    admission::Sponsor::Situation situation;
    situation.overlay_ms = static_cast<std::int64_t>(node_.moment(now).unix_ms);
    situation.host_ms = situation.overlay_ms - node_.clocks().correction_ms();
    node_.membership().for_each([&](const protocol::Member& member) {
        situation.is_name_taken |= member.is_present() && member.record->name == claim.name &&
                                   member.record->member != header.sender;
    });
    storage::Batch batch;
    const admission::Messages answer = introductions_.answer(now, claim, situation, batch);
    if (!batch.writes.empty()) {
        persist(std::move(batch));
        if (std::holds_alternative<admission::Pass>(answer.back()))
            outbox_.push(Sponsored{claim.name, header.sender, claim.ticket.role, claim.ticket.key});
    }
    is_dependent_ = is_writing_;
    send_introduction(from, header, {}, answer);
    is_dependent_ = false;
}

/// Rulings go first, so that a member that was away stops serving evicted hosts.
void Overlay::introduce(Instant now, MemberId peer) {
    exchange_.introduce(peer);
    node_.introduce(now, peer);
    finish(now);
}

// -- Between members --

bool Overlay::lets_record_in(Instant now, MemberId from, const wire::SharedRecord& record,
                             bool is_repair) {
    if (!ledger_.is_in_use() || record->member == identity_.member()) return true;
    if (ledger_.lets_in(*record) || GV_MUTANT(believe_any_record)) {
        want_papers(now, record->member, from);
        return true;
    }
    const protocol::Member* const held = node_.membership().find(record->member);
    if (held != nullptr && held->record->incarnation < record->incarnation)
        introductions_.note_refused(now, *record);
    exchange_.want(now, record->member, from, {record, is_repair});
    return false;
}

void Overlay::want_papers(Instant now, MemberId host, MemberId from) {
    if (ledger_.mode() != admission::Mode::off && host != kNobody &&
        ledger_.role_of(host) == nullptr)
        exchange_.want(now, host, from, {});
}

void Overlay::want_papers_of_entries(Instant now, const std::vector<std::string>& keys) {
    if (ledger_.mode() == admission::Mode::off) return;
    for (const MemberId host : hosts_of_keys(keys)) want_papers(now, host, kNobody);
}

Outcome<void> Overlay::take_rulings(Instant now, const std::vector<admission::Ruling>& rulings) {
    using Taken = admission::Ledger::Taken;
    const auto check = [&](const admission::Ruling& ruling, Taken taken) -> Outcome<void> {
        if (taken == Taken::news || (taken == Taken::known && *ledger_.find_like(ruling) == ruling))
            return {};
        if (taken == Taken::known)
            return refuse(Refusal::Code::conflict, "the overlay has changed in the meantime",
                          "run the command again");
        if (taken == Taken::full)
            return refuse(Refusal::Code::over_limit,
                          "the overlay has the maximum number of rulings",
                          "move the hosts to a new overlay");
        return refuse(Refusal::Code::forbidden, "no operator of the overlay has signed this ruling",
                      "sign with the key of one that 'operators' names", "rulings");
    };
    for (const admission::Ruling& ruling : rulings)
        GV_TRY_VOID(check(ruling, ledger_.judge(ruling)));
    Outcome<void> outcome;
    for (const admission::Ruling& ruling : rulings) {
        if (outcome) outcome = check(ruling, ledger_.take(ruling));
    }
    finish(now);
    return outcome;
}

/// A rotation skips members that have left, and hosts that only the map knows. With the old key,
/// they could meet only the evicted host.
Outcome<void> Overlay::check_all_know_evictions(Instant now,
                                                const std::vector<MemberId>& without) const {
    std::int64_t evicted_ms = 0;
    for (const auto& [subject, held] : ledger_.rulings())
        evicted_ms = std::max(evicted_ms, held.ruling.at_ms);
    if (evicted_ms == 0) return {};
    const std::int64_t age_ms = static_cast<std::int64_t>(node_.moment(now).unix_ms) - evicted_ms;
    const auto refuse_for = [](const std::string& name, std::string_view how) {
        return refuse(
            Refusal::Code::conflict,
            fmt::format("'{}' has been away since before the last eviction, and with the "
                        "old key it would trust the evicted host",
                        name),
            fmt::format(
                "start it first; or {}, and give it an empty state folder before it returns", how));
    };
    for (const MemberId id : node_.membership().ids()) {
        const protocol::Member& member = *node_.membership().find(id);
        if (member.status == wire::Status::left && !contains(without, id) &&
            (now - member.since) / std::chrono::milliseconds(1) >= age_ms)
            return refuse_for(member.record->name, "name it with --without");
    }
    for (const MemberId id : hosts_in_map(node_, now)) {
        const auto granted = ledger_.verdict(id);
        if (granted && node_.membership().find(id) == nullptr &&
            is_awaited_since(node_, now, id, evicted_ms))
            return refuse_for(std::string(granted->name), "evict it too");
    }
    return {};
}

// -- What follows from a change --

void Overlay::follow_admission(Instant now) {
    if (ledger_.has_changes()) {
        admission::Ledger::Changes changes = ledger_.take_changes();
        persist(std::move(changes.batch));
        obey_ledger(now, changes);
        exchange_.follow(changes, node_.membership().neighbours(changes.rulings.empty() ? 0 : 2));
        if (!changes.rulings.empty())
            outbox_.push(Ruled{std::move(changes.rulings), changes.is_general});
    }
    for (const auto& [record, is_repair] : exchange_.take_released())
        node_.hear_record(now, record, is_repair);
    for (const auto& [to, messages] : exchange_.take_sends()) {
        for (const Bytes& section : encode_sections(native::SectionType::admission, messages)) {
            if (Peer* const peer = route(to)) send_sections(now, to, *peer, section);
        }
    }
}

void Overlay::obey_ledger(Instant now, const admission::Ledger::Changes& changes) {
    std::set<MemberId> hosts = changes.hosts;
    const bool is_ours = hosts.erase(identity_.member()) > 0;
    // A member that is admitted under a new name stays until its new record arrives.
    std::vector<MemberId> out =
        changes.is_general ? node_.membership().ids() : std::vector<MemberId>();
    std::erase_if(out, [&](MemberId id) {
        const protocol::Member* const member = node_.membership().find(id);
        return id == identity_.member() || member == nullptr || ledger_.lets_in(*member->record);
    });
    hosts.insert(out.begin(), out.end());
    // Services go before their host does. Otherwise they would count as lost.
    StateChanged changed;
    for (const MemberId host : hosts) {
        if (ledger_.is_evicted(host)) rotation_.forget(host);
        for (protocol::StateEntry& entry : entries_of(node_, now, host))
            changed.keys.push_back(std::move(entry.key));
    }
    std::ranges::reverse(changed.keys);  // Without its statuses, an instance would be starting.
    if (changes.is_general || is_ours) changed.keys.emplace_back(service::kAllEntriesKey);
    if (!changed.keys.empty()) outbox_.push(std::move(changed));
    for (const MemberId id : out) {
        // Now, because after a rotation it could not read this. An unmodified daemon falls silent.
        if (const Peer* const peer = sessions_.find(id);
            peer != nullptr && peer->is_confirmed && ledger_.is_evicted(id)) {
            native::DatagramHeader to;
            to.key = key_for(id, *peer);
            to.sender = id;
            to.boot = peer->boot;
            asked_at_ = peer->source;
            send_introduction(peer->endpoint, to, {}, ledger_.papers_of(id));
        }
        node_.expel(now, id);
    }
    // Users see the role as a part of the member.
    for (const MemberId id : changes.hosts) {
        const protocol::Member* const member = node_.membership().find(id);
        if (member != nullptr && member->is_present())
            outbox_.push(MemberChanged{{protocol::MemberChange::Kind::updated, *member}});
    }
    if (changes.is_general) next_review_ = now;
}

void Overlay::review_admission(Instant now) {
    next_review_ = now + kReviewInterval;
    const protocol::Membership& membership = node_.membership();
    std::set<MemberId> known = hosts_in_map(node_, now);
    for (const MemberId host : known) {
        if (host != identity_.member() && ledger_.is_evicted(host))
            erase_entries_of(node_, now, host);
    }
    // A member that is alone does not know which hosts still exist.
    if (membership.peer_count() == 0) return;
    for (const MemberId id : membership.ids()) known.insert(id);
    for (const MemberId host : known) want_papers(now, host, kNobody);
    ledger_.forget_passes([&](MemberId host) { return known.contains(host); });
    // Unless admission is enforced, a host can have joined without meeting its sponsor.
    const admission::Ticket* const ticket = introductions_.open_ticket(*membership.self_record());
    if (ticket == nullptr) return;
    for (const crypto::PublicKey& sponsor : ticket->sponsors) {
        for (const Endpoint& address : routes_of(crypto::member_id_of(sponsor)))
            say_hello(now, address, kNobody);
    }
}

}  // namespace grapevine::overlay
