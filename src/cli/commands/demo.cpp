#include <algorithm>
#include <boost/json/serialize.hpp>
#include <csignal>
#include <functional>
#include <thread>
#include <unistd.h>

#include "base/size.hpp"
#include "cli/command.hpp"
#include "cli/demo/demo_cluster.hpp"
#include "cli/demo/demo_traffic.hpp"
#include "cli/demo/demo_view.hpp"

namespace grapevine::cli {

namespace {

using namespace std::chrono_literals;

// After these times a step has failed. They are many times what a step takes on an idle host,
// because the demo must also work on a busy laptop or in CI.
constexpr Duration kReadyMax = 20s;
constexpr Duration kConvergedMax = 30s;
constexpr Duration kDetectedMaxFast = 15s;
constexpr Duration kDetectedMaxLan = 60s;
constexpr Duration kReturnedMax = 30s;
constexpr Duration kDrainMax = 10s;

/// The time with events before a daemon is killed: long enough to see them.
constexpr Duration kCalm = 3s;
/// Before its death the victim publishes nothing for this time: an event that only this daemon has
/// would be lost.
constexpr Duration kLastMoments = DemoLedger::kSettle + 100ms;
constexpr Duration kPauseAfterDeath = 1s;

constexpr std::chrono::milliseconds kFrame(100);
/// Between two looks at a time that is measured.
constexpr std::chrono::milliseconds kMeasureInterval(10);

volatile std::sig_atomic_t g_signal = 0;

extern "C" void note_signal(int number) {
    g_signal = number;
}

/// From now on, Ctrl-C and other signals only set a flag, and a closed pipe is a failed write.
void catch_signals() {
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) std::signal(number, note_signal);
    std::signal(SIGPIPE, SIG_IGN);
}

std::int64_t to_ms(Duration duration) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

struct Demo : Command {
    using Command::Command;

    NumberOption members{this, "--members N", "How many daemons.", Preset{5}, Range{2, 20}};
    Option<std::optional<double>> seconds{this, "--seconds S",
                                          "End so long after the last step, instead of at Ctrl-C.",
                                          Range{0, 86400}};
    TextOption profile{this, "--profile PROFILE", "How fast failures are detected.", Preset{"fast"},
                       Choices{"fast", "lan"}};
    DecimalOption rate{this, "--rate R", "Events per second, over all daemons.", Preset{20},
                       Range{0.1, 200}};
    Flag is_json{this, "--json",
                 "Print one JSON object to standard output at the end, and everything else to "
                 "standard error."};

    Attempt<void> run() override;
};

/// Whether the whole picture fits on the terminal: a line for each daemon, and about twenty more.
bool can_draw(const Demo& demo) {
    const Console& console = demo.console;
    const bool is_terminal = *demo.is_json ? console.is_err_terminal : console.is_out_terminal;
    const std::size_t rows = terminal_rows(*demo.is_json ? STDERR_FILENO : STDOUT_FILENO);
    return is_terminal && rows >= *demo.members + 22;
}

class Story {
public:
    Story(const Demo& demo, DemoCluster& cluster)
        : demo_(demo),
          cluster_(cluster),
          traffic_(cluster, *demo.rate),
          view_(*demo.is_json ? demo.console.err : demo.console.out, can_draw(demo),
                *demo.is_json ? demo.console.err_paint() : demo.console.out_paint()),
          victim_(cluster.size() / 2) {
        picture_.title =
            fmt::format("Grapevine demo: {} daemons on this host, profile {}, state in {}",
                        cluster.size(), *demo.profile, cluster.folder().string());
        for (std::size_t index = 0; index < cluster.size(); ++index) {
            picture_.names.push_back(cluster.name(index));
        }
    }

    Attempt<void> tell() {
        GV_TRY_VOID(assemble());
        GV_TRY_VOID(kill_one());
        GV_TRY_VOID(bring_it_back());
        GV_TRY_VOID(stay());
        return drain();
    }

    /// After `tell`, whether it worked or not.
    void finish() {
        traffic_.stop();
        draw();
        cluster_.stop_all(10s);
    }

    /// A time is null if the demo did not get that far.
    [[nodiscard]] json::object to_json() const {
        const DemoCounts counts = traffic_.counts();
        return {{"members", cluster_.size()},
                {"converged_ms", converged_ms_},
                {"events_published", counts.published},
                {"events_delivered", counts.delivered},
                {"events_expected", counts.expected},
                {"gaps", counts.gaps},
                {"detected_first_ms", detected_first_ms_},
                {"detected_last_ms", detected_last_ms_},
                {"rejoined_ms", rejoined_ms_}};
    }

private:
    using Part = DemoTraffic::Part;

    void assign_all(Part part) {
        for (std::size_t index = 0; index < cluster_.size(); ++index) traffic_.assign(index, part);
    }

