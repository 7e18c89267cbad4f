#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>

#include "base/nearest.hpp"
#include "cli/command.hpp"
#include "cli/shipped_scenarios.hpp"
#include "cli/views/year.hpp"
#include "runtime/clock.hpp"
#include "sim/scenario.hpp"

namespace grapevine::cli {

namespace fs = std::filesystem;
namespace {

constexpr std::size_t kScenarioBytesMax = 1024 * 1024;

struct ScenarioText {
    std::string from;  ///< A name or path that `grapevine sim` takes.
    std::string toml;

    [[nodiscard]] Attempt<sim::Scenario> parse(std::optional<std::size_t> members = {}) const {
        return attempt(sim::parse_scenario(toml, from, members));
    }
};

std::string scenarios_table(const json::value& answer, const Paint& paint) {
    return table_of(
        items_at(answer, "scenarios"),
        {{"SCENARIO", "/name"}, {"MEMBERS", "/members", kRight}, {"DESCRIPTION", "/description"}},
        paint);
}

json::value milliseconds_or_null(const std::optional<Duration>& duration) {
    return duration ? json::value(seconds_of(*duration) * 1000) : json::value(nullptr);
}

std::string time_or_never(const std::optional<Duration>& duration) {
    return duration ? fmt::format("{:.3f} s", seconds_of(*duration)) : std::string("never");
}

/// What did not hold, a line each.
Texts problems_of(const sim::Report& report) {
    Texts problems;
    for (const sim::Violation& violation : report.violations) {
        problems.push_back(fmt::format("{} at {:.3f} s: {}", violation.property,
                                       seconds_of(violation.time.time_since_epoch()),
                                       violation.text));
    }
    return problems;
}

json::object report_json(const sim::Report& report, double wall_seconds) {
    json::array detections;
    for (const sim::Detection& detection : report.detections) {
        detections.push_back(
            json::object{{"host", detection.host},
                         {"killed_at_ms", milliseconds_or_null(detection.killed_at)},
                         {"observers", detection.observers},
                         {"informed", detection.informed},
                         {"first_ms", milliseconds_or_null(detection.first)},
                         {"last_ms", milliseconds_or_null(detection.last)}});
    }
    const Texts violations = problems_of(report);
    return json::object{{"scenario", report.scenario},
                        {"seed", report.seed},
                        {"members", report.members},
                        {"ok", report.is_ok()},
                        {"trace_hash", fmt::format("{:016x}", report.trace_hash)},
                        {"simulated_seconds", report.simulated_seconds},
                        {"wall_seconds", wall_seconds},
                        {"datagrams", report.datagrams},
                        {"bytes", report.bytes},
                        {"bytes_per_member_second", report.bytes_per_member_second},
                        {"converged_ms", milliseconds_or_null(report.converged_after)},
                        {"healed_ms", milliseconds_or_null(report.healed_after)},
                        {"detections", std::move(detections)},
                        {"false_deaths", report.false_deaths},
                        {"suspicions", report.suspicions},
                        {"events_published", report.events_published},
                        {"events_expected", report.events_expected},
                        {"events_delivered", report.events_delivered},
                        {"gaps", report.gaps},
                        {"events_lost", report.events_lost},
                        {"delivery_p50_ms", milliseconds_or_null(report.delivery_p50)},
                        {"delivery_p99_ms", milliseconds_or_null(report.delivery_p99)},
                        {"violations", json::array(violations.begin(), violations.end())},
                        {"unmet", json::array(report.unmet.begin(), report.unmet.end())}};
}

std::string report_page(const sim::Report& report, double wall_seconds, const Paint& paint) {
    Table table({{"FIGURE"}, {"VALUE", kRight}});
    const auto add = [&](std::string name, const auto& value) {
        table.add({std::move(name), fmt::format("{}", value)});
    };
    add("members", report.members);
    add("seed", report.seed);
    add("simulated", fmt::format("{:.1f} s", report.simulated_seconds));
    add("took", fmt::format("{:.2f} s", wall_seconds));
    add("all agreed after", time_or_never(report.converged_after));
    if (report.healed_after) add("healed after", time_or_never(report.healed_after));
    add("datagrams", report.datagrams);
    add("bytes per member and second", fmt::format("{:.0f}", report.bytes_per_member_second));
    add("suspected running members", report.suspicions);
    add("false deaths", report.false_deaths);
    if (report.events_published > 0) {
        add("events published", report.events_published);
        add("deliveries", fmt::format("{} of {}", report.events_delivered, report.events_expected));
        add("gaps", report.gaps);
        add("delivery, half within", time_or_never(report.delivery_p50));
        add("delivery, 99 % within", time_or_never(report.delivery_p99));
    }
    add("trace hash", fmt::format("{:016x}", report.trace_hash));
    std::string page = paint(Style::strong, report.scenario) + "\n" + table.render(paint);
    for (const sim::Detection& detection : report.detections) {
        page += fmt::format(
            "member {} died at {}: {} of {} noticed, the first after {}, the last after {}\n",
            detection.host, time_or_never(detection.killed_at), detection.informed,
            detection.observers, time_or_never(detection.first), time_or_never(detection.last));
    }
    return page;
}

struct Sim : JsonCommand {
    using JsonCommand::JsonCommand;

