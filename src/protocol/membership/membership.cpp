#include "protocol/membership/membership.hpp"

#include <algorithm>
#include <cassert>
#include <memory>
#include <ranges>
#include <tuple>

#include "base/limits.hpp"
#include "base/mutant.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "wire/limits.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::protocol {

using wire::Status;
using Kind = MemberChange::Kind;

namespace {

/// Whether `left` is the newer of two records of one member. Boot and signature only decide between
/// two processes with the same incarnation (a disk image started twice): the choice is arbitrary,
/// but the same on all members.
bool outranks(const wire::MemberRecord& left, const wire::MemberRecord& right) {
    return std::tie(left.incarnation, left.leaving, left.boot, left.signature) >
           std::tie(right.incarnation, right.leaving, right.boot, right.signature);
}

/// A sick accuser probes every member a few times in this many periods, even if its own local
/// health makes it nine times slower.
constexpr int kAccuserWindowPeriods = 120;
/// How long it then stays unreliable: four wrong suspicions in five minutes are acceptable.
constexpr Duration kAccuserSentence = std::chrono::minutes(5);

Duration accuser_window(const ProtocolConfig& config) {
    return config.probe_period * kAccuserWindowPeriods;
}

/// How many leaves a member is told of when it returns. Rumors then take them to its whole side.
constexpr std::size_t kMissedLeavesMax = 64;

/// The members that have left while one was away that we have held dead since `dead_since`; the
/// latest first. It was out of reach for up to a minute before that.
std::vector<MemberId> missed_leaves(const IndexedMembers<Member>& members, Instant dead_since) {
    std::vector<const Member*> left;
    for (const Member& each : members) {
        if (each.record->leaving && each.since + std::chrono::minutes(1) >= dead_since)
            left.push_back(&each);
    }
    std::ranges::stable_sort(left, std::greater(), &Member::since);
    std::vector<MemberId> ids;
    for (const Member* each : left | std::views::take(kMissedLeavesMax))
        ids.push_back(each->record->member);
    return ids;
}

}  // namespace

Membership::Membership(wire::SharedRecord self, ProtocolConfig config)
    : self_(self->member),
      config_(config),
      accusers_(accuser_window(config), std::max(kAccuserSentence, accuser_window(config))) {
    assert(self_ != kNobody);
    assert(!self->leaving);
    const Incarnation incarnation = self->incarnation;
    members_.push_back({std::move(self), Status::alive, incarnation, Instant{}});
}

void Membership::configure(const ProtocolConfig& config) {
    config_ = config;
    accusers_.configure(accuser_window(config), std::max(kAccuserSentence, accuser_window(config)));
}

// -- News from others ----------------------------------------------------------------------------

bool Membership::handle_record(Instant now, MemberId from, const wire::SharedRecord& record) {
    assert(record);
    if (record->member == self_) return hear_own_record(now, from, *record);
    if (const auto position = members_.find(record->member)) {
        return merge_record(now, from, *position, record);
    }
    const auto floor = floors_.find(record->member);
    if (floor != floors_.end() && record->incarnation <= floor->second.incarnation)
        return drop_input(counters_.dropped_old, false);
    return admit(now, record);
}

bool Membership::admit(Instant now, const wire::SharedRecord& record) {
    const bool has_room = members_.size() < kMembersMax || (!record->leaving && make_room(now));
    if (!has_room) return drop_input(counters_.dropped_full, false);
    const MemberId member = record->member;
    if (floors_.contains(member)) {
        unschedule(member);
        floors_.erase(member);
    }
    const Status status = record->leaving ? Status::left : Status::alive;
    members_.push_back({record, status, record->incarnation, now});
    const auto position = static_cast<Position>(members_.size() - 1);
    place(position);
    schedule(member);
    newcomers_.came(now, member);
    if (record->leaving) newcomers_.went(now, member);
    emit(record->leaving ? Kind::left : Kind::joined, *members_.find(member));
    spread(member);
    return true;
}

/// Forgets a dead or left member early. Otherwise an attacker could invent members, which are soon
/// found dead, and so block all new members until the certificates expire.
bool Membership::make_room(Instant now) {
    for (Position at = static_cast<Position>(members_.size()); at-- > peer_count_;) {
        if (forget(now, id_at(at))) return true;
    }
    return false;
}

