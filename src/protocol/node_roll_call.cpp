// What a node does if no member answers it, and when one answers again. See
// detection/roll_call.hpp.

#include <cstddef>
#include <optional>
#include <utility>

#include "protocol/detection/ring_sequence.hpp"
#include "protocol/limits.hpp"
#include "protocol/node.hpp"

namespace grapevine::protocol {
namespace {

/// Members of our zone that are pinged in one round, and members of any zone.
constexpr std::size_t kRollCallInside = 8;
constexpr std::size_t kRollCallAnywhere = 4;

}  // namespace

void Node::advance_roll_call(Instant now) {
    const RollCall::Step step = roll_call_.advance(now, config_);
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
        for (const MemberId member : membership_.declare_all_dead(now)) unreached_.insert(member);
        unreached_until_ = kNever;
    } else if (step == RollCall::Step::zone_silent && zones_.peer_count() <= kRollCallMembersMax) {
        // This makes us a representative, and the other zones add their votes.
        for (const MemberId member : zones_.pick(random_, zones_.peer_count()))
            membership_.missed(now, member);
    }
    settle(now);
}

/// After we were alone, the members that we declared dead probably run. Each of them gets its
/// accusation directly, and refutes it before other members hear of it.
void Node::note_contact(Instant now, MemberId from) {
    if (!is_awaiting_answer_) answered_at_ = now;
    if (zones_.is_inside(from)) {
        roll_call_.heard_inside(now);
    } else {
        roll_call_.heard_outside();
    }
    if (unreached_.empty()) return;
    if (unreached_until_ == kNever) {
        unreached_until_ = now + config_.probe_period;
        for (const MemberId member : unreached_) tell(member, member);
    } else if (now >= unreached_until_) {
        unreached_.clear();
    }
}

void Node::note_answer(Instant now) {
    answered_at_ = now;
    is_awaiting_answer_ = false;
}

bool Node::is_cut_off_from_many(Instant now) const {
    return membership_.peer_count() > kRollCallMembersMax && last_answer_if_overdue(now);
}

std::optional<wire::RumorItem> Node::item_for(MemberId to, MemberId member) const {
    if (to != member && unreached_.contains(member)) return std::nullopt;
    return membership_.item_for(member);
}

}  // namespace grapevine::protocol
