// The epidemics of Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987,
// section 1.4, run by our machine in synchronous rounds.
//
// Semantics: those that reproduce the paper's table 1. All contacts of a round happen at once: a
// contact is useful if its target was susceptible when the round began, even if several infective
// members hit it in that round; and the counter counts *consecutive* useless contacts. (The
// textbook reading, "the first wins, no reset", leaves twice the residue.)
//
// Our machine differs from the paper's in that it skips members that are known to have the rumor;
// with 1,000 members and four such places, the effect is within these tolerances. Its limit of
// sends is not reached either.

#include <algorithm>
#include <cmath>
#include <gtest/gtest.h>
#include <memory>

#include "protocol/rumor/rumors.hpp"
#include "protocol/testing.hpp"

namespace grapevine::protocol::demers_paper_heavy_test {
namespace {

using namespace std::chrono_literals;
using testing::drain;
using testing::record_of;

constexpr std::size_t kMembers = 1000;

class EverybodyElse final : public Peers {
public:
    explicit EverybodyElse(std::size_t self) : self_(self) {}
    [[nodiscard]] std::size_t peer_count() const override { return kMembers - 1; }
    [[nodiscard]] std::vector<MemberId> pick(Random& random, std::size_t count,
                                             MemberId) const override {
        std::vector<MemberId> picked;
        while (picked.size() < count) {
            const MemberId peer(random.below(kMembers) + 1);
            if (peer.value() != self_ && std::ranges::find(picked, peer) == picked.end()) {
                picked.push_back(peer);
            }
        }
        return picked;
    }
    [[nodiscard]] std::vector<MemberId> neighbours(std::size_t count) const override {
        Random always_the_same(self_);
        return pick(always_the_same, count, kNobody);
    }

private:
    std::size_t self_;
};

struct Outcomes {
    double residue = 0;
    double traffic = 0;  ///< Messages with the rumor, per member.
    double last = 0;     ///< Round in which the last member heard it.
};

class Epidemic {
public:
    Epidemic(std::uint8_t k, std::uint64_t seed) : knows_(kMembers + 1) {
        ProtocolConfig config;
        config.rumor_fanout = 1;
        config.rumor_counter = k;
        config.rumor_interval = 1s;
        Random random(seed);
        for (std::size_t id = 1; id <= kMembers; ++id) {
            peers_.push_back(std::make_unique<EverybodyElse>(id));
            members_.push_back(std::make_unique<Rumors>(
                config, *peers_.back(),
                [this](const RumorKey&) { return std::optional<wire::RumorItem>(item_); },
                random.next()));
        }
    }

    Outcomes run() {
        infect(1, kNobody);
        bool is_active = true;
        for (int round = 1; is_active; ++round) {
            is_active = false;
            // Longer than any jittered interval, so every hot member gossips once per round.
            now_ += 2s;
            susceptible_before_.assign(kMembers + 1, false);
            for (std::size_t id = 1; id <= kMembers; ++id) susceptible_before_[id] = !knows_[id];
            for (std::size_t id = 1; id <= kMembers; ++id) {
                if (!susceptible_before_[id]) is_active |= gossip(id);
            }
            for (const auto& [id, from] : newly_infected_) {
                if (knows_[id]) continue;
                infect(id, from);
                last_ = round;
            }
            newly_infected_.clear();
        }
        const auto ignorant = std::count(knows_.begin() + 1, knows_.end(), false);
        return {static_cast<double>(ignorant) / kMembers, messages_ / kMembers,
                static_cast<double>(last_)};
    }

private:
    Rumors& at(std::size_t id) { return *members_[id - 1]; }

    void infect(std::size_t id, MemberId from) {
        knows_[id] = true;
        at(id).add(now_, key_, from);
    }

    bool gossip(std::size_t id) {
        at(id).advance(now_);
        bool has_told = false;
        for (const auto& action : drain(at(id))) {
            if (const auto* gossip = std::get_if<Rumors::Gossip>(&action)) {
                has_told |= tell(id, gossip->to.value());
            }
        }
        return has_told;
    }

    bool tell(std::size_t id, std::size_t to) {
        const auto push = at(id).fill(MemberId(to), 1000);
        if (!push) return false;
        messages_ += 1;
        const bool was_news = susceptible_before_[to];
        if (was_news) newly_infected_.emplace_back(to, MemberId(id));
        at(id).handle_feedback(MemberId(to), {push->number, was_news ? 0U : 1U});
        return true;
    }

    const RumorKey key_{RumorKey::Kind::member, MemberId(5)};
    const wire::RumorItem item_ = record_of(MemberId(5), 1);
    std::vector<bool> knows_;
    std::vector<bool> susceptible_before_;
    std::vector<std::pair<std::size_t, MemberId>> newly_infected_;
    std::vector<std::unique_ptr<EverybodyElse>> peers_;
    std::vector<std::unique_ptr<Rumors>> members_;
    Instant now_{};
    double messages_ = 0;
    int last_ = 0;
};

Outcomes mean_of(std::uint8_t k, int runs) {
    Outcomes sum;
    for (int run = 0; run < runs; ++run) {
        const auto one = Epidemic(k, static_cast<std::uint64_t>(run) * 7 + k).run();
        sum.residue += one.residue / runs;
        sum.traffic += one.traffic / runs;
        sum.last += one.last / runs;
    }
    return sum;
}

// Table 1, push with feedback and counter, n = 1000. Tolerance: four standard deviations of the
// mean over the runs.
TEST(DemersPaper, residue_traffic_and_delay_of_table_1) {
    struct Row {
        std::uint8_t k;
        double residue, residue_sd, traffic, traffic_sd, last;
    };
    constexpr Row kRows[] = {
        {1, 0.174, 0.015, 1.745, 0.036, 16.8},
        {2, 0.0367, 0.0063, 3.30, 0.032, 16.9},
        {3, 0.0107, 0.0033, 4.53, 0.035, 17.3},
        {4, 0.0035, 0.0019, 5.64, 0.037, 17.6},
    };
    const int runs = 60;
    const double width = 4 / std::sqrt(static_cast<double>(runs));
    for (const Row& row : kRows) {
        const Outcomes mean = mean_of(row.k, runs);
        EXPECT_NEAR(mean.residue, row.residue, width * row.residue_sd) << "k=" << int{row.k};
        EXPECT_NEAR(mean.traffic, row.traffic, width * row.traffic_sd) << "k=" << int{row.k};
        EXPECT_NEAR(mean.last, row.last, width * 1.3) << "k=" << int{row.k};
    }
}

// Section 1.4: "s = e^-m" for every push variant.
TEST(DemersPaper, the_residue_is_e_to_the_minus_traffic) {
    for (std::uint8_t k = 1; k <= 3; ++k) {
        const Outcomes mean = mean_of(k, 60);
        EXPECT_NEAR(-std::log(mean.residue) / mean.traffic, 1, 0.04) << "k=" << int{k};
    }
}

}  // namespace
}  // namespace grapevine::protocol::demers_paper_heavy_test
