#include "admission/register.hpp"

#include <algorithm>
#include <cassert>
#include <fmt/core.h>
#include <iterator>

#include "admission/document_fields.hpp"
#include "base/checksum.hpp"
#include "base/mutant.hpp"
#include "base/overloaded.hpp"
#include "storage/checked.hpp"

namespace grapevine::admission {
namespace {

constexpr std::string_view kEnrolmentRow = "enrolment/";
constexpr std::string_view kTicketRow = "ticket/";

std::string row_of(std::string_view kind, MemberId slot) {
    return fmt::format("{}{:016x}", kind, slot.value());
}

}  // namespace

Register::Register(Ledger& ledger, const std::vector<storage::Entry>& stored) : ledger_(ledger) {
    for (const storage::Entry& entry : stored) {
        const auto value = [&] { return storage::checked_value(entry).value_or(ByteView()); };
        if (entry.key.starts_with(kEnrolmentRow)) {
            if (const auto enrolment = decode_fields<Enrolment>(value(), "enrolment"))
                enrolments_[enrolment->host] = *enrolment;
        } else if (entry.key.starts_with(kTicketRow)) {
            if (const auto ticket = decode_fields<Ticket>(value(), "ticket"))
                tickets_[crypto::member_id_of(ticket->key)] = *ticket;
        }
    }
    refresh_all();
}

// -- Changes --

Messages Register::receive(Instant now, std::int64_t now_ms, const Messages& messages) {
    const auto note = [&](Ledger::Taken taken) {
        if (taken == Ledger::Taken::stranger || taken == Ledger::Taken::full)
            comparison_.slow_down(now);
    };
    const Overloaded handle{
        [&](const Pass& pass) { note(ledger_.take(pass)); },
        [&](const Ticket& ticket) { note(take(ticket, now_ms)); },
        [&](const Enrolment& enrolment) { take(enrolment); },
        [](const auto& /*of comparisons, or of other sections*/) {},
    };
    Messages answer;
    for (const Message& message : messages) {
        std::visit(handle, message);
        for (const std::uint64_t slot : comparison_.take(now, message, answer))
            std::ranges::move(entry_of(MemberId(slot)), std::back_inserter(answer));
    }
    return answer;
}

Ledger::Taken Register::take(const Ticket& ticket, std::int64_t now_ms) {
    const MemberId slot = crypto::member_id_of(ticket.key);
    if (tickets_.contains(slot) || ticket.expires_ms <= now_ms || ledger_.is_withdrawn(ticket))
        return Ledger::Taken::known;
    if (!ledger_.is_operator(ticket.author)) return Ledger::Taken::stranger;
    if (tickets_.size() >= kInvitationsMax) return Ledger::Taken::full;
    if (!is_genuine(ledger_.setup().overlay, ticket)) return Ledger::Taken::forged;
    tickets_[slot] = ticket;
    batch_.durability = storage::Durability::flush;
    batch_.writes.push_back(storage::checked_write(
        bucket_of(ledger_.setup().overlay), row_of(kTicketRow, slot), encode_fields(ticket)));
    refresh(slot);
    return Ledger::Taken::news;
}

void Register::take(Enrolment offered) {
    // What we have seen of the host ourselves may be newer than what the sender has.
    if (const auto held = enrolments_.find(offered.host); held != enrolments_.end()) {
        offered.is_dispensable = held->second.is_dispensable;
        const std::int64_t own_ms = held->second.since_ms;
        if (offered.since_ms == 0 || (own_ms != 0 && own_ms < offered.since_ms))
            offered.since_ms = own_ms;
    }
    store(offered);
}

void Register::enrol(MemberId host, std::int64_t since_ms) {
    take(Enrolment{host, std::max<std::int64_t>(since_ms, 0)});
}

void Register::set_dispensable(MemberId host, bool is_dispensable) {
    store({host, enrolment_of(host).since_ms, is_dispensable});
}

void Register::store(const Enrolment& enrolment) {
    if (enrolment == enrolment_of(enrolment.host) || !ledger_.verdict(enrolment.host)) return;
    enrolments_[enrolment.host] = enrolment;
    batch_.writes.push_back(storage::checked_write(bucket_of(ledger_.setup().overlay),
                                                   row_of(kEnrolmentRow, enrolment.host),
                                                   encode_fields(enrolment)));
    refresh(enrolment.host);
}

void Register::follow(const Ledger::Changes& changes) {
    for (const MemberId host : changes.hosts) {
        refresh(host);
        if (ledger_.verdict(host) || ledger_.passes().contains(host) ||
            enrolments_.erase(host) == 0)
            continue;
        batch_.writes.push_back(
            {bucket_of(ledger_.setup().overlay), row_of(kEnrolmentRow, host), std::nullopt});
    }
    if (changes.is_general) refresh_all();
}

void Register::forget_expired(std::int64_t now_ms) {
    for (auto next = tickets_.begin(); next != tickets_.end();) {
        const auto each = next++;
        if (each->second.expires_ms > now_ms && !ledger_.is_withdrawn(each->second)) continue;
        const MemberId slot = each->first;
        tickets_.erase(each);
        batch_.writes.push_back(
            {bucket_of(ledger_.setup().overlay), row_of(kTicketRow, slot), std::nullopt});
        refresh(slot);
    }
}

// -- What members compare --

const Pass* Register::shared_pass(MemberId host) const {
    const Pass* const pass = GV_MUTANT(forget_passes) ? nullptr : ledger_.valid_pass(host);
    return pass != nullptr && ledger_.is_operator(pass->claim.ticket.author) ? pass : nullptr;
}

const Ticket* Register::shared_ticket(MemberId slot) const {
    const auto held = tickets_.find(slot);
    const bool is_shared = held != tickets_.end() && ledger_.is_operator(held->second.author) &&
                           !ledger_.is_withdrawn(held->second);
    return is_shared ? &held->second : nullptr;
}

std::uint64_t Register::mark_of(MemberId slot) const {
    std::uint64_t mark = 0;
    const Pass* const pass = shared_pass(slot);
    if (pass != nullptr) mark += mix64(fnv1a(pass->signature));
    if (const Ticket* const ticket = shared_ticket(slot)) mark += mix64(fnv1a(ticket->signature));
    const bool is_shared =
        pass != nullptr ||
        (ledger_.find(Ruling::Kind::member, slot) != nullptr && !ledger_.is_evicted(slot));
    if (const std::int64_t since_ms = enrolment_of(slot).since_ms; is_shared && since_ms != 0)
        mark += mix64(slot.value() ^ static_cast<std::uint64_t>(since_ms));
    return mark;
}

void Register::refresh(MemberId slot) {
    marks_.set(slot.value(), mark_of(slot));
}

void Register::refresh_all() {
    for (const auto& [slot, held] : ledger_.passes()) refresh(slot);
    for (const auto& [slot, enrolment] : enrolments_) refresh(slot);
    for (const auto& [slot, ticket] : tickets_) refresh(slot);
}

void Register::check_invariants() const {
    for ([[maybe_unused]] const auto& [slot, mark] : marks_.all())
        assert(mark == mark_of(MemberId(slot)));
    for ([[maybe_unused]] const auto& [slot, held] : ledger_.passes())
        assert(marks_.at(slot.value()) == mark_of(slot));
    assert(tickets_.size() <= kInvitationsMax);
}

// -- Reading --

Enrolment Register::enrolment_of(MemberId host) const {
    const auto held = enrolments_.find(host);
    return held != enrolments_.end() ? held->second : Enrolment{host};
}

Messages Register::entry_of(MemberId slot) const {
    Messages messages;
    if (const Ticket* const ticket = shared_ticket(slot)) messages.emplace_back(*ticket);
    if (const Pass* const pass = shared_pass(slot)) messages.emplace_back(*pass);
    if (enrolments_.contains(slot)) messages.emplace_back(enrolments_.at(slot));
    return messages;
}

std::vector<Register::Invitation> Register::invitations() const {
    std::map<MemberId, Invitation> known;
    for (const auto& [slot, ticket] : tickets_) known[slot].ticket = &ticket;
    for (const auto& [host, held] : ledger_.passes()) {
        if (ledger_.valid_pass(host) == nullptr) continue;
        known[held.ticket].ticket = &held.pass.claim.ticket;
        known[held.ticket].hosts.push_back(host);
    }
    const auto is_evicted = [&](const PublicKey& key) {
        return ledger_.is_evicted(crypto::member_id_of(key));
    };
    std::vector<Invitation> found;
    for (auto& [slot, each] : known) {
        const Ticket& ticket = *each.ticket;
        if (ledger_.is_withdrawn(ticket)) continue;
        if (ledger_.is_operator(ticket.author) && !std::ranges::all_of(ticket.sponsors, is_evicted))
            each.uses_left = ticket.uses - std::min<std::uint64_t>(ticket.uses, each.hosts.size());
        found.push_back(std::move(each));
    }
    return found;
}

}  // namespace grapevine::admission
