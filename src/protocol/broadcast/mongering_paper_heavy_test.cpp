// The epidemics of Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987,
// section 1.4: every variant, in synchronous rounds, decided by the rules that our members follow.
//
// The paper's tables and its prose follow different rules (MongeringSemantics): table 1 comes out
// only if a contact is useful whenever its target was susceptible at the *start* of the round and
// the counter counts *consecutive* useless contacts. The differential equation is met by the prose.
//
// Tolerances are four standard deviations of the mean over the runs; the deviations of one run were
// measured over 4,000 runs. The paper's mean delay is not tested: it is not the mean round of
// arrival, and what it is instead the paper does not say.

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <gtest/gtest.h>
#include <vector>

#include "protocol/broadcast/mongering_epidemic.hpp"
#include "support/seeds.hpp"

namespace grapevine::protocol::mongering_paper_heavy_test {
namespace {

using test::Epidemic;
using Direction = MongeringConfig::Direction;

constexpr std::size_t kMembers = 1000;

int runs() {
    return grapevine::testing::is_soak() ? 2000 : 100;
}

struct Means {
    double residue = 0;
    double traffic = 0;
    double last = 0;
};

MongeringConfig variant(Direction direction, bool has_feedback, bool has_counter, int k) {
    MongeringConfig config;
    config.direction = direction;
    config.has_feedback = has_feedback;
    config.has_counter = has_counter;
    config.k = static_cast<std::uint8_t>(k);
    config.fanout = 1;
    return config;
}

Means means_of(const MongeringConfig& config, MongeringSemantics semantics, int count = runs(),
               std::size_t members = kMembers) {
    Epidemic epidemic(members, config, semantics);
    Means sum;
    for (int run = 0; run < count; ++run) {
        const auto one = epidemic.run(static_cast<std::uint64_t>(run) * 16 + config.k);
        sum.residue += one.residue / count;
        sum.traffic += one.traffic / count;
        sum.last += one.last / count;
    }
    return sum;
}

struct Row {
    int k;
    double residue, residue_sd, traffic, traffic_sd;
    double last = 0, last_sd = 0;  ///< Zero: not tested.
};

/// `traffic_slack`: what the expectation itself is uncertain by. One hundredth is the last digit.
void expect_row(const Row& row, const Means& mean, double traffic_slack = 0.01) {
    const double width = 4 / std::sqrt(static_cast<double>(runs()));
    // What is given with a few digits cannot be met closer than they say.
    EXPECT_NEAR(mean.residue, row.residue, width * row.residue_sd + row.residue / 100)
        << "residue, k=" << row.k;
    EXPECT_NEAR(mean.traffic, row.traffic, width * row.traffic_sd + traffic_slack)
        << "traffic, k=" << row.k;
    if (row.last_sd > 0) {
        EXPECT_NEAR(mean.last, row.last, width * row.last_sd + 0.1) << "last, k=" << row.k;
    }
}

// Section 1.4: di/ds has its zero where s = e^-(k+1)(1-s).
TEST(MongeringPaper, residues_of_the_equation) {
    const auto residue = [](int k) {
        double s = 0;
        for (int step = 0; step < 200; ++step) s = std::exp(-(k + 1) * (1 - s));
        return s;
    };
    EXPECT_NEAR(residue(1), 0.203188, 1e-6);
    EXPECT_NEAR(residue(2), 0.059520, 1e-6);
    EXPECT_NEAR(residue(3), 0.019827, 1e-6);
}

TEST(MongeringPaper, table_1_push_with_feedback_and_counter) {
    constexpr Row kRows[] = {
        {1, 0.174, 0.015, 1.745, 0.036, 16.8, 1.3},  {2, 0.0367, 0.0063, 3.30, 0.032, 16.9, 1.3},
        {3, 0.0107, 0.0033, 4.53, 0.035, 17.3, 1.3}, {4, 0.0035, 0.0019, 5.64, 0.037, 17.6, 1.3},
        {5, 0.0013, 0.0011, 6.68, 0.039, 17.7, 1.3},
    };
    for (const Row& row : kRows) {
        const auto config = variant(Direction::push, true, true, row.k);
        expect_row(row, means_of(config, MongeringSemantics::table_1()));
    }
}

// The first one wins, and no contact resets the counter: this is what the equation describes.
TEST(MongeringPaper, the_textbook_reading_leaves_the_residue_of_the_equation) {
    constexpr Row kRows[] = {
        {1, 0.203188, 0.017, 1.593, 0.034},    {2, 0.059520, 0.0083, 2.821, 0.025},
        {3, 0.019827, 0.0047, 3.920, 0.019},   {4, 0.00697715, 0.0027, 4.964, 0.014},
        {5, 0.00251646, 0.0016, 5.984, 0.010},
    };
    for (const Row& row : kRows) {
        const auto config = variant(Direction::push, true, true, row.k);
        expect_row(row, means_of(config, MongeringSemantics::textbook()));
    }
}

TEST(MongeringPaper, table_2_push_blind_with_coin) {
    constexpr Row kRows[] = {
        {1, 0.960, 0.021, 0.040, 0.021, 39, 21}, {2, 0.205, 0.037, 1.59, 0.097, 33, 5},
        {3, 0.0596, 0.0099, 2.82, 0.094, 32, 5}, {4, 0.0199, 0.0052, 3.92, 0.12, 32, 5},
        {5, 0.0069, 0.0029, 4.97, 0.15, 32, 5},
    };
    for (const Row& row : kRows) {
        const auto config = variant(Direction::push, false, false, row.k);
        expect_row(row, means_of(config, MongeringSemantics::table_1()));
    }
}

// With the footnote's rule: when several pull in one round, a single needed copy resets.
TEST(MongeringPaper, table_3_pull_with_feedback_and_counter) {
    constexpr Row kRows[] = {
        {1, 0.0316, 0.0065, 2.70, 0.038, 17.6, 1.3},
        {2, 5.8e-4, 7.7e-4, 4.49, 0.037, 15.3, 1.3},
        {3, 3.5e-6, 6e-5, 6.09, 0.045, 14.0, 1.3},
    };
    for (const Row& row : kRows) {
        const auto config = variant(Direction::pull, true, true, row.k);
        expect_row(row, means_of(config, MongeringSemantics::table_1()));
    }
}

// Not in the paper, which gives no table for it; the figures are those of another simulator, whose
// reading of a round differs from ours by less than 1% of the traffic. Ours: a round counts once,
// whoever began its contacts, and one who is reached by a push and by its own pull in one round
// finds on pulling that it knows.
TEST(MongeringPaper, push_pull_with_feedback_and_counter) {
    constexpr Row kRows[] = {
        {1, 0.016, 0.0041, 3.52, 0.035, 9.9, 0.6},
        {2, 3.0e-4, 6e-4, 5.78, 0.034, 9.5, 0.6},
        {3, 7e-7, 6e-5, 7.80, 0.037, 9.2, 0.6},
    };
    MongeringSemantics semantics = MongeringSemantics::table_1();
    semantics.tally = MongeringSemantics::Tally::round;
    for (const Row& row : kRows) {
        const auto config = variant(Direction::push_pull, true, true, row.k);
        expect_row(row, means_of(config, semantics), row.traffic / 100);
    }
}

// Section 1.4, "Minimization": "It results in the smallest residue we have seen so far".
TEST(MongeringPaper, minimisation_leaves_fewer_behind) {
    MongeringSemantics plain = MongeringSemantics::table_1();
    MongeringSemantics minimising = plain;
    minimising.minimises = true;
    for (int k = 2; k <= 3; ++k) {
        const auto config = variant(Direction::push_pull, true, true, k);
        EXPECT_LT(means_of(config, minimising).residue, means_of(config, plain).residue * 0.9)
            << "k=" << k;
    }
}

// The rule of a retransmit limit: everybody sends k copies and falls silent. What remains is e^-k
// nearly, and the price is paid in full for every rumor.
TEST(MongeringPaper, a_blind_counter_sends_k_copies_and_leaves_e_to_the_minus_k) {
    constexpr Row kRows[] = {
        {2, 0.203188, 0.017, 1.5936, 0.034}, {4, 0.0197, 0.0044, 3.921, 0.018},
        {6, 0.0025, 0.0016, 5.985, 0.010},   {8, 3.3e-4, 5.8e-4, 7.997, 0.005},
        {10, 4.5e-5, 2.1e-4, 10, 0.002},
    };
    for (const Row& row : kRows) {
        const auto config = variant(Direction::push, false, true, row.k);
        const Means mean = means_of(config, MongeringSemantics::table_1());
        expect_row(row, mean);
        EXPECT_NEAR(mean.traffic, row.k * (1 - mean.residue), 1e-9) << "k=" << row.k;
    }
}

// Section 1.4: "s = e^-m" for all push variants.
TEST(MongeringPaper, the_residue_of_push_is_e_to_the_minus_traffic) {
    const int count = grapevine::testing::is_soak() ? 1000 : 150;
    for (int k = 1; k <= 4; ++k) {
        const auto config = variant(Direction::push, true, true, k);
        const Means mean = means_of(config, MongeringSemantics::table_1(), count);
        EXPECT_NEAR(-std::log(mean.residue) / mean.traffic, 1, 0.03) << "k=" << k;
    }
}

// The residue is a property of the rule and not of the group.
TEST(MongeringPaper, the_residue_does_not_depend_on_the_number_of_members) {
    const auto config = variant(Direction::push, true, true, 2);
    const double width = 4 / std::sqrt(100.0);
    for (const std::size_t members : {std::size_t{100}, std::size_t{1000}, std::size_t{10'000}}) {
        // As many members in all, so that the mean is equally sharp.
        const int count = static_cast<int>(100 * kMembers / members);
        const Means mean = means_of(config, MongeringSemantics::textbook(), count, members);
        EXPECT_NEAR(mean.residue, 0.059, 0.001 + width * 0.0083) << members << " members";
    }
}

// What members do: fan-out 3, k = 3, minimising. Direct mail from one to all would be one copy per
// member, and would need a sender that knows them all and loses none.
TEST(MongeringPaper, the_rules_in_use_leave_next_to_nobody_behind) {
    const MongeringConfig config;
    const Means mean = means_of(config, MongeringSemantics::in_use(), runs());
    EXPECT_LT(mean.residue, 1e-3);
    EXPECT_LT(mean.traffic, 12);
    EXPECT_LT(mean.last, 8);
}

// -- Section 1.3: anti-entropy, which never loses interest ---------------------------------------

MongeringConfig anti_entropy(Direction direction, std::uint8_t fanout = 1) {
    MongeringConfig config;
    config.direction = direction;
    config.has_feedback = false;
    config.k = 255;  // More rounds than any of these epidemics has.
    config.fanout = fanout;
    return config;
}

constexpr Epidemic::Options kUntilAllKnow{Epidemic::Options::End::everybody_knows,
                                          Epidemic::Options::Draw::independent, 0};

// "p_{i+1} = p_i^2": of those who are left, each finds one who knows unless its partner is another
// of them. The sum over all rounds of all runs is compared, while n p_i > 30.
TEST(MongeringPaper, the_tail_of_pull_is_squared_every_round) {
    Epidemic epidemic(kMembers, anti_entropy(Direction::pull), MongeringSemantics::table_1(),
                      kUntilAllKnow);
    double ratios = 0;
    double count = 0;
    for (int run = 0; run < runs(); ++run) {
        const auto shares = epidemic.run(static_cast<std::uint64_t>(run) + 1).susceptible;
        for (std::size_t round = 0; round + 1 < shares.size(); ++round) {
            if (shares[round] * kMembers <= 30 || shares[round] > 0.9) continue;
            ratios += shares[round + 1] / (shares[round] * shares[round]);
            ++count;
        }
    }
    EXPECT_NEAR(ratios / count, 1.0, 0.05);
}

// "p_{i+1} = p_i (1 - 1/n)^(n(1 - p_i)) ~ p_i / e".
TEST(MongeringPaper, the_tail_of_push_shrinks_by_e_every_round) {
    Epidemic epidemic(kMembers, anti_entropy(Direction::push), MongeringSemantics::table_1(),
                      kUntilAllKnow);
    double before = 0;
    double after = 0;
    for (int run = 0; run < runs(); ++run) {
        const auto shares = epidemic.run(static_cast<std::uint64_t>(run) + 1).susceptible;
        for (std::size_t round = 0; round + 1 < shares.size(); ++round) {
            if (shares[round] >= 0.05) continue;
            before += shares[round];
            after += shares[round + 1];
        }
    }
    const double share_that_is_left = after / before;
    EXPECT_GT(share_that_is_left, 0.36);
    EXPECT_LT(share_that_is_left, 0.39);
}

}  // namespace
}  // namespace grapevine::protocol::mongering_paper_heavy_test
