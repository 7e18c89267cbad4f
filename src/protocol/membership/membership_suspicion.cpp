// How suspicions begin, are confirmed and end, from the first vote to the last-chance probe, and
// what counts as evidence. The other rules of the view are in membership.cpp.

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/membership.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

using wire::Status;
using Kind = MemberChange::Kind;

// -- Votes ---------------------------------------------------------------------------------------

/// The votes of present and former members. Votes of unknown members do not count: otherwise a liar
/// could invent enough voters.
Membership::Votes Membership::of_witnesses(MemberId accused, const Votes& votes) const {
    Votes witnesses = votes;
    std::erase_if(witnesses, [&](const wire::Vote& vote) {
        return vote.voter == accused || find(vote.voter) == nullptr;
    });
    return witnesses;
}

/// Whether at least one voter is reliable. If the group is so small that one vote is a quorum, all
/// votes are credible.
bool Membership::is_credible(Instant now, const Votes& votes) const {
    if (members_.size() <= kQuorumExemptMembers) return true;
    return std::ranges::any_of(
        votes, [&](const wire::Vote& vote) { return !is_unreliable(now, vote.voter); });
}

bool Membership::is_unreliable(Instant now, MemberId accuser) const {
    return accusers_.is_unreliable(now, accuser, alive_count());
}

Membership::Votes Membership::votes_against(MemberId member) const {
    const auto suspicion = suspicions_.find(member);
    return suspicion == suspicions_.end() ? Votes() : suspicion->second.votes;
}

bool Membership::is_held_dead(Instant now, MemberId member) const {
    const Member* held = find(member);
    return held != nullptr && held->status == Status::dead &&
           flaps_.is_held(now, member, alive_count());
}

bool Membership::was_away(Instant now, MemberId voter) const {
    // By then, the members that it accused have received the accusations and refuted them.
    constexpr Duration kSteady = std::chrono::seconds(10);
    const Member* held = find(voter);
    if (held != nullptr && held->status == Status::dead) return true;
    const auto returned = returns_.find(voter);
    return returned != returns_.end() && now - returned->second < kSteady;
}

bool Membership::are_from_away(Instant now, const Votes& votes) const {
    const auto is_from_away = [&](const wire::Vote& vote) { return was_away(now, vote.voter); };
    return !votes.empty() && std::ranges::all_of(votes, is_from_away);
}

bool Membership::has_full_vote(Instant now, MemberId voter) const {
    return !newcomers_.contains(now, voter) ||
           alive_count() <= kQuorumExemptMembers + newcomers_.count(now);
}

bool Membership::is_quorum(Instant now, const Votes& votes) const {
    if (members_.size() <= kQuorumExemptMembers) return !votes.empty();
    const auto full = std::ranges::count_if(
        votes, [&](const wire::Vote& vote) { return has_full_vote(now, vote.voter); });
    return full >= 2 && is_credible(now, votes);
}

/// Our vote first, then the latest of the others. Ours is blank: the overlay signs it later.
Membership::Votes Membership::with_own(Votes votes) const {
    std::erase_if(votes, [this](const wire::Vote& vote) { return vote.voter == self_; });
    if (votes.size() >= kVotesMax) {
        votes.erase(votes.begin(), votes.end() - (kVotesMax - 1));
    }
    votes.insert(votes.begin(), wire::Vote{self_});
    return votes;
}

/// Adds votes to a known death. This is news if it gives us the first proof for others.
bool Membership::strengthen(Instant now, Position position, const Votes& votes) {
    const MemberId member = id_at(position);
    Votes& held = evidence_.at(member);
    const bool was_proof = is_quorum(now, held);
    for (const wire::Vote& vote : votes) {
        if (held.size() == kVotesMax) break;
        if (std::ranges::find(held, vote.voter, &wire::Vote::voter) == held.end()) {
            held.push_back(vote);
        }
    }
    const bool is_news = !was_proof && is_quorum(now, held);
    if (is_news) spread(member);
    return is_news;
}

// -- Suspicion -----------------------------------------------------------------------------------

void Membership::missed(Instant now, MemberId member) {
    const auto position = members_.find(member);
    if (!position || member == self_) return;
    const Claim held = claim_of(*position);
    if (GV_MUTANT(no_suspicion) && !is_gone(held.status)) {
        return hear_death(now, *position, held.incarnation, with_own({}));
    }
    if (held.status == Status::alive) {
        if (!is_credible(now, with_own({}))) return drop_input(counters_.dropped_unreliable);
        const bool is_wrong = GV_MUTANT(accuse_the_next_life);
        begin_suspicion(now, *position, is_wrong ? held.incarnation.next() : held.incarnation,
                        with_own({}));
    } else if (held.status != Status::suspect || !add_vote(*position, wire::Vote{self_})) {
        return;
    }
    // The buddy rule: the suspect is informed first, by each member that it did not answer.
    tell(member, member);
}

