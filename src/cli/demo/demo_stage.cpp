#include "cli/demo/demo_stage.hpp"

#include <algorithm>
#include <csignal>
#include <fmt/core.h>
#include <thread>

namespace grapevine::cli {

namespace {

using namespace std::chrono_literals;

/// After this time a wait has failed. It is many times what a step takes on an idle host, because
/// the demo must also work on a busy laptop or in CI.
constexpr Duration kDemoWaitMax = 60s;
/// Between two looks at a time that is measured.
constexpr Duration kMeasureInterval = 10ms;
/// For a step that takes only milliseconds; nothing special in this value.
constexpr Duration kReadingTime = 3s;

volatile std::sig_atomic_t g_signal = 0;

extern "C" void note_signal(int number) {
    g_signal = number;
}

}  // namespace

void DemoStage::catch_signals() {
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) std::signal(number, note_signal);
    std::signal(SIGPIPE, SIG_IGN);
}

bool DemoStage::take_signal() {
    const bool has_signal = g_signal != 0;
    g_signal = 0;
    return has_signal;
}

DemoStage::DemoStage(const Console& console, DemoCluster& cluster, const DemoTraffic& traffic)
    : paint_(console.out_paint()), console_(console), cluster_(cluster), traffic_(traffic) {
    console_.environment.clear();
}

void DemoStage::say(const std::string& line) const {
    console_.out << line << "\n" << std::flush;
}

void DemoStage::announce(const std::string& title) {
    say("\n" + paint_(Style::strong, fmt::format("{}. {}", ++step_count_, title)));
}

Attempt<void> DemoStage::pause_for_reader() {
    return pass(console_.is_out_terminal ? kReadingTime : Duration::zero());
}

Attempt<void> DemoStage::pass(Duration duration) {
    const Instant begun = traffic_.now();
    while (traffic_.now() - begun < duration) {
        if (g_signal != 0) {
            return fail(ExitCode::failed, fmt::format("ended by {} before the last step",
                                                      g_signal == SIGINT ? "Ctrl-C" : "a signal"));
        }
        GV_TRY_VOID(cluster_.check());
        std::this_thread::sleep_for(std::min<Duration>(duration, 100ms));
    }
    return {};
}

Attempt<void> DemoStage::wait(const std::string& complaint,
                              const std::function<Attempt<bool>()>& is_true) {
    const Instant until = traffic_.now() + kDemoWaitMax;
    while (traffic_.now() < until) {
        if (GV_TRY(is_true())) return {};
        GV_TRY_VOID(pass(kMeasureInterval));
    }
    return fail(ExitCode::failed, fmt::format("{} within {} s", complaint, kDemoWaitMax / 1s),
                "is the host very busy? try again with --profile lan");
}

Attempt<void> DemoStage::until_ready(std::size_t daemon) {
    return wait(cluster_.name(daemon) + " did not start",
                [&] { return cluster_.is_ready(daemon); });
}

Attempt<void> DemoStage::until_all_alive(const std::string& complaint) {
    return wait(complaint, [this] {
        return std::ranges::all_of(traffic_.sightings(), [](const auto& row) {
            return std::ranges::all_of(
                row, [](const Sighting& sighting) { return sighting.status == "alive"; });
        });
    });
}

Attempt<std::vector<Instant>> DemoStage::until_dead(std::size_t daemon) {
    std::vector<Instant> times;
    const auto is_known_to_all = [&] {
        times.clear();
        const auto sightings = traffic_.sightings();
        for (std::size_t observer = 0; observer < sightings.size(); ++observer) {
            const Sighting& sighting = sightings[observer][daemon];
            if (observer != daemon && sighting.status == "dead") times.push_back(sighting.since);
        }
        return times.size() + 1 == cluster_.size();
    };
    GV_TRY_VOID(wait(fmt::format("not all daemons noticed that {} is dead", cluster_.name(daemon)),
                     is_known_to_all));
    return times;
}

Attempt<Duration> DemoStage::restart(std::size_t daemon) {
    const Instant started_at = traffic_.now();
    GV_TRY_VOID(cluster_.start(daemon));
    GV_TRY_VOID(until_ready(daemon));
    GV_TRY_VOID(
        until_all_alive(fmt::format("not all daemons saw {} again", cluster_.name(daemon))));
    return traffic_.now() - started_at;
}

}  // namespace grapevine::cli
