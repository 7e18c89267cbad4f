#include <gtest/gtest.h>

#include "render/limits.hpp"
#include "render/testing.hpp"

namespace grapevine::render::renderer_test {
namespace {

using namespace testing;

struct Rendering : ::testing::Test, World {
    void use_numbers() {
        file() = make_template(
            "/a", "{{#m}}{{number}}{{name}}{{/m}}",
            {.name = "m", .kind = Kind::members, .statuses = {"alive", "dead"}, .numbers = "n"});
    }
    std::size_t all_runs() const {
        std::size_t count = 0;
        for (const Host& each : hosts) count += each.runs.size();
        return count;
    }
    Host& who_ran() {
        return *std::ranges::max_element(hosts, {},
                                         [](const Host& one) { return one.runs.size(); });
    }
};
using Handling = Rendering;

TEST_F(Rendering, endless_changes_delay_a_file_by_ten_seconds) {
    start();
    const Instant begin = now;
    for (int round = 0; round < 30; ++round) {
        set_web(fmt::format("h{}", round));
        run(500ms);
    }
    EXPECT_EQ(host.runs.at(0).at - begin, 10s);
}

TEST_F(Rendering, a_drain_skips_the_default_waits_at_most_once_a_second) {
    group().timing.interval = 5s;
    start();
    const Instant begin = now;
    for (const char* name : {"b", "c"}) {
        set_web(name);
        demand(true);
        run(100ms);
    }
    EXPECT_EQ(host.confirmed.size(), 1U);
    set_web("d");
    run(2s);
    EXPECT_EQ(host.confirmed.size(), 2U);
    set_web("e");
    demand(false);
    run(1min);
    ASSERT_EQ(host.runs.size(), 3U);
    EXPECT_EQ(host.runs[0].at, begin);
    EXPECT_EQ(host.runs[1].at - host.runs[0].at, 1s + host.command_time);
    EXPECT_EQ(host.runs[2].at - host.runs[1].at, 5s + host.command_time);
    EXPECT_EQ(host.confirmed.size(), 3U);
}

TEST_F(Rendering, a_list_is_confirmed_only_after_a_reload_that_worked) {
    start();
    host.succeeds = [](const Command&) { return false; };
    set_web("b");
    demand(true);
    demand(true, "db");
    run(10s);
    ASSERT_EQ(host.confirmed.size(), 1U);
    EXPECT_EQ(string_at(host.confirmed[0], "service"), "db");
    host.succeeds = [](const Command&) { return true; };
    run(1min);
    EXPECT_EQ(host.confirmed.size(), 2U);
}

TEST_F(Rendering, a_held_template_refuses_the_list) {
    start();
    set_web("a", false);
    demand(true);
    run(100ms);
    EXPECT_NE(string_at(host.confirmed.at(0), "refusal"), "");
}

TEST_F(Rendering, a_demand_above_the_limit_is_dropped) {
    start();
    host.command_time = 10s;
    set_web("b");
    for (std::size_t count = 0; count < kDemandsMax; ++count) demand(true);
    demand(true, "db");
    run(1min);
    ASSERT_EQ(host.confirmed.size(), 1U);
    EXPECT_EQ(string_at(host.confirmed[0], "service"), "web");
}

TEST_F(Handling, a_list_is_confirmed_when_its_handler_has_run) {
    handler();
    start();
    host.command_time = 3s;
    set_web("b");
    demand(true);
    run(2900ms);
    EXPECT_TRUE(host.confirmed.empty());
    run(200ms);
    EXPECT_EQ(host.confirmed.size(), 1U);
}

TEST_F(Rendering, services_that_the_daemon_loads_silently_are_found) {
    set_member("b");
    set_web("b");
    start();
    const json::value hidden = instances["b"];
    instances.erase("b");
    tell({"state_reload"});
    run(1500ms);
    instances["b"] = hidden;
    run(1min);
    EXPECT_TRUE(host.runs.empty());
    set_web("c");
    run(2s);
    EXPECT_EQ(host.text(), "abc");
}

TEST_F(Rendering, a_sick_instance_is_gone_with_its_host) {
    file().reads[0] = {.name = "web", .subject = "web", .statuses = {"gone"}};
    set_member("b");
    set_web("b", false);
    start();
    EXPECT_EQ(host.text(), "");
    set_member("b", "dead");
    run(2s);
    EXPECT_EQ(host.text(), "b");
}

TEST_F(Rendering, two_primaries_keep_the_file) {
    file().reads[0].maximum = 1;
    start();
    set_web("b");
    run(1min);
    EXPECT_EQ(host.text(), "a");
}

TEST_F(Rendering, a_check_after_the_swap_restores_without_a_reload) {
    file().check = {"check"};
    host.succeeds = [&](const Command&) { return host.text() == "a"; };
    start();
    set_web("b");
    run(1500ms);
    EXPECT_EQ(host.runs.size(), 1U);
    EXPECT_EQ(host.text(), "a");
    EXPECT_TRUE(host.saved.empty());
}

TEST_F(Rendering, slots_stay_over_restarts_and_grow_in_steps) {
    file() = make_template("/a", "{{#web}}{{slot}}{{^is_free}}{{host}}{{/is_free}}{{/web}}");
    file().reads[0].slots = 2;
    set_web("b");
    start();
    set_web("a", false);
    start();
    EXPECT_EQ(host.text(), "12b");
    set_web("c");
    set_web("d");
    run(2s);
    EXPECT_EQ(host.text(), "1c2b3d4");
}

TEST_F(Rendering, numbers_are_equal_everywhere_and_outlast_the_dead) {
    use_numbers();
    set_member("b");
    add_host("c");
    start();
    members.erase("b");
    add_host("0");
    start();
    for (const Host& each : hosts) EXPECT_EQ(each.text(), "1a2b3c40");
    EXPECT_EQ(keys.size(), 4U);
}

TEST_F(Rendering, a_later_claim_takes_no_number_away) {
    use_numbers();
    start();
    set_member("0");
    put("render/numbers/n/9", R"({"number":1,"member":{"id":"0"}})");
    put("render/numbers/n/0", "garbage");
    run(1min);
    EXPECT_EQ(host.text(), "1a20");
    EXPECT_EQ(keys.size(), 2U);
}

TEST_F(Rendering, numbers_that_cannot_be_written_are_a_condition) {
    use_numbers();
    start();
    host.failing_path = "/state";
    set_member("b");
    run(1min);
    EXPECT_TRUE(host.has_condition("template_failing")) << host.log;
}

TEST_F(Rendering, a_turn_waits_neither_for_the_dead_nor_while_the_service_is_down) {
    group().turns = "web";
    start();
    set_member("b");
    put("render/turns/g/b", "acting");
    set_web("b");
    run(1min);
    EXPECT_EQ(host.text(), "a");
    set_member("b", "dead");
    run(1min);
    EXPECT_EQ(host.text(), "ab");
    set_member("b");
    set_web("a", false);
    run(2s);
    EXPECT_EQ(host.text(), "b");
}

TEST_F(Rendering, a_loop_through_the_map_is_slowed_down_and_reported) {
    file() = make_template("/a", "{{k.count}}", {"k", Kind::keys});
    group().timing.quiet = 0s;
    host.succeeds = [&](const Command&) {
        if (keys.size() < 40) put(to_json(keys.size()), "");
        return true;
    };
    host.start_renderer();
    run(4s);
    // The first run is for the start, and not for a write.
    EXPECT_EQ(host.runs.size(), 1 + kLoopRunsMax);
    run(40s);
    EXPECT_TRUE(host.has_condition("render_loop"));
    run(5min);
    EXPECT_EQ(host.text(), "40");
    EXPECT_FALSE(host.has_condition("render_loop"));
}

TEST_F(Rendering, instances_that_come_and_go_are_no_loop_and_are_not_slowed_down) {
    file().reads.push_back({"k", Kind::keys});
    group().timing.quiet = 0s;
    start();
    for (std::size_t round = 0; round < 3 * kLoopRunsMax; ++round) {
        set_web("b", round % 2 == 0);
        run(500ms);
        ASSERT_EQ(host.text(), round % 2 == 0 ? "ab" : "a");
        ASSERT_FALSE(host.has_condition("render_loop"));
    }
}

TEST_F(Rendering, keys_that_another_program_writes_are_no_loop) {
    file() = make_template("/a", "{{k.count}}", {"k", Kind::keys});
    group().timing.quiet = 0s;
    start();
    for (const Duration pause : {500ms, 3000ms}) {
        for (std::size_t round = 0; round < 8 * kLoopRunsMax; ++round) {
            put(to_json(keys.size()), "");
            run(pause);
            ASSERT_FALSE(host.has_condition("render_loop"));
        }
    }
}

TEST_F(Rendering, few_groups_run_at_once) {
    for (std::size_t index = 0; index < kGroupsAtOnceMax; ++index) {
        host.config.groups.push_back({to_json(index), {make_template(to_json(index))}, {{"x"}}});
    }
    host.command_time = 2s;
    host.start_renderer();
    run(1s);
    EXPECT_EQ(host.runs.size(), kGroupsAtOnceMax);
    run(2s);
    EXPECT_EQ(host.runs.size(), kGroupsAtOnceMax + 1);
}

TEST_F(Rendering, too_many_keys_are_a_condition) {
    file().reads.push_back({"k", Kind::keys});
    group().timing = {1h, 1h};
    start();
    for (std::size_t index = 0; index < kKeysReadMax; ++index) put(to_json(index), "");
    run(1s);
    EXPECT_FALSE(host.has_condition("render_waiting"));
    put("more", "");
    run(1s);
    EXPECT_TRUE(host.has_condition("render_waiting"));
}

TEST_F(Rendering, a_reload_is_announced_when_it_has_succeeded_and_only_if_asked_for) {
    file() = make_template("/a", "{{m.count}}", {"m", Kind::members});
    start();
    group().is_announced = true;
    start();
    host.succeeds = [](const Command&) { return false; };
    set_member("b");
    run(10s);
    EXPECT_TRUE(host.announced.empty());
    host.succeeds = [](const Command&) { return true; };
    run(1min);
    EXPECT_EQ(host.announced,
              Texts{R"({"host":"a","action":"wrote a and reloaded","cause":"b is alive"})"});
}

TEST_F(Rendering, few_causes_are_named_and_each_once) {
    file() = make_template("/a", "{{m.count}}", {"m", Kind::members});
    start();
    for (std::size_t index = 0; index <= kCausesMax; ++index) set_member(to_json(index));
    run(1min);
    EXPECT_TRUE(host.log.ends_with("4 is alive, 5 is alive, and more)\n")) << host.log;
    for (std::size_t index = 1; index <= kCausesMax; ++index) set_member(to_json(index), "dead");
    run(1min);
    EXPECT_TRUE(host.log.ends_with("5 is dead, 6 is dead)\n")) << host.log;
}

TEST_F(Handling, the_last_line_is_announced_with_the_causes_of_its_own_run) {
    handler().reads = {{"m", Kind::members}};
    handler().is_announced = true;
    start();
    host.command_time = 5s;
    set_member("b");
    run(2s);
    host.output = "looking\nadded \xff\r\n";
    set_member("c");
    run(1min);
    EXPECT_EQ(host.runs.size(), 2U);
    EXPECT_EQ(host.announced, Texts{R"({"host":"a","action":"added ?","cause":"c is alive"})"});
}

TEST_F(Handling, changes_during_a_restart_are_one_run_with_old_and_new) {
    handler();
    start();
    set_web("a", false);
    set_web("b");
    host.start_renderer();
    run(1min);
    ASSERT_EQ(host.runs.size(), 1U);
    const json::value& input = host.runs[0].input;
    EXPECT_EQ(string_at(input, "reason"), "change");
    EXPECT_TRUE(input.at_pointer("/old/web/0/host") == "a");
    EXPECT_TRUE(input.at_pointer("/new/web/0/host") == "b");
    EXPECT_TRUE(input.at_pointer("/changes/1/kind") == "removed");
}

TEST_F(Handling, the_progress_of_another_host_does_not_delay_files_after_a_restart) {
    const GroupSpec proxy = group();
    handler().is_on_one_host = true;
    handler().topics = {">"};
    host.config.groups = {proxy};
    set_member("b");
    start();
    host.stop_daemon();
    run(1s);
    set_web("b");
    host.start_daemon();
    for (int event = 0; event < 12; ++event) {
        put("render/handlers/h/done/b", to_json(json::object{{"p", event}}));
        run(500ms);
    }
    EXPECT_EQ(host.text(), "ab");
}

TEST_F(Rendering, after_a_restart_only_the_first_change_of_a_key_delays_files) {
    host.config.groups.push_back(
        {.name = "other", .templates = {make_template("/b", "{{k.count}}", {"k", Kind::keys})}});
    set_member("b");
    put("busy", "");
    start();
    host.stop_daemon();
    run(1s);
    set_web("b");
    host.start_daemon();
    for (int round = 0; round < 10; ++round) {
        put(fmt::format("new/{}", round), "");
        run(500ms);
    }
    EXPECT_EQ(host.text(), "a");
    for (int round = 0; round < 8; ++round) {
        put("busy", to_json(round));
        run(500ms);
    }
    EXPECT_EQ(host.text(), "ab");
}

TEST_F(Rendering, a_daemon_that_is_back_is_not_reported_while_the_view_settles) {
    start();
    host.stop_daemon();
    run(5s);
    EXPECT_TRUE(host.has_condition("render_waiting"));
    host.start_daemon();
    for (int round = 0; round < 12; ++round) {
        set_web(fmt::format("h{}", round));
        run(500ms);
    }
    EXPECT_EQ(host.text(), "a");
    EXPECT_FALSE(host.has_condition("render_waiting"));
}

TEST_F(Handling, reaching_the_minimum_is_a_change) {
    handler().reads[0].minimum = 2;
    start();
    EXPECT_TRUE(host.has_condition("handler_held"));
    set_web("b");
    run(2s);
    EXPECT_EQ(host.runs.size(), 1U);
}

TEST_F(Handling, one_host_runs_also_a_slow_handler_and_a_change_back) {
    handler().is_on_one_host = true;
    add_host("b");
    add_host("c");
    start();
    for (Host& each : hosts) each.command_time = 25s;
    for (const bool is_there : {true, false, true}) {
        set_web("d", is_there);
        run(1min);
    }
    EXPECT_EQ(all_runs(), 3U);
    EXPECT_EQ(who_ran().runs.size(), 3U);
}

TEST_F(Handling, the_next_host_runs_after_ten_seconds) {
    handler().is_on_one_host = true;
    add_host("b");
    add_host("c");
    start();
    set_web("d");
    run(1min);
    who_ran().renderer.reset();
    set_web("e");
    run(10900ms);
    EXPECT_EQ(all_runs(), 1U);
    run(200ms);
    EXPECT_EQ(all_runs(), 2U);
    run(5min);
    EXPECT_EQ(all_runs(), 2U);
}

TEST_F(Handling, one_host_handles_an_event_and_another_if_that_fails) {
    handler().is_on_one_host = true;
    handler().topics = {">"};
    add_host("b");
    start();
    publish();
    run(1min);
    EXPECT_EQ(all_runs(), 1U);
    Host& owner = who_ran();
    owner.succeeds = [](const Command&) { return false; };
    publish();
    run(5min);
    EXPECT_EQ(all_runs() - owner.runs.size(), 1U);
    EXPECT_FALSE(owner.has_condition("handler_failing"));
}

TEST_F(Handling, the_hosts_keep_their_distance_when_the_first_one_has_gone) {
    handler().is_on_one_host = true;
    handler().topics = {">"};
    add_host("b");
    add_host("c");
    start();
    publish();
    run(1min);
    who_ran().renderer.reset();
    set_member(who_ran().name, "left");
    // Otherwise they would see each other's runs without any delay.
    for (Host& each : hosts) each.failing_path = "/state";
    publish();
    run(9s);
    EXPECT_EQ(all_runs(), 1U);
    run(10s);
    EXPECT_EQ(all_runs(), 2U);
}

TEST_F(Handling, events_come_in_batches_and_once) {
    handler().topics = {">"};
    start();
    for (std::size_t index = 0; index <= kHandlerPositionsMax; ++index) publish(to_json(index));
    run(1min);
    tell(events.back(), "topic");
    run(1min);
    host.start_renderer();
    run(1min);
    ASSERT_EQ(host.runs.size(), kHandlerPositionsMax / kHandlerEventsMax + 1);
    EXPECT_EQ(items_at(host.runs.front().input, "events").size(), kHandlerEventsMax);
    EXPECT_EQ(items_at(host.runs.back().input, "events").size(), 1U);
    EXPECT_EQ(table_at(host.saved["handler.h"], "positions").size(), kHandlerPositionsMax);
}

TEST_F(Handling, a_failed_event_is_repeated_while_the_log_has_it) {
    handler().topics = {">"};
    host.succeeds = [](const Command& command) { return command.input.contains("missed"); };
    start();
    publish();
    run(1min);
    EXPECT_EQ(host.runs.size(), 6U);
    events_dropped = 1;
    run(10min);
    ASSERT_EQ(host.runs.size(), 7U);
    EXPECT_TRUE(host.runs.back().input.at_pointer("/new/web/0/host") == "a");
}

TEST(Missed, the_key_decides_for_which_notices_a_handler_runs) {
    struct Row {
        const char* kind;
        const char* data;
        bool is_likely;
    };
    for (const OnMissed choice : {OnMissed::automatic, OnMissed::always, OnMissed::never}) {
        World world;
        world.handler().topics = {">"};
        world.handler().on_missed = choice;
        world.start();
        // Before any restart, what was gone when the daemon started is older than the handler.
        world.tell({"position", "at:0", json_or_null(R"({"is_doubtful":true})")}, "topic");
        for (const Row& row :
             {Row{"missed", R"({"cause":"daemon_restart","is_covered":true})", false},
              Row{"missed", R"({"cause":"publisher_restart"})", false},
              Row{"gap", R"({"last":1,"is_by_restart":true})", false},
              Row{"gap", R"({"last":1,"channel":7})", false}, Row{"gap", R"({"last":2})", true},
              Row{"position", R"({"is_doubtful":true})", true},
              Row{"missed", R"({"cause":"daemon_restart"})", true}}) {
            world.tell({row.kind, "at:0", json_or_null(row.data)}, "topic");
            world.run(1min);
            const bool runs =
                choice == OnMissed::always || (choice == OnMissed::automatic && row.is_likely);
            EXPECT_EQ(std::exchange(world.host.runs, {}).size(), runs ? 1U : 0U) << row.data;
        }
    }
}

TEST_F(Handling, a_late_write_of_older_progress_repeats_no_job) {
    handler().is_on_one_host = true;
    handler().topics = {">"};
    Host& other = add_host("b");
    start();
    other.renderer.reset();
    publish();
    publish();
    run(1min);
    ASSERT_FALSE(host.runs.empty());
    put("render/handlers/h/done/c", R"({"p-0-0":1,"q-0-0":9})");
    other.start_renderer();
    run(1min);
    EXPECT_TRUE(other.runs.empty());
}

TEST_F(Handling, a_run_that_was_not_reported_is_reported_after_the_restart) {
    handler().is_on_one_host = true;
    handler().topics = {">"};
    start();
    host.failing_path = "/state";
    publish();
    run(1s);
    ASSERT_FALSE(keys.contains("render/handlers/h/done/a"));
    host.start_daemon();
    host.start_renderer();
    run(1min);
    EXPECT_EQ(host.runs.size(), 1U);
    EXPECT_EQ(string_at(keys.at("render/handlers/h/done/a"), "value"), R"({"p-0-0":1})");
}

TEST_F(Handling, queries_wait_within_a_limit) {
    handler().query = "q";
    start();
    for (std::size_t index = 0; index <= kHandlerQueriesMax; ++index) {
        tell({"query", "", {{"id", "i"}, {"timeout_ms", 9000}}}, "name");
    }
    run(1min);
    ASSERT_EQ(host.runs.size(), kHandlerQueriesMax);
    EXPECT_GE(host.runs[1].at - host.runs[0].at, host.command_time);
    EXPECT_TRUE(host.log.contains("too many are waiting"));
}

}  // namespace
}  // namespace grapevine::render::renderer_test
