#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "sim/lab/frame.hpp"
#include "sim/lab/settings.hpp"
#include "sim/lab/trial.hpp"
#include "sim/limits.hpp"

namespace grapevine::sim::lab {

/// One run of an experiment. People can watch it and act on it while simulated time goes on.
/// Actions are recorded, so that the link of the run replays it.
///
///     run_until(a moment) ... take_frame() ... act(...) ... run_until(a later one) ...
///
/// The same link gives the same trace hash on every machine. It does not matter how the time is
/// divided into calls, when frames are taken, and whether actions came with the link or one by one.
/// One thread; no clock, no files.
class Run {
public:
    /// Refuses impossible actions.
    [[nodiscard]] static Outcome<std::unique_ptr<Run>> create(Settings settings);

    /// Including all actions so far.
    [[nodiscard]] const Settings& settings() const { return settings_; }
    [[nodiscard]] Moment now() const { return now_; }
    [[nodiscard]] std::int64_t now_ms() const;

    /// Runs to `target`, or to the end of the run. A moment in the past changes nothing.
    void run_until(Moment target);
    /// True if nothing more happens without an action, or the duration is over.
    [[nodiscard]] bool has_ended() const;

    /// The first moment at which an action can still happen: 0 before the first `run_until`, then
    /// the next millisecond.
    [[nodiscard]] std::int64_t next_ms() const { return has_begun_ ? now_ms() + 1 : 0; }
    /// The settings that `act_at` would leave, or its refusal.
    [[nodiscard]] Outcome<Settings> settings_with(const TimedAction& timed) const;
    /// Records the action, which `run_until` executes. Refused, without effect: a moment before
    /// `next_ms` or after the duration, and whatever `create` would refuse in the new link.
    [[nodiscard]] Outcome<void> act_at(const TimedAction& timed);
    /// Calls `act_at` with `next_ms`.
    [[nodiscard]] Outcome<TimedAction> act(Action action);

    /// What has happened since the last frame. The first frame has the states of all members.
    [[nodiscard]] Frame take_frame();
    [[nodiscard]] std::vector<Point> points() const { return trial_->points(now_); }
    [[nodiscard]] std::vector<Point> summary() const { return trial_->summary(); }
    [[nodiscard]] std::vector<Verdict> verdicts() const { return trial_->verdicts(); }
    [[nodiscard]] std::uint64_t trace_hash() const { return trial_->trace_hash(); }
    [[nodiscard]] std::size_t members() const { return trial_->film().members(); }

private:
    explicit Run(Settings settings);

    Settings settings_;
    std::unique_ptr<Trial> trial_;
    Moment end_;
    std::size_t next_action_ = 0;
    Moment now_{};
    bool has_begun_ = false;
};

}  // namespace grapevine::sim::lab
