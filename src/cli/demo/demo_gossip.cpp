#include "cli/demo/demo_gossip.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "cli/views/trace_tree.hpp"
#include "control/event_id.hpp"

namespace grapevine::cli {

namespace {

constexpr const char* kDemoKeyPath = "/state/colour";

std::string format_elapsed(Duration elapsed) {
    return format_age(std::max(elapsed, Duration::zero()) / std::chrono::milliseconds(1));
}

}  // namespace

Attempt<Duration> DemoGossip::join() {
    stage_.announce(fmt::format("The daemons join: each knows only the address of {}, the seed.",
                                cluster_.name(seed_)));
    const Instant begun = traffic_.now();
    GV_TRY_VOID(cluster_.start(seed_));
    GV_TRY_VOID(stage_.until_ready(seed_));
    for (std::size_t index = 0; index < seed_; ++index) GV_TRY_VOID(cluster_.start(index));
    for (std::size_t index = 0; index < seed_; ++index) GV_TRY_VOID(stage_.until_ready(index));
    GV_TRY_VOID(stage_.until_all_alive("the daemons did not find each other"));
    const Duration elapsed = traffic_.now() - begun;
    stage_.say(fmt::format("   They gossip about who is there. All {} know each other after {}.",
                           cluster_.size(), format_elapsed(elapsed)));
    return elapsed;
}

Attempt<void> DemoGossip::spread_message() {
    GV_TRY_VOID(begin_step(fmt::format(
        "A message spreads: {} publishes it, and every daemon gets it.", cluster_.name(0))));
    const json::value trace = GV_TRY(publish_traced(cluster_.size()));
    const std::vector<TraceLine> lines = trace_lines(trace);
    for (const TraceLine& line : lines) {
        std::string text = "   " + line.stem + name_of(*line.node);
        if (line.parent) {
            text += fmt::format(" got it from {} after {}", name_of(*lines[*line.parent].node),
                                format_delay(number_at(*line.node, "after_us")));
        }
        stage_.say(text);
    }
    return {};
}

Attempt<void> DemoGossip::share_key() {
    GV_TRY_VOID(
        begin_step(fmt::format("A key is shared: {} writes colour = green.", cluster_.name(0))));
    const Instant begun = traffic_.now();
    GV_TRY_VOID(write_key("green"));
    GV_TRY_VOID(until_seed_reads("green"));
    stage_.say(fmt::format("   {} reads green from its own copy after {}.", cluster_.name(seed_),
                           format_elapsed(traffic_.now() - begun)));
    return {};
}

Attempt<void> DemoGossip::lose_seed() {
    const std::string& name = cluster_.name(seed_);
    GV_TRY_VOID(begin_step(fmt::format("The seed dies: {} is killed.", name)));
    const Instant killed_at = traffic_.now();
    cluster_.kill(seed_);
    const std::vector<Instant> seen = GV_TRY(stage_.until_dead(seed_));
    traffic_.assign(seed_, DemoTraffic::Part::none);
    stage_.say(fmt::format("   All others know it after {}, and go on without it.",
                           format_elapsed(std::ranges::max(seen) - killed_at)));
    const json::value trace = GV_TRY(publish_traced(seen.size()));
    GV_TRY_VOID(write_key("red"));
    stage_.say(fmt::format("   A new message reaches {} of {}, and {} writes colour = red.",
                           items_at(trace, "nodes").size(), seen.size(), cluster_.name(0)));
    const Instant started_at = traffic_.now();
    GV_TRY(stage_.restart(seed_));
    GV_TRY_VOID(until_seed_reads("red"));
    stage_.say(fmt::format("   {} returns, fetches what it has missed, and reads red after {}.",
                           name, format_elapsed(traffic_.now() - started_at)));
    return stage_.pause_for_reader();
}

Attempt<void> DemoGossip::begin_step(const std::string& title) {
    GV_TRY_VOID(stage_.pause_for_reader());
    stage_.announce(title);
    return {};
}

Attempt<json::value> DemoGossip::publish_traced(std::size_t daemon_count) {
    const Connection first = cluster_.connection(0).value();
    Remote remote(first, stage_.console());
    const json::value receipt = GV_TRY(remote.send_bytes("POST", "/events?topic=greeting&trace=1",
                                                         "hello", "application/octet-stream"));
    const auto id = GV_TRY(attempt(control::parse_event_id(text_at(receipt, "id"), "id")));
    const std::string path =
        fmt::format("/events/{}/{}/{}/trace", id.publisher, id.epoch, id.sequence);
    json::value trace;
    const auto has_spread = [&]() -> Attempt<bool> {
        trace = GV_TRY(remote.get(path));
        return items_at(trace, "nodes").size() >= daemon_count;
    };
    GV_TRY_VOID(stage_.wait("the message did not reach all daemons", has_spread));
    return trace;
}

Attempt<void> DemoGossip::write_key(const std::string& value) {
    const Connection first = cluster_.connection(0).value();
    const json::object body{{"value", value}};
    GV_TRY(Remote(first, stage_.console()).send("PUT", kDemoKeyPath, body));
    return {};
}

Attempt<void> DemoGossip::until_seed_reads(const std::string& value) {
    const Connection seed = cluster_.connection(seed_).value();
    Remote remote(seed, stage_.console());
    return stage_.wait("the key did not reach " + cluster_.name(seed_), [&]() -> Attempt<bool> {
        const auto entry = remote.get(kDemoKeyPath);
        if (entry) return text_at(*entry, "value") == value;
        if (entry.error().code == ExitCode::not_found) return false;
        return std::unexpected(entry.error());
    });
}

}  // namespace grapevine::cli
