#include <algorithm>
#include <boost/json/serialize.hpp>
#include <csignal>
#include <deque>

#include "base/size.hpp"
#include "base/text/shell.hpp"
#include "cli/command.hpp"
#include "cli/demo/demo_caller.hpp"
#include "cli/demo/demo_cluster.hpp"
#include "cli/demo/demo_gossip.hpp"
#include "cli/demo/demo_server.hpp"
#include "cli/demo/demo_traffic.hpp"
#include "cli/status/report.hpp"
#include "cli/status/report_view.hpp"

namespace grapevine::cli {

namespace {

using namespace std::chrono_literals;

/// Requests are counted for so long after a fault is known, to show that no more fail.
constexpr Duration kAftermath = 1s;
constexpr std::size_t kDemoServers = 3;

/// With --json, standard output is only for the object.
Console to_standard_error(const Console& console) {
    return {console.err, console.err, console.in, console.environment, console.is_err_terminal};
}

std::int64_t to_ms(Duration duration) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

struct Demo : Command {
    using Command::Command;

    NumberOption members{this, "--members N", "How many daemons.", Preset{5}, Range{2, 20}};
    DurationOption seconds{this,
                           "--seconds",
                           "End so long after the last step, instead of at Ctrl-C.",
                           {.min = "0s", .max = "1d", .takes_plain_seconds = true}};
    TextOption profile{this, "--profile PROFILE", "How fast failures are detected.", Preset{"fast"},
                       Choices{"fast", "lan"}};
    DecimalOption rate{this, "--rate R", "Events per second that the daemons exchange meanwhile.",
                       Preset{20}, Range{0.1, 200}};
    Flag is_json{this, "--json",
                 "Print one JSON object to standard output at the end, and everything else to "
                 "standard error."};

    Attempt<void> run() override;
};

/// Performs the steps, and prints what they have measured. The caller uses the first daemon.
class Story {
public:
    Story(const Demo& demo, DemoCluster& cluster)
        : demo_(demo),
          cluster_(cluster),
          traffic_(cluster, *demo.rate),
          stage_(*demo.is_json ? to_standard_error(demo.console) : demo.console, cluster, traffic_),
          victim_(std::min<std::size_t>(2, cluster.size() - 1)) {
        for (std::size_t number = 1; number <= kDemoServers; ++number) {
            // One server is frozen. Two would outnumber the third, and stay in use as its reserve.
            servers_.emplace_back(cluster, number < cluster.size() ? number : 0,
                                  fmt::format("web-{}", number));
        }
    }

    Attempt<void> tell() {
        GV_TRY_VOID(show_gossip());
        GV_TRY_VOID(start_service());
        GV_TRY_VOID(crash_program());
        GV_TRY_VOID(silence_host());
        GV_TRY_VOID(restart_host());
        GV_TRY_VOID(roll_out());
        GV_TRY_VOID(stay());
        return count_events();
    }

    /// After `tell`, whether it worked or not.
    void finish() {
        caller_.reset();
        traffic_.stop();
        cluster_.stop_all(10s);
        servers_.clear();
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
                {"rejoined_ms", rejoined_ms_},
                {"steps", steps_}};
    }

private:
    using Part = DemoTraffic::Part;

    void assign_all(Part part) {
        for (std::size_t index = 0; index < cluster_.size(); ++index) traffic_.assign(index, part);
    }

    Attempt<void> show_gossip() {
        stage_.say(fmt::format(
            "Starting {} daemons on this machine, with the profile {}. Each stands for a host.",
            cluster_.size(), *demo_.profile));
        traffic_.start();
        DemoGossip gossip(stage_, cluster_, traffic_);
        converged_ms_ = to_ms(GV_TRY(gossip.join()));
        GV_TRY_VOID(gossip.spread_message());
        GV_TRY_VOID(gossip.share_key());
        GV_TRY_VOID(gossip.lose_seed());
        assign_all(Part::publishes);
        return {};
    }

    Attempt<void> start_service() {
        stage_.say("\nThe same gossip tells each host where services run.");
        caller_.emplace(cluster_.dns(0), traffic_.clock());
        for (DemoServer& server : servers_) GV_TRY_VOID(server.start("v1"));
        for (DemoServer& server : servers_) GV_TRY_VOID(until_called(server, "v1"));
        stage_.say(fmt::format(
            "Three web servers run on {}, {} and {}. A caller on {} sends {} requests a second.",
            host_of(servers_[0]), host_of(servers_[1]), host_of(servers_[2]), cluster_.name(0),
            kDemoRequestsPerSecond));
        stage_.say(
            fmt::format("For each it asks DNS for {}, and it never retries.", kDemoServiceName));
        GV_TRY(show_status());
        return {};
    }

    Attempt<void> crash_program() {
        DemoServer& server = servers_.front();
        GV_TRY_VOID(begin_step(
            fmt::format("A program crashes: {} on {} is killed.", server.id(), host_of(server))));
        const Instant killed_at = traffic_.now();
        server.signal(SIGKILL);
        const Duration known = GV_TRY(until_unlisted(server, killed_at));
        GV_TRY_VOID(end_step("crash", known, "knew after"));
        GV_TRY_VOID(server.start("v1"));
        GV_TRY_VOID(until_called(server, "v1"));
        stage_.say(fmt::format("   {} is started again.", server.id()));
        return {};
    }

