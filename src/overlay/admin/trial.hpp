#pragma once

#include <cstdint>

#include "base/time.hpp"
#include "overlay/admin/rollout_plan.hpp"
#include "protocol/node.hpp"

namespace grapevine::overlay {

/// Shows whether a member is well: counters of its whole life, and its current state.
struct Vitals {
    std::uint64_t suspicions = 0;   ///< Of others, begun here or heard of.
    std::uint64_t deaths = 0;       ///< Of others, declared here or heard of.
    std::uint64_t refutations = 0;  ///< Of suspicions about ourselves.
    std::uint64_t lost_events = 0;  ///< Reported to our subscribers as lost.
    std::uint32_t local_health = 0;
};
Vitals vitals_of(const protocol::Node& node);

/// Checks the health of a canary, on the canary itself.
///
/// The problem: some trouble is normal, and a trial that ends on any trouble never succeeds. What
/// is normal differs between overlays. The idea: compare the increase of a counter since the trial
/// began with the increase expected from its rate before the trial. Twice the expected increase and
/// a few more (`kSuspicionsAllowed` ...) are tolerated.
///
/// Source: none. The numbers: a single crash elsewhere is one suspicion and one death, and must
/// not end a trial; two at once may. Events are lost so rarely that each counts.
class Trial {
public:
    static constexpr std::uint64_t kSuspicionsAllowed = 2;
    static constexpr std::uint64_t kDeathsAllowed = 1;
    static constexpr std::uint64_t kRefutationsAllowed = 1;
    static constexpr std::uint64_t kLostEventsAllowed = 0;
    /// Out of 8: all timeouts are five times as long. Must be seen in two checks in a row.
    static constexpr std::uint32_t kLocalHealthMax = 4;

    /// `life`: how long the counters had run when the trial began; shorter ones than `interval`
    /// count as that.
    Trial(Instant begun, const Vitals& before, Duration life, Duration interval);

    /// The reason why the canary is unwell; none if it is well.
    RolloutState::Reason judge(Instant now, const Vitals& vitals);
    [[nodiscard]] Instant begun() const { return begun_; }

private:
    [[nodiscard]] bool is_above(Instant now, std::uint64_t before, std::uint64_t after,
                                std::uint64_t allowed) const;

    Instant begun_;
    Vitals before_;
    Duration life_;
    bool was_slow_ = false;
};

}  // namespace grapevine::overlay