bool Membership::merge_record(Instant now, MemberId from, Position position,
                              const wire::SharedRecord& record) {
    const MemberId member = record->member;
    const Claim held = claim_of(position);
    const Claim told{record->incarnation, record->leaving ? Status::left : Status::alive};
    const bool is_newer_record = outranks(*record, *members_[position].record);
    const bool is_restart = members_[position].record->boot != record->boot;
    if (told < held || (from == member && is_restart && !is_newer_record)) {
        // The sender does not know our newer state. A member that was declared dead receives this
        // here, and refutes. So does one that runs from an old copy of its disk, and has reached
        // the very incarnation of a former boot: we would go on writing to that boot.
        ++counters_.dropped_old;
        tell(from, member);
    }
    if (told <= held && !is_newer_record) return false;

    if (told > held && !is_restart && !record->leaving) {
        if (is_held_dead(now, member)) return drop_input(counters_.dropped_held, false);
        cleared(now, member);
    }
    if (from == member && held.status == Status::dead && told > held && !record->leaving) {
        // Anti-entropy covers only the living, so it would go on taking these for dead.
        for (const MemberId left : missed_leaves(members_, members_[position].since))
            tell(from, left);
    }
    if (is_newer_record) {
        if (is_restart) flaps_.forget(member);
        members_[position].record = record;
    }
    if (told > held) set_claim(now, position, told);
    position = *members_.find(member);
    Kind kind = Kind::updated;
    if (told > held && told.status != held.status) {
        if (told.status == Status::left) {
            kind = Kind::left;
        } else {
            kind = is_gone(held.status) ? Kind::returned : Kind::cleared;
        }
    }
    emit(kind, position);
    // The accusation remains, and we send that instead of the record. So this is no news.
    if (told < held) return false;
    spread(member);
    return true;
}

bool Membership::handle_accusation(Instant now, MemberId from, const wire::Accusation& accusation) {
    if (accusation.status != Status::suspect && accusation.status != Status::dead)
        return drop_input(counters_.dropped_forged, false);
    if (accusation.member == self_) return hear_own_accusation(now, from, accusation);
    const auto position = members_.find(accusation.member);
    if (!position) {
        // Without a record, we do not know the accused member, and have no address to ask.
        ++counters_.dropped_unknown;
        return false;
    }
    const std::uint64_t lead = kIncarnationLeadMax;
    if (accusation.incarnation.value() > members_[*position].record->incarnation.value() + lead)
        return drop_input(counters_.dropped_forged, false);
    const Votes votes = of_witnesses(accusation.member, accusation.votes);
    const Claim held = claim_of(*position);
    const Claim told{accusation.incarnation, accusation.status};
    const bool is_old = told < held && !GV_MUTANT(merge_older_death);
    if (is_old) {
        ++counters_.dropped_old;
        tell(from, accusation.member);
    }
    if (held.status == Status::dead && held.incarnation == told.incarnation) {
        return strengthen(now, *position, votes);
    }
    if (is_old) return false;
    if (votes.empty()) return drop_input(counters_.dropped_unproven, false);
    const bool is_suspect = held == Claim{told.incarnation, Status::suspect};
    if (!is_suspect && !is_credible(now, votes))
        return drop_input(counters_.dropped_unreliable, false);
    if (told.status == Status::suspect || !is_quorum(now, votes)) {
        return hear_suspicion(now, *position, told.incarnation, votes);
    }
    if (!is_gone(held.status) && are_from_away(now, votes)) {
        return doubt_death(now, accusation.member, told.incarnation, votes);
    }
    hear_death(now, *position, told.incarnation, votes);
    return true;
}

/// The voters may only have been cut off from `member`. A probe decides that now, so that a real
/// death does not wait for the end of the suspicion.
bool Membership::doubt_death(Instant now, MemberId member, Incarnation incarnation,
                             const Votes& votes) {
    const bool is_news = hear_suspicion(now, *members_.find(member), incarnation, votes);
    if (!suspicions_.at(member).awaits_verdict) suspicion_is_due(now, *members_.find(member));
    return is_news;
}

bool Membership::hear_suspicion(Instant now, Position position, Incarnation incarnation,
                                const Votes& votes) {
    if (is_held_dead(now, id_at(position))) return drop_input(counters_.dropped_held, false);
    if (claim_of(position) != Claim{incarnation, Status::suspect}) {
        begin_suspicion(now, position, incarnation, votes);
        return true;
    }
    bool is_news = false;
    for (const wire::Vote& vote : votes) is_news |= add_vote(position, vote);
    return is_news;
}

