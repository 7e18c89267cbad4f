#include "sim/year/year.hpp"

#include <iterator>
#include <span>
#include <utility>

#include "sim/year/episodes.hpp"
#include "sim/year/overlaps.hpp"

namespace grapevine::sim::year {
namespace {

using namespace std::chrono_literals;

/// Each kind of episode occurs once in each round, so in a small, a medium and a large fleet.
constexpr std::size_t kRounds = 3;
/// By round. In a small fleet, faults meet on the same hosts more often, and cost less time.
constexpr std::array<std::size_t, kRounds> kOverlaps = {12, 6, 1};

std::vector<Episode> plan_year(Random& random) {
    std::vector<Episode> plan{growth_to(1), growth_to(2), days_off(), growth_to(3), days_off()};
    constexpr std::array<std::array<HostIndex, 3>, kRounds> kSizes{
        {{kEpisodeHostsMin, 7, 8}, {9, 11, 13}, {16, 22, Fleet::kHostsMax}}};
    for (std::size_t round = 0; round < kRounds; ++round) {
        std::vector<Episode> all = episodes();
        if (round == 1) all.push_back(replacement_of_all());
        if (round == 0) std::ranges::move(long_episodes(), std::back_inserter(all));
        all.insert(all.end(), kOverlaps.at(round), overlapping_faults());
        random.shuffle(std::span(all));
        HostIndex size = 0;
        for (std::size_t index = 0; index < all.size(); ++index) {
            const HostIndex wanted = kSizes.at(round).at(3 * index / all.size());
            if (std::exchange(size, wanted) != wanted) plan.push_back(growth_to(wanted));
            plan.push_back(std::move(all[index]));
        }
    }
    return plan;
}

}  // namespace

Verdict run_year(std::uint64_t seed, Admission admission) {
    Judge judge(seed, admission);
    World& world = judge.fleet.world();
    const std::vector<Episode> plan = plan_year(world.random());
    // The last week is that of `measure`.
    const Duration spacing = Duration(std::chrono::days(358)) / std::ssize(plan);
    Moment next{};
    for (const Episode& episode : plan) {
        judge.play(episode);
        for (next += spacing; world.now() < next; judge.fleet.skip(24h)) {
            judge.card.begin("daily deploy");
            judge.pager.begin(Need::nobody);
            deploy_one(judge.fleet);
        }
    }
    std::vector<Growth> growth = judge.measure();
    judge.wrong_answers.judge_share();
    Judge young(seed, admission);
    young.play(growth_to(Fleet::kHostsMax));
    const std::vector<Growth> reference = young.measure();
    for (std::size_t index = 0; index < growth.size(); ++index)
        growth[index].young = reference[index].old;
    judge.card.verdict.growth = std::move(growth);
    judge.card.verdict.trace_hash = world.trace_hash();
    return judge.card.verdict;
}

}  // namespace grapevine::sim::year