    Attempt<void> silence_host() {
        const std::string& name = cluster_.name(victim_);
        // An event that only this daemon has would be lost.
        traffic_.assign(victim_, Part::receives);
        GV_TRY_VOID(stage_.pass(DemoLedger::kSettle + 100ms));
        GV_TRY_VOID(begin_step(
            fmt::format("A host falls silent: {} and its web server are frozen.", name)));
        const Instant frozen_at = traffic_.now();
        cluster_.freeze(victim_);
        for (DemoServer* server : servers_of_victim()) server->signal(SIGSTOP);
        traffic_.assign(victim_, Part::none);
        const Duration known = GV_TRY(until_unlisted(*servers_of_victim().front(), frozen_at));
        const std::vector<Instant> seen = GV_TRY(stage_.until_dead(victim_));
        detected_first_ms_ = to_ms(std::ranges::min(seen) - frozen_at);
        detected_last_ms_ = to_ms(std::ranges::max(seen) - frozen_at);
        return end_step("silence", known, "knew after");
    }

    Attempt<void> restart_host() {
        const std::string& name = cluster_.name(victim_);
        cluster_.kill(victim_);
        for (DemoServer* server : servers_of_victim()) server->kill();
        rejoined_ms_ = to_ms(GV_TRY(stage_.restart(victim_)));
        traffic_.assign(victim_, Part::publishes);
        for (DemoServer* server : servers_of_victim()) {
            GV_TRY_VOID(server->start("v1"));
            GV_TRY_VOID(until_called(*server, "v1"));
        }
        stage_.say(fmt::format("   {} is started again.", name));
        return {};
    }

    Attempt<void> roll_out() {
        GV_TRY_VOID(begin_step(
            "A new version is rolled out: each server is drained, stopped and replaced."));
        Duration slowest{};
        for (DemoServer& server : servers_) {
            const Instant stopped_at = traffic_.now();
            server.stop();
            const Duration known = GV_TRY(until_unlisted(server, stopped_at));
            slowest = std::max(slowest, known);
            GV_TRY_VOID(
                stage_.wait(server.id() + " did not stop", [&] { return server.has_ended(); }));
            GV_TRY_VOID(server.start("v2"));
            GV_TRY_VOID(until_called(server, "v2"));
            stage_.say(fmt::format("   {} answers with v2.", server.id()));
        }
        return end_step("rollout", slowest, "knew of each drain within");
    }

    Attempt<void> stay() {
        const Connection first = cluster_.connection(0).value();
        stage_.say(
            "\nCommands find the demo. They need the export only if this host has a daemon.");
        stage_.say("Try in another terminal:");
        stage_.say(fmt::format("   export GRAPEVINE_URL={} GRAPEVINE_TOKEN_FILE={}", first.url,
                               shell_word(first.token_file)));
        for (const char* command :
             {"publish news hello", "subscribe news --from oldest --count 1", "state get colour",
              "status", "service show web", "history", "ui", "lab"}) {
            stage_.say(fmt::format("   {} {}", shell_word(cluster_.program().string()), command));
        }
        const auto stayed = offer_links(first);
        return DemoStage::take_signal() ? Attempt<void>() : stayed;
    }

    /// The user may be away during the build and the demo, so the last link is always a valid one.
    Attempt<void> offer_links(const Connection& first) {
        const bool has_end = demo_.seconds.is_given();
        stage_.say(
            "\nLearn gossip in a walk through its ideas; the link also opens the dashboard and the "
            "lab.");
        Duration life = GV_TRY(show_link(first));
        stage_.say(has_end ? fmt::format("The demo ends in {}.", demo_.seconds.text())
                           : "The demo runs until Ctrl-C.");
        Duration left = has_end ? *demo_.seconds : Duration::max();
        while (left > life) {
            GV_TRY_VOID(stage_.pass(life));
            left -= life;
            life = GV_TRY(show_link(first));
        }
        return stage_.pass(left);
    }

    /// Returns how long the link is valid.
    Attempt<Duration> show_link(const Connection& first) {
        const json::value login =
            GV_TRY(Remote(first, stage_.console()).send("POST", "/v1/logins", json::object()));
        const std::chrono::seconds life(number_at(login, "expires_in_s"));
        stage_.say(fmt::format("   {}{}&to=/walk (works once, for {} minutes)", first.url,
                               text_at(login, "path"), life / 1min));
        return Duration(life);
    }

    Attempt<void> count_events() {
        assign_all(Part::receives);
        GV_TRY_VOID(stage_.wait("not all events were delivered",
                                [this] { return traffic_.counts().is_complete(); }));
        const DemoCounts counts = traffic_.counts();
        if (counts.gaps > 0)
            return fail(ExitCode::failed, fmt::format("{} gaps were reported", counts.gaps));
        if (!counts.publish_failure.empty()) return fail(ExitCode::failed, counts.publish_failure);
        stage_.say(fmt::format(
            "\nMeanwhile the daemons exchanged {} events; half arrived within {}, 99 % within {}.",
            counts.published, format_round_trip(counts.latency_median.value_or(0s) / 1us),
            format_round_trip(counts.latency_p99.value_or(0s) / 1us)));
        return {};
    }

