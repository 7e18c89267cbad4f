#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::protocol {

/// Compares the civil clock of this host with those of other members, and decides which time dates
/// the writes to the shared map.
///
/// The problem: members refuse writes that are dated more than a minute ahead of their own clock.
/// So a host whose clock is ahead is not heard, and one whose clock is behind hears nobody.
///
/// The idea: the *referees* are the kRefereesMax living members with the lowest ids. A member whose
/// clock is more than kToleranceMs away from their median adds the difference to its civil time.
/// All members use the same referees, so they end with the same time however many clocks are wrong.
/// Two members have no median. Each keeps its time, and both date their writes by the later clock.
///
/// While all is well a member asks one random peer each kRoutineInterval. It asks the referees only
/// when it has a reason: an answer or question with an unexpected time, a step of its own clock, or
/// a refused write. Members exchange their uncorrected clocks, so corrections do not feed back.
///
/// It does not set the clock of the host. A machine (protocol/machine.hpp), without randomness.
class Clocks {
public:
    /// Two members are at most twice this apart, well below kClockAheadMaxMs. It is far above the
    /// error of a measurement, which is at most kTimeout.
    static constexpr std::int64_t kToleranceMs = 10'000;
    static constexpr Duration kTimeout = std::chrono::seconds(2);
    static constexpr Duration kRoutineInterval = std::chrono::minutes(1);
    /// While a clock differs, the pause between two checks doubles from the first to the second.
    static constexpr Duration kPauseMin = std::chrono::seconds(1);
    static constexpr Duration kPauseMax = std::chrono::seconds(30);
    /// A median of five tolerates two wrong clocks.
    static constexpr std::size_t kRefereesMax = 5;
    /// Members whose differing clocks are followed. Further ones are not reported here.
    static constexpr std::size_t kDifferingMax = 8;

    /// Ask these members for their clocks, and pass the result to `measured` within kTimeout.
    struct Ask {
        std::vector<MemberId> members;
    };
    /// How far the clock of each member is ahead of this host's uncorrected clock.
    using OffsetsMs = std::map<MemberId, std::int64_t>;
    struct Members {
        std::function<std::vector<MemberId>()> referees;  ///< May include ourselves.
        std::function<std::vector<MemberId>()> any_peer;  ///< One, or none if we are alone.
    };

    Clocks(MemberId self, Members members) : self_(self), members_(std::move(members)) {}

    /// A member has answered. The first one is asked at once.
    void met(Instant now);
    /// A member has come, or has gone if `gone` names it.
    void members_changed(Instant now, MemberId gone);
    /// The clock of this host has jumped by this much. Our time continues without the jump until
    /// the referees have answered.
    void stepped(Instant now, std::int64_t step_ms);
    /// The question of a member shows its clock.
    void heard(Instant now, MemberId member, std::int64_t offset_ms);
    /// A date of `member` is implausible; kNobody: one of our own.
    void doubt(Instant now, MemberId member);
    /// The answers to the last `Ask`; silent members are left out.
    void measured(Instant now, const OffsetsMs& offsets);

    void advance(Instant now);
    [[nodiscard]] std::optional<Ask> poll() { return std::exchange(ask_, std::nullopt); }
    [[nodiscard]] bool has_actions() const { return ask_.has_value(); }
    [[nodiscard]] Instant deadline() const { return asked_ ? kNever : next_check_; }

    /// Added to the clock of the host, it gives the time of the overlay.
    [[nodiscard]] std::int64_t correction_ms() const { return correction_ms_; }
    /// Without a median: how far the latest clock is ahead of ours.
    [[nodiscard]] std::uint64_t lead_ms() const { return lead_ms_; }
    /// The referees have answered since the start and since the last step of our clock.
    [[nodiscard]] bool is_confirmed() const { return is_confirmed_; }
    /// Our time may be wrong: the clock has just jumped, or differs and there is no median.
    [[nodiscard]] bool is_disputed() const {
        return has_stepped_ || (!has_median_ && !differing_.empty());
    }
    /// Members whose clocks differ from the time that we use.
    [[nodiscard]] const OffsetsMs& differing() const { return differing_; }

private:
    struct Asked {
        Instant at{};
        std::vector<MemberId> referees;  ///< Empty in a routine check.
        bool is_void = false;            ///< Our clock has jumped since.
    };

    [[nodiscard]] bool differs(std::int64_t offset_ms) const;
    [[nodiscard]] bool is_unusual() const { return correction_ms_ != 0 || !differing_.empty(); }
    void check_soon(Instant now);
    /// False if some referees were silent.
    bool decide(const std::vector<MemberId>& referees, const OffsetsMs& offsets);

    MemberId self_;
    Members members_;
    std::int64_t correction_ms_ = 0;
    std::uint64_t lead_ms_ = 0;
    bool is_confirmed_ = false;
    bool has_median_ = false;
    bool has_stepped_ = false;
    bool has_reason_ = false;  ///< To ask the referees in the next check.
    OffsetsMs differing_;
    std::set<MemberId> doubted_;  ///< At most kDifferingMax.
    std::optional<Asked> asked_;
    Instant next_check_ = kNever;
    Instant not_before_{};
    Duration pause_ = kPauseMin;
    std::optional<Ask> ask_;
};

}  // namespace grapevine::protocol
