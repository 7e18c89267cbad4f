#include "render/pace.hpp"

#include <utility>

#include "render/limits.hpp"
#include "render/mutant.hpp"

namespace grapevine::render {
namespace {

constexpr Duration kLoopWindow = std::chrono::minutes(2);
/// Short enough that a loop stays above kLoopRunsMax, and so stays reported.
constexpr Duration kLoopInterval = std::chrono::seconds(5);
/// What a command has written arrives within this time after its end.
constexpr Duration kEchoTime = std::chrono::seconds(1);
/// Writes at random times look like an echo in less than one pause of five.
constexpr unsigned kEchoesOfLoop = 6;

}  // namespace

Duration back_off(unsigned failures) {
    return std::chrono::seconds(1U << (std::clamp(failures, 1U, 7U) - 1));
}

Pace::Pace(const Timing& timing, const Selections& reads) : timing_(timing) {
    for (const Selection& read : reads) {
        can_loop_ |= read.kind == Kind::keys || !read.records.empty();
    }
}

Duration Pace::splay(std::string_view seed) const {
    if (timing_.splay == Duration::zero() || GV_NAIVE(skip_splay)) return {};
    return Duration(hash_of(seed) % static_cast<std::uint64_t>(timing_.splay.count()));
}

Instant Pace::due(std::string_view seed) const {
    const bool is_urgent = taken_ < urgent_;
    Instant at = look_at_;
    if (first_change_ != kNever) {
        const Duration quiet = GV_NAIVE(skip_quiet_time) ? Duration()
                               : is_urgent               ? timing_.urgent_quiet
                                                         : timing_.quiet;
        const Instant calm = std::min(last_change_ + quiet, first_change_ + timing_.quiet_max);
        at = std::min(at, calm + splay(seed));
    }
    if (last_run_ == kNever || GV_NAIVE(skip_rate_limit)) return at;
    if (!runs_.empty() && last_run_ < slowed_until())
        at = std::max(at, runs_.back() + kLoopInterval);
    return std::max(at, last_run_ + (is_urgent ? timing_.urgent_interval : timing_.interval));
}

void Pace::note_change(Instant now) {
    first_change_ = std::min(first_change_, now);
    last_change_ = now;
    ++changes_;
}

void Pace::look_at(Instant at) {
    look_at_ = std::min(look_at_, at);
    ++changes_;
}

void Pace::clear() {
    if (const Instant written_at = std::exchange(written_at_, kNever); written_at != kNever)
        trigger_ = written_at - kEchoTime <= last_run_ ? Trigger::echo : Trigger::write;
    first_change_ = kNever;
    look_at_ = kNever;
    taken_ = changes_;
}

void Pace::note_done(std::string refusal, Selections lists) {
    done_ = taken_;
    refusal_ = std::move(refusal);
    refused_lists_ = std::move(lists);
}

std::string Pace::refusal_of(const std::string& service) const {
    return refused_lists_.empty() || reads_service(refused_lists_, service) ? refusal_ : "";
}

std::uint64_t Pace::await(bool is_urgent) {
    if (is_urgent) hurry();
    return changes_;
}

void Pace::note_run(Instant now) {
    const bool was_slowed = std::exchange(last_run_, now) < slowed_until();
    const Trigger trigger = std::exchange(trigger_, Trigger::other);
    if (trigger == Trigger::other) return;
    echoes_ = was_slowed && trigger == Trigger::echo ? echoes_ + 1 : 0;
    if (runs_.size() == kLoopRunsMax) runs_.erase(runs_.begin());
    runs_.push_back(now);
}

void Pace::note_failure(Instant now) {
    if (!GV_NAIVE(never_retry)) look_at(now + back_off(++failures_));
}

Instant Pace::loops_until() const {
    return echoes_ >= kEchoesOfLoop ? slowed_until() : Instant();
}

Instant Pace::slowed_until() const {
    return can_loop_ && runs_.size() == kLoopRunsMax ? runs_.front() + kLoopWindow : Instant();
}

}  // namespace grapevine::render