void Membership::begin_suspicion(Instant now, Position position, Incarnation incarnation,
                                 Votes votes) {
    assert(!votes.empty());
    const MemberId member = id_at(position);
    const bool was_gone = is_gone(claim_of(position).status);
    set_claim(now, position, {incarnation, Status::suspect});
    position = *members_.find(member);
    Suspicion& suspicion = suspicions_[member];
    suspicion.times = SuspicionTimes::make(config_, alive_count());
    suspicion.start = now;
    if (votes.size() > suspicion.times.confirmations_max + 1) {
        votes.resize(suspicion.times.confirmations_max + 1);
    }
    suspicion.votes = std::move(votes);
    suspicion.due = now + suspicion.times.timeout(suspicion.confirmations());
    schedule(member);
    ++counters_.suspicions;
    // The suspicion has a later incarnation than the death: the member returned unnoticed.
    if (was_gone) emit(Kind::returned, position);
    emit(Kind::suspected, position);
    spread(member);
}

bool Membership::add_vote(Position position, const wire::Vote& vote) {
    const MemberId member = id_at(position);
    Suspicion& suspicion = suspicions_.at(member);
    // Lifeguard, section IV-B: only the first K independent suspicions are news.
    if (suspicion.confirmations() >= suspicion.times.confirmations_max) return false;
    const auto twin = std::ranges::find(suspicion.votes, vote.voter, &wire::Vote::voter);
    if (twin != suspicion.votes.end()) return false;
    unschedule(member);
    suspicion.votes.push_back(vote);
    if (!suspicion.awaits_verdict) {
        suspicion.due = suspicion.start + suspicion.times.timeout(suspicion.confirmations());
    }
    schedule(member);
    spread(member);
    return true;
}

void Membership::declared(Instant now, MemberId member, Incarnation incarnation,
                          const Votes& votes) {
    const auto position = members_.find(member);
    if (!position || member == self_) return;
    const Claim held = claim_of(*position);
    if (is_gone(held.status) || held.incarnation != incarnation) return;
    const Votes witnesses = of_witnesses(member, votes);
    Votes evidence = with_own(witnesses);
    if (is_quorum(now, evidence)) return declare_dead(now, *position, std::move(evidence));
    if (!witnesses.empty() && is_credible(now, witnesses)) {
        hear_suspicion(now, *position, incarnation, witnesses);
    }
    missed(now, member);
}

std::vector<MemberId> Membership::declare_all_dead(Instant now) {
    std::vector<MemberId> peers;
    peers.reserve(peer_count_);
    for (Position at = 0; at < peer_count_; ++at) peers.push_back(id_at(at));
    for (const MemberId member : peers) {
        declare_dead(now, *members_.find(member), with_own({}));
        // The fault is probably ours.
        flaps_.forget(member);
    }
    return peers;
}

/// Call this before we accept a record of the same life that refutes the claim about the member.
void Membership::cleared(Instant now, MemberId member) {
    const auto suspicion = suspicions_.find(member);
    if (suspicion == suspicions_.end() || suspicion->second.votes.size() != 1) return;
    // A suspect that took this long was out of reach, as in a partition. The accuser was right.
    if (now - suspicion->second.start > SuspicionTimes::make(config_, 0).minimum) return;
    accusers_.refuted(now, suspicion->second.votes.front().voter, member);
}

void Membership::suspicion_is_due(Instant now, Position position) {
    if (!config_.last_chance_probe) {
        declare_dead(now, position, with_own(suspicions_.at(id_at(position)).votes));
        return;
    }
    const MemberId member = id_at(position);
    unschedule(member);
    Suspicion& suspicion = suspicions_.at(member);
    suspicion.awaits_verdict = true;
    suspicion.due = kNever;
    ++counters_.last_chances;
    outbox_.push(Confirm{member});
}

void Membership::confirmed(Instant now, MemberId member, bool is_alive) {
    const auto found = suspicions_.find(member);
    // Refuted in the meantime, or declared dead by other members.
    if (found == suspicions_.end() || !found->second.awaits_verdict) return;
    if (!is_alive) {
        declare_dead(now, *members_.find(member), with_own(found->second.votes));
        return;
    }
    ++counters_.last_chances_saved;
    postpone_verdict(now, member);
}

void Membership::postpone_verdict(Instant now, MemberId member) {
    const auto found = suspicions_.find(member);
    if (found == suspicions_.end() || !found->second.awaits_verdict) return;
    Suspicion& suspicion = found->second;
    suspicion.awaits_verdict = false;
    suspicion.start = now;
    suspicion.due = now + suspicion.times.timeout(suspicion.confirmations());
    schedule(member);
    tell(member, member);
}

void Membership::declare_dead(Instant now, Position position, Votes votes) {
    if (GV_MUTANT(never_declare_dead)) return;
    const MemberId member = id_at(position);
    ++counters_.deaths;
    flaps_.died(now, member);
    set_claim(now, position, {claim_of(position).incarnation, Status::dead});
    evidence_[member] = std::move(votes);
    emit(Kind::died, *members_.find(member));
    spread(member);
}

}  // namespace grapevine::protocol
