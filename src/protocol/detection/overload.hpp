#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// How much longer an observer waits for a silent member, because the group is overloaded.
///
/// The problem: hosts that lack processor time answer late and are declared dead. Each death and
/// refutation costs every member more time, so the overload feeds itself.
///
/// The idea: overload delays answers, while a crash and a lossy link prevent them. So the evidence
/// is an answer that comes after its timeout, or a late timer of our own. One slow member or one
/// pause of this host says nothing about the group. Therefore another member counts once, and the
/// patience follows the third longest of the recent delays.
///
/// A busy host is only late. But if the work of the daemons is what overloads the hosts, it grows
/// with the group, and a member with a backlog answers much later than an observer's own delays
/// suggest. The sign of that is datagrams that wait in our socket. Only then does the patience
/// depend on the size of the group.
///
/// Daemons that start together lack processor time before any observer has such evidence. So a
/// rush of arrivals in a large group is a reason to wait too, for a shorter time. The first members
/// of a rush arrive before it can be recognised, so each newcomer gets that time itself.
///
/// The price: during an overload, a host that loses its power is found up to kPeriodsMax later.
class Overload {
public:
    static constexpr std::size_t kWitnesses = 3;
    /// The delay is multiplied by this; while datagrams wait, by the size of the group if larger.
    static constexpr std::size_t kFactorMin = 16;
    /// Enough for 300 daemons on two cores. With thousands, jitter would count as a full overload.
    static constexpr std::size_t kFactorMax = 300;
    /// These two count ring periods.
    static constexpr int kPeriodsMax = 10;
    static constexpr int kMemoryPeriods = 5;
    /// A further delay replaces the shortest.
    static constexpr std::size_t kDelaysMax = 16;
    /// More arrivals than these are a rush, from kRushMembersMin members on. A rolling deploy has
    /// fewer, and a daemon of a smaller group has little to do at its start.
    static constexpr double kArrivalsAtOnce = 8;
    static constexpr double kArrivalsPerSecond = 2;
    static constexpr std::size_t kRushMembersMin = 64;
    static constexpr int kRushPeriods = 2;
    /// More datagrams than these that wait behind another one are a backlog. An idle member gets
    /// four a second in all, and about ten more with the news of one death.
    static constexpr double kWaitingAtOnce = 16;
    static constexpr double kWaitingPerSecond = 2;

    void configure(const ProtocolConfig& config) {
        period_ = config.ring_period;
        jitter_ = config.lateness_max / 8;
    }

    void answered_late(Instant now, MemberId member, Duration delay) {
        std::erase_if(delays_, [&](const Delay& each) { return each.member == member; });
        add(now, member, delay);
    }
    void woke(Instant now, Instant due) {
        // Timers that were due during the same pause are one delay.
        if (now - due <= jitter_ || due <= woke_at_) return;
        woke_at_ = now;
        add(now, kNobody, now - due);
    }
    void arrived(Instant now, MemberId member, std::size_t members) {
        const bool is_rush = !arrivals_.take(now);
        if (members < kRushMembersMin) return;
        const Instant until = now + kRushPeriods * period_;
        std::erase_if(newcomers_, [&](const auto& each) { return each.second <= now; });
        if (is_rush) rush_until_ = until;
        if (!is_rush) newcomers_[member] = until;
    }
    /// A datagram was read together with the one before it.
    void waited(Instant now) {
        if (!waiting_.take(now)) backlog_until_ = now + kMemoryPeriods * period_;
    }

    /// Until when a rush or its own arrival excuses a member that has been silent since `began`.
    [[nodiscard]] Instant excused_until(MemberId member, Instant began) const {
        const auto newcomer = newcomers_.find(member);
        const Instant own = newcomer == newcomers_.end() ? Instant() : newcomer->second;
        return std::min(std::max(rush_until_, own), began + kRushPeriods * period_);
    }
    [[nodiscard]] Duration patience(Instant now, std::size_t members) const {
        const auto factor = static_cast<int>(
            now < backlog_until_ ? std::clamp(members, kFactorMin, kFactorMax) : kFactorMin);
        std::size_t count = 0;
        for (const Delay& each : delays_) {
            if (now < each.until && ++count == kWitnesses)
                return std::min(factor * each.length, kPeriodsMax * period_);
        }
        return {};
    }

private:
    struct Delay {
        MemberId member;  ///< kNobody: ourselves.
        Duration length;
        Instant until;
    };

    void add(Instant now, MemberId member, Duration length) {
        std::erase_if(delays_, [&](const Delay& each) { return each.until <= now; });
        if (delays_.size() == kDelaysMax) delays_.pop_back();
        delays_.insert(
            std::ranges::lower_bound(delays_, length, std::ranges::greater(), &Delay::length),
            {member, length, now + kMemoryPeriods * period_});
    }

    Duration period_{};
    Duration jitter_{};          ///< Timers of a calm host can be this late.
    std::vector<Delay> delays_;  ///< Longest first.
    Instant woke_at_{};
    TokenBucket arrivals_{kArrivalsPerSecond, kArrivalsAtOnce};
    Instant rush_until_{};
    std::map<MemberId, Instant> newcomers_;  ///< Until when each is excused. `arrivals_` limits it.
    TokenBucket waiting_{kWaitingPerSecond, kWaitingAtOnce};
    Instant backlog_until_{};
};

}  // namespace grapevine::protocol