    Attempt<void> begin_step(const std::string& title) {
        before_step_ = GV_TRY(await_open_requests());
        stage_.announce(title);
        return {};
    }

    Attempt<void> end_step(std::string_view name, Duration known, std::string_view knew) {
        stage_.say(fmt::format("   caller:   {} {}", knew, format_age(to_ms(known))));
        GV_TRY_VOID(stage_.pass(kAftermath));
        const CallerState after = GV_TRY(await_open_requests());
        const std::uint64_t requests = after.ended - before_step_.ended;
        const std::uint64_t failed = after.failed - before_step_.failed;
        stage_.say(fmt::format("   requests: {} of {} failed", failed, requests));
        const Texts status = GV_TRY(show_status());
        steps_[name] = {{"known_ms", to_ms(known)},
                        {"requests", requests},
                        {"requests_failed", failed},
                        {"status", json::array(status.begin(), status.end())}};
        return {};
    }

    /// Prints and returns the headlines of `grapevine status` on the host of the caller.
    Attempt<Texts> show_status() {
        const Connection first = cluster_.connection(0).value();
        Remote remote(first, stage_.console());
        const json::value report = GV_TRY(report_on_daemon(remote));
        std::string_view label = "status:";
        for (const std::string& line : report_headlines(report, stage_.paint())) {
            stage_.say(fmt::format("   {:<10}{}", std::exchange(label, ""), line));
        }
        return report_headlines(report, Paint(false));
    }

    Attempt<CallerState> await_open_requests() {
        const std::uint64_t begun = caller_->state().begun;
        GV_TRY_VOID(
            stage_.wait("a request did not end", [&] { return caller_->state().ended >= begun; }));
        return caller_->state();
    }

    /// Returns the time from `since` until an answer of DNS lacked the server.
    Attempt<Duration> until_unlisted(const DemoServer& server, Instant since) {
        CallerState seen;
        GV_TRY_VOID(stage_.wait("DNS did not drop " + server.id(), [&] {
            seen = caller_->state();
            return seen.listed_at > since && std::ranges::count(seen.listed, server.port()) == 0;
        }));
        return seen.listed_at - since;
    }

    Attempt<void> until_called(DemoServer& server, const std::string& version) {
        GV_TRY_VOID(
            stage_.wait(server.id() + " did not start", [&] { return server.is_serving(); }));
        return stage_.wait("the caller did not find " + server.id(), [&] {
            CallerState seen = caller_->state();
            return std::ranges::count(seen.listed, server.port()) > 0 &&
                   seen.pages[server.port()] == version;
        });
    }

    [[nodiscard]] const std::string& host_of(const DemoServer& server) const {
        return cluster_.name(server.host());
    }

    /// One, or two if there are only two hosts.
    std::vector<DemoServer*> servers_of_victim() {
        std::vector<DemoServer*> found;
        for (DemoServer& server : servers_) {
            if (server.host() == victim_) found.push_back(&server);
        }
        return found;
    }

    const Demo& demo_;
    DemoCluster& cluster_;
    DemoTraffic traffic_;
    DemoStage stage_;
    std::size_t victim_;  ///< The host that falls silent.
    std::deque<DemoServer> servers_;
    std::optional<DemoCaller> caller_;
    CallerState before_step_;
    json::object steps_;
    json::value converged_ms_;
    json::value detected_first_ms_;
    json::value detected_last_ms_;
    json::value rejoined_ms_;
};

Attempt<void> Demo::run() {
    DemoStage::catch_signals();
    const auto cluster = GV_TRY(DemoCluster::make(to_size(*members), *profile));
    Story story(*this, *cluster);
    const auto told = story.tell();
    story.finish();
    if (*is_json) console.out << json::serialize(story.to_json()) << "\n" << std::flush;
    return told;
}

struct DemoServe : Command {
    using Command::Command;

    NumberOption port{this, "--port PORT", "Where it listens, on 127.0.0.1.", kRequired,
                      Range{1, 65535}};
    TextOption text{this, "--text TEXT", "The answer to every request.", Preset{"hello"}};

    Attempt<void> run() override {
        return serve_demo_page(static_cast<std::uint16_t>(*port), *text);
    }
};

}  // namespace

void add_demo(Commands& commands) {
    Commands demo = commands.add<Demo>(
        "demo", "Show gossip, messages, keys and a web service on this machine.", R"(Examples:
  grapevine demo                                   until Ctrl-C
  grapevine demo --members 8 --profile lan
  grapevine demo --seconds 0 --json 2>/dev/null    numbers for a script)");
    demo.add<DemoServe>("server", "Run the small web server of the demo.", R"(Examples:
  grapevine demo server --port 8080 --text v3)");
}

}  // namespace grapevine::cli
