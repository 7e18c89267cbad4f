#include "protocol/groups/takeover.hpp"

#include "protocol/find.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

void Takeover::handle(MemberId from, const wire::JobNote& note) {
    // A note with all pages lacks parts of the state, which further rounds bring.
    if (note.pages == 0 || note.pages == kJobPagesMax || is_complete_ ||
        (begun_at_ == kNever && !note.is_leaving))
        return;
    std::uint8_t& next = next_pages_[from];
    if (next != kWhole)
        next = static_cast<std::uint8_t>(note.page == 0 || note.page == next ? note.page + 1 : 0);
    if (next == note.pages) next = kWhole;
}

std::vector<MemberId> Takeover::advance(Instant now, const std::vector<MemberId>& witnesses) {
    const bool is_first_round = begun_at_ == kNever;
    if (is_first_round) {
        next_pages_.clear();
        begun_at_ = now;
    }
    std::vector<MemberId> missing;
    for (const MemberId witness : witnesses) {
        if (!has_state_of(witness)) missing.push_back(witness);
    }
    is_complete_ = !is_first_round && (missing.empty() || now >= begun_at_ + kTimeout);
    return missing;
}

bool Takeover::has_state_of(MemberId member) const {
    const std::uint8_t* const next = find_value(next_pages_, member);
    return next != nullptr && *next == kWhole;
}

}  // namespace grapevine::protocol
