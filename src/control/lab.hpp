#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "base/error.hpp"
#include "control/limits.hpp"

// The lab as the outside sees it: runs of the simulator in the daemon's process, which a user
// watches. docs/reference/lab.md says what links, actions and messages mean.
namespace grapevine::control {

/// Begins a run, which replaces the current one. It starts paused.
struct LabStart {
    std::string link;
};
/// Simulated time per real time.
struct LabPlay {
    double speed = 1;
};
struct LabPause {};
/// One interval of simulated time, then pause.
struct LabStep {};
/// What is done to the members.
struct LabAct {
    std::string action;  ///< Without its moment: "kill:3".
    /// A moment that has not passed. The run goes there at once, and pauses. Without it, the action
    /// happens in the next millisecond.
    std::optional<std::int64_t> at_ms{};
    /// The action is accepted or refused as usual, but the run does not change.
    bool is_dry_run = false;
};
/// Repeats the run with the actions that were recorded, and goes to that moment at once.
struct LabSeek {
    std::int64_t at_ms = 0;
};
using LabCommand = std::variant<LabStart, LabPlay, LabPause, LabStep, LabAct, LabSeek>;

/// One JSON object for the viewer, or why a command was refused; the run is then unchanged.
using LabMessage = Outcome<std::string>;
using LabTaker = std::function<void(LabMessage)>;

/// A place for one run, from `Lab::open` until it is destroyed. On the thread of the API.
class LabDesk {
public:
    virtual ~LabDesk() = default;
    /// Commands run in order. Their results are passed to the taker later.
    virtual void submit(LabCommand command) = 0;
    /// Allows one more frame. Without this call frames are merged and not sent; only the first
    /// frame needs no call.
    virtual void ready() = 0;
};

class Lab {
public:
    virtual ~Lab() = default;
    /// What can be tried, as one object of JSON.
    [[nodiscard]] virtual std::string catalogue() const = 0;
    /// Opens a place for a run; at most kLabRunsMax. `take` gets its messages, never from within
    /// this call. When the place is destroyed, `take` is not called any more and the run ends.
    [[nodiscard]] virtual Outcome<std::unique_ptr<LabDesk>> open(LabTaker take) = 0;
};

}  // namespace grapevine::control