void Membership::hear_death(Instant now, Position position, Incarnation incarnation, Votes votes) {
    const MemberId member = id_at(position);
    const Kind kind = claim_of(position).status == Status::dead ? Kind::updated : Kind::died;
    if (kind == Kind::died) {
        ++counters_.deaths_heard;
        flaps_.died(now, member);
    }
    set_claim(now, position,
              {incarnation, GV_MUTANT(death_is_leaving) ? Status::left : Status::dead});
    if (votes.size() > kVotesMax) votes.resize(kVotesMax);
    evidence_[member] = std::move(votes);
    emit(kind, *members_.find(member));
    spread(member);
}

// -- News about ourselves ------------------------------------------------------------------------

bool Membership::hear_own_record(Instant now, MemberId from, const wire::MemberRecord& record) {
    const wire::MemberRecord& own = *self_record();
    if (is_leaving_) return false;
    if (record.incarnation == own.incarnation && record.boot == own.boot &&
        record.leaving == own.leaving) {
        return false;
    }
    if (record.incarnation < own.incarnation) {
        ++counters_.dropped_old;
        tell(from, self_);
        return false;
    }
    if (record.incarnation.value() == UINT32_MAX)
        return drop_input(counters_.dropped_forged, false);
    // Others have a newer record of us, from another process: this disk was restored from an image,
    // or started twice.
    ++counters_.refutations;
    raise_own(now, record.incarnation, own);
    tell(from, self_);
    return true;
}

bool Membership::hear_own_accusation(Instant now, MemberId from,
                                     const wire::Accusation& accusation) {
    if (is_leaving_ || GV_MUTANT(no_refutation)) return false;
    const Incarnation own = self_record()->incarnation;
    if (accusation.incarnation < own) {
        ++counters_.dropped_old;
        tell(from, self_);
        return false;
    }
    const std::uint32_t ahead = accusation.incarnation.value() - own.value();
    if (ahead > 0) outbox_.push(AskForOwn{from});
    if (accusation.incarnation.value() == UINT32_MAX || !incarnations_.take(now, ahead + 1.0))
        return drop_input(counters_.dropped_forged, false);
    ++counters_.refutations;
    raise_own(now, accusation.incarnation, *self_record());
    // An accusation from behind a partition does not show that we are slow.
    if (!are_from_away(now, accusation.votes)) outbox_.push(SelfRefuted{});
    // Each member that accepted the accusation has a timer; the accuser's began first.
    tell(from, self_);
    if (accusation.accuser != from) {
        const Member* accuser = find(accusation.accuser);
        if (accuser && is_peer(*accuser)) tell(accusation.accuser, self_);
    }
    return true;
}

void Membership::raise_own(Instant now, Incarnation above, wire::MemberRecord next) {
    const wire::MemberRecord& own = *self_record();
    next.member = own.member;
    next.public_key = own.public_key;
    next.boot = own.boot;
    next.leaving = false;
    next.incarnation = std::max(above, own.incarnation).next();
    if (GV_MUTANT(refute_with_equal)) next.incarnation = own.incarnation;
    next.signature = {};
    const Incarnation incarnation = next.incarnation;
    const Position position = *members_.find(self_);
    members_[position].record = std::make_shared<const wire::MemberRecord>(std::move(next));
    set_claim(now, position, {incarnation, Status::alive});
    // Write the incarnation to disk before we send it, so that no restart uses an old one.
    outbox_.push(Persist{incarnation});
    emit(Kind::updated, position);
    spread(self_);
}

void Membership::change_self(Instant now, wire::MemberRecord next) {
    if (is_leaving_) return;
    raise_own(now, self_record()->incarnation, std::move(next));
}

void Membership::raise_above(Instant now, Incarnation incarnation) {
    const bool has_room = std::max(incarnation, self_record()->incarnation).value() < UINT32_MAX;
    if (!is_leaving_ && has_room) raise_own(now, incarnation, *self_record());
}

void Membership::leave(Instant now, wire::Absence absence) {
    if (is_leaving_) return;
    is_leaving_ = true;
    // The same incarnation is enough: left has the highest rank of all statuses.
    wire::MemberRecord goodbye = *self_record();
    goodbye.leaving = true;
    wire::native::append_absence(goodbye.extensions, absence);
    goodbye.signature = {};
    const Position position = *members_.find(self_);
    const Incarnation incarnation = goodbye.incarnation;
    members_[position].record = std::make_shared<const wire::MemberRecord>(std::move(goodbye));
    set_claim(now, position, {incarnation, Status::left});
    emit(Kind::left, position);
    spread(self_);
}

