#include "admission/introductions.hpp"

#include <algorithm>

#include "admission/limits.hpp"
#include "base/overloaded.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::admission {

Messages Introductions::mode_and_papers(MemberId host) const {
    Messages messages = ledger_.papers_of(host);
    if (const Ruling* const mode = ledger_.find(Ruling::Kind::mode)) messages.emplace_back(*mode);
    return messages;
}

const Ticket* Introductions::open_ticket(const wire::MemberRecord& own) const {
    if (!ticket_ || ledger_.is_evicted(own.member)) return nullptr;
    // A host that is shut out may lack rulings without which its pass is not void yet.
    const auto held = ledger_.passes().find(own.member);
    const bool is_replaced = refusal_ && held != ledger_.passes().end() &&
                             held->second.pass.claim.ticket != ticket_->ticket;
    return is_replaced || !ledger_.verdict(own) ? &ticket_->ticket : nullptr;
}

bool Introductions::may_begin_with(MemberId host) const {
    if (!ticket_ || !ledger_.is_enforced() ||
        ledger_.find(Ruling::Kind::member, ledger_.setup().self) != nullptr)
        return true;
    const auto own = ledger_.passes().find(ledger_.setup().self);
    return own != ledger_.passes().end() &&
           (host == own->second.sponsor || ledger_.eviction_count() >= own->second.pass.evictions);
}

Messages Introductions::request(const wire::MemberRecord& own) const {
    Messages messages = mode_and_papers(own.member);
    const bool is_claiming = open_ticket(own) != nullptr;
    if (is_claiming)
        messages.emplace_back(
            make_claim(*ticket_, ledger_.setup().overlay, own.public_key, own.name));
    if (!is_claiming || ledger_.verdict(own.member))
        messages.emplace_back(OwnRecord{wire::native::encode_record(own)});
    return messages;
}

Introductions::Heard Introductions::hear(MemberId from, const Messages& messages,
                                         wire::native::RecordIntern& records) {
    Heard heard;
    const Overloaded take{
        [&](const Ruling& ruling) { ledger_.take(ruling); },
        [&](const Pass& pass) {
            // Several sponsors may answer. All members must know us by the same pass.
            const auto held = ledger_.passes().find(ledger_.setup().self);
            const bool is_second = held != ledger_.passes().end() &&
                                   held->second.pass.claim == pass.claim &&
                                   ledger_.verdict(held->first);
            if (!is_second) ledger_.take(pass);
        },
        [&](const Claim& claim) {
            if (crypto::member_id_of(claim.key) == from) heard.claim = claim;
        },
        [&](const OwnRecord& own) {
            const auto record = records.intern(own.encoded);
            if (record && (*record)->member == from) heard.record = *record;
        },
        [&](const Refused& refused) {
            // The answer of a sponsor explains more than those of the other seeds.
            if (refusal_ <= Reason::no_sponsor || refused.reason > Reason::no_sponsor)
                refusal_ = refused.reason;
        },
        [](const auto& /*between members only*/) {},
    };
    for (const Message& message : messages) std::visit(take, message);
    return heard;
}

Messages Introductions::answer(Instant now, const wire::MemberRecord& theirs,
                               const wire::MemberRecord& own) {
    if (!ledger_.lets_in(theirs))
        return turn_away(
            {theirs.public_key, theirs.name, ledger_.verdict(theirs).error(), now, true});
    knocking_.erase(theirs.member);
    Messages messages = mode_and_papers(own.member);
    messages.emplace_back(OwnRecord{wire::native::encode_record(own)});
    return messages;
}

Messages Introductions::answer(Instant now, const Claim& claim, const Sponsor::Situation& situation,
                               storage::Batch& batch) {
    const MemberId host = crypto::member_id_of(claim.key);
    const auto granted = ledger_.verdict(host);
    if (granted && granted->name == claim.name) return mode_and_papers(host);
    if (granted) return turn_away({claim.key, claim.name, Reason::renamed, now});
    const auto pass = sponsor_.countersign(claim, situation, batch);
    if (!pass) {
        const auto held = knocking_.find(host);
        const bool is_invited = (held != knocking_.end() && held->second.ticket == claim.ticket) ||
                                (ledger_.is_operator(claim.ticket.author) &&
                                 is_genuine(ledger_.setup().overlay, claim));
        return turn_away({claim.key, claim.name, pass.error(), now, false,
                          is_invited ? std::optional(claim.ticket) : std::nullopt});
    }
    Messages messages = mode_and_papers(host);
    messages.emplace_back(*pass);
    // Now, because the host can keep its pass and show it only much later.
    ledger_.take(*pass);
    return messages;
}

Messages Introductions::notice_for(MemberId host) const {
    Messages messages = mode_and_papers(host);
    if (const auto granted = ledger_.verdict(host); !granted)
        messages.emplace_back(Refused{granted.error()});
    return messages;
}

Messages Introductions::turn_away(Knocking host) {
    const MemberId id = crypto::member_id_of(host.key);
    Messages messages = mode_and_papers(id);
    // Anybody can forge a refusal, so a host that has company believes only these.
    for (const Ruling* const ruling : ledger_.rulings_against(id)) messages.emplace_back(*ruling);
    messages.emplace_back(Refused{host.reason});
    if (const auto held = ledger_.passes().find(id); held != ledger_.passes().end() && !host.ticket)
        host.ticket = held->second.pass.claim.ticket;
    remember(std::move(host));
    return messages;
}

void Introductions::note_refused(Instant now, const wire::MemberRecord& record) {
    remember({record.public_key, record.name, ledger_.verdict(record).error(), now, true});
}

void Introductions::note_unfit(Instant now, MemberId sender, const wire::Packet& packet) {
    for (const wire::Section& section : packet) {
        const auto* const push = std::get_if<wire::RumorPush>(&section);
        if (push == nullptr) continue;
        for (const wire::RumorItem& item : push->items) {
            const auto* const record = std::get_if<wire::SharedRecord>(&item);
            if (record != nullptr && (*record)->member == sender &&
                !wire::native::operators_mark_of(**record))
                remember({(*record)->public_key, (*record)->name, Reason::unfit, now, true});
        }
    }
}

void Introductions::remember(Knocking host) {
    const MemberId id = crypto::member_id_of(host.key);
    // A renamed host sends both its record and a claim, and only the record proves its new name.
    const auto held = knocking_.find(id);
    if (held != knocking_.end() && held->second.is_signed && held->second.name == host.name)
        host.is_signed = true;
    if (held != knocking_.end() && host.at - held->second.at < kKnockPauseMax) {
        host.first_at = held->second.first_at;
        if (!host.ticket) host.ticket = held->second.ticket;
    }
    knocking_[id] = std::move(host);
    if (knocking_.size() > kKnockingHostsMax)
        knocking_.erase(std::ranges::min_element(knocking_, {},
                                                 [](const auto& each) { return each.second.at; }));
}

}  // namespace grapevine::admission
