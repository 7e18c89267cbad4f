#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "sim/year/pager.hpp"
#include "sim/year/writers.hpp"

namespace grapevine::sim::year {

struct Judge;

/// One piece of work, one fault, or several. It begins in a healthy fleet, which is repaired after
/// it.
struct Episode {
    std::string_view name;
    Need need = Need::nobody;
    std::function<void(Judge&)> play;
    Faults faults = Faults::single;
};

/// A fleet with its users. They see the daemons only as applications and operators do.
struct Judge {
    /// All lists must be right this long after a repair.
    static constexpr Duration kAuditAllowance = std::chrono::minutes(2);

    explicit Judge(std::uint64_t seed, Admission admission = Admission::off);

    /// Plays the episode while keys are written, and lets a night pass. Problems that outlast the
    /// repair page in that night.
    void play(const Episode& episode);
    /// The costs of one host, in `Growth::old`, after a week without changes.
    [[nodiscard]] std::vector<Growth> measure();

    Fleet fleet;
    Scorecard card{fleet.world()};
    WrongAnswers wrong_answers{card};
    Callers callers{fleet, card, wrong_answers};
    Pager pager{fleet, callers, card};
    Writers writers{fleet, card};

private:
    Moment write_at_ = kEndOfTime;
};

}  // namespace grapevine::sim::year
