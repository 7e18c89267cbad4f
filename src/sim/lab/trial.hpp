#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/error.hpp"
#include "sim/lab/action.hpp"
#include "sim/lab/frame.hpp"
#include "sim/lab/settings.hpp"
#include "sim/moment.hpp"

namespace grapevine::sim::lab {

/// A death, and the times until the first and the last other member noticed it.
struct Verdict {
    HostIndex member = 0;
    std::optional<Duration> first;
    std::optional<Duration> last;
};

/// A running experiment: the members and the network between them. `Run` drives it.
///
/// The settings and the actions at their moments determine everything. How the time is divided into
/// calls does not matter.
class Trial {
public:
    virtual ~Trial() = default;

    /// Runs up to and including `end`. With `at_its_end`, it stops earlier if the trial ends by
    /// itself. Returns the moment of the last event if it stopped, else `end`.
    enum class Stopping : std::uint8_t { at_its_end, not_before };
    virtual Moment run_until(Moment end, Stopping stopping) = 0;

    /// Called between two calls of `run_until`, before all events of `now`. Only actions that
    /// `check` allows.
    virtual void act(Moment now, const Action& action) = 0;
    /// Refuses impossible actions. Checks numbers of members, not the purpose.
    [[nodiscard]] virtual Outcome<void> check(const Action& action) const = 0;

    /// True if nothing of interest happens without an action.
    [[nodiscard]] virtual bool has_ended() const = 0;

    [[nodiscard]] virtual std::vector<Point> points(Moment now) const = 0;
    /// The results at the end of a run.
    [[nodiscard]] virtual std::vector<Point> summary() const = 0;
    [[nodiscard]] virtual std::vector<Verdict> verdicts() const { return {}; }
    [[nodiscard]] virtual std::uint64_t trace_hash() const = 0;
    [[nodiscard]] virtual Film& film() = 0;
};

/// How many complete overlays can be added to a run. Their world reserves the places at the start.
/// At the limit: refused.
inline constexpr std::size_t kWorldNewcomersMax = 64;

/// The limit, including added members. Complete overlays have room for only some new members.
[[nodiscard]] std::size_t members_max_of(const Settings& settings);

/// `settings` is copied.
[[nodiscard]] std::unique_ptr<Trial> make_trial(const Settings& settings);

/// Refuses an action with a member that does not exist, or with more than `members_max` members as
/// its result.
[[nodiscard]] Outcome<void> check_members(const Action& action, std::size_t members,
                                          std::size_t members_max);

}  // namespace grapevine::sim::lab
