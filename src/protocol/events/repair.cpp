#include "protocol/events/repair.hpp"

#include <algorithm>

#include "protocol/limits.hpp"

namespace grapevine::protocol {

Repair::Claim& Repair::claim_for(MemberId member) {
    auto found = std::ranges::find(claims_, member, &Claim::member);
    if (found == claims_.end()) {
        if (claims_.size() == kSourcesMax)
            claims_.erase(claims_.end() - (claims_.back().member == publisher_ ? 2 : 1));
        found = claims_.insert(claims_.end(), Claim{member, 1, 0, 0});
    }
    std::rotate(claims_.begin(), found, found + 1);
    return claims_.front();
}

void Repair::note_claim(MemberId member, std::uint64_t lowest, std::uint64_t highest) {
    Claim& claim = claim_for(member);
    claim.silences = 0;
    claim.lowest = lowest;
    claim.highest = highest;
}

void Repair::note_sent(MemberId member, std::uint64_t sequence) {
    Claim& claim = claim_for(member);
    claim.silences = 0;
    claim.highest = std::max(claim.highest, sequence);
}

void Repair::note_silence(MemberId member, std::uint64_t sequence) {
    const auto found = std::ranges::find(claims_, member, &Claim::member);
    if (found == claims_.end() || !found->has(sequence)) return;
    if (++found->silences >= kSilencesMax) claims_.erase(found);
}

std::vector<MemberId> Repair::holders(std::uint64_t sequence) const {
    std::vector<MemberId> members;
    for (const Claim& claim : claims_) {
        if (claim.has(sequence)) members.push_back(claim.member);
    }
    return members;
}

void Repair::asked(Instant now, const Part& part, Load& load) {
    load.in_flight -= buffered();
    in_flight_.insert_or_assign(in_flight_.end(), part, now);
    load.in_flight += buffered();
}

bool Repair::arrived(Instant now, const Part& part, Load& load, RequestWindow::Sample sample) {
    const auto request = in_flight_.find(part);
    if (request == in_flight_.end()) return false;
    window.arrived(now - request->second,
                   part <= expired_ ? RequestWindow::Sample::ambiguous : sample);
    load.in_flight -= buffered();
    in_flight_.erase(request);
    load.in_flight += buffered();
    return true;
}

void Repair::expire(Instant limit, Load& load) {
    load.in_flight -= buffered();
    const auto has_expired = [&](const auto& entry) {
        if (entry.second <= limit) expired_ = std::max(expired_, entry.first);
        return entry.second <= limit;
    };
    if (std::erase_if(in_flight_, has_expired) > 0) window.lost();
    load.in_flight += buffered();
}

void Repair::drop_below(std::uint64_t head, Load& load) {
    if (in_flight_.empty()) return;
    load.in_flight -= buffered();
    in_flight_.erase(in_flight_.begin(), in_flight_.lower_bound(Part{head, 0}));
    load.in_flight += buffered();
}

std::size_t Repair::room(const Load& load) const {
    const std::size_t own = window.size() - std::min(window.size(), in_flight_.size());
    const std::size_t shared = kInFlightMax - std::min(kInFlightMax, load.in_flight);
    return buffered() + shared >= kBufferedPartsMax ? own : std::min(own, shared);
}

void Repair::watch_hole(Instant now, std::uint64_t head, std::uint64_t known) {
    if (hole_.first == head) return;
    hole_ = Hole{head, known, now};
}

}  // namespace grapevine::protocol
