#include "overlay/admission/gates.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "admission/limits.hpp"
#include "base/mutant.hpp"
#include "overlay/admission/entries.hpp"
#include "overlay/peers/sessions.hpp"
#include "protocol/find.hpp"

namespace grapevine::overlay {
namespace {

using wire::native::SectionType;

/// Members that get a new entry of the register at once, so that it outlives our disk.
constexpr std::size_t kEntryCopies = 3;

}  // namespace

Gates::Gates(const Settings& settings, const crypto::Identity& identity, protocol::Node& node,
             Random& random, const std::vector<storage::Entry>& stored, std::uint64_t seed)
    : settings_(settings),
      node_(node),
      random_(random),
      ledger_({.overlay = settings.name,
               .operators = settings.operators,
               .self = identity.member(),
               .is_required = settings.is_admission_required || settings.ticket,
               .mode_epoch_min = settings.ticket ? settings.ticket->ticket.mode_epoch : 0},
              stored),
      register_(ledger_, stored),
      exchange_(ledger_,
                [this](std::size_t count) { return node_.membership().pick(random_, count); }),
      introductions_(ledger_, identity, settings.ticket, stored),
      strangers_(seed, kIntroductionCost),
      home_(admission::bucket_of(settings.name), stored) {}

std::int64_t Gates::time_ms(Instant now) const {
    return static_cast<std::int64_t>(node_.moment(now).unix_ms);
}

void Gates::check_invariants() const {
    ledger_.check_invariants();
    register_.check_invariants();
}

// -- Hosts that are no members yet --

Gates::Hearing Gates::hear(Instant now, const Introduction& introduction,
                           const wire::MemberRecord& own, wire::native::RecordIntern& records) {
    const auto standing = [&] {
        return std::tuple(ledger_.is_in_use(), ledger_.is_enforced(),
                          introductions_.open_ticket(own));
    };
    const auto before = standing();
    const auto heard = introductions_.hear(introduction.sender, introduction.messages, records);
    // Otherwise one member that lags behind would make the next partition look like a refusal.
    if (!own_refusal()) introductions_.accepted();
    Hearing hearing{.has_news_for_us = standing() != before};
    hearing.is_let_in =
        heard.record && heard.record->boot == introduction.boot && ledger_.lets_in(*heard.record) &&
        (!introduction.is_first_start || introductions_.may_begin_with(introduction.sender));
    if (hearing.is_let_in)
        introduced_.put(life_of(introduction.sender, introduction.boot), heard.record);
    if (!introduction.is_request) return hearing;
    // A copy of a member under another name is refused, so it would never meet the original. The
    // original greets it when it gets this record (twins/twins.hpp).
    const protocol::Member* const held = node_.membership().find(introduction.sender);
    if (heard.record && held != nullptr && held->is_present() && !ledger_.lets_in(*heard.record) &&
        held->record->boot != heard.record->boot && held->record->name != heard.record->name) {
        const wire::RumorPush push{.number = wire::kToldOnRequest, .items = {heard.record}};
        outbox_.push(Send{introduction.sender, wire::native::encode({push})});
        return hearing;
    }
    if (heard.record) hearing.answer = introductions_.answer(now, *heard.record, own);
    if (heard.claim) hearing.sponsoring = sponsor(now, *heard.claim);
    return hearing;
}

admission::Messages Gates::sponsor(Instant now, const admission::Claim& claim) {
    const MemberId host = crypto::member_id_of(claim.key);
    admission::Sponsor::Situation situation;
    situation.overlay_ms = time_ms(now);
    situation.host_ms = situation.overlay_ms - node_.clock().clocks().correction_ms();
    node_.membership().for_each([&](const protocol::Member& member) {
        situation.is_name_taken |= member.is_present() && member.record->name == claim.name &&
                                   member.record->member != host;
    });
    storage::Batch batch;
    admission::Messages answer = introductions_.answer(now, claim, situation, batch);
    if (batch.writes.empty()) return answer;
    const bool is_admitted = std::holds_alternative<admission::Pass>(answer.back());
    if (is_admitted) {
        register_.enrol(host, situation.overlay_ms);
        spread_entry(host);
    }
    // The entry is written first, so that the flush of the use covers it.
    follow(now);
    outbox_.push(std::move(batch));
    if (is_admitted) outbox_.push(Sponsored{claim.name, host, claim.ticket.role, claim.ticket.key});
    return answer;
}

const wire::MemberRecord* Gates::introduced(MemberId member, Boot boot) {
    const wire::SharedRecord* const record = introduced_.find(life_of(member, boot));
    const bool is_valid =
        record != nullptr && (*record)->member == member && ledger_.lets_in(**record);
    return is_valid ? record->get() : nullptr;
}

// -- Members --

bool Gates::receive(Instant now, MemberId from, const wire::native::Decoded& decoded) {
    if (!decoded.admission.empty()) {
        const auto messages = admission::decode_messages(decoded.admission);
        if (!messages) return false;
        exchange_.receive(now, from, *messages);
        roll_call_.hear(from, *messages);
    }
    if (decoded.host_register.empty()) return true;
    const auto messages = admission::decode_messages(decoded.host_register);
    if (messages)
        send(from, SectionType::host_register, register_.receive(now, time_ms(now), *messages));
    return messages.has_value();
}

void Gates::send(MemberId to, SectionType type, const admission::Messages& messages) {
    for (Bytes& section : encode_sections(type, messages))
        outbox_.push(Send{to, std::move(section)});
}

void Gates::spread_entry(MemberId slot) {
    for (const MemberId to : node_.membership().pick(random_, kEntryCopies))
        send(to, SectionType::host_register, register_.entry_of(slot));
}

Bytes Gates::fingerprints() const {
    const auto section = [](SectionType type, std::uint64_t sum) {
        return admission::encode_sections(type, {admission::Fingerprint{sum}}).front();
    };
    Bytes both = section(SectionType::admission, ledger_.fingerprint());
    Writer(both).bytes(section(SectionType::host_register, register_.fingerprint()));
    return both;
}

bool Gates::lets_record_in(Instant now, MemberId from, const wire::SharedRecord& record,
                           bool is_repair) {
    if (!ledger_.is_in_use() || record->member == ledger_.setup().self) return true;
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

void Gates::want_papers(Instant now, MemberId host, MemberId from) {
    if (ledger_.mode() != admission::Mode::off && host != kNobody &&
        ledger_.role_of(host) == nullptr)
        exchange_.want(now, host, from, {});
}

void Gates::want_papers_of_entries(Instant now, const std::vector<std::string>& keys) {
    if (ledger_.mode() == admission::Mode::off) return;
    for (const MemberId host : hosts_of_keys(keys)) want_papers(now, host, kNobody);
}

void Gates::review(Instant now) {
    if (!ledger_.is_in_use()) return;
    next_review_ = now + kReviewInterval;
    const protocol::Membership& membership = node_.membership();
    const MemberId self = ledger_.setup().self;
    register_.forget_expired(time_ms(now));
    std::set<MemberId> known = hosts_in_map(node_, now);
    for (const MemberId host : known) {
        // The catalogue would remove the entries of a host that is gone, but it does not see these.
        const bool is_dropped = ledger_.is_enforced() && !ledger_.lets_in(host) &&
                                register_.enrolment_of(host).is_dispensable;
        if (host != self && (is_dropped || ledger_.is_evicted(host)))
            erase_entries_of(node_, now, host);
    }
    for (const MemberId id : membership.ids()) known.insert(id);
    for (const MemberId host : known)
        register_.set_dispensable(
            host,
            is_dispensable(node_, now, host).value_or(register_.enrolment_of(host).is_dispensable));
    // A member that is alone does not know which hosts still exist.
    if (membership.peer_count() == 0) return;
    for (const MemberId host : known) want_papers(now, host, kNobody);
    ledger_.forget_passes([&](MemberId host) { return known.contains(host); });
    // Unless admission is enforced, a host can have joined without meeting its sponsor.
    const admission::Ticket* const ticket = introductions_.open_ticket(*membership.self_record());
    if (ticket == nullptr) return;
    for (const crypto::PublicKey& key : ticket->sponsors)
        outbox_.push(Greet{crypto::member_id_of(key)});
}

// -- Operators --

Outcome<void> Gates::take_rulings(Instant now, const std::vector<admission::Ruling>& rulings) {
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
        const MemberId host = crypto::member_id_of(ruling.key);
        const bool was_admitted = ledger_.verdict(host).has_value();
        outcome = check(ruling, ledger_.take(ruling));
        if (!outcome) break;
        if (ruling.kind == admission::Ruling::Kind::evicted) roll_call_.add(now, host);
        if (ruling.kind == admission::Ruling::Kind::member && !was_admitted)
            register_.enrol(host, time_ms(now));
    }
    return outcome;
}

Outcome<void> Gates::take_invitation(Instant now, const admission::Ticket& ticket) {
    using Taken = admission::Ledger::Taken;
    GV_TRY_VOID(check_may_change());
    const Taken taken = register_.take(ticket, time_ms(now));
    if (taken == Taken::full) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} invitations have not expired yet", kInvitationsMax),
                      "withdraw some, or let several hosts share one: grapevine invite --uses N");
    }
    if (taken == Taken::stranger || taken == Taken::forged) {
        return refuse(Refusal::Code::forbidden, "no operator of the overlay has signed this ticket",
                      "sign with the key of one that 'operators' names", "ticket");
    }
    spread_entry(crypto::member_id_of(ticket.key));
    return {};
}

