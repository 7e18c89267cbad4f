#include "render/program.hpp"

#include <fmt/core.h>

namespace grapevine::render {
namespace {

/// Most programs refuse a wrong configuration within this time.
constexpr Duration kProgramTrial = std::chrono::seconds(1);
/// After this time its earlier failures are forgotten; nothing special in this value.
constexpr Duration kProgramSteady = std::chrono::seconds(10);
constexpr int kNotStarted = 127;  ///< As shells report it.

}  // namespace

void Program::notify(const std::string& action) {
    if (!has_begun_ || exit_code_ || action == "none") return;
    if (action == "restart") {
        restarted_.reset();
        is_outdated_ = process_ != nullptr;
        start_at_ = {};
    } else if (process_) {
        process_->signal(action);
    }
}

void Program::note_end(Context& context, int code, const Refusal& why) {
    process_.reset();
    kill_at_.reset();
    if (std::exchange(is_outdated_, false) || is_ending_) return;
    if (restarted_ && !settings_.is_respawned) {
        if (code != 0) context.system.warn(describe(why));
        exit_code_ = code;
        return;
    }
    if (!restarted_) restarted_ = std::unexpected(why);
    context.reports.raise(control::ConditionKind::program_failing, "exec", why);
    start_at_ = context.moment.now + back_off(++failures_);
    context.moment.wake_at(context.moment.now);
}

void Program::advance(Context& context) {
    Moment& moment = context.moment;
    const std::string& name = settings_.arguments.front();
    if (const auto code = process_ ? process_->exit_code() : std::nullopt) {
        note_end(context, *code,
                 {.message = fmt::format("{} ended with code {}", name, *code),
                  .cure = "look at its output"});
    }
    if (!process_) {
        if (is_ending_ && !exit_code_) exit_code_ = 0;
        if (!has_begun_ || exit_code_ || !moment.has_come(start_at_)) return;
        auto started = context.system.start(settings_.arguments);
        if (!started) return note_end(context, kNotStarted, started.error());
        process_ = *std::move(started);
        start_at_ = moment.now;
        context.system.inform(fmt::format("started {}", name));
    }
    if (is_outdated_ || is_ending_) {
        if (!kill_at_) {
            process_->signal("SIGTERM");
            kill_at_ = moment.now + settings_.grace;
        }
        if (!moment.has_come(*kill_at_)) return;
        context.system.warn(fmt::format("{} has not ended in time, and is killed", name));
        note_end(context, 0, {});
        return moment.wake_at(moment.now);
    }
    if (!restarted_ && moment.has_come(start_at_ + kProgramTrial)) {
        restarted_.emplace();
        moment.wake_at(moment.now);
    }
    if (failures_ > 0 && moment.has_come(start_at_ + kProgramSteady)) {
        failures_ = 0;
        context.reports.clear(control::ConditionKind::program_failing, "exec");
    }
}

}  // namespace grapevine::render