    Attempt<void> assemble() {
        begun_at_ = traffic_.now();
        traffic_.start();
        GV_TRY_VOID(cluster_.start(0));
        GV_TRY_VOID(until_ready(0));
        for (std::size_t index = 1; index < cluster_.size(); ++index) {
            GV_TRY_VOID(cluster_.start(index));
        }
        for (std::size_t index = 1; index < cluster_.size(); ++index) {
            GV_TRY_VOID(until_ready(index));
        }
        GV_TRY_VOID(wait("waiting for all to see each other", kConvergedMax,
                         "not all daemons saw all others alive",
                         [this] { return is_converged(); }));
        converged_ms_ = to_ms(traffic_.now() - begun_at_);
        note(fmt::format("all {} daemons see each other, {} ms after the first was started",
                         cluster_.size(), converged_ms_.as_int64()));
        assign_all(Part::publishes);
        return pass("events are flowing", kCalm);
    }

    Attempt<void> kill_one() {
        const std::string& name = cluster_.name(victim_);
        traffic_.assign(victim_, Part::receives);
        GV_TRY_VOID(pass(fmt::format("{} is about to be killed", name), kLastMoments));
        const Instant killed_at = traffic_.now();
        cluster_.kill(victim_);
        traffic_.assign(victim_, Part::none);
        note(fmt::format("{} is killed (SIGKILL: it cannot say that it leaves)", name));
        const Duration limit = *demo_.profile == "fast" ? kDetectedMaxFast : kDetectedMaxLan;
        GV_TRY_VOID(wait(fmt::format("waiting for the others to notice that {} is dead", name),
                         limit, fmt::format("not all survivors noticed that {} is dead", name),
                         [this] { return sightings_of_death().size() + 1 == cluster_.size(); }));
        const auto seen = sightings_of_death();
        detected_first_ms_ = to_ms(*std::ranges::min_element(seen) - killed_at);
        detected_last_ms_ = to_ms(*std::ranges::max_element(seen) - killed_at);
        note(fmt::format("the first survivor noticed after {} ms, the last after {} ms",
                         detected_first_ms_.as_int64(), detected_last_ms_.as_int64()));
        return pass("the survivors continue", kPauseAfterDeath);
    }

    Attempt<void> bring_it_back() {
        const std::string& name = cluster_.name(victim_);
        const Instant started_at = traffic_.now();
        GV_TRY_VOID(cluster_.start(victim_));
        note(fmt::format("{} is started again, with the same state folder", name));
        GV_TRY_VOID(until_ready(victim_));
        GV_TRY_VOID(wait(fmt::format("waiting until all see {} again", name), kReturnedMax,
                         fmt::format("not all daemons saw {} again", name),
                         [this] { return is_converged(); }));
        rejoined_ms_ = to_ms(traffic_.now() - started_at);
        note(fmt::format("{} has returned: all see each other {} ms after its start", name,
                         rejoined_ms_.as_int64()));
        traffic_.assign(victim_, Part::publishes);
        return {};
    }

    Attempt<void> stay() {
        has_ended_ = true;
        if (!*demo_.seconds) {
            show_hints();
            return pass("it runs until Ctrl-C", Duration::max());
        }
        const double seconds = **demo_.seconds;
        if (seconds >= 5) show_hints();
        return pass(fmt::format("it runs for {} s", seconds), duration_of(seconds));
    }

    /// Gives the last events time to arrive.
    Attempt<void> drain() {
        assign_all(Part::receives);
        // One event may be under way.
        std::this_thread::sleep_for(kFrame);
        g_signal = 0;
        GV_TRY_VOID(wait("waiting for the last events", kDrainMax, "not all events were delivered",
                         [this] { return traffic_.counts().is_complete(); }));
        const DemoCounts counts = traffic_.counts();
        note(render_counts(counts));
        if (counts.gaps > 0) {
            return fail(ExitCode::failed, fmt::format("{} gaps were reported", counts.gaps));
        }
        if (!counts.publish_failure.empty()) {
            return fail(ExitCode::failed, counts.publish_failure);
        }
        return {};
    }

    Attempt<void> until_ready(std::size_t index) {
        Failure failure;
        GV_TRY_VOID(wait(fmt::format("starting {}", cluster_.name(index)), kReadyMax,
                         fmt::format("{} did not become ready", cluster_.name(index)),
                         [this, index, &failure] {
                             const auto is_ready = cluster_.is_ready(index);
                             if (!is_ready) failure = is_ready.error();
                             return !is_ready || *is_ready;
                         }));
        if (!failure.message.empty()) return std::unexpected(failure);
        return {};
    }

