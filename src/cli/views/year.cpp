#include "cli/views/year.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::cli {
namespace {

std::string score_name(sim::year::Score score) {
    return std::string(sim::year::kScoreNames.at(static_cast<std::size_t>(score)));
}

json::object scores_json(const sim::year::Counts& counts) {
    json::object scores;
    for (std::size_t index = 0; index < counts.values.size(); ++index)
        scores[sim::year::kScoreNames.at(index)] = counts.values.at(index);
    return scores;
}

double worst_growth(const sim::year::Verdict& verdict) {
    return std::ranges::max(verdict.growth, {}, &sim::year::Growth::ratio).ratio();
}

std::string scores_table(const sim::year::Verdict& verdict, const Paint& paint) {
    using sim::year::Score;
    Table table({{"SCORE"}, {"VALUE", kRight}, {"MEANING"}});
    const auto add = [&](Score score, const std::string& meaning) {
        table.add({score_name(score), std::to_string(verdict.total.of(score)), meaning});
    };
    add(Score::lost, fmt::format("of {} acknowledged changes were undone", verdict.acknowledged));
    add(Score::harmed,
        fmt::format("of {} requests failed although an instance worked", verdict.requests));
    add(Score::misrouted, "requests reached another service, or a drained instance");
    add(Score::missed, "seconds of outages, beyond 3 minutes, had no page that named them");
    add(Score::needless,
        fmt::format("of {} pages needed nobody, or repeated another", verdict.pages));
    table.add({"growth", fmt::format("{:.2f}", worst_growth(verdict)),
               fmt::format("times the cost of a new fleet; up to {} is level",
                           sim::year::Growth::kLevelMax)});
    return table.render(paint);
}

}  // namespace

json::object year_json(const sim::year::Verdict& verdict, std::uint64_t seed) {
    json::object scores = scores_json(verdict.total);
    scores["growth"] = worst_growth(verdict);
    json::object episodes;
    for (const auto& [name, counts] : verdict.by_episode) episodes[name] = scores_json(counts);
    json::object costs;
    for (const sim::year::Growth& cost : verdict.growth)
        costs[cost.name] = json::object{{"after_a_year", cost.old},
                                        {"after_a_week", cost.young},
                                        {"is_level", cost.is_level()}};
    json::object first;
    for (const auto& [score, finding] : verdict.first) {
        first[score_name(score)] =
            json::object{{"day", finding.day},
                         {"episode", finding.episode},
                         {"story", json::array(finding.story.begin(), finding.story.end())}};
    }
    json::object year{
        {"scenario", "year"},           {"seed", seed},
        {"ok", verdict.is_ok()},        {"trace_hash", fmt::format("{:016x}", verdict.trace_hash)},
        {"scores", std::move(scores)},  {"acknowledged", verdict.acknowledged},
        {"requests", verdict.requests}, {"pages", verdict.pages},
        {"costs", std::move(costs)},    {"episodes", std::move(episodes)},
        {"first", std::move(first)}};
    for (std::size_t index = 0; index < verdict.excused.size(); ++index)
        year[sim::year::kExcuses.at(index).name] = verdict.excused.at(index);
    return year;
}

std::string year_page(const sim::year::Verdict& verdict, std::uint64_t seed, const Paint& paint) {
    std::string page = paint(Style::strong, fmt::format("year, seed {}", seed)) + "\n" +
                       scores_table(verdict, paint);
    Table excused({{"COUNTED APART"}, {"VALUE", kRight}, {"MEANING"}});
    for (std::size_t index = 0; index < verdict.excused.size(); ++index) {
        const auto& [name, meaning] = sim::year::kExcuses.at(index);
        excused.add(
            {std::string(name), std::to_string(verdict.excused.at(index)), std::string(meaning)});
    }
    page += "\n" + excused.render(paint) + "\n";
    Table costs({{"COST OF A HOST"}, {"AFTER A WEEK", kRight}, {"AFTER A YEAR", kRight}});
    for (const sim::year::Growth& cost : verdict.growth)
        costs.add({std::string(cost.name), std::to_string(cost.young), std::to_string(cost.old)});
    Table episodes({{"EPISODE"},
                    {"LOST", kRight},
                    {"HARMED", kRight},
                    {"MISROUTED", kRight},
                    {"MISSED", kRight},
                    {"NEEDLESS", kRight}});
    for (const auto& [name, counts] : verdict.by_episode) {
        const auto [lost, harmed, misrouted, missed, needless] = counts.values;
        episodes.add({name, std::to_string(lost), std::to_string(harmed), std::to_string(misrouted),
                      std::to_string(missed), std::to_string(needless)});
    }
    page += costs.render(paint) + "\n" + episodes.render(paint);
    for (const auto& [score, finding] : verdict.first) {
        page += fmt::format("\nFirst {} on day {}: {}\n", score_name(score), finding.day,
                            finding.episode);
        for (const std::string& line : finding.story) page += line + "\n";
    }
    return page;
}

}  // namespace grapevine::cli
