// The view as a table: the position of each member, its one timer, and the queries. The rules that
// change the view are in membership.cpp.

#include <algorithm>
#include <cassert>
#include <span>

#include "base/checksum.hpp"
#include "base/limits.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/membership.hpp"
#include "protocol/membership/pick_members.hpp"
#include "protocol/neighbours.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

using wire::Status;

// -- The table -----------------------------------------------------------------------------------

void Membership::set_claim(Instant now, Position position, Claim claim) {
    const MemberId member = id_at(position);
    Member& held = members_[position];
    assert(claim > claim_of(position) || member == self_);
    unschedule(member);
    // The lifetime of a certificate with a later incarnation also begins now.
    if (held.status != claim.status || is_gone(claim.status)) held.since = now;
    if (is_gone(claim.status) && !is_gone(held.status)) newcomers_.went(now, member);
    if (is_gone(held.status) && !is_gone(claim.status)) newcomers_.returned(now, member);
    if (held.status == Status::dead && !is_gone(claim.status)) returns_[member] = now;
    held.incarnation = claim.incarnation;
    held.status = claim.status;
    suspicions_.erase(member);
    evidence_.erase(member);
    if (claim.status == Status::alive || claim.status == Status::left) reminders_.erase(member);
    place(position);
    schedule(member);
}

/// Moves the member to its part of the table: peers first, then all others.
void Membership::place(Position position) {
    const bool belongs = is_peer(members_[position]);
    if (belongs && position >= peer_count_) {
        members_.swap(position, peer_count_);
        ++peer_count_;
    } else if (!belongs && position < peer_count_) {
        --peer_count_;
        members_.swap(position, peer_count_);
    }
}

Membership::Claim Membership::claim_of(Position position) const {
    return {members_[position].incarnation, members_[position].status};
}

MemberId Membership::id_at(Position position) const {
    return members_[position].record->member;
}

bool Membership::is_peer(const Member& member) const {
    return member.record->member != self_ && !is_gone(member.status);
}

/// When the one timer of `member` runs out; kNever if it has none.
Instant Membership::timer_of(MemberId member) const {
    const auto floor = floors_.find(member);
    if (floor != floors_.end()) return floor->second.until;
    const auto suspicion = suspicions_.find(member);
    if (suspicion != suspicions_.end()) return suspicion->second.due;
    const auto position = members_.find(member);
    if (!position || member == self_ || !is_gone(members_[*position].status)) return kNever;
    return members_[*position].since + config_.certificate_life;
}

void Membership::schedule(MemberId member) {
    const Instant due = timer_of(member);
    if (due != kNever) timers_.emplace(due, member);
}

// -- Questions -----------------------------------------------------------------------------------

const wire::SharedRecord& Membership::self_record() const {
    return members_[*members_.find(self_)].record;
}

const Member* Membership::find(MemberId member) const {
    const auto position = members_.find(member);
    return position ? &members_[*position] : nullptr;
}

std::vector<MemberId> Membership::ids() const {
    std::vector<MemberId> ids;
    ids.reserve(members_.size());
    for (const Member& member : members_) ids.push_back(member.record->member);
    std::ranges::sort(ids);
    return ids;
}

std::size_t Membership::alive_count() const {
    return peer_count_ + (is_leaving_ ? 0U : 1U);
}

std::uint64_t Membership::fingerprint() const {
    std::uint64_t sum = is_leaving_ ? 0 : mix64(self_.value());
    for (Position at = 0; at < peer_count_; ++at) sum += mix64(id_at(at).value());
    return sum;
}

std::optional<wire::RumorItem> Membership::item_for(MemberId member) const {
    const Member* held = find(member);
    if (!held) {
        const auto floor = forgotten_at(member);
        if (!floor) return std::nullopt;
        return wire::Accusation{member, *floor, Status::dead, self_};
    }
    switch (held->status) {
        case Status::alive:
        case Status::left:
            return held->record;
        case Status::suspect: {
            // The latest votes: others may not have them yet.
            const Votes& votes = suspicions_.at(member).votes;
            const std::size_t count = std::min(votes.size(), kVotesMax);
            return wire::Accusation{
                member, held->incarnation, Status::suspect, votes.back().voter,
                Votes(votes.end() - static_cast<std::ptrdiff_t>(count), votes.end())};
        }
        case Status::dead:
            return wire::Accusation{member, held->incarnation, Status::dead, self_,
                                    evidence_.at(member)};
    }
    return std::nullopt;
}

std::vector<MemberId> Membership::pick(Random& random, std::size_t count, MemberId except) const {
    return pick_members(
        random, peer_count_, [this](std::size_t at) { return id_at(static_cast<Position>(at)); },
        count, std::span(&except, 1));
}

std::vector<MemberId> Membership::neighbours(std::size_t count) const {
    std::vector<MemberId> peers;
    peers.reserve(peer_count());
    for (Position at = 0; at < peer_count(); ++at) peers.push_back(id_at(at));
    return ring_neighbours(self_, peers, count);
}

std::optional<MemberId> Membership::pick_dead(Random& random) const {
    std::vector<MemberId> dead;
    for (Position at = peer_count_; at < members_.size(); ++at) {
        if (members_[at].status == Status::dead) dead.push_back(id_at(at));
    }
    if (dead.empty()) return std::nullopt;
    return dead[random.below(dead.size())];
}

void Membership::check_invariants() const {
    assert(members_.size() <= kMembersMax && floors_.size() <= kForgottenMax);
    assert(returns_.size() <= members_.size());
    const auto assert_votes = [](MemberId accused, const Votes& votes) {
        assert(!votes.empty());
        for (auto vote = votes.begin(); vote != votes.end(); ++vote) {
            assert(vote->voter != accused && vote->voter != kNobody);
            assert(std::find_if(votes.begin(), vote, [&](const wire::Vote& other) {
                       return other.voter == vote->voter;
                   }) == vote);
        }
    };
    std::size_t suspect_count = 0;
    std::size_t dead_count = 0;
    std::size_t timer_count = floors_.size();
    for (Position at = 0; at < members_.size(); ++at) {
        const Member& member = members_[at];
        const MemberId id = id_at(at);
        assert(members_.find(id) == at);
        assert(is_peer(member) == (at < peer_count_));
        assert(member.incarnation >= member.record->incarnation);
        assert(!floors_.contains(id));
        // These two statuses come from the member's own record.
        if (member.status == Status::alive || member.status == Status::left) {
            assert(member.incarnation == member.record->incarnation);
            assert((member.status == Status::left) == member.record->leaving);
        }
        if (member.status == Status::suspect) ++suspect_count;
        if (member.status == Status::dead) {
            ++dead_count;
            assert_votes(id, evidence_.at(id));
            assert(evidence_.at(id).size() <= kVotesMax);
        }
        if (timer_of(id) != kNever) {
            assert(timers_.contains({timer_of(id), id}));
            ++timer_count;
        }
    }
    assert(timers_.size() == timer_count);
    assert(suspicions_.size() == suspect_count && evidence_.size() == dead_count);
    for (const auto& [id, suspicion] : suspicions_) {
        assert(find(id) && find(id)->status == Status::suspect);
        assert(suspicion.awaits_verdict == (suspicion.due == kNever));
        assert_votes(id, suspicion.votes);
        assert(suspicion.confirmations() <= suspicion.times.confirmations_max);
    }
    const Member* self = find(self_);
    assert(self && self->status == (is_leaving_ ? Status::left : Status::alive));
}

}  // namespace grapevine::protocol
