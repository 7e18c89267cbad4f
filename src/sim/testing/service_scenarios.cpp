#include "sim/testing/service_scenarios.hpp"

#include <array>
#include <fmt/core.h>

#include "overlay/services.hpp"
#include "sim/testing/service_world.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;
using Check = ServiceWorld::Check;

/// Hosts that have found each other, each with the instance "web".
struct Served : ServiceWorld {
    Served(std::uint64_t seed, const std::vector<std::size_t>& zones) : ServiceWorld(seed, zones) {
        start_all();
        for (HostIndex host = 0; host < world().size(); ++host) put(host, "web", 80);
        world().run_for(4s);
    }
    void restart(HostIndex host) {
        stop(host);
        world().run_for(500ms);
        start(host);
    }
    [[nodiscard]] bool has_condition(HostIndex host, std::string_view name) {
        const auto all = overlay::clock_conditions(world().overlay(host), world().clock(host));
        return std::ranges::count(all, name, &control::Condition::name) > 0;
    }
    [[nodiscard]] std::string value_on(HostIndex host, std::string_view key) {
        const protocol::Node& node = world().overlay(host).node();
        const auto entry = node.state().find(node.moment(world().clock(host)), key);
        return entry ? entry->value : "nothing";
    }
    [[nodiscard]] control::ServiceInstance seen(HostIndex host, HostIndex of) {
        const auto all = daemon(host)->services().registry().catalogue().find_on(
            world().member_of(of), daemon(host)->now());
        return all.empty() ? control::ServiceInstance() : all.front();
    }
};

std::string wipe_of_the_map(std::uint64_t seed) {
    Served hosts(seed, {3});
    hosts.world().put_state(0, "key", "old");
    hosts.world().run_for(1s);
    if (!hosts.wipe(1, "state")) return "the wipe was refused";
    for (int step = 0; step < 400; ++step) {
        hosts.world().run_for(100ms);
        if (std::string wrong = hosts.why_not_true(); !wrong.empty()) return wrong;
    }
    return hosts.value_on(2, "key") == "nothing" ? hosts.settle(0s) : "a key has survived the wipe";
}

std::string wipe_during_an_absence(std::uint64_t seed) {
    Served hosts(seed, {4});
    hosts.stop(3);
    hosts.world().run_for(1s);
    if (!hosts.wipe(1, "state")) return "the wipe was refused";
    hosts.world().run_for(40s);
    hosts.start(3);
    for (int step = 0; step < 4000; ++step) {
        hosts.world().run_for(10ms);
        const bool is_answering = hosts.daemon(3)->services().registry().follower().is_settled();
        if (is_answering && hosts.listed(3).size() < 4) return "m3 has lost services for a moment";
    }
    return hosts.settle(0s);
}

