#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// Members that die and return again and again. Their return is believed later.
///
/// The problem: a member with a loose cable, or one that receives a fifth of its datagrams, is
/// found silent again and again, and refutes each time. So it dies and returns several times a
/// minute, and all that depends on it does the same.
///
/// The idea: a silent member must go out of use at once, whatever it did before. So only its
/// return waits. With d deaths in the same life within `kWindow`, it stays dead for
///
///     d      1, 2    3       4       5 and more
///            -       15 s    30 s    60 s
///
/// from its last death. An absence that is longer than this costs nothing more.
///
/// If more than one member, and more than a quarter as many as are alive, died within `kHoldMax`,
/// the cause is the network or this host. Then no member is held.
///
/// The price: a host that was found dead three times in five minutes is out of use for up to a
/// minute although it works again. A restart of its daemon ends that.
///
/// Source: route flap damping (RFC 2439), which also passes on withdrawals at once and suppresses
/// announcements.
///
/// Memory: kFlapsMax members with five times each; if the table is full, the one that died longest
/// ago is removed.
class Flaps {
public:
    static constexpr Duration kWindow = std::chrono::minutes(5);
    static constexpr Duration kFirstHold = std::chrono::seconds(15);
    static constexpr Duration kHoldMax = std::chrono::seconds(60);

    void died(Instant now, MemberId member) {
        if (!members_.contains(member) && members_.size() >= kFlapsMax) {
            members_.erase(std::ranges::min_element(
                members_, {}, [](const auto& entry) { return entry.second.latest.front(); }));
        }
        Deaths& deaths = members_[member];
        std::shift_right(deaths.latest.begin(), deaths.latest.end(), 1);
        deaths.latest.front() = now;
        deaths.count = std::min(deaths.count + 1, kDeathsMax);
        while (now - deaths.latest.at(deaths.count - 1) > kWindow) --deaths.count;
    }
    /// Whether the return of `member` must wait. `alive_count`: alive and suspect members.
    [[nodiscard]] bool is_held(Instant now, MemberId member, std::size_t alive_count) const {
        const auto found = members_.find(member);
        if (found == members_.end() || found->second.count <= kFreeDeaths) return false;
        const Duration hold = kFirstHold * (1U << (found->second.count - kFreeDeaths - 1));
        if (now - found->second.latest.front() >= hold) return false;
        const auto recent =
            static_cast<std::size_t>(std::ranges::count_if(members_, [now](const auto& entry) {
                return now - entry.second.latest.front() < kHoldMax;
            }));
        return recent == 1 || (4 * recent <= alive_count && recent < kFlapsMax);
    }
    void forget(MemberId member) { members_.erase(member); }

    [[nodiscard]] std::size_t size() const { return members_.size(); }

private:
    static constexpr std::size_t kFreeDeaths = 2;
    static constexpr std::size_t kDeathsMax = 5;
    static_assert(kFirstHold * (1U << (kDeathsMax - kFreeDeaths - 1)) == kHoldMax);

    struct Deaths {
        std::array<Instant, kDeathsMax> latest{};  ///< Newest first; `count` of them.
        std::size_t count = 0;                     ///< Within kWindow before the newest.
    };
    std::map<MemberId, Deaths> members_;
};

}  // namespace grapevine::protocol
