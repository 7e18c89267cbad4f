#include "cli/lab_run.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

#include "cli/command.hpp"
#include "sim/lab/text.hpp"

namespace grapevine::cli {

namespace lab = sim::lab;

namespace {

/// Of the table for people; --csv has all rows.
constexpr std::size_t kShownRowsMax = 30;

double simulated_seconds(const lab::Run& run) {
    return seconds_of(run.now().time_since_epoch());
}

std::string run_csv(const LabSeries& series) {
    std::string text = "at_ms,round";
    for (const lab::Point& point : series.rows.front().points) {
        text += fmt::format(",{}", point.name);
    }
    text += '\n';
    for (const LabSeries::Row& row : series.rows) {
        text += fmt::format("{},{:g}", row.at_ms, row.round);
        for (const lab::Point& point : row.points) text += fmt::format(",{:g}", point.value);
        text += '\n';
    }
    return text;
}

std::string run_json(const lab::Run& run, const LabSeries& series, double cpu) {
    std::string rows;
    for (const LabSeries::Row& row : series.rows) {
        std::string points = lab::points_json(row.points);
        points.erase(0, 1);
        rows += fmt::format("{}\n  {{\"at_ms\":{},\"round\":{:g},{}", rows.empty() ? "" : ",",
                            row.at_ms, row.round, points);
    }
    return fmt::format(
        "{{\"link\":\"{}\",\n\"settings\":{},\n\"actions\":{},\n\"theory\":{},\n\"rounds\":[{}\n],"
        "\n"
        "\"at_ms\":{},\n\"summary\":{},\n\"trace_hash\":\"{}\",\n"
        "\"cpu_seconds\":{:.3f},\n\"simulated_per_cpu_second\":{:.1f}}}\n",
        run.settings().to_link(), lab::settings_json(run.settings()),
        lab::actions_json(run.settings().actions()),
        lab::theory_json(lab::theory_of(run.settings())), rows, run.now_ms(),
        lab::summary_json(run), lab::hash_text(run.trace_hash()), cpu,
        cpu > 0 ? simulated_seconds(run) / cpu : 0.0);
}

std::string short_number(double value) {
    return fmt::format("{:.4g}", value);
}

std::string run_table(const LabSeries& series, const Paint& paint) {
    const std::vector<lab::Point>& first = series.rows.front().points;
    std::vector<Table::Column> columns = {{"ROUND", kRight}};
    for (const lab::Point& point : first) {
        std::string title(point.name);
        std::ranges::transform(title, title.begin(), [](char letter) {
            return letter == '_' ? ' ' : static_cast<char>(std::toupper(letter));
        });
        columns.push_back({std::move(title), kRight});
    }
    Table table(std::move(columns));
    const std::size_t stride = (series.rows.size() + kShownRowsMax - 1) / kShownRowsMax;
    for (std::size_t index = 0; index < series.rows.size(); ++index) {
        const bool is_last = index + 1 == series.rows.size();
        if (index % stride != 0 && !is_last) continue;
        const LabSeries::Row& row = series.rows[index];
        std::vector<std::string> cells = {short_number(row.round)};
        for (const lab::Point& point : row.points) cells.push_back(short_number(point.value));
        cells.resize(first.size() + 1);
        table.add(std::move(cells));
    }
    return table.render(paint);
}

/// The lines below the table.
std::string run_results(const lab::Run& run) {
    std::string text;
    for (const lab::Point& point : run.summary()) {
        text += fmt::format("{}: {}\n", point.name, short_number(point.value));
    }
    const auto time = [](std::optional<Duration> duration) {
        return duration ? fmt::format("{} ms", duration->count() / 1'000'000)
                        : std::string("never");
    };
    for (const lab::Verdict& verdict : run.verdicts()) {
        text += fmt::format("death of {}: known to the first after {}, to all after {}\n",
                            verdict.member, time(verdict.first), time(verdict.last));
    }
    const lab::Theory theory = lab::theory_of(run.settings());
    if (theory.residue) {
        text += fmt::format("theory: residue {}, copies per member {}\n",
                            short_number(*theory.residue), short_number(*theory.copies));
    }
    if (theory.factor) text += fmt::format("theory: factor {}\n", short_number(*theory.factor));
    return text + fmt::format("{}\ntrace hash {}\n", run.settings().to_link(),
                              lab::hash_text(run.trace_hash()));
}

struct LabRun : JsonCommand {
    using JsonCommand::JsonCommand;

    TextOption link{this, "link LINK", "experiment=NAME&SETTING=VALUE&..., as the page gives it.",
                    kRequired};
    Flag is_csv{this, "--csv", "Print a line per round.", Excludes{"--json"}};
    TextOption svg_file{this, "--svg FILE", "Write a picture of the curve to this file."};

    Attempt<void> run() override {
        auto settings = GV_TRY(attempt(lab::Settings::parse_link(*link)));
        const double cpu_before = cpu_seconds();
        const auto experiment = GV_TRY(attempt(lab::Run::create(std::move(settings))));
        const LabSeries series = run_and_measure(*experiment);
        const double cpu = cpu_seconds() - cpu_before;
        if (!svg_file->empty()) GV_TRY_VOID(write_text(*svg_file, lab_svg(*experiment, series)));
        if (*is_json) {
            console.out << run_json(*experiment, series, cpu);
        } else if (*is_csv) {
            console.out << run_csv(series);
        } else {
            console.out << run_table(series, console.out_paint()) << run_results(*experiment);
            console.err << fmt::format(
                "{:.1f} simulated seconds in {:.2f} seconds of processor time\n",
                simulated_seconds(*experiment), cpu);
        }
        return {};
    }

private:
    static double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
};

}  // namespace

LabSeries run_and_measure(lab::Run& run) {
    const Duration interval = run.settings().interval();
    const Duration duration = run.settings().duration("duration_ms");
    const Duration step = interval * std::max<std::int64_t>(1, duration / interval / kLabRowsMax);
    LabSeries series;
    const auto keep = [&] {
        const auto elapsed = static_cast<double>(run.now().time_since_epoch().count());
        series.rows.push_back(
            {run.now_ms(), elapsed / static_cast<double>(interval.count()), run.points()});
    };
    keep();
    for (sim::Moment next(step); !run.has_ended(); next += step) {
        run.run_until(next);
        keep();
    }
    return series;
}

void add_lab_run(Commands& lab) {
    lab.add<LabRun>("run", "Run an experiment to its end.", R"(Examples:
  grapevine lab run 'experiment=rumor&members=1000&k=2'
  grapevine lab run 'experiment=rumor&algorithm=pull&seed=7' --json
  grapevine lab run 'experiment=detection&members=100&actions=5000:kill:3' --csv
  grapevine lab run 'experiment=average&loss=0.1' --svg average.svg

The same link gives the same trace hash, here, on the page and on every machine.
GET /v1/lab lists experiments and settings; docs/reference/lab.md explains them.)");
}

}  // namespace grapevine::cli