std::string drain_while_a_machine_is_off(std::uint64_t seed) {
    Served hosts(seed, {4});
    hosts.erase(3, "web");
    // A comparison of larger maps takes more round trips than one of the members.
    for (int key = 0; key < 500; ++key) hosts.world().put_state(0, std::to_string(key), "value");
    hosts.world().run_for(2s);
    hosts.computer(3).is_shutting_down = true;
    hosts.stop(3);
    hosts.computer(3).is_shutting_down = false;
    hosts.world().run_for(10s);
    hosts.drain(0, "web", true);
    hosts.world().run_for(30s);
    hosts.start(3);
    const service::Follower& follower = hosts.daemon(3)->services().registry().follower();
    for (int step = 0; step < 20'000 && !follower.is_settled(); ++step)
        hosts.world().run_for(100us);
    if (!follower.is_settled()) return "m3 gives no answer two seconds after its boot";
    return hosts.listed(3).size() == 2 ? hosts.settle(3s) : "m3 lists a drained instance";
}

std::string program_killed_in_a_slow_stop(std::uint64_t seed) {
    Served hosts(seed, {2});
    hosts.start_beside(0, "db", 81);
    hosts.move_program(0, "db");
    hosts.kill_program(0, "db");
    hosts.start_beside(0, "db", 81);
    hosts.start_beside(0, "db", 82);
    hosts.drain(0, "db", true);
    hosts.restart(0);
    hosts.drain(0, "db", false);
    return hosts.settle(3s);
}

std::string entry_removed_by_another(std::uint64_t seed) {
    Served hosts(seed, {3});
    const service::EntryName name{hosts.world().member_of(0), service::EntryKind::instance, "web"};
    hosts.world().erase_state(1, service::key_of(name));
    hosts.world().run_for(1s);
    return hosts.settle(0s);
}

std::string death_during_a_pause(std::uint64_t seed) {
    Served hosts(seed, {4});
    hosts.daemon(0)->pause(10s);
    hosts.kill(3, Crash::power);
    hosts.world().run_for(10s);
    hosts.renew(0);
    return hosts.settle(8s);
}

std::string restart_of_a_reader(std::uint64_t seed) {
    Served hosts(seed, {2});
    hosts.restart(1);
    return hosts.settle(3s);
}

std::string file_replaces_a_registration(std::uint64_t seed) {
    Served hosts(seed, {2});
    hosts.set_file(0, "web", 81);
    hosts.set_file(0, "web", std::nullopt);
    hosts.restart(0);
    return hosts.settle(3s);
}

std::string host_that_leaves(std::uint64_t seed) {
    Served hosts(seed, {3});
    hosts.leave(0);
    return hosts.settle(3s);
}

/// Nobody can tell the host that its clock is wrong, so its writes are dated ahead.
std::string clock_was_ahead(std::uint64_t seed) {
    Served hosts(seed, {2});
    World& world = hosts.world();
    world.partition({1});
    world.run_for(10s);
    world.set_wall_error(1, 1h);
    hosts.put(1, "web", 81);
    world.put_state(1, "first", "1");
    world.put_state(1, "both", "early");
    world.count_state(1, "count", 1);
    world.run_for(1s);
    world.set_wall_error(1, 0s);
    hosts.restart(1);
    hosts.put(1, "db", 5432);
    world.count_state(1, "count", 1);
    world.heal();
    if (std::string wrong = hosts.settle(10s); !wrong.empty()) return wrong;
    world.put_state(0, "both", "late");
    world.run_for(2s);
    if (hosts.value_on(0, "first") != "1") return "an acknowledged write has not arrived";
    if (hosts.value_on(1, "both") != "late") return "a write that was dated ahead wins for good";
    const auto count = world.state(0).find({}, "count");
    return count && count->count == 2 && world.has_equal_state() ? "" : "the maps differ";
}

std::string clock_is_behind(std::uint64_t seed) {
    Served hosts(seed, {3});
    hosts.kill(2, Crash::power);
    hosts.world().set_wall_error(2, -24h * 365 * 50);
    hosts.start(2);
    hosts.put(2, "db", 5432);
    hosts.put(0, "web", 81);
    if (std::string wrong = hosts.settle(5s); !wrong.empty()) return wrong;
    const bool is_told =
        hosts.has_condition(2, "clock_wrong") && hosts.has_condition(0, "clock_differs");
    return is_told ? "" : "a wrong clock is not reported on both sides";
}

std::string two_clocks_differ(std::uint64_t seed) {
    Served hosts(seed, {2});
    hosts.world().set_wall_error(1, 1h);
    if (hosts.wipe(1, "events")) return "a wipe right after a step of the clock was accepted";
    hosts.world().run_for(2s);
    if (hosts.wipe(0, "events") || hosts.wipe(1, "state")) return "a wipe was accepted";
    hosts.put(0, "db", 1);
    hosts.put(1, "db", 2);
    if (std::string wrong = hosts.settle(3s); !wrong.empty()) return wrong;
    if (!hosts.has_condition(0, "clock_differs") || !hosts.has_condition(1, "clock_differs"))
        return "the difference is not reported on both sides";
    hosts.world().set_wall_error(1, 0s);
    hosts.erase(1, "db");
    if (std::string wrong = hosts.settle(3s); !wrong.empty()) return wrong;
    return !hosts.has_condition(0, "clock_differs") && hosts.wipe(0, "state") ? ""
                                                                              : "it stays reported";
}

/// A host that is alone cannot know that its clock is ahead.
std::string wipes_dated_ahead(std::uint64_t seed) {
    Served hosts(seed, {2});
    World& world = hosts.world();
    world.partition({1});
    world.run_for(10s);
    world.set_wall_error(1, 1h);
    if (!hosts.wipe(1, "state") || !hosts.wipe(1, "events")) return "a wipe was refused";
    world.set_wall_error(1, 0s);
    world.heal();
    hosts.put(0, "db", 1);
    if (std::string wrong = hosts.settle(15s); !wrong.empty()) return wrong;
    bool is_delivered = false;
    world.on_deliver([&](HostIndex host, const protocol::Event&) { is_delivered |= host == 1; });
    const bool is_published = world.publish(0, "news", Bytes(1)).has_value();
    world.run_for(1s);
    world.on_deliver({});
    if (!is_published || !is_delivered) return "an event after the wipe is lost";
    const auto write = [](overlay::Overlay& overlay, Instant now) {
        return overlay.node(now)->state(now)->put(overlay.node().moment(now), "key", "new", {});
    };
    if (!hosts.has_condition(0, "wipe_ahead") || world.command(0, "put", write))
        return "a write that the wipe will delete is not refused with a condition";
    if (!hosts.wipe(0, "state") || !world.command(0, "put", write))
        return "a new wipe does not help";
    world.run_for(3s);
    return hosts.value_on(1, "key") == "new" ? hosts.settle(3s)
                                             : "a write after the new wipe is lost";
}

std::string one_survivor_in_a_zone(std::uint64_t seed) {
    Served hosts(seed, {3, 2 + seed % 2});
    for (HostIndex host = 4; host < hosts.world().size(); ++host) hosts.kill(host, Crash::power);
    return hosts.settle(6s);
}

std::string two_restarts_at_once(std::uint64_t seed) {
    Served hosts(seed, {3});
    const std::set<std::string> all = hosts.listed(2);
    // The second is away when the first announces its restart.
    hosts.stop(1);
    hosts.world().run_for(500ms);
    hosts.stop(0);
    hosts.world().run_for(3s);
    hosts.start(1);
    hosts.world().run_for(4s);
    if (hosts.listed(1) != all || hosts.listed(2) != all)
        return "a restart has taken a service out";
    return hosts.settle(35s);
}

std::string death_before_a_restart(std::uint64_t seed) {
    Served hosts(seed, {3});
    hosts.kill(2, Crash::power);
    hosts.world().run_for(20s);
    hosts.put(1, "x", 1);
    hosts.world().run_for(2s);
    const std::array before{hosts.seen(0, 1), hosts.seen(0, 2)};
    hosts.restart(0);
    if (std::string wrong = hosts.settle(5s); !wrong.empty()) return wrong;
    for (const HostIndex host : {1U, 2U}) {
        control::ServiceInstance after = hosts.seen(0, host);
        const control::ServiceInstance& expected = before.at(host - 1);
        if (std::exchange(after.status_age_ms, expected.status_age_ms) <
            expected.status_age_ms + 3000)
            return fmt::format("the age of the instance of m{} has started again", host);
        if (after != expected) return fmt::format("the instance of m{} is shown otherwise", host);
    }
    return {};
}

std::string ttl_ends_during_a_restart(std::uint64_t seed) {
    Served hosts(seed, {2});
    hosts.put(0, "job", 1, Check::short_ttl);
    hosts.report(0, "job", service::Status::passing);
    hosts.world().run_for(1s);
    hosts.kill(0, Crash::process);
    hosts.world().run_for(ServiceWorld::kShortTtl);
    hosts.start(0);
    return hosts.settle(4s);
}

constexpr std::array kServiceScenarios = std::to_array<ServiceScenario>({
    {"wipe_of_the_map", wipe_of_the_map},
    {"wipe_during_an_absence", wipe_during_an_absence},
    {"drain_while_a_machine_is_off", drain_while_a_machine_is_off},
    {"program_killed_in_a_slow_stop", program_killed_in_a_slow_stop},
    {"entry_removed_by_another", entry_removed_by_another, Mutant::never_republish},
    {"death_during_a_pause", death_during_a_pause, Mutant::keep_old_members},
    {"restart_of_a_reader", restart_of_a_reader, Mutant::drop_early_statuses},
    {"file_replaces_a_registration", file_replaces_a_registration, Mutant::store_keeps_replaced},
    {"host_that_leaves", host_that_leaves, Mutant::answer_after_leave},
    {"clock_was_ahead", clock_was_ahead, Mutant::keep_dates_ahead},
    {"clock_is_behind", clock_is_behind, Mutant::trust_own_clock},
    {"two_clocks_differ", two_clocks_differ},
    {"wipes_dated_ahead", wipes_dated_ahead},
    {"one_survivor_in_a_zone", one_survivor_in_a_zone, Mutant::no_outside_vote},
    {"two_restarts_at_once", two_restarts_at_once, Mutant::grace_for_witnesses},
    {"death_before_a_restart", death_before_a_restart, Mutant::forget_hosts},
    {"ttl_ends_during_a_restart", ttl_ends_during_a_restart, Mutant::restart_ttl},
});

}  // namespace

std::span<const ServiceScenario> service_scenarios() {
    return kServiceScenarios;
}

}  // namespace grapevine::sim
