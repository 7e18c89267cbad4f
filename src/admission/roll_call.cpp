#include "admission/roll_call.hpp"

#include <algorithm>

#include "admission/limits.hpp"

namespace grapevine::admission {

void RollCall::add(Instant now, MemberId evicted) {
    if (next_ == kNever) {
        evicted_.clear();
        shown_.clear();
    }
    evicted_.insert(evicted);
    // Not at once: the rulings that keep other hosts in follow the eviction.
    next_ = std::min(next_, now + kPause / 4);
    end_ = now + kLength;
}

void RollCall::hear(MemberId from, const Messages& messages) {
    if (next_ == kNever) return;
    for (const Message& message : messages) {
        const auto* const ruling = std::get_if<Ruling>(&message);
        if (ruling == nullptr || ruling->kind != Ruling::Kind::evicted) continue;
        const MemberId host = crypto::member_id_of(ruling->key);
        if (evicted_.contains(host)) shown_[from].insert(host);
    }
}

std::vector<MemberId> RollCall::advance(Instant now, std::vector<MemberId> living) {
    next_ = now < end_ ? now + kPause : kNever;
    std::erase_if(living, [this](MemberId member) { return has_confirmed(member); });
    // In turn, so that members that never answer do not keep the others from being asked.
    std::ranges::sort(living);
    std::ranges::rotate(living, std::ranges::upper_bound(living, last_asked_));
    living.resize(std::min(living.size(), std::max(kRulingsPerRound / evicted_.size(), 1UZ)));
    if (!living.empty()) last_asked_ = living.back();
    return living;
}

Messages RollCall::question() const {
    Messages messages;
    std::vector<Want> wants;
    for (const MemberId host : evicted_) {
        messages.emplace_back(*ledger_.find(Ruling::Kind::evicted, host));
        if (wants.empty() || wants.back().hosts.size() == kHostsPerWantMax) wants.emplace_back();
        wants.back().hosts.push_back(host);
    }
    messages.insert(messages.end(), wants.begin(), wants.end());
    return messages;
}

bool RollCall::has_confirmed(MemberId member) const {
    const auto found = shown_.find(member);
    return found != shown_.end() && found->second.size() == evicted_.size();
}

}  // namespace grapevine::admission
