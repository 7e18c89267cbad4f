#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "render/config.hpp"

namespace grapevine::render {

/// The time of one call of `advance`. Code that waits for an instant calls `has_come`, which also
/// makes it the deadline, so every wait has a timer.
struct Moment {
    Instant now{};
    WallTime wall;
    Instant deadline = kNever;

    bool has_come(Instant at) {
        if (at > now) wake_at(at);
        return at <= now;
    }
    void wake_at(Instant at) { deadline = std::min(deadline, at); }
};

/// The wait after so many failures in a row: 1 s, 2 s, 4 s, up to about a minute.
Duration back_off(unsigned failures);

/// When a group or a handler runs: quiet time, splay, rate limit and retries.
class Pace {
public:
    Pace(const Timing& timing, const Selections& reads);

    /// This host's part of the splay. `seed` differs between hosts, and is stable.
    [[nodiscard]] Duration splay(std::string_view seed) const;
    /// kNever if nothing is to be done.
    [[nodiscard]] Instant due(std::string_view seed) const;

    void note_change(Instant now);
    /// The last change was one of a key or a record.
    void note_write(Instant now) { written_at_ = now; }
    /// The changes so far get the urgent timing.
    void hurry() { urgent_ = changes_; }
    /// Makes it due at this time at the latest, within the rate limit.
    void look_at(Instant at);
    /// All changes so far are taken care of.
    void clear();
    void note_run(Instant now);
    void note_failure(Instant now);
    void note_success() { failures_ = 0; }
    /// The changes up to the last `clear` have had their effect; with a `refusal`, they will not.
    /// With `lists`, the refusal concerns only the services of those.
    void note_done(std::string refusal = {}, Selections lists = {});

    /// Somebody waits for the changes so far. Returns the argument for `has_done`.
    [[nodiscard]] std::uint64_t await(bool is_urgent);
    [[nodiscard]] bool has_done(std::uint64_t changes) const { return done_ >= changes; }
    [[nodiscard]] std::string refusal_of(const std::string& service) const;

    /// Until when it probably causes its own changes: it is slowed down, and the writes that it
    /// reads still come only with its runs. Those of other programs would go on in the pauses.
    [[nodiscard]] Instant loops_until() const;

private:
    /// Why the present run takes place. echo: for writes that came with the run before.
    enum class Trigger : std::uint8_t { other, write, echo };

    [[nodiscard]] Instant slowed_until() const;

    Timing timing_;
    bool can_loop_ = false;
    Instant first_change_ = kNever;
    Instant last_change_{};
    Instant look_at_ = kNever;
    Instant last_run_ = kNever;
    Instant written_at_ = kNever;  ///< The last write since `clear`.
    Trigger trigger_ = Trigger::other;
    std::vector<Instant> runs_;  ///< The last kLoopRunsMax that writes have caused.
    unsigned echoes_ = 0;        ///< In a row, while it was slowed down.
    unsigned failures_ = 0;
    // Counts of changes: all, and those up to `clear`, `note_done` and `hurry`.
    std::uint64_t changes_ = 0;
    std::uint64_t taken_ = 0;
    std::uint64_t done_ = 0;
    std::uint64_t urgent_ = 0;
    std::string refusal_;
    Selections refused_lists_;
};

}  // namespace grapevine::render
