#include "protocol/map/clocks.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/mutant.hpp"

namespace grapevine::protocol {

bool Clocks::differs(std::int64_t offset_ms) const {
    return std::abs(offset_ms - correction_ms_) > kToleranceMs;
}

void Clocks::check_soon(Instant now) {
    has_reason_ = true;
    pause_ = kPauseMin;
    next_check_ = std::min(next_check_, std::max(now, not_before_));
}

void Clocks::met(Instant now) {
    if (next_check_ == kNever && !asked_) next_check_ = now;
}

void Clocks::members_changed(Instant now, MemberId gone) {
    if (is_unusual()) check_soon(now);
    differing_.erase(gone);
    doubted_.erase(gone);
}

void Clocks::stepped(Instant now, std::int64_t step_ms) {
    // Without another member to ask, the new time is the best that we know.
    const bool is_alone = members_.any_peer().empty();
    correction_ms_ = is_alone || GV_MUTANT(trust_own_clock) ? 0 : correction_ms_ - step_ms;
    for (auto& [member, offset_ms] : differing_) offset_ms -= step_ms;
    has_stepped_ = !is_alone;
    is_confirmed_ = false;
    if (asked_) asked_->is_void = true;
    not_before_ = now;
    check_soon(now);
}

void Clocks::heard(Instant now, MemberId member, std::int64_t offset_ms) {
    const auto known = differing_.find(member);
    const std::int64_t expected_ms = known == differing_.end() ? correction_ms_ : known->second;
    if (std::abs(offset_ms - expected_ms) > kToleranceMs) doubt(now, member);
}

void Clocks::doubt(Instant now, MemberId member) {
    if (member != kNobody && doubted_.size() < kDifferingMax) doubted_.insert(member);
    check_soon(now);
}

void Clocks::advance(Instant now) {
    if (now < deadline()) return;
    next_check_ = kNever;
    const std::vector<MemberId> peer = members_.any_peer();
    if (peer.empty() || GV_MUTANT(trust_own_clock)) {
        if (std::exchange(has_stepped_, false)) correction_ms_ = 0;
        lead_ms_ = 0;
        return;
    }
    asked_ = Asked{.at = now, .referees = {}};
    if (!std::exchange(has_reason_, false) && !is_unusual()) {
        ask_ = Ask{peer};
        return;
    }
    asked_->referees = members_.referees();
    std::set<MemberId> wanted = std::exchange(doubted_, {});
    wanted.insert(asked_->referees.begin(), asked_->referees.end());
    for (const auto& [member, offset_ms] : differing_) wanted.insert(member);
    wanted.erase(self_);
    not_before_ = now + kPauseMin;
    ask_ = Ask{{wanted.begin(), wanted.end()}};
}

void Clocks::measured(Instant now, const OffsetsMs& offsets) {
    if (!asked_) return;
    const Asked asked = *asked_;
    asked_.reset();
    if (asked.is_void) return check_soon(now);
    // If this process was stopped, the answers have waited in its socket for an unknown time. That
    // is no reason to ask the referees, or all members of an overloaded group would flood them.
    if (now - asked.at > 2 * kTimeout) {
        has_reason_ = has_reason_ || !asked.referees.empty();
        next_check_ = std::min(next_check_, now + pause_);
        pause_ = std::min(2 * pause_, kPauseMax);
        return;
    }
    if (asked.referees.empty()) {
        next_check_ = std::min(next_check_, now + kRoutineInterval);
        for (const auto& [member, offset_ms] : offsets) heard(now, member, offset_ms);
        return;
    }
    if (asked.referees != members_.referees()) {
        not_before_ = now;
        return check_soon(now);
    }
    const bool is_complete = decide(asked.referees, offsets);
    for (const auto& [member, offset_ms] : offsets) {
        if (!differs(offset_ms)) {
            differing_.erase(member);
        } else if (differing_.size() < kDifferingMax || differing_.contains(member)) {
            differing_[member] = offset_ms;
        }
    }
    has_reason_ = has_reason_ || !is_complete;
    const bool is_calm = !has_reason_ && !is_unusual();
    next_check_ = std::min(next_check_, now + (is_calm ? kRoutineInterval : pause_));
    pause_ = std::min(2 * pause_, kPauseMax);
}

bool Clocks::decide(const std::vector<MemberId>& referees, const OffsetsMs& offsets) {
    constexpr std::size_t kMedianMin = 3;
    std::vector<std::int64_t> clocks;
    for (const MemberId referee : referees) {
        if (referee == self_) clocks.push_back(0);
        if (const auto found = offsets.find(referee); found != offsets.end())
            clocks.push_back(found->second);
    }
    std::ranges::sort(clocks);
    const bool is_complete = clocks.size() == referees.size();
    const bool had_stepped = std::exchange(has_stepped_, false);
    // A broken link can hide a referee for days. It could not outvote two that agree.
    const bool do_two_of_three_agree = referees.size() == kMedianMin && clocks.size() == 2 &&
                                       clocks.back() - clocks.front() <= kToleranceMs;
    const bool is_old_time_shared =
        std::ranges::any_of(offsets, [&](const auto& each) { return !differs(each.second); });
    if (clocks.size() >= kMedianMin || do_two_of_three_agree) {
        const std::int64_t median = clocks[clocks.size() / 2];
        // The noise of the measurement must not move our time back and forth.
        if (std::abs(median) <= kToleranceMs) {
            correction_ms_ = 0;
        } else if (correction_ms_ == 0 || std::abs(median - correction_ms_) > kToleranceMs / 4) {
            correction_ms_ = median;
        }
        lead_ms_ = 0;
        has_median_ = is_confirmed_ = true;
    } else if (is_complete) {
        correction_ms_ = 0;
        lead_ms_ = clocks.back() > kToleranceMs ? static_cast<std::uint64_t>(clocks.back()) : 0;
        has_median_ = false;
        is_confirmed_ = true;
    } else if (had_stepped || (!has_median_ && !offsets.empty())) {
        if (!is_old_time_shared) correction_ms_ = 0;
        has_median_ = false;
    }
    return is_complete;
}

}  // namespace grapevine::protocol