/// A rotation skips members that have left, and hosts that only the map knows. With the old key,
/// they could meet only the evicted host.
Outcome<void> Gates::check_all_know_evictions(Instant now,
                                              const std::vector<MemberId>& without) const {
    std::int64_t evicted_ms = 0;
    for (const auto& [subject, held] : ledger_.rulings())
        evicted_ms = std::max(evicted_ms, held.ruling.at_ms);
    if (evicted_ms == 0) return {};
    const std::int64_t age_ms = time_ms(now) - evicted_ms;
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

// -- This host --

std::optional<admission::Reason> Gates::own_refusal() const {
    const protocol::Membership& membership = node_.membership();
    const wire::MemberRecord& own = *membership.self_record();
    const auto told = introductions_.refusal();
    if (!ledger_.lets_in(own)) {
        const admission::Reason reason = ledger_.verdict(own).error();
        if (reason != admission::Reason::unknown) return reason;
        return told.value_or(settings_.ticket ? admission::Reason::no_sponsor : reason);
    }
    if (!told || membership.peer_count() == 0) return told;
    // Hosts that are refused together still reach each other.
    const bool is_proven = told == admission::Reason::voided &&
                           !ledger_.rulings_against(own.member).empty() &&
                           ledger_.find(admission::Ruling::Kind::member, own.member) == nullptr;
    return is_proven ? told : std::nullopt;
}

void Gates::follow_own_standing(Instant now) {
    std::optional<admission::Reason> reason = own_refusal();
    if (is_joining_ && reason <= admission::Reason::no_sponsor) reason.reset();
    if (std::exchange(shut_out_, reason) != reason)
        outbox_.push(protocol::Node::StateChanged{{std::string(service::kAllEntriesKey)}});
    if (settings_.addresses.empty()) return;
    if (auto write = home_.follow(now, settings_.addresses.front()))
        outbox_.push(storage::Batch{{*std::move(write)}});
}

Outcome<void> Gates::check_may_change() const {
    if (!shut_out_) return {};
    const admission::Explanation why = explain(*shut_out_);
    if (shut_out_ == admission::Reason::evicted)
        return refuse(Refusal::Code::forbidden, "this host was evicted from the overlay", why.cure);
    // Libraries repeat such a request, and it succeeds once the host is admitted.
    return refuse(
        Refusal::Code::unavailable,
        fmt::format("this host is not admitted, so a change would reach nobody: {}", why.text),
        why.cure);
}

Outcome<void> Gates::check_may_change(std::string_view key) const {
    GV_TRY_VOID(check_may_change());
    const control::Role* const role =
        ledger_.is_enforced() ? ledger_.role_of(ledger_.setup().self) : nullptr;
    return role != nullptr ? role->check_key(key) : Outcome<void>();
}

bool Gates::is_original() const {
    return ledger_.is_enforced() && !settings_.addresses.empty() &&
           home_.is_at(settings_.addresses.front()) && !GV_MUTANT(copy_keeps_identity);
}

// -- What follows from an input --

void Gates::advance(Instant now) {
    if (now >= next_review_) review(now);
    exchange_.advance(now);
    if (now < roll_call_.deadline()) return;
    const protocol::Membership& membership = node_.membership();
    const admission::Messages question = roll_call_.question();
    for (const MemberId to :
         roll_call_.advance(now, membership.pick(random_, membership.peer_count())))
        send(to, SectionType::admission, question);
}

Instant Gates::deadline() const {
    const bool awaits_verdict = is_joining_ && started_at_ != kNever && ledger_.is_in_use();
    return std::min({exchange_.deadline(), roll_call_.deadline(),
                     awaits_verdict ? started_at_ + kJoinTime : kNever});
}

bool Gates::has_work() const {
    return ledger_.has_changes() || register_.has_writes() || exchange_.has_actions() ||
           !outbox_.is_empty();
}

void Gates::follow(Instant now) {
    started_at_ = std::min(started_at_, now);
    is_joining_ = now - started_at_ < kJoinTime;
    if (ledger_.has_changes()) {
        admission::Ledger::Changes changes = ledger_.take_changes();
        outbox_.push(std::move(changes.batch));
        register_.follow(changes);
        obey(now, changes);
        exchange_.follow(changes, node_.membership().neighbours(changes.rulings.empty() ? 0 : 2));
        if (!changes.rulings.empty())
            outbox_.push(Ruled{std::move(changes.rulings), changes.is_general});
    }
    if (register_.has_writes()) outbox_.push(register_.take_writes());
    if (ledger_.is_in_use()) follow_own_standing(now);
    if (!exchange_.has_actions()) return;
    for (const auto& [record, is_repair] : exchange_.take_released())
        node_.hear_record(now, record, is_repair);
    for (const auto& [to, messages] : exchange_.take_sends())
        send(to, SectionType::admission, messages);
}

void Gates::obey(Instant now, const admission::Ledger::Changes& changes) {
    const MemberId self = ledger_.setup().self;
    std::set<MemberId> hosts = changes.hosts;
    const bool is_ours = hosts.erase(self) > 0;
    // A member that is admitted under a new name stays until its new record arrives.
    std::vector<MemberId> out =
        changes.is_general ? node_.membership().ids() : std::vector<MemberId>();
    std::erase_if(out, [&](MemberId id) {
        const protocol::Member* const member = node_.membership().find(id);
        return id == self || member == nullptr || ledger_.lets_in(*member->record);
    });
    hosts.insert(out.begin(), out.end());
    // Services go before their host does. Otherwise they would count as lost.
    protocol::Node::StateChanged changed;
    for (const MemberId host : hosts) {
        if (ledger_.is_evicted(host)) outbox_.push(Evicted{host});
        for (protocol::StateEntry& entry : entries_of(node_, now, host))
            changed.keys.push_back(std::move(entry.key));
    }
    std::ranges::reverse(changed.keys);  // Without its statuses, an instance would be starting.
    if (changes.is_general || is_ours) changed.keys.emplace_back(service::kAllEntriesKey);
    if (!changed.keys.empty()) outbox_.push(std::move(changed));
    for (const MemberId id : out) node_.expel(now, id);
    // Users see the role as a part of the member.
    for (const MemberId id : changes.hosts) {
        const protocol::Member* const member = node_.membership().find(id);
        if (member != nullptr && member->is_present())
            outbox_.push(protocol::Node::Changed{{protocol::MemberChange::Kind::updated, *member}});
    }
    if (changes.is_general) next_review_ = std::min(next_review_, now + kReviewDelay);
}

}  // namespace grapevine::overlay
