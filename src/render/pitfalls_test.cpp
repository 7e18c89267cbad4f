// The ways in which template tools take sites down. Each scenario holds for the renderer, and fails
// with the planted bug beside it.
#include <gtest/gtest.h>

#include "render/mutant.hpp"
#include "render/testing.hpp"

namespace grapevine::render::pitfalls_test {
namespace {

using namespace testing;

bool a_restart_of_the_daemon_changes_nothing(World& world) {
    world.set_member("b");
    world.set_web("b");
    world.start();
    world.host.stop_daemon();
    world.run(3s);
    world.members.erase("b");
    world.set_web("b", false);
    world.host.start_daemon();
    world.run(6s);
    world.set_member("b");
    world.set_web("b");
    world.run(1min);
    return world.host.runs.empty() && !world.host.has_condition("render_waiting");
}

bool a_burst_is_one_reload(World& world) {
    world.start();
    for (const char* host : {"b", "c", "d"}) {
        world.set_web(host);
        world.run(990ms);
    }
    world.run(20ms);
    return world.host.runs.size() == 1 && world.host.text() == "abcd";
}

bool a_reinstalled_host_keeps_its_place(World& world) {
    world.file() = World::make_template("/a", "{{#m}}{{name}}{{/m}}", {"m", Kind::members});
    world.set_member("b");
    world.start();
    world.set_member("b", "dead");
    world.set_member("b", "alive", "0");
    world.run(1min);
    return world.host.runs.empty() && world.host.text() == "ab";
}

bool hosts_reload_at_their_own_times(World& world) {
    const Host& other = world.add_host("b");
    world.group().timing.splay = 30s;
    world.start();
    for (const char* host : {"c", "d"}) {
        world.set_web(host);
        world.run(31s);
    }
    const auto apart = [&](int run) { return world.host.runs.at(run).at - other.runs.at(run).at; };
    return abs(apart(0)) > 100ms && apart(0) == apart(1);
}

bool the_next_host_waits_for_health(World& world) {
    const Host& second = world.add_host("b");
    const Host& third = world.add_host("c");
    world.file() = World::make_template("/a", "{{k.count}}", {"k", Kind::keys, "k"});
    world.group().turns = "web";
    world.start();
    world.put("k", "");
    world.run(4s);
    world.set_web("a", false);
    world.run(5min);
    if (world.host.runs.size() != 1 || !second.runs.empty() || !third.runs.empty()) return false;
    if (!world.host.has_condition("turn_blocked")) return false;
    world.set_web("a");
    world.run(1min);
    return third.runs.at(0).at >= second.runs.at(0).at + 5s && world.keys.size() == 1;
}

bool an_empty_list_keeps_the_file(World& world) {
    world.start();
    world.set_web("a", false);
    world.run(1min);
    if (world.host.text() != "a" || !world.host.has_condition("template_held")) return false;
    world.set_web("b");
    world.run(2s);
    return world.host.text() == "b" && !world.host.has_condition("template_held");
}

bool it_outlasts_the_daemon(World& world) {
    world.start();
    world.host.stop_daemon();
    world.run(10min);
    world.set_web("b");
    world.host.start_daemon();
    world.run(15s);
    return world.host.text() == "ab";
}

bool a_mount_point_is_written_in_place(World& world) {
    world.host.mount_point = "/a";
    world.start();
    return world.host.text() == "a" && world.host.log.contains("/a is written in place");
}

bool mode_and_owner_stay(World& world) {
    world.host.files["/a"] = {"old", 0440, 7, 8};
    world.start();
    return world.host.files["/a"] == File{"a", 0440, 7, 8};
}

bool commands_have_their_user(World& world) {
    world.group().reload.user = "www";
    world.file().check = {"check"};
    world.host.succeeds = [](const Command& command) { return command.user == "www"; };
    world.start();
    return world.host.text() == "a";
}

bool a_value_stays_a_value(World& world) {
    world.file() = World::make_template("/a", R"({"v":"{{k.v.value}}"})", {"k", Kind::keys});
    world.file().format = Format::json;
    world.put("v", R"(","admin":"yes)");
    world.start();
    return string_at(json_or_null(world.host.text()), "v") == R"(","admin":"yes)";
}

bool a_group_has_one_reload(World& world) {
    world.group().templates.push_back(World::make_template("/b"));
    world.start();
    world.host.succeeds = [&](const Command&) { return world.host.text("/b") == "ab"; };
    world.set_web("b");
    world.run(1min);
    return world.host.runs.size() == 1 && world.host.runs[0].text == "ab";
}

bool the_first_file_does_not_wait(World& world) {
    world.group().timing.splay = 1h;
    world.host.start_renderer();
    world.run(100ms);
    return world.host.text() == "a";
}

bool the_check_sees_the_new_file(World& world) {
    world.file().check = {"check", "{file}"};
    world.host.succeeds = [&](const Command& run) {
        return world.host.text(run.arguments.back()) != "ab";
    };
    world.start();
    world.set_web("b");
    world.run(1min);
    return world.host.text() == "a" && world.host.files.size() == 1 &&
           world.host.has_condition("template_failing");
}

bool a_failure_is_tried_again(World& world) {
    world.host.succeeds = [&, until = world.now + 20s](const Command&) {
        return world.now > until;
    };
    world.start();
    return world.host.text() == "a" && !world.host.has_condition("template_failing");
}

bool reloads_are_limited(World& world) {
    world.group().timing.interval = 20s;
    world.start();
    for (int round = 0; round < 30; ++round) {
        world.set_web(fmt::format("h{}", round));
        world.run(2s);
    }
    return world.host.runs.size() == 3;
}

bool a_partial_answer_removes_nothing(World& world) {
    world.file().reads[0].minimum = 0;
    world.start();
    world.host.failing_path = "/services";
    world.tell({"missed"});
    world.run(1min);
    return world.host.text() == "a" && world.host.has_condition("render_waiting");
}

bool a_restart_runs_nothing(World& world) {
    world.start();
    world.host.start_renderer();
    world.run(1min);
    return world.host.runs.empty() && world.host.deadline == kNever;
}

bool a_restart_runs_no_handler(World& world) {
    world.handler();
    return a_restart_runs_nothing(world);
}

bool a_failed_reload_brings_the_old_file_back(World& world) {
    world.host.succeeds = [&](const Command&) { return world.host.text() == "a"; };
    world.start();
    world.set_web("b");
    world.run(1500ms);
    const auto& runs = world.host.runs;
    return runs.size() == 2 && runs[0].text == "ab" && runs[1].text == "a";
}

/// After each write of a change, and of its return. The host writes nothing from then on.
bool a_crash_leaves_no_mixed_group(World& /*unused*/) {
    for (std::size_t round = 0; round < 26; ++round) {
        World world;
        Host& host = world.host;
        world.group().templates.push_back(World::make_template("/b"));
        world.start();
        host.succeeds = [&](const Command&) { return round % 2 == 0 || host.text() == "a"; };
        host.writes_left = round / 2;
        world.set_web("b");
        world.run(1500ms);
        host.writes_left = SIZE_MAX;
        host.start_renderer();
        if (host.text("/a") != host.text("/b")) return false;
        // Also if the files need no change now, the program must end up with them.
        world.set_web("b", false);
        world.run(1min);
        if (host.text() != "a" || (!host.runs.empty() && host.runs.back().text != "a"))
            return false;
    }
    return true;
}

const std::map<Naive, bool (*)(World&)> kScenarios = {
    {Naive::trust_a_new_daemon, a_restart_of_the_daemon_changes_nothing},
    {Naive::skip_quiet_time, a_burst_is_one_reload},
    {Naive::skip_sorting, a_reinstalled_host_keeps_its_place},
    {Naive::skip_splay, hosts_reload_at_their_own_times},
    {Naive::skip_turns, the_next_host_waits_for_health},
    {Naive::skip_health, the_next_host_waits_for_health},
    {Naive::render_empty_lists, an_empty_list_keeps_the_file},
    {Naive::give_up_on_the_daemon, it_outlasts_the_daemon},
    {Naive::always_rename, a_mount_point_is_written_in_place},
    {Naive::forget_attributes, mode_and_owner_stay},
    {Naive::ignore_user, commands_have_their_user},
    {Naive::skip_escaping, a_value_stays_a_value},
    {Naive::reload_for_each_file, a_group_has_one_reload},
    {Naive::wait_at_first_start, the_first_file_does_not_wait},
    {Naive::check_the_old_file, the_check_sees_the_new_file},
    {Naive::never_retry, a_failure_is_tried_again},
    {Naive::skip_rate_limit, reloads_are_limited},
    {Naive::use_partial_answers, a_partial_answer_removes_nothing},
    {Naive::reload_at_start, a_restart_runs_nothing},
    {Naive::handle_at_start, a_restart_runs_no_handler},
    {Naive::skip_rollback, a_failed_reload_brings_the_old_file_back},
    {Naive::skip_journal, a_crash_leaves_no_mixed_group},
};

class Pitfall : public ::testing::TestWithParam<int> {};

TEST_P(Pitfall, is_avoided_and_its_planted_bug_is_caught) {
    const auto naive = static_cast<Naive>(GetParam());
    World world;
    EXPECT_TRUE(kScenarios.at(naive)(world)) << world.host.log;
#ifdef GRAPEVINE_MUTANTS
    World with_bug;
    active_naive = naive;
    EXPECT_FALSE(kScenarios.at(naive)(with_bug)) << with_bug.host.log;
    active_naive = Naive::none;
#endif
}

INSTANTIATE_TEST_SUITE_P(Each, Pitfall, ::testing::Range(1, static_cast<int>(Naive::count_)));

}  // namespace
}  // namespace grapevine::render::pitfalls_test
