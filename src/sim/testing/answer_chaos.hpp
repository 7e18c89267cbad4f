#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "base/time.hpp"

// Answers about the whole group under faults: zone summaries, estimates and owners, each compared
// with the truth that the simulator knows.
//
// | property | says |
// |---|---|
// | summary_place | no row ever counts a host in a zone that it was never in |
// | summary_death | 5 s after a death was declared, no member counts the host or its empty zone |
// | summary_true | in a quiet group, all tables become exactly those of the running hosts |
// | owners_agree | members whose fingerprints are equal name the same owners, at all times |
// | owners_true | in a quiet group, all members come to name the owners among the running hosts |
// | estimate_calm | without faults an estimate has a value; averaging states less than 1% |
// | estimate_ends | an estimate ends with a value or a refusal |
// | estimate_covers | over many runs, the stated error covers the truth in 95% of the values |
namespace grapevine::sim {

/// What many runs have shown.
struct AnswerTally {
    struct Estimates {
        std::uint64_t refused = 0;
        std::uint64_t values = 0;
        std::uint64_t covered = 0;    ///< Values whose error covers the truth.
        std::uint64_t of_a_part = 0;  ///< Of these: true only for the members in the asker's view.
    };
    std::array<Estimates, 3> methods{};  ///< Push-pull, push-sum, extrema.
    double calm_error_max = 0;           ///< Stated by averaging.
    Duration death_max{};                ///< From a declared death until no member counts the host.

    /// Checks estimate_covers; empty if it holds.
    [[nodiscard]] std::string finding() const;
    [[nodiscard]] std::string text() const;
};

/// Nine hosts in three regions. One moves, a host or a datacenter dies, an estimate meets a restart
/// or a split, and then come the faults of `Chaos`, with more moves and estimates. Returns
/// Returns the first violation as "property: what happened", including those that `Checkers` finds.
/// Returns an empty text if all properties hold.
std::string answer_chaos(std::uint64_t seed, AnswerTally& tally);

}  // namespace grapevine::sim
