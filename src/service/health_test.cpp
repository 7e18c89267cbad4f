#include "service/health.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/overloaded.hpp"

namespace grapevine::service::health_test {
namespace {

using namespace std::chrono_literals;

control::ServiceCheck http() {
    control::ServiceCheck check;
    check.type = control::CheckType::http;
    check.name = "http";
    check.interval_ms = 2000;
    check.timeout_ms = 1000;
    return check;
}
control::ServiceCheck of_type(control::CheckType type) {
    control::ServiceCheck check;
    check.type = type;
    check.name = to_string(type);
    check.ttl_ms = 3000;
    return check;
}

/// The checks of services, and a world in which each takes `duration` and has the result `verdict`.
struct HealthTest : ::testing::Test {
    Health health{7};
    Instant now{1s};
    Status verdict = Status::passing;
    Duration duration = 1ms;
    std::vector<Instant> runs;
    std::vector<std::pair<std::string, Instant>> changes;
    std::vector<std::string> forgotten;
    std::vector<std::pair<Instant, Health::Run>> running;

    void drain() {
        while (auto action = health.poll()) {
            std::visit(
                Overloaded{
                    [&](const Health::Run& run) {
                        runs.push_back(now);
                        running.emplace_back(now + duration, run);
                    },
                    [&](const Health::Changed& changed) {
                        changes.emplace_back(to_string(health.status_of(changed.service)), now);
                    },
                    [&](const Health::Forgotten& gone) { forgotten.push_back(gone.service); },
                },
                *action);
        }
    }
    void add(const std::string& name, std::vector<control::ServiceCheck> checks,
             std::optional<Status> last = std::nullopt) {
        std::vector<Health::Memory> memories;
        for (const control::ServiceCheck& check : checks) {
            if (last) memories.push_back({.name = check.name, .status = *last});
        }
        health.add(now, name, std::move(checks), memories);
        drain();
    }
    /// Lets everything happen that happens until then.
    void pass(Duration time) {
        const Instant end = now + time;
        for (;;) {
            Instant next = health.deadline();
            for (const auto& [at, run] : running) next = std::min(next, at);
            if (next > end) break;
            now = std::max(now, next);
            std::vector<Health::Run> ended;
            std::erase_if(running, [&](const auto& each) {
                if (each.first <= now) ended.push_back(each.second);
                return each.first <= now;
            });
            for (const Health::Run& run : ended) {
                health.ran(now, run, {verdict, "it said so"});
                drain();
            }
            health.advance(now);
            drain();
        }
        now = end;
    }
    [[nodiscard]] std::string status(const std::string& name) const {
        return std::string(to_string(health.status_of(name)));
    }
};

TEST_F(HealthTest, a_service_without_checks_passes_at_once) {
    add("web", {});
    EXPECT_EQ(status("web"), "passing");
}

TEST_F(HealthTest, a_new_service_passes_after_two_good_results_half_a_second_apart) {
    add("web", {http()});
    EXPECT_EQ(status("web"), "starting");
    pass(499ms);
    EXPECT_EQ(status("web"), "starting");
    pass(10ms);
    EXPECT_EQ(status("web"), "passing");
}

TEST_F(HealthTest, a_refusing_service_is_critical_after_three_bad_results) {
    add("web", {http()});
    pass(10s);
    changes.clear();
    verdict = Status::critical;
    const Instant died = now;
    pass(10s);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes.front().first, "critical");
    EXPECT_LE(changes.front().second - died, 3300ms);
    EXPECT_GE(changes.front().second - died, 1000ms);
}

TEST_F(HealthTest, a_hanging_service_is_critical_within_six_seconds) {
    add("web", {http()});
    pass(10s);
    changes.clear();
    verdict = Status::critical;
    duration = 1s;
    const Instant died = now;
    pass(10s);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_LE(changes.front().second - died, 5300ms);
}

TEST_F(HealthTest, only_a_native_check_that_has_worked_can_have_merely_timed_out) {
    const auto after = [&](const std::string& name, bool has_timed_out) {
        for (int run = 0; run < 3; ++run) {
            running.clear();
            health.run_now(now, name);
            health.advance(now);
            drain();
            health.ran(now, running.at(0).second,
                       {.status = Status::critical, .has_timed_out = has_timed_out});
        }
        EXPECT_EQ(health.status_of(name), Status::critical);
        const bool is_only_slow = health.has_only_timed_out(name);
        drain();
        health.remove(name);
        return is_only_slow;
    };
    add("busy", {http()}, Status::passing);
    EXPECT_TRUE(after("busy", true));
    add("broken", {http()}, Status::passing);
    EXPECT_FALSE(after("broken", false));
    add("never", {http()}, Status::critical);
    EXPECT_FALSE(after("never", true));
    control::ServiceCheck of_consul = http();
    of_consul.consul.emplace();
    add("consul", {of_consul}, Status::passing);
    EXPECT_FALSE(after("consul", true));
}

TEST_F(HealthTest, a_server_that_opens_a_closed_port_and_lacks_the_path_is_another_program) {
    add("web", {http()}, Status::critical);
    const auto runs_after = [&](const Health::Result& result) {
        running.clear();
        health.run_now(now, "web");
        health.advance(now);
        drain();
        health.ran(now, running.at(0).second, result);
        return health.seems_to_run("web");
    };
    EXPECT_TRUE(runs_after({.http_status = 404}));
    EXPECT_FALSE(runs_after({.is_port_closed = true}));
    EXPECT_FALSE(runs_after({.http_status = 404}));
    EXPECT_TRUE(runs_after({.http_status = 503}));
}

TEST_F(HealthTest, a_single_failure_changes_nothing) {
    add("web", {http()});
    pass(10s);
    changes.clear();
    for (int round = 0; round < 20; ++round) {
        verdict = Status::critical;
        const std::size_t before = runs.size();
        while (runs.size() < before + 2) pass(100ms);
        verdict = Status::passing;
        pass(5s);
    }
    EXPECT_TRUE(changes.empty());
}

TEST_F(HealthTest, a_check_never_runs_twice_at_once) {
    duration = 5s;
    add("web", {http()});
    pass(20s);
    for (std::size_t index = 1; index < runs.size(); ++index) {
        EXPECT_GE(runs[index] - runs[index - 1], 5s);
    }
}

TEST_F(HealthTest, intervals_vary_by_a_tenth) {
    add("web", {http()});
    pass(10s);
    runs.clear();
    pass(200s);
    Duration least = 1h;
    Duration most{};
    for (std::size_t index = 1; index < runs.size(); ++index) {
        least = std::min(least, runs[index] - runs[index - 1]);
        most = std::max(most, runs[index] - runs[index - 1]);
    }
    EXPECT_GE(least, 1800ms);
    EXPECT_LE(most, 2200ms);
    EXPECT_GT(most - least, 200ms);
}

TEST_F(HealthTest, the_worst_check_counts) {
    add("web", {http(), of_type(control::CheckType::ttl)});
    pass(2s);
    EXPECT_EQ(status("web"), "starting");
    EXPECT_TRUE(health.reported(now, "web", "ttl", {Status::warning, "slow"}));
    EXPECT_EQ(status("web"), "warning");
    EXPECT_TRUE(health.reported(now, "web", "", {Status::passing, ""}));
    EXPECT_EQ(status("web"), "passing");
    EXPECT_FALSE(health.reported(now, "web", "other", {Status::passing, ""}));
    EXPECT_FALSE(health.reported(now, "db", "", {Status::passing, ""}));
}

TEST_F(HealthTest, silence_ends_a_lifetime) {
    add("job", {of_type(control::CheckType::ttl)});
    health.reported(now, "job", "", {Status::passing, ""});
    pass(2999ms);
    EXPECT_EQ(status("job"), "passing");
    pass(1ms);
    EXPECT_EQ(status("job"), "critical");
    health.reported(now, "job", "", {Status::passing, ""});
    EXPECT_EQ(status("job"), "passing");
}

TEST_F(HealthTest, the_successor_of_a_process_must_pass_its_checks_itself) {
    add("web", {of_type(control::CheckType::process), http()});
    pass(2s);
    health.process_ended(now, "web", "process 7 has ended");
    add("web", {of_type(control::CheckType::process), http()});
    EXPECT_EQ(status("web"), "starting");
}

TEST_F(HealthTest, the_end_of_a_process_counts_at_once) {
    add("web", {of_type(control::CheckType::process), http()});
    pass(2s);
    EXPECT_EQ(status("web"), "passing");
    health.process_ended(now, "web", "process 7 has ended");
    EXPECT_EQ(status("web"), "critical");
    pass(Health::kEndedMax - 1s);
    EXPECT_TRUE(forgotten.empty());
    pass(2s);
    EXPECT_EQ(forgotten, std::vector<std::string>{"web"});
}

TEST_F(HealthTest, an_application_must_connect_and_stay) {
    add("web", {of_type(control::CheckType::connection)});
    EXPECT_EQ(status("web"), "starting");
    pass(9s);
    health.connected(now, "web");
    EXPECT_EQ(status("web"), "passing");
    pass(100s);
    EXPECT_EQ(status("web"), "passing");
    health.disconnected(now, "web");
    EXPECT_EQ(status("web"), "critical");
    health.connected(now, "web");
    EXPECT_EQ(status("web"), "passing");
    pass(1000s);
    EXPECT_TRUE(forgotten.empty());
}

TEST_F(HealthTest, to_register_again_changes_nothing) {
    add("web", {of_type(control::CheckType::connection), http()});
    health.connected(now, "web");
    pass(5s);
    changes.clear();
    add("web", {of_type(control::CheckType::connection), http()});
    EXPECT_EQ(status("web"), "passing");
    EXPECT_TRUE(changes.empty());
}

TEST_F(HealthTest, after_a_restart_the_last_status_holds_until_there_is_a_result) {
    verdict = Status::critical;
    add("web", {http()}, Status::passing);
    add("app", {of_type(control::CheckType::connection)}, Status::passing);
    EXPECT_EQ(status("web"), "passing");
    EXPECT_EQ(status("app"), "passing");
    pass(9s);
    EXPECT_EQ(status("web"), "critical");
    EXPECT_EQ(status("app"), "passing");
    pass(2s);
    EXPECT_EQ(status("app"), "critical");
}

TEST_F(HealthTest, after_a_restart_only_the_first_result_ends_a_failure_by_itself) {
    for (const Status first : {Status::passing, Status::critical}) {
        add("web", {http()}, Status::critical);
        for (const Status each : {first, Status::passing}) {
            verdict = each;
            health.run_now(now, "web");
            pass(2ms);
            EXPECT_EQ(status("web"), to_string(first));
        }
        health.remove("web");
    }
}

TEST_F(HealthTest, a_service_that_flaps_is_held_and_longer_each_time) {
    add("job", {of_type(control::CheckType::ttl)});
    const auto flap = [&] {
        for (int round = 0; round < 10; ++round) {
            health.reported(now, "job", "", {Status::critical, ""});
            pass(1s);
            health.reported(now, "job", "", {Status::passing, ""});
            pass(1s);
        }
    };
    const auto work_until_passing = [&] {
        const Instant start = now;
        while (status("job") != "passing") {
            health.reported(now, "job", "", {Status::passing, ""});
            pass(1s);
        }
        return now - start;
    };
    flap();
    EXPECT_EQ(status("job"), "flapping");
    EXPECT_LE(changes.size(), Health::kFlapsMax + 2);
    const Duration first = work_until_passing();
    EXPECT_GE(first, 28s);
    EXPECT_LE(first, 31s);
    flap();
    const Duration second = work_until_passing();
    EXPECT_GE(second, 58s);
    EXPECT_LE(second, 61s);
}

TEST_F(HealthTest, results_of_old_runs_are_ignored) {
    add("web", {http()});
    health.advance(now);
    const auto action = health.poll();
    ASSERT_TRUE(action);
    const auto run = std::get<Health::Run>(*action);
    health.remove("web");
    health.ran(now, run, {Status::passing, ""});
    add("web", {http()});
    health.ran(now, run, {Status::passing, ""});
    EXPECT_FALSE(health.has_run_since("web", now));
}

TEST_F(HealthTest, history_and_output_are_bounded) {
    add("job", {of_type(control::CheckType::ttl)});
    for (std::size_t round = 0; round < kCheckHistoryMax + 3; ++round) {
        health.reported(now, "job", "",
                        {round % 2 == 0 ? Status::critical : Status::passing,
                         std::string(kCheckOutputBytesMax + 1, 'x')});
    }
    const auto views = health.checks_of(now, "job");
    EXPECT_EQ(views.front().history.size(), kCheckHistoryMax);
    EXPECT_EQ(views.front().output.size(), kCheckOutputBytesMax);
}

TEST_F(HealthTest, a_service_is_forgotten_when_a_check_stays_critical_for_its_time) {
    control::ServiceCheck check = of_type(control::CheckType::ttl);
    check.remove_after_ms = 60'000;
    add("job", {check});
    pass(62s);
    ASSERT_TRUE(health.reported(now, "job", "", {Status::passing, ""}));
    pass(63s - 1ms);
    EXPECT_TRUE(forgotten.empty());
    pass(1ms);
    EXPECT_EQ(forgotten, std::vector<std::string>{"job"});
}

TEST_F(HealthTest, a_running_check_goes_on_when_one_before_it_is_removed) {
    duration = 500ms;
    add("web", {of_type(control::CheckType::ttl), http()});
    pass(1ms);
    add("web", {http()});
    pass(10s);
    EXPECT_EQ(health.status_of("web"), Status::passing);
}

TEST_F(HealthTest, in_doubt_a_check_runs_four_times_as_often_but_a_new_one_does_not_wait) {
    control::ServiceCheck check = http();
    check.interval_ms = 60'000;
    add("web", {check});
    pass(510ms);
    EXPECT_EQ(status("web"), "passing");
    runs.clear();
    verdict = Status::critical;
    pass(100s);
    ASSERT_EQ(runs.size(), 3U);
    EXPECT_EQ(runs[1] - runs[0], 15s);
    EXPECT_EQ(runs[2] - runs[1], 15s);
}

TEST_F(HealthTest, in_doubt_a_check_runs_at_most_ten_times_a_second) {
    control::ServiceCheck check = http();
    check.interval_ms = 200;
    add("web", {check});
    pass(150ms);
    ASSERT_EQ(runs.size(), 2U);
    EXPECT_EQ(runs[1] - runs[0], 100ms);
}

control::ServiceCheck of_consul(control::ServiceCheck check, control::ConsulCheck given = {}) {
    check.consul = std::move(given);
    return check;
}

TEST_F(HealthTest, by_consuls_rules_the_first_result_counts_and_failures_keep_the_interval) {
    add("web", {of_consul(http(), {.failures_before_warning = 2})});
    pass(1ms);
    EXPECT_EQ(status("web"), "passing");
    verdict = Status::critical;
    for (const char* const next : {"passing", "warning", "critical"}) {
        const std::string before = status("web");
        pass(2000ms);
        EXPECT_EQ(status("web"), before);
        pass(1ms);
        EXPECT_EQ(status("web"), next);
    }
    verdict = Status::passing;
    pass(2001ms);
    EXPECT_EQ(status("web"), "critical");
    pass(2001ms);
    EXPECT_EQ(status("web"), "passing");
}

TEST_F(HealthTest, by_consuls_rules_a_run_waits_a_second_or_more_for_the_last) {
    control::ServiceCheck check = of_consul(http());
    check.interval_ms = 10;
    duration = 1500ms;
    add("web", {check});
    pass(6s);
    EXPECT_EQ(runs, (std::vector{Instant(1s), Instant(3500ms), Instant(6s)}));
}

TEST_F(HealthTest, by_consuls_rules_nothing_flaps) {
    add("web", {of_consul(of_type(control::CheckType::ttl), {.first_status = "passing"})});
    for (std::size_t count = 0; count < 2 * Health::kFlapsMax; ++count) {
        EXPECT_EQ(status("web"), "passing");
        health.reported(now, "web", "", {Status::critical, ""});
        health.reported(now, "web", "", {Status::passing, ""});
    }
}

TEST_F(HealthTest, by_consuls_rules_a_changed_check_keeps_its_status) {
    add("web", {of_consul(of_type(control::CheckType::ttl))});
    health.reported(now, "web", "", {Status::warning, ""});
    add("web",
        {of_consul(of_type(control::CheckType::ttl), {.notes = "new", .first_status = "passing"})});
    EXPECT_EQ(status("web"), "warning");
}

TEST_F(HealthTest, by_consuls_rules_the_time_to_a_removal_begins_without_a_result) {
    control::ServiceCheck check = of_consul(of_type(control::CheckType::ttl));
    check.remove_after_ms = 60'000;
    add("web", {check});
    pass(60s - 1ms);
    EXPECT_TRUE(forgotten.empty());
    pass(1ms);
    EXPECT_EQ(forgotten.size(), 1U);
}

}  // namespace
}  // namespace grapevine::service::health_test
