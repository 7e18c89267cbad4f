#include <algorithm>

#include "base/size.hpp"
#include "cli/command.hpp"
#include "sim/detector_lab.hpp"

namespace grapevine::cli {

namespace {

double milliseconds(Duration duration) {
    return seconds_of(duration) * 1000;
}

json::value times_json(const std::vector<Duration>& rising) {
    json::array all;
    for (const Duration duration : rising) all.emplace_back(milliseconds(duration));
    return json::object{{"p50", milliseconds(sim::quantile_of(rising, 0.5))},
                        {"p99", milliseconds(sim::quantile_of(rising, 0.99))},
                        {"max", milliseconds(sim::quantile_of(rising, 1))},
                        {"all", std::move(all)}};
}

json::value cell_json(const sim::DetectorCell& cell, const std::string& condition) {
    return json::object{
        {"detector", protocol::kDetectorNames[static_cast<std::size_t>(cell.detector)]},
        {"condition", condition},
        {"crashes", cell.crashes},
        {"unnoticed", cell.unnoticed},
        {"first_ms", times_json(cell.first)},
        {"all_ms", times_json(cell.last)},
        {"bytes_per_member_second", cell.bytes_per_second},
        {"datagrams_per_member_second", cell.datagrams_per_second},
        {"suspicions", cell.suspicions},
        {"false_deaths", cell.false_deaths},
        {"simulated_seconds", cell.simulated_seconds}};
}

/// One of the times of `times_json`, in seconds.
Show show_time(std::string_view key) {
    return [key](const json::value& times, const Paint&) {
        return items_at(times, "all").empty() ? std::string("never")
                                              : fmt::format("{:.2f}", real_at(times, key) / 1000);
    };
}

std::string detectors_page(const json::value& answer, const Paint& paint) {
    const Show whole = [](const json::value& cell, const Paint&) {
        return fmt::format("{:.0f}", real_at(cell, "bytes_per_member_second"));
    };
    return table_of(items_at(answer, "cells"),
                    {{"DETECTOR", "/detector"},
                     {"CONDITION", "/condition"},
                     {"FIRST P50", "/first_ms", kRight, show_time("p50")},
                     {"P99", "/first_ms", kRight, show_time("p99")},
                     {"ALL P50", "/all_ms", kRight, show_time("p50")},
                     {"P99", "/all_ms", kRight, show_time("p99")},
                     {"MAX", "/all_ms", kRight, show_time("max")},
                     {"UNNOTICED", "/unnoticed", kRight, count_in(Style::bad)}},
                    paint) +
           "\n" +
           table_of(items_at(answer, "cells"),
                    {{"DETECTOR", "/detector"},
                     {"CONDITION", "/condition"},
                     {"B/S", "", kRight, whole},
                     {"SUSPICIONS", "/suspicions", kRight},
                     {"FALSE DEATHS", "/false_deaths", kRight, count_in(Style::bad)}},
                    paint) +
           fmt::format("{} members, profile {}, {} crashes a row; times in seconds.\n",
                       text_at(answer, "members"), text_at(answer, "profile"),
                       text_at(answer, "crashes"));
}

bool is_chosen(const Texts& chosen, std::string_view name) {
    return chosen.empty() || std::ranges::count(chosen, name) > 0;
}

struct LabDetectors : JsonCommand {
    using JsonCommand::JsonCommand;

    ListOption detectors{this, "--detector DETECTOR", "Only this one. May be repeated.",
                         Choices(protocol::kDetectorNames.begin(), protocol::kDetectorNames.end())};
    ListOption conditions{this, "--condition CONDITION",
                          "Only these rows: calm, loss or stalls. May be repeated.",
                          Choices{"calm", "loss", "stalls"}};
    TextOption profile{this, "--profile PROFILE", "The set of times: fast, lan or wan.",
                       Preset{"fast"}, Choices{"fast", "lan", "wan"}};
    NumberOption members{this, "--members N", "How many members.", Preset{64}, Range{3, 10000}};
    NumberOption crashes{this, "--crashes N", "How many crashes per row.", Preset{20},
                         Range{1, 1e5}};
    NumberOption seed{this, "--seed S", "Same seed, same table.", Preset{1}};
    DecimalOption loss_percent{this, "--loss PERCENT",
                               "Lost datagrams in the rows with loss, in percent.", Preset{10},
                               Range{0, 90}};
    DurationOption stall{this,
                         "--stall",
                         "In the rows with stalls, one member stops for this time every second.",
                         {.preset = "300ms", .min = "0s", .max = "10m"}};
    DurationOption calm{this,
                        "--calm",
                        "Simulated time before the first crash, to measure bytes and false deaths.",
                        {.preset = "30s", .min = "1s", .max = "1d", .takes_plain_seconds = true}};

    Attempt<void> run() override {
        sim::DetectorLab lab;
        lab.members = to_size(*members);
        lab.crashes = to_size(*crashes);
        lab.seed = *seed;
        lab.profile = protocol::parse_profile(*profile).value();
        lab.calm = *calm;
        std::vector<protocol::DetectorKind> kinds;
        for (std::size_t index = 0; index < protocol::kDetectorNames.size(); ++index) {
            if (!is_chosen(*detectors, protocol::kDetectorNames[index])) continue;
            kinds.push_back(static_cast<protocol::DetectorKind>(index));
        }
        const auto rows = chosen_rows();
        json::array cells;
        for (const protocol::DetectorKind kind : kinds) {
            for (const auto& [name, condition] : rows) {
                console.err << fmt::format("{} of {}: {}, {}\n", cells.size() + 1,
                                           kinds.size() * rows.size(),
                                           protocol::kDetectorNames[static_cast<std::size_t>(kind)],
                                           name)
                            << std::flush;
                cells.push_back(cell_json(sim::measure(lab, kind, condition), name));
            }
        }
        return print(json::object{{"members", *members},
                                  {"profile", *profile},
                                  {"crashes", *crashes},
                                  {"seed", *seed},
                                  {"cells", std::move(cells)}},
                     detectors_page);
    }

private:
    [[nodiscard]] std::vector<std::pair<std::string, sim::LabCondition>> chosen_rows() const {
        std::vector<std::pair<std::string, sim::LabCondition>> rows;
        if (is_chosen(*conditions, "calm")) rows.push_back({"calm", {}});
        if (is_chosen(*conditions, "loss")) {
            rows.push_back(
                {fmt::format("loss {:g} %", *loss_percent), {.loss = *loss_percent / 100}});
        }
        if (is_chosen(*conditions, "stalls")) {
            rows.push_back({fmt::format("stalls of {} ms", stall.ms()), {.stall = *stall}});
        }
        return rows;
    }
};

}  // namespace

void add_lab_detectors(Commands& lab) {
    lab.add<LabDetectors>("detectors", "Compare the failure detectors on the same crashes.",
                          R"(Examples:
  grapevine lab detectors                          all of them, less than a minute
  grapevine lab detectors --members 128 --crashes 100 --profile lan
  grapevine lab detectors --detector rings --detector swim --condition loss --loss 20
  grapevine lab detectors --json > detectors.json

There is a row for each detector in calm, with lost datagrams and with stalled members. FIRST and
ALL are the times from a crash until the first and the last survivor consider the member dead. FALSE
DEATHS counts running members that were declared dead. Equal flags give equal tables.)");
}

}  // namespace grapevine::cli
