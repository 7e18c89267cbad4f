#include "protocol/groups/group_hosts.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "protocol/find.hpp"

namespace grapevine::protocol {

void GroupHosts::set_presence(MemberId member, Presence presence) {
    if (presence.workers == 0) {
        presence_.erase(member);
    } else {
        presence_[member] = presence;
    }
    notes_.erase(member);
}

void GroupHosts::expire(Instant now) {
    constexpr Duration kNoteLife = std::chrono::seconds(1);  // Four rounds of notes.
    std::erase_if(notes_, [&](const auto& each) { return each.second.at + kNoteLife <= now; });
    std::erase_if(active_at_, [&](const auto& each) { return each.second + kSilence <= now; });
    std::erase_if(presence_,
                  [&](const auto& each) { return membership_.find(each.first) == nullptr; });
}

void GroupHosts::handle(Instant now, MemberId from, const wire::JobNote& note) {
    notes_[from] = {now, note.slots, note.room, note.is_leaving};
    // Otherwise a rolling restart would end the alert about a group without workers.
    if (has_seen_workers_) return;
    const Instant since = now - std::chrono::seconds(note.seconds_without_workers);
    had_workers_at_ = std::min(had_workers_at_, since);
}

void GroupHosts::note_workers(Instant now) {
    had_workers_at_ = now;
    has_seen_workers_ = true;
}

bool GroupHosts::is_gone(Instant now, MemberId member) const {
    if (member == membership_.self() || is_peer(member)) return false;
    if (GV_MUTANT(inherit_at_once)) return true;
    const Member* const known = membership_.find(member);
    return !active_at_.contains(member) &&
           now >= (known == nullptr ? unknown_gone_at_ : known->since + kSilence);
}

std::vector<GroupHosts::Offer> GroupHosts::offers() const {
    std::vector<Offer> all;
    for (const auto& [member, note] : notes_) {
        if (note.slots > 0 && is_peer(member)) all.push_back({member, note.slots, note.room});
    }
    for (const auto& [member, presence] : presence_) {
        if (presence.slots > 0 && !notes_.contains(member) && is_peer(member))
            all.push_back({member, presence.slots, presence.slots});
    }
    std::ranges::sort(all, {}, &Offer::host);
    return all;
}

std::vector<MemberId> GroupHosts::witnesses() const {
    // In a small overlay these are all members. Their state outlasts that of the workers' hosts.
    constexpr std::size_t kNeighbours = 6;
    std::vector<MemberId> all;
    const auto add = [&](MemberId member) {
        if (is_peer(member) && !contains(all, member)) all.push_back(member);
    };
    for (const Offer& offer : offers()) add(offer.host);
    for (const auto& [member, presence] : presence_) add(member);
    for (const auto& [member, note] : notes_) add(member);
    for (const MemberId member : membership_.neighbours(kNeighbours)) add(member);
    return all;
}

MemberId GroupHosts::successor() const {
    for (const MemberId member : witnesses()) {
        const LastNote* const note = find_value(notes_, member);
        if (note == nullptr || !note->is_leaving) return member;
    }
    return kNobody;
}

}  // namespace grapevine::protocol
