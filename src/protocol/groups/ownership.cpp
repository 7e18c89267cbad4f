#include "protocol/groups/ownership.hpp"

#include <algorithm>

#include "base/mutant.hpp"

namespace grapevine::protocol {

std::vector<GroupHosts::Offer> Ownership::offers(Instant now) const {
    std::vector<GroupHosts::Offer> all = hosts_.offers();
    if (takes_jobs(now) && workers_.slots() > 0)
        all.push_back({context_.membership.self(), workers_.slots(), workers_.room(now)});
    return all;
}

MemberId Ownership::acting_owner(Instant now, const GroupStream& stream) const {
    if (!hosts_.is_gone(now, stream.named_owner())) return stream.named_owner();
    const std::vector<GroupHosts::Offer> all = offers(now);
    return all.empty() ? kNobody : std::ranges::min(all, {}, &GroupHosts::Offer::host).host;
}

bool Ownership::may_begin(Instant now, const GroupStream& stream) const {
    if (is_leaving_ || acting_owner(now, stream) != context_.membership.self()) return false;
    return (context_.is_current(stream.id) && stream.owner.turn == 0) ||
           stream.takeover.is_complete() || GV_MUTANT(begin_unsynced);
}

MemberId Ownership::successor(Instant now, const GroupStream& stream) const {
    const MemberId owner = acting_owner(now, stream);
    return hosts_.is_peer(owner) ? owner : hosts_.successor();
}

}  // namespace grapevine::protocol
