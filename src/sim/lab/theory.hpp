#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "sim/lab/settings.hpp"

// The theory of an experiment, which pages draw behind the measured values.
namespace grapevine::sim::lab {

/// The mean of many runs with many members, if there is a theory for these settings. Single runs
/// may start earlier or later by chance, most of all blind ones, which may end early.
struct Theory {
    /// Rounds since the beginning, and the share of members that know the rumor; for averages, the
    /// remaining share of the variance.
    std::vector<std::pair<double, double>> curve;
    /// The share of members that never get the rumor.
    std::optional<double> residue;
    /// The same for other k: 1 to kTheoryKMax.
    std::vector<std::pair<int, double>> residues;
    /// Copies per member at the end.
    std::optional<double> copies;
    /// The factor by which the variance decreases in a round (average).
    std::optional<double> factor;
};
inline constexpr int kTheoryKMax = 10;

[[nodiscard]] Theory theory_of(const Settings& settings);

/// One rumor among infinitely many members that send in common rounds, by the rules of the tables
/// in the paper (MongeringSemantics::table_1).
///
/// In a round with the share s of unaware members and the shares h_c of members that spread with
/// counter c, each of the `fanout` copies of each spreading member reaches an unaware member with
/// probability s, whoever else reaches it. An unaware member is missed by all with probability
/// exp(-fanout h), where h is the sum of the h_c, and by the members that it asks with (1 -
/// h)^fanout. This is the recursion of the expected shares, and its end is the residue. It needs no
/// simulation and no random numbers.
///
/// Source: the model of Demers et al. 1987, section 1.4, written in rounds; their differential
/// equation lets a contact be useful to the first of several senders only, and leaves more behind:
/// s = exp(-(k + 1)(1 - s)).
class RoundsModel {
public:
    struct Variant {
        bool pushes = true;
        bool pulls = false;
        bool has_feedback = true;
        bool has_counter = true;
        int fanout = 1;
        int k = 2;
        double loss = 0;
    };

    /// `initial`: the share that knows the rumor at the beginning.
    RoundsModel(const Variant& variant, double initial);

    void play_round();
    [[nodiscard]] double unaware() const { return unaware_; }
    [[nodiscard]] double telling() const;
    /// Copies sent so far, per member.
    [[nodiscard]] double copies() const { return copies_; }

private:
    void disappoint(double useful, double useless);
    double push(double unaware);
    void settle_pulls(double unaware, double told);

    Variant variant_;
    double unaware_;
    std::vector<double> telling_;  ///< By counter; with a coin only one.
    double copies_ = 0;
};

}  // namespace grapevine::sim::lab
