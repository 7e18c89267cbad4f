#pragma once

#include <cstdint>
#include <optional>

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

/// How much a member has sent lately: in the last one to two kWindow of the time that was counted.
class TrafficMeter {
public:
    /// Long enough to contain every periodic message; nothing else is special in this value.
    static constexpr Duration kWindow = std::chrono::minutes(1);

    /// `total`: the bytes sent since the start.
    void count(Instant now, std::uint64_t total);
    /// The same, but the time and the bytes since the last call do not count for the rate.
    void skip(Instant now, std::uint64_t total);
    /// Forgets the rate.
    void clear() { older_ = newer_ = {}; }

    [[nodiscard]] std::uint64_t total() const { return total_; }
    /// Bytes per second; nothing if less than a second was counted.
    [[nodiscard]] std::optional<double> rate() const;

private:
    struct Span {
        Duration time{};
        std::uint64_t bytes = 0;
    };
    Span older_;
    Span newer_;
    std::optional<Instant> at_;
    std::uint64_t total_ = 0;
};

/// Checks the traffic of a canary, interval by interval. One interval with much traffic is no
/// trouble: an application may have published, or a member may have joined. Two in a row are.
class TrafficTrial {
public:
    /// The tolerated multiple of the rate before the trial. Other members still ask as rarely as
    /// before, so the traffic of all would rise up to twice as much as that of a canary.
    static constexpr double kFactor = 4;
    /// In addition, for each interval: two full datagrams, so that a member that sends almost
    /// nothing does not fail by chance.
    static constexpr double kBytesAllowed = 2400;

    /// `rate`: bytes per second before the trial. `total`: the bytes sent until `begun`.
    TrafficTrial(Instant begun, std::uint64_t total, double rate, Duration interval)
        : since_(begun), total_(total), rate_(rate), interval_(interval) {}

    [[nodiscard]] bool has_risen(Instant now, std::uint64_t total);

private:
    Instant since_;
    std::uint64_t total_;
    double rate_;
    Duration interval_;
    bool was_high_ = false;
};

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
