// grapevine-maelstrom: a node for Maelstrom, and the workloads of its broadcast challenges in
// virtual time. See tests/maelstrom/README.md.

#include <CLI/CLI.hpp>
#include <cstdio>
#include <fmt/core.h>
#include <string>
#include <vector>

#include "maelstrom/adapter.hpp"
#include "maelstrom/limits.hpp"
#include "maelstrom/modes.hpp"
#include "maelstrom/report.hpp"
#include "runtime/os_random.hpp"
#include "runtime/process/line_pipe.hpp"

namespace grapevine::maelstrom {
namespace {

constexpr const char* kFooter =
    R"(Without a command, such as:
  maelstrom test -w broadcast --bin grapevine-maelstrom --node-count 25 --rate 100 \
    --time-limit 20 --latency 100
(Maelstrom gives a program no arguments. For another mode, write a script that does.))";

constexpr int kExitFailed = 1;
constexpr int kExitUsage = 2;

template <typename Names>
CLI::IsMember one_of(const Names& names) {
    return CLI::IsMember(std::vector<std::string>(names.begin(), names.end()));
}

int fail(const Error& error) {
    fmt::print(stderr, "error: {}\n", describe(error));
    return kExitFailed;
}

int serve(Mode mode) {
    const runtime::SteadyClock clock;
    runtime::LinePipe pipe(clock, 0, 1, kMaelstromLineBytesMax);
    Adapter adapter(settings_of(mode), runtime::os_random_seed());
    for (;;) {
        const auto input = pipe.next(adapter.deadline());
        if (!input) return fail(input.error());
        using Kind = runtime::LinePipe::Input::Kind;
        if (input->kind == Kind::end) return 0;
        if (input->kind == Kind::line) {
            adapter.receive(clock.now(), input->line);
        } else {
            adapter.advance(clock.now());
        }
        while (const auto line = adapter.poll()) {
            if (const auto written = pipe.write(*line); !written) return fail(written.error());
        }
    }
}

}  // namespace
}  // namespace grapevine::maelstrom

int main(int count, char** words) {
    using namespace grapevine::maelstrom;
    CLI::App app("A node of Maelstrom's protocol on standard input and output.",
                 "grapevine-maelstrom");
    app.footer(kFooter);
    std::string mode;
    app.add_option("--mode", mode, "direct for a node; all for simulate.")
        ->check(one_of(kModeNames));
    CLI::App* simulation = app.add_subcommand(
        "simulate", "Run a workload in virtual time; print messages per operation and latencies.");
    simulation->fallthrough();
    std::string workload = "broadcast";
    simulation->add_option("--workload", workload)
        ->check(one_of(kWorkloadNames))
        ->capture_default_str();
    std::uint64_t seeds = 5;
    simulation->add_option("--seeds", seeds, "Use the seeds 1 to this.")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
    try {
        app.parse(count, words);
    } catch (const CLI::ParseError& error) {
        return app.exit(error) == 0 ? 0 : kExitUsage;
    }
    const auto chosen = parse_name<Mode>(kModeNames, mode);
    if (!simulation->parsed()) return serve(chosen.value_or(Mode::direct));
    const auto played = parse_name<Workload>(kWorkloadNames, workload);
    fmt::print("{}", simulate(played.value_or(Workload::broadcast), chosen, seeds));
    return 0;
}
