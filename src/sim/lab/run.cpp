#include "sim/lab/run.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/limits.hpp"
#include "sim/limits.hpp"

namespace grapevine::sim::lab {
namespace {

Moment moment_of(std::int64_t ms) {
    return Moment(std::chrono::milliseconds(ms));
}

Outcome<void> check_actions(const Settings& settings) {
    std::size_t members = settings.members();
    const Duration duration = settings.duration("duration_ms");
    for (const TimedAction& timed : settings.actions()) {
        GV_TRY_VOID(check_members(timed.action, members, members_max_of(settings)));
        if (timed.action.what == Action::Do::add) members += timed.action.count;
        if (std::chrono::milliseconds(timed.at_ms) < duration) continue;
        return refuse(Refusal::Code::invalid,
                      fmt::format("\"{}\" is after the end of the run", to_string(timed)),
                      "make duration_ms longer", "actions");
    }
    return {};
}

}  // namespace

Run::Run(Settings settings)
    : settings_(std::move(settings)),
      trial_(make_trial(settings_)),
      end_(settings_.duration("duration_ms")) {}

Outcome<std::unique_ptr<Run>> Run::create(Settings settings) {
    GV_TRY_VOID(check_actions(settings));
    return std::unique_ptr<Run>(new Run(std::move(settings)));
}

std::int64_t Run::now_ms() const {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now_.time_since_epoch()).count();
}

void Run::run_until(Moment target) {
    target = std::min(target, end_);
    if (target < now_) return;
    has_begun_ = true;
    while (next_action_ < settings_.actions().size()) {
        const TimedAction& timed = settings_.actions()[next_action_];
        if (moment_of(timed.at_ms) > target) {
            now_ = trial_->run_until(target, Trial::Stopping::not_before);
            return;
        }
        now_ = moment_of(timed.at_ms);
        trial_->run_until(now_ - Duration(1), Trial::Stopping::not_before);
        // An action of the link may have become impossible because of later actions.
        if (trial_->check(timed.action)) trial_->act(now_, timed.action);
        ++next_action_;
    }
    now_ = trial_->run_until(target, Trial::Stopping::at_its_end);
}

bool Run::has_ended() const {
    if (now_ >= end_) return true;
    return has_begun_ && next_action_ == settings_.actions().size() && trial_->has_ended();
}

Outcome<Settings> Run::settings_with(const TimedAction& timed) const {
    if (moment_of(timed.at_ms) >= end_) {
        return refuse(Refusal::Code::conflict, "the run has ended",
                      "start a new run, or go back to an earlier moment");
    }
    if (timed.at_ms < next_ms()) {
        return refuse(Refusal::Code::conflict, fmt::format("the run is past {} ms", timed.at_ms),
                      "go back to an earlier moment first", "at_ms");
    }
    Settings settings = settings_;
    GV_TRY_VOID(settings.add(timed));
    GV_TRY_VOID(check_actions(settings));
    return settings;
}

Outcome<void> Run::act_at(const TimedAction& timed) {
    settings_ = GV_TRY(settings_with(timed));
    return {};
}

Outcome<TimedAction> Run::act(Action action) {
    TimedAction timed{next_ms(), std::move(action)};
    GV_TRY_VOID(act_at(timed));
    return timed;
}

Frame Run::take_frame() {
    Frame frame = trial_->film().take();
    frame.at_ms = now_ms();
    frame.round = now_.time_since_epoch() / settings_.interval();
    frame.points = points();
    return frame;
}

}  // namespace grapevine::sim::lab
