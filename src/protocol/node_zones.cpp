// Applies zones to a node: which members it watches, to which ones it sends, and whose accusations
// it accepts. See zones.hpp, and docs/internals/zones.md.

#include <algorithm>

#include "base/overloaded.hpp"
#include "protocol/detection/ring_sequence.hpp"
#include "protocol/limits.hpp"
#include "protocol/node.hpp"

namespace grapevine::protocol {
namespace {

/// The value of a label in a record; empty if it has none.
std::string_view label_of(const wire::MemberRecord& record, std::string_view key) {
    const auto label = std::ranges::find(record.labels, key, &wire::Label::key);
    return label == record.labels.end() ? std::string_view() : std::string_view(label->value);
}

/// Members of our zone that are pinged in one round, and members of any zone.
constexpr std::size_t kRollCallInside = 8;
constexpr std::size_t kRollCallAnywhere = 4;

}  // namespace

void Node::seat(Instant now, const Member& member, MemberChange::Kind kind) {
    if (!zones_.is_on()) return;
    Zones::Standing standing = Zones::Standing::gone;
    if (kind == MemberChange::Kind::forgotten) {
        // It was gone before.
    } else if (member.status == wire::Status::alive) {
        standing = Zones::Standing::alive;
    } else if (member.status == wire::Status::suspect) {
        standing = Zones::Standing::suspect;
    }
    zones_.place(now, member.record->member, label_of(*member.record, config_.zone_label),
                 standing);
}

bool Node::settle_zones(Instant now, Origin origin) {
    return drain(zones_, Overloaded{
                             [&](const Zones::Inside& change) {
                                 if (!change.is_inside) return detector_->remove(change.member);
                                 detector_->add(change.member);
                                 place(*membership_.find(change.member)->record);
                             },
                             [&](const Zones::Linked& change) {
                                 change.is_linked ? link(now, change.member)
                                                  : unlink(now, change.member);
                             },
                             [&](Zones::SendProbe& probe) { send_probe(probe.to, probe.message); },
                             [&](const Zones::Measured& sample) {
                                 paths_.answered(now, sample.member);
                                 measured(now, sample.member, sample.round_trip);
                             },
                             [&](const Zones::AskForVote& ask) { sync_.tell(ask.to, ask.member); },
                             [&](const Zones::Unanswered& unanswered) {
                                 vote_outside(now, unanswered.member);
                                 settle_membership(now, origin);
                             },
                             [&](const Zones::Silent& silent) {
                                 for (const MemberId member : silent.members) {
                                     membership_.missed(now, member);
                                     settle_membership(now, origin);
                                 }
                             },
                         });
}

std::vector<wire::Vote> Node::votes_of_its_zone(MemberId member) const {
    std::vector<wire::Vote> votes = membership_.votes_against(member);
    std::erase_if(votes,
                  [&](const wire::Vote& vote) { return !zones_.is_same_zone(vote.voter, member); });
    return votes;
}

/// Adds our vote to that of the suspect's own zone. Without one from there, our link may be all
/// that is broken.
void Node::vote_outside(Instant now, MemberId member) {
    const std::vector<wire::Vote> votes = votes_of_its_zone(member);
    if (votes.empty()) return;
    // Only the rings let observers decide at once. With others, the suspect has its whole time.
    if (config_.detector == DetectorKind::rings) {
        membership_.declared(now, member, incarnation_of(member), votes);
    } else {
        membership_.missed(now, member);
    }
    for (const wire::Vote& vote : votes) sync_.tell(vote.voter, member);
}

/// The detector watches our zone. For a member of another zone, a representative knows whether
/// that zone is silent, or asks the member. Other members let the suspicion continue until a
/// representative has decided.
bool Node::confirm_outside(Instant now, MemberId member) {
    if (!zones_.is_on() || zones_.is_inside(member)) return false;
    const bool has_own_vote = !votes_of_its_zone(member).empty();
    if (has_own_vote) zones_.inquire(now, member);
    const bool is_silent =
        zones_.is_silent(now, member) || (has_own_vote && zones_.is_unanswered(member));
    membership_.confirmed(now, member, !is_silent);
    return true;
}

/// Only representatives report a suspicion to another zone, which informs the suspect. We always
/// answer the member whose message we handle.
bool Node::may_tell(MemberId to, Origin origin) const {
    if (!zones_.is_on() || zones_.is_inside(to) || to == origin.from) return true;
    return zones_.is_representative(membership_.self()) && zones_.is_representative(to);
}

/// A member's own zone judges it, and each other zone judges that zone as a whole. So one vote must
/// be from the member's zone or from ours.
bool Node::is_competent(const wire::Accusation& accusation) const {
    if (!zones_.is_on() || accusation.member == membership_.self()) return true;
    const auto may_judge = [&](MemberId voter) {
        return zones_.is_same_zone(voter, accusation.member) || zones_.is_inside(voter);
    };
    // A member that is gone has no zone any more, and accusations of it do no harm.
    if (!zones_.is_same_zone(accusation.member, accusation.member)) return true;
    if (accusation.votes.empty()) return may_judge(accusation.accuser);
    return std::ranges::any_of(accusation.votes, may_judge, &wire::Vote::voter);
}

/// Another zone believes that a member of our zone is suspect or dead. We send our newer record, or
/// forward the accusation to the member, which refutes it.
void Node::pass_on(MemberId from, const wire::Accusation& accusation) {
    const Member* accused = membership_.find(accusation.member);
    if (accused == nullptr || !zones_.is_inside(accusation.member)) return;
    if (accused->incarnation > accusation.incarnation) {
        sync_.tell(from, accusation.member);
        return;
    }
    ++counters_.accusations_passed_on;
    packer_.add_news(accusation.member, accusation);
}

/// News from anti-entropy is old, so we do not spread it. But if it comes from another zone, we are
/// the first in our zone to receive it, and spread it.
bool Node::is_worth_telling(Origin origin) const {
    return !origin.is_repair || (origin.from != kNobody && !zones_.is_inside(origin.from));
}

/// Only representatives try to reach dead members of other zones again.
std::optional<MemberId> Node::pick_lost() {
    constexpr int kDraws = 8;
    for (int draw = 0; draw < kDraws; ++draw) {
        const auto dead = membership_.pick_dead(random_);
        if (!dead || !zones_.is_on()) return dead;
        const bool is_ours = label_of(*membership_.find(*dead)->record, config_.zone_label) ==
                             label_of(*membership_.self_record(), config_.zone_label);
        if (is_ours || zones_.is_representative(membership_.self())) return dead;
    }
    return std::nullopt;
}

void Node::advance_roll_call(Instant now) {
    const RollCall::Step step = connectivity_.roll_call().advance(now, config_);
    if (step == RollCall::Step::wait || has_left_) return;
    if (step == RollCall::Step::ping) {
        std::vector<MemberId> members = zones_.pick(random_, kRollCallInside);
        if (zones_.is_on()) {
            for (const MemberId member : membership_.pick(random_, kRollCallAnywhere))
                members.push_back(member);
        }
        for (const MemberId member : members) {
            ProbeMessage ping = wire::Ping{ring_sequence(kNoRing, 0), {}};
            send_probe(member, ping);
        }
    } else if (step == RollCall::Step::alone && membership_.peer_count() <= kRollCallMembersMax) {
        connectivity_.alone(membership_.declare_all_dead(now));
    } else if (step == RollCall::Step::zone_silent && zones_.peer_count() <= kRollCallMembersMax) {
        // This makes us a representative, and the other zones add their votes.
        for (const MemberId member : zones_.pick(random_, zones_.peer_count()))
            membership_.missed(now, member);
    }
    settle(now);
}

void Node::note_contact(Instant now, MemberId from) {
    if (!connectivity_.heard(now, zones_.is_inside(from))) return;
    for (const MemberId member : connectivity_.unreached()) sync_.tell(member, member);
}

}  // namespace grapevine::protocol
