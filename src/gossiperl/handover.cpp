#include "gossiperl/handover.hpp"

#include "gossiperl/limits.hpp"

namespace grapevine::gossiperl {

void Handover::hold(Side side, const wire::gossiperl::Letter& letter) {
    if (!is_on()) return;
    const auto& message = std::get<wire::gossiperl::Application>(letter.message);
    const std::size_t cost =
        message.envelope->size() + message.payload->size() + kMessageOverheadBytes;
    if (bytes_ + cost > kOldHeldBytesMax) return;
    bytes_ += cost;
    held_[{side, message.type}].push_back(letter);
}

std::vector<wire::gossiperl::Letter> Handover::catch_up(Side side, const std::string& name,
                                                        const std::string& type) {
    if (!is_on() || served_.size() == kOldSubscriptionsMax) return {};
    if (!served_.emplace(side, name, type).second) return {};
    const auto found = held_.find({side, type});
    if (found == held_.end()) return {};
    return found->second;
}

void Handover::advance(Instant now) {
    if (now >= ends_at_) *this = Handover(now, Duration{});
}

}  // namespace grapevine::gossiperl