// -- Packets from suspect and dead members -------------------------------------------------------

void Membership::heard_from(Instant now, MemberId from) {
    if (const auto floor = floors_.find(from); floor != floors_.end()) {
        if (now < floor->second.reminder) return;
        floor->second.reminder = now + config_.probe_period;
        return tell(from, from);
    }
    const Member* member = find(from);
    if (!member || from == self_) return;
    if (member->status != Status::suspect && member->status != Status::dead) return;
    const auto [reminder, is_first] = reminders_.try_emplace(from, now);
    if (!is_first && now < reminder->second) return;
    reminder->second = now + config_.probe_period;
    tell(from, from);
}

// -- Forgetting ----------------------------------------------------------------------------------

bool Membership::forget(Instant now, MemberId member) {
    const auto position = members_.find(member);
    if (!position || member == self_ || !is_gone(members_[*position].status)) return false;
    forget_at(now, *position);
    return true;
}

void Membership::dismiss(Instant now, MemberId member) {
    const auto position = members_.find(member);
    assert(position && member != self_);
    if (is_gone(members_[*position].status)) return;
    set_claim(now, *position, {members_[*position].incarnation, Status::left});
    emit(Kind::left, *members_.find(member));
}

void Membership::forget_at(Instant now, Position position) {
    const MemberId member = id_at(position);
    assert(member != self_ && position >= peer_count_);
    emit(Kind::forgotten, position);
    unschedule(member);
    const Incarnation incarnation = members_[position].incarnation;
    const wire::SharedRecord record = members_[position].record;
    members_.erase(position);
    reminders_.erase(member);
    auto evidence = evidence_.extract(member);
    flaps_.forget(member);
    newcomers_.forget(member);
    returns_.erase(member);
    add_floor(now, member, incarnation);
    const auto floor = floors_.find(member);
    if (config_.zone_label.empty() || floor == floors_.end()) return;
    if (evidence) floor->second.votes = std::move(evidence.mapped());
    if (record->leaving && record->incarnation == incarnation) floor->second.farewell = record;
}

void Membership::add_floor(Instant now, MemberId member, Incarnation incarnation) {
    if (GV_MUTANT(forget_the_floor)) return;
    if (floors_.size() >= kForgottenMax) {
        const auto oldest = std::ranges::find_if(
            timers_, [&](const auto& timer) { return floors_.contains(timer.second); });
        const MemberId displaced = oldest->second;
        unschedule(displaced);
        floors_.erase(displaced);
    }
    floors_[member] = {incarnation, now + config_.certificate_life, now};
    schedule(member);
}

std::optional<Incarnation> Membership::forgotten_at(MemberId member) const {
    const auto floor = floors_.find(member);
    if (floor == floors_.end()) return std::nullopt;
    return floor->second.incarnation;
}

wire::RumorItem Membership::end_of_forgotten(MemberId member) const {
    const Floor& floor = floors_.at(member);
    if (floor.farewell) return floor.farewell;
    // Our vote must not displace the only one from the member's zone.
    Votes votes = floor.votes.size() < kVotesMax ? with_own(floor.votes) : floor.votes;
    return wire::Accusation{member, floor.incarnation, Status::dead, self_, std::move(votes)};
}

// -- Timers --------------------------------------------------------------------------------------

void Membership::advance(Instant now) {
    newcomers_.sweep(now);
    while (!timers_.empty() && timers_.begin()->first <= now) {
        const MemberId member = timers_.begin()->second;
        const auto position = members_.find(member);
        if (!position) {
            unschedule(member);
            floors_.erase(member);
        } else if (members_[*position].status == Status::suspect) {
            suspicion_is_due(now, *position);
        } else {
            forget_at(now, *position);
        }
    }
}

void Membership::emit(Kind kind, Position position) {
    MemberChange change{kind, members_[position]};
    if (const auto evidence = evidence_.find(id_at(position));
        kind == Kind::died && evidence != evidence_.end()) {
        change.is_refused = std::ranges::any_of(evidence->second, &wire::Vote::is_refused);
    }
    outbox_.push(Change{std::move(change)});
}

void Membership::tell(MemberId to, MemberId member) {
    if (to != kNobody && to != self_) outbox_.push(Tell{to, member});
}

}  // namespace grapevine::protocol
