#include "containers/ending.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <ranges>
#include <utility>

#include "base/json.hpp"

namespace grapevine::containers {
namespace {

constexpr std::int64_t exit_code_of(int signal) {
    return 128 + signal;
}

Instant instant_of(Instant epoch, WallTime time) {
    return epoch + std::chrono::milliseconds(time.unix_ms);
}

}  // namespace

bool Ending::is_clean(std::int64_t code) const {
    // Podman gives -1 if it does not know. SIGKILL is also how the kernel ends a program.
    return code <= 0 || code == exit_code_of(kSigint) || code == exit_code_of(kSigterm) ||
           (code == exit_code_of(stop_signal_) && stop_signal_ != kSigkill);
}

Instant Ending::crash_ends_at() const {
    return crash_->calm_since + (is_running_ ? kRecovery : kCrashMemory);
}

void Ending::note_exit(Instant at, std::int64_t code) {
    if (at < asked_until_ || is_clean(code)) return crash_.reset();
    crash_ = Crash{code, crash_ ? crash_->first_at : at, at,
                   crash_ && crash_->code == code && crash_->is_out_of_memory};
}

void Ending::event(Instant now, const Event& event, EngineKind kind) {
    switch (event.kind) {
        case Event::Kind::start:
            asked_until_ = signalled_until_ = Instant::min();
            has_died_ = was_killed_ = false;
            is_witness_ = true;
            break;
        case Event::Kind::kill:
            was_killed_ = true;
            if (event.signal != stop_signal_ && event.signal != kSigterm && event.signal != kSigint)
                break;
            stop_began(now);
            // The event of a deadly signal can follow that of the end.
            if (has_died_) crash_.reset();
            if (!has_died_) signalled_until_ = asked_until_;
            break;
        case Event::Kind::die:
            has_died_ = is_witness_ = true;
            note_exit(now, event.exit_code);
            break;
        case Event::Kind::stop:
            stop_began(now);
            crash_.reset();
            break;
        case Event::Kind::restart:
            // Podman reports the command before the end, and its restart policy after it. Docker
            // reports it when the container runs again.
            if (kind != EngineKind::docker && !has_died_) stop_began(now);
            break;
        case Event::Kind::other:
            break;
    }
}

std::optional<Ending::Question> Ending::inspected(Instant now, Instant epoch, const Container& read,
                                                  EngineKind kind) {
    if (crash_ && now >= crash_ends_at()) crash_.reset();
    stop_signal_ = read.stop_signal;
    stop_timeout_ = read.stop_timeout;
    const bool is_new_run = std::exchange(run_, read.run) != read.run;
    const bool was_running = std::exchange(is_running_, read.state != State::ended);
    if (read.state == State::stopping) stop_began(now);
    if (!is_running_) {
        signalled_until_ = Instant::min();
        if (is_new_run || was_running) question_ = judge_end(now, epoch, read, kind);
    } else {
        if (crash_ && is_new_run) crash_->calm_since = now;
        if (!std::exchange(is_witness_, true) && is_new_run) {
            event(now, {.kind = Event::Kind::start}, kind);
            // The description of a running container lacks the last exit code.
            if (now < instant_of(epoch, read.started_at) + kRecovery &&
                read.finished_at != WallTime())
                question_ = Question::past_events;
        }
    }
    if (crash_) crash_->is_out_of_memory |= read.is_out_of_memory;
    return question_;
}

std::optional<Ending::Question> Ending::judge_end(Instant now, Instant epoch, const Container& read,
                                                  EngineKind kind) {
    const bool is_dated = !is_witness_ && read.finished_at != WallTime();
    const Instant at = is_dated ? std::min(now, instant_of(epoch, read.finished_at)) : now;
    // Podman shows 0 while it restarts a container.
    if (read.exit_code == 0 || now >= at + kCrashMemory) return std::nullopt;
    note_exit(at, read.exit_code);
    if (!is_clean(read.exit_code)) remember_until_ = at + kCrashMemory;
    if (!crash_) return std::nullopt;
    // Podman also sets that mark for a signal that only reloads.
    if (kind == EngineKind::podman && !was_killed_) return Question::stopped_by_user;
    return is_witness_ ? std::nullopt : std::optional(Question::past_events);
}

std::optional<Ending::Question> Ending::explained(Instant epoch, std::string_view answer,
                                                  EngineKind kind) {
    if (std::exchange(question_, std::nullopt) == Question::past_events) {
        replay(epoch, answer, kind);
    } else if (truth_at(value_at(json_or_null(answer), "State"), "StoppedByUser")) {
        crash_.reset();
        if (!is_witness_) question_ = Question::past_events;  // It may have been `podman kill`.
    }
    return question_;
}

void Ending::replay(Instant epoch, std::string_view events, EngineKind kind) {
    Ending past;
    past.stop_signal_ = stop_signal_;
    past.stop_timeout_ = stop_timeout_;
    bool is_end_known = false;
    bool is_stop_excluded = false;
    for (const auto line : std::views::split(events, '\n')) {
        const Event event = read_event(std::string_view(line.begin(), line.end()));
        const Instant at = instant_of(epoch, event.at);
        past.event(at, event, kind);
        if (event.kind == Event::Kind::start && past.crash_) past.crash_->calm_since = at;
        if (!past.has_died_) continue;
        is_end_known = true;
        // Podman omits the event of some stops.
        is_stop_excluded = kind == EngineKind::docker || past.was_killed_;
    }
    const bool is_marked_as_stopped = !is_running_ && !crash_;
    if (is_marked_as_stopped && !is_stop_excluded) return;
    const bool is_out_of_memory = crash_ && crash_->is_out_of_memory;
    if (is_end_known) crash_ = past.crash_;
    if (!crash_) return;
    crash_->is_out_of_memory = is_out_of_memory;
    // Without evidence, this is far more often a stop whose time ran out.
    if (crash_->code == exit_code_of(kSigkill) && !is_out_of_memory && !is_stop_excluded)
        crash_.reset();
}

std::optional<Refusal> Ending::problem(Instant now) const {
    if (!crash_ || now < crash_->first_at + kPatience || now >= crash_ends_at())
        return std::nullopt;
    return Refusal{.message = crash_->message(),
                   .cure = "read its log; this ends when it has run for a minute, or is removed"};
}

std::optional<Refusal> Ending::problem_after_removal(EngineKind kind) const {
    if (!crash_) return std::nullopt;
    // Podman has no event for the signal of `rm -f`.
    const bool may_be_forced = was_killed_ || kind != EngineKind::docker;
    if (crash_->code == exit_code_of(kSigkill) && !crash_->is_out_of_memory && may_be_forced)
        return std::nullopt;
    return Refusal{.message = crash_->message() + ", and the engine has removed it",
                   .cure =
                       "run it without --rm to keep its log; this ends when a new container of its "
                       "service has run for a minute, or 'grapevine containers' restarts"};
}

std::string Ending::Crash::message() const {
    return fmt::format("it has crashed with exit code {}{}", code,
                       is_out_of_memory ? ", out of memory" : "");
}

Instant Ending::next_change(Instant now) const {
    Instant next = kNever;
    for (const Instant at :
         {signalled_until_, remember_until_, crash_ ? crash_->first_at + kPatience : kNever,
          crash_ ? crash_ends_at() : kNever}) {
        if (at > now) next = std::min(next, at);
    }
    return next;
}

}  // namespace grapevine::containers