    TextOption name{this, "scenario SCENARIO", "A file, a name of --list, or year."};
    Flag has_admission{this, "--admission",
                       "For year: the hosts join with invitations that expire."};
    Flag is_list{this, "--list", "List the scenarios in the program."};
    NumberOption seed{this, "--seed S", "Same seed, same run.", Preset{1}};
    Option<std::optional<std::uint64_t>> members{
        this, "--members N", "Instead of the scenario's own number.", Range{1, 20000}};
    TextOption detector{this, "--detector DETECTOR", "Instead of the scenario's own.",
                        Choices(protocol::kDetectorNames.begin(), protocol::kDetectorNames.end())};
    TextOption trace_file{this, "--trace FILE",
                          "Write each datagram, action and fault as a JSON object."};

    Attempt<void> run() override {
        if (*is_list) return list();
        if (name->empty()) {
            return fail(ExitCode::usage, "no scenario is named", "see: grapevine sim --help");
        }
        if (*name == "year" && !find()) return judge_year();
        if (*has_admission)
            return fail(ExitCode::usage, "--admission is only for the year", "leave it out");
        const ScenarioText text = GV_TRY(find());
        const sim::Scenario scenario = GV_TRY(text.parse(overrides().members));
        std::ofstream trace;
        if (!trace_file->empty()) {
            trace.open(*trace_file);
            if (!trace) {
                return fail(ExitCode::failed, fmt::format("cannot write {}", *trace_file),
                            "choose another path with --trace");
            }
        }
        const runtime::SteadyClock clock;
        const Instant begun = clock.now();
        const sim::Report report =
            sim::run_scenario(scenario, overrides(), trace.is_open() ? &trace : nullptr);
        const double wall_seconds = seconds_of(clock.now() - begun);
        console.out << (*is_json ? pretty(report_json(report, wall_seconds))
                                 : report_page(report, wall_seconds, console.out_paint()));
        if (trace.is_open() && !trace.flush()) {
            return fail(ExitCode::failed, fmt::format("cannot write all of {}", *trace_file),
                        "is the disk full?");
        }
        if (report.is_ok()) return {};
        console.err << "did not hold:\n";
        for (const Texts& problems : {problems_of(report), report.unmet}) {
            for (const std::string& problem : problems) console.err << "  - " << problem << "\n";
        }
        return fail(ExitCode::failed,
                    fmt::format("{} properties and {} expectations did not hold",
                                report.violations.size(), report.unmet.size()),
                    fmt::format("replay it: grapevine sim {} --seed {} --members {}", text.from,
                                report.seed, report.members));
    }

private:
    Attempt<void> judge_year() {
        if (members->has_value() || !detector->empty() || !trace_file->empty()) {
            return fail(ExitCode::usage, "a year has its own fleet and settings, and no trace",
                        "give only --seed, --admission and --json");
        }
        console.err << "simulating a year; this takes several minutes\n" << std::flush;
        const sim::year::Verdict verdict = sim::year::run_year(
            *seed, *has_admission ? sim::year::Admission::enforced : sim::year::Admission::off);
        console.out << (*is_json ? pretty(year_json(verdict, *seed))
                                 : year_page(verdict, *seed, console.out_paint()));
        if (verdict.is_ok()) return {};
        return fail(ExitCode::failed, "not all scores are good",
                    fmt::format("replay it: grapevine sim year --seed {}{}", *seed,
                                *has_admission ? " --admission" : ""));
    }