    /// Draws until `is_true`. Fails with `complaint` after `limit`.
    Attempt<void> wait(std::string what, Duration limit, const std::string& complaint,
                       const std::function<bool()>& is_true) {
        const Instant until = traffic_.now() + limit;
        picture_.waiting_for = std::move(what);
        while (!is_true()) {
            GV_TRY_VOID(look());
            if (traffic_.now() >= until) {
                return fail(ExitCode::failed,
                            fmt::format("{} within {} s ({}; {} views alive)", complaint,
                                        to_ms(limit) / 1000, render_counts(traffic_.counts()),
                                        render_views(traffic_.sightings())),
                            "is the host very busy? try again, or start a daemon yourself and read "
                            "its log: grapevine agent");
            }
            std::this_thread::sleep_for(kMeasureInterval);
        }
        picture_.waiting_for.clear();
        return {};
    }

    Attempt<void> pass(std::string what, Duration duration) {
        const Instant begun = traffic_.now();
        picture_.waiting_for = std::move(what);
        while (traffic_.now() - begun < duration) {
            if (has_ended_ && g_signal != 0) return {};
            GV_TRY_VOID(look());
            std::this_thread::sleep_for(std::min<Duration>(kFrame, duration));
        }
        picture_.waiting_for.clear();
        return {};
    }

    /// Draws the next picture if it is due. Fails if the demo cannot continue.
    Attempt<void> look() {
        if (g_signal != 0) {
            return fail(ExitCode::failed, fmt::format("ended by {} before the last step",
                                                      g_signal == SIGINT ? "Ctrl-C" : "a signal"));
        }
        GV_TRY_VOID(cluster_.check());
        if (const Instant now = traffic_.now(); now - drawn_at_ >= kFrame) {
            drawn_at_ = now;
            draw();
        }
        return {};
    }

    void draw() {
        picture_.addresses.clear();
        for (std::size_t index = 0; index < cluster_.size(); ++index) {
            const auto connection = cluster_.connection(index);
            picture_.addresses.push_back(connection ? connection->url : std::string());
        }
        picture_.sightings = traffic_.sightings();
        picture_.counts = traffic_.counts();
        view_.show(picture_, traffic_.now());
    }

    void note(const std::string& text) {
        picture_.story.push_back(
            fmt::format("{:6.1f} s {}", seconds_of(traffic_.now() - begun_at_), text));
    }

    void show_hints() {
        const auto connection = cluster_.connection(0);
        if (!connection) return;
        // Short lines, because a line that is cut at the width of the terminal cannot be copied.
        const std::string program = cluster_.program().string();
        picture_.hints = {"Try in another terminal:",
                          fmt::format("  export GRAPEVINE_URL={}", connection->url),
                          fmt::format("  export GRAPEVINE_TOKEN_FILE={}", connection->token_file),
                          fmt::format("  {} members --watch", program),
                          fmt::format("  {} subscribe", program),
                          fmt::format("  {} publish hello 'to all of you'", program)};
    }

    [[nodiscard]] bool is_converged() const {
        const auto sightings = traffic_.sightings();
        return std::ranges::all_of(sightings, [](const auto& row) {
            return std::ranges::all_of(
                row, [](const Sighting& sighting) { return sighting.status == "alive"; });
        });
    }

    /// When each survivor declared the victim dead.
    [[nodiscard]] std::vector<Instant> sightings_of_death() const {
        std::vector<Instant> times;
        const auto sightings = traffic_.sightings();
        for (std::size_t observer = 0; observer < sightings.size(); ++observer) {
            const Sighting& sighting = sightings[observer][victim_];
            if (observer != victim_ && sighting.status == "dead") times.push_back(sighting.since);
        }
        return times;
    }

    const Demo& demo_;
    DemoCluster& cluster_;
    DemoTraffic traffic_;
    DemoView view_;
    DemoPicture picture_;
    json::value converged_ms_;
    json::value detected_first_ms_;
    json::value detected_last_ms_;
    json::value rejoined_ms_;
    std::size_t victim_;
    Instant begun_at_{};
    Instant drawn_at_{};
    bool has_ended_ = false;
};

Attempt<void> Demo::run() {
    catch_signals();
    const auto cluster = GV_TRY(DemoCluster::make(to_size(*members), *profile));
    Story story(*this, *cluster);
    const auto told = story.tell();
    story.finish();
    if (*is_json) console.out << json::serialize(story.to_json()) << "\n" << std::flush;
    return told;
}

}  // namespace

void add_demo(Commands& commands) {
    commands.add<Demo>("demo", "Start several daemons on this host, and watch them.", R"(Examples:
  grapevine demo                                   until Ctrl-C
  grapevine demo --members 8 --seconds 5
  grapevine demo --seconds 3 --json 2>/dev/null    numbers for a script)");
}

}  // namespace grapevine::cli