    Attempt<void> list() {
        json::array all;
        const auto known = GV_TRY(known_scenarios());
        for (const auto& [title, text] : known) {
            const sim::Scenario scenario = GV_TRY(text.parse());
            all.push_back(json::object{{"name", title},
                                       {"members", scenario.members},
                                       {"description", scenario.description},
                                       {"file", text.from}});
        }
        return print(json::object{{"scenarios", std::move(all)}}, scenarios_table);
    }

    [[nodiscard]] Attempt<ScenarioText> read(const fs::path& path) const {
        const std::string toml = GV_TRY(read_text(path.string(), kScenarioBytesMax, console));
        return ScenarioText{path.string(), toml};
    }

    /// By name: those in the program, and those in the folder that the user names, which win.
    [[nodiscard]] Attempt<std::map<std::string, ScenarioText>> known_scenarios() const {
        std::map<std::string, ScenarioText> known;
        for (const ShippedScenario& shipped : shipped_scenarios()) {
            const std::string title(shipped.name);
            known.emplace(title, ScenarioText{title, std::string(shipped.toml)});
        }
        const std::string folder = GV_TRY(console.path(console.variable("GRAPEVINE_SCENARIOS")));
        if (folder.empty()) return known;
        std::error_code error;
        for (const auto& entry : fs::directory_iterator(folder, error)) {
            if (entry.path().extension() != ".toml") continue;
            known[entry.path().stem().string()] = GV_TRY(read(entry.path()));
        }
        return known;
    }

    [[nodiscard]] Attempt<ScenarioText> find() const {
        std::error_code error;
        if (name->find('/') != std::string::npos || fs::exists(*name, error)) return read(*name);
        const auto known = GV_TRY(known_scenarios());
        if (const auto found = known.find(*name); found != known.end()) return found->second;
        std::vector<std::string_view> names{"year"};
        for (const auto& [other, text] : known) names.push_back(other);
        return fail(ExitCode::not_found, fmt::format("there is no scenario '{}'", *name),
                    nearest_cure(*name, names));
    }

    [[nodiscard]] sim::Overrides overrides() const {
        sim::Overrides overrides{*seed, *members, std::nullopt};
        const auto* const named = std::ranges::find(protocol::kDetectorNames, *detector);
        if (named != protocol::kDetectorNames.end()) {
            overrides.detector =
                static_cast<protocol::DetectorKind>(named - protocol::kDetectorNames.begin());
        }
        return overrides;
    }
};

}  // namespace

void add_sim(Commands& commands) {
    commands.add<Sim>("sim", "Run a scenario in the simulator.", R"(Examples:
  grapevine sim --list
  grapevine sim partition_heal --seed 7 --members 500
  grapevine sim my.toml --json --trace trace.jsonl
  grapevine sim year --seed 7

year lets a fleet grow from 1 to 30 hosts through a year of deploys and faults. It counts lost data,
failed requests, and missed and needless alerts.

Exit code 1 if a property of the protocol or an expectation of the scenario did not hold.)");
}

}  // namespace grapevine::cli
