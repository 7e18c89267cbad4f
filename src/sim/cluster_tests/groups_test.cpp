// Groups of workers, in worlds of whole overlays.

#include <gtest/gtest.h>

#include "overlay/group_reports.hpp"
#include "protocol/groups/limits.hpp"
#include "sim/testing.hpp"
#include "sim/testing/group_world.hpp"
#include "support/seeds.hpp"
#include "wire/testing/samples.hpp"

namespace grapevine::sim::groups_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using JobNumber = GroupWorld::JobNumber;
using Texts = std::vector<std::string>;

struct WorkerGroups : ::testing::Test {
    explicit WorkerGroups(const WorldConfig& its_config = config()) : groups(its_config) {}
    static WorldConfig config() {
        WorldConfig config = world_config(3, protocol::Profile::lan, 1);
        config.protocol.retention_bytes = 1U << 20U;
        config.subscriber_topics = {"metrics.>"};
        return config;
    }
    void SetUp() override { ASSERT_TRUE(start_and_converge(world)); }

    /// Returns the message of the refusal, or an empty string on success.
    std::string put(const std::string& name, const std::string& pattern) {
        return world.command(0, "work", [&](overlay::Overlay& overlay, Instant now) {
            const auto outcome = overlay.node(now)->groups(now)->put_worker(
                now, protocol::WorkerId(++last_worker), {name, pattern}, {}, {});
            return outcome ? std::string() : outcome.error().message;
        });
    }
    control::GroupView view(HostIndex host) {
        return overlay::group_views(world.overlay(host).node(), world.clock(host)).at(0);
    }
    Texts conditions(HostIndex host) {
        std::vector<control::Condition> found;
        watches[host].add_conditions(world.clock(host), world.overlay(host), found);
        Texts texts;
        for (const auto& each : found)
            texts.push_back(each.name + " " + std::string(to_string(each.severity)));
        return texts;
    }
    /// A group whose workers have gone.
    void define() {
        groups.close(groups.hire(1, {}));
        world.run_for(2s);
    }
    void publish(int count, std::size_t bytes = 40) {
        for (int job = 0; job < count; ++job) {
            groups.publish(0, bytes);
            world.run_for(1ms + 1us * bytes / 2);
        }
    }

    GroupWorld groups;
    World& world = groups.world;
    std::map<HostIndex, overlay::GroupWatch> watches;
    std::uint64_t last_worker = 1'000'000;
};

/// Without the world's invariants, which would walk thousands of jobs after each input.
struct WorkerGroupsWithBacklog : WorkerGroups {
    WorkerGroupsWithBacklog() : WorkerGroups(unchecked()) {}
    static WorldConfig unchecked() {
        WorldConfig changed = config();
        changed.is_checked = false;
        return changed;
    }
};

TEST(GroupWeather, no_job_is_lost_or_repeated_without_a_crash) {
    for_each_seed(12, [](std::uint64_t seed) { EXPECT_EQ(groups_in_mild_weather(seed), ""); });
}

TEST(GroupWeather, crashes_and_long_partitions_lose_no_job_and_repeat_only_their_own) {
    for_each_seed(12, [](std::uint64_t seed) { EXPECT_EQ(groups_in_harsh_weather(seed), ""); });
}

TEST(GroupWeather, a_backlog_outlasts_the_retention_and_a_restart_of_every_daemon) {
    for_each_seed(4, [](std::uint64_t seed) { EXPECT_EQ(restarts_with_a_backlog(seed), ""); });
}

TEST(GroupWeather, replacing_every_host_delays_no_job_for_long) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(replaced_hosts(seed), ""); });
}

TEST(GroupWeather, a_restarted_owner_asks_which_jobs_have_begun) {
    for_each_seed(4, [](std::uint64_t seed) { EXPECT_EQ(owner_restarts(seed), ""); });
}

TEST(GroupWeather, a_holder_that_lacks_a_job_gives_it_back) {
    for_each_seed(2, [](std::uint64_t seed) { EXPECT_EQ(holder_without_copies(seed), ""); });
}

TEST_F(WorkerGroups, a_new_group_begins_with_the_retained_events) {
    publish(10);
    groups.hire(1, {});
    EXPECT_EQ(groups.finish(5s), "");
}

TEST_F(WorkerGroups, a_job_stays_with_its_worker_however_long_it_runs) {
    groups.hire(1, {.job_time = 10min});
    groups.hire(2, {.job_time = 10min});
    publish(1);
    EXPECT_EQ(groups.finish(11min), "");
    EXPECT_EQ(groups.fate(0).begun, 1U);
}

TEST_F(WorkerGroups, the_job_of_a_dead_host_moves_after_30_seconds) {
    groups.hire(1, {.job_time = 1h});
    publish(1);
    ASSERT_TRUE(world.run_until([&] { return groups.fate(0).begun == 1; }, 5s));
    groups.hire(2, {});
    groups.crash(1, Crash::power);
    world.run_for(30s);
    EXPECT_EQ(groups.fate(0).begun, 1U);
    EXPECT_EQ(groups.finish(5s), "");
    EXPECT_EQ(groups.fate(0).last_attempt, 2U);
}

TEST_F(WorkerGroups, a_job_that_times_out_goes_to_another_host_and_keeps_its_slot) {
    const auto hangs = [](JobNumber job, std::uint32_t attempt) {
        return job == 0 && attempt == 1;
    };
    for (const HostIndex host : {1U, 2U}) groups.hire(host, {.timeout = 10s, .hangs = hangs});
    publish(1);
    world.run_for(10s);
    const HostIndex stuck = groups.fate(0).last_host;
    EXPECT_EQ(groups.fate(0).begun, 1U);
    world.run_for(3s);
    EXPECT_EQ(groups.fate(0).done, 1U);
    publish(10);
    EXPECT_EQ(groups.finish(5s), "");
    for (JobNumber job = 0; job <= 10; ++job) EXPECT_NE(groups.fate(job).last_host, stuck);
}

TEST_F(WorkerGroupsWithBacklog, later_jobs_wait_while_the_limit_of_jobs_has_begun) {
    groups.hire(1, {.slots = kBegunJobsMax + 1, .job_time = 4s});
    for (std::size_t job = 0; job <= kBegunJobsMax; ++job) {
        groups.publish(0);
        world.run_for(100us);
    }
    world.run_for(2s);
    EXPECT_EQ(view(0).running, kBegunJobsMax);
    EXPECT_EQ(view(0).waiting, 1U);
    EXPECT_EQ(groups.finish(3min), "");
}

TEST_F(WorkerGroupsWithBacklog, fast_workers_do_not_wait_for_a_round_trip) {
    world.network().configure({.delay_min = 2ms});
    define();
    publish(2000);
    groups.hire(1, {.job_time = 100us});
    EXPECT_TRUE(world.run_until([&] { return groups.count_unfinished() == 0; }, 1s))
        << "2,000 round trips take 8 s";
}

TEST_F(WorkerGroups, jobs_that_are_queued_behind_a_stuck_one_move_to_another_host) {
    define();
    publish(500);
    const auto hangs = [](JobNumber job, std::uint32_t) { return job == 200; };
    for (const HostIndex host : {1U, 2U}) groups.hire(host, {.job_time = 100us, .hangs = hangs});
    world.run_for(3s);
    EXPECT_EQ(groups.count_unfinished(), 1U);
}

TEST_F(WorkerGroups, a_group_pages_only_if_it_has_had_workers_after_its_first_hour) {
    define();
    publish(1);
    world.run_for(115s);
    EXPECT_EQ(conditions(0), Texts{});
    world.run_for(1h);
    EXPECT_EQ(conditions(0), Texts{"group_without_workers warning"});
    const std::size_t worker = groups.hire(1, {.job_time = 61min});
    world.run_for(59min);
    EXPECT_EQ(conditions(1), Texts{});
    world.run_for(90s);
    EXPECT_EQ(conditions(1), Texts{"group_job_slow warning"});
    groups.close(worker);
    world.run_for(3min);
    EXPECT_EQ(conditions(0), Texts{}) << "no job waits";
    publish(1);
    EXPECT_EQ(conditions(0), Texts{"group_without_workers error"});
}

TEST_F(WorkerGroups, a_restarted_daemon_learns_the_jobs_and_how_long_they_have_had_no_worker) {
    define();
    publish(1);
    world.run_for(2min);
    groups.stop(2);
    world.start(2);
    world.run_for(1ms);
    EXPECT_TRUE(view(2).is_catching_up);
    world.run_for(6s);
    EXPECT_FALSE(view(2).is_catching_up);
    EXPECT_EQ(conditions(2), Texts{"group_without_workers warning"});
}

TEST_F(WorkerGroups, a_daemon_that_restarts_without_its_peers_catches_up_for_30_seconds) {
    define();
    for (HostIndex host = 0; host < 3; ++host) groups.stop(host);
    world.start(2);
    world.run_for(29s);
    EXPECT_TRUE(view(2).is_catching_up);
    world.run_for(2s);
    EXPECT_FALSE(view(2).is_catching_up);
}

TEST_F(WorkerGroups, a_group_outlasts_a_restart_of_all_daemons_until_it_is_retired) {
    define();
    for (HostIndex host = 0; host < 3; ++host) world.kill(host, Crash::process);
    ASSERT_TRUE(start_and_converge(world));
    publish(3);
    world.run_for(1s);
    EXPECT_EQ(view(2).waiting, 3U);
    ASSERT_TRUE(world.command(1, "retire", [](overlay::Overlay& overlay, Instant now) {
        return overlay.node(now)->groups(now)->retire(now,
                                                      overlay.node().groups().all().begin()->first);
    }));
    world.run_for(1s);
    EXPECT_TRUE(world.overlay(2).node().groups().all().empty());
}

TEST_F(WorkerGroups, a_host_with_workers_is_named_throughout_a_restart_of_its_daemon) {
    const std::size_t worker = groups.hire(1, {});
    world.run_for(2s);
    const auto is_unnamed = [&](HostIndex host) {
        return view(host).hosts.empty() && view(host).absent_hosts.empty();
    };
    groups.stop(1);
    EXPECT_FALSE(world.run_until([&] { return is_unnamed(0); }, 1min));
    EXPECT_EQ(view(0).absent_hosts.size(), 1U);
    world.start(1);
    world.run_for(1ms);
    EXPECT_FALSE(world.run_until([&] { return is_unnamed(0) || is_unnamed(1); }, 10s));
    EXPECT_EQ(view(0).absent_hosts, Texts{});
    groups.close(worker);
    EXPECT_TRUE(world.run_until([&] { return is_unnamed(0); }, 2s));
}

TEST_F(WorkerGroups, a_dead_host_is_named_until_it_returns_without_its_workers) {
    groups.hire(1, {});
    world.run_for(2s);
    groups.crash(1, Crash::power);
    world.run_for(10min);
    EXPECT_EQ(view(0).workers, 0U);
    EXPECT_EQ(view(0).absent_hosts.size(), 1U);
    world.start(1);
    EXPECT_TRUE(world.run_until([&] { return view(0).absent_hosts.empty(); }, 30s));
    world.run_for(10s);
    EXPECT_EQ(view(0).workers, 0U);
    EXPECT_EQ(view(0).absent_hosts, Texts{});
}

TEST_F(WorkerGroups, a_new_group_is_refused_if_it_would_miss_or_repeat_jobs) {
    EXPECT_NE(put("a", "metrics.cpu").find("subscriber_topics"), std::string::npos);
    EXPECT_EQ(put("a", "order.*"), "");
    EXPECT_NE(put("a", "order.new").find("would run twice"), std::string::npos);
    EXPECT_EQ(put("a", "invoice.new"), "");
    for (std::size_t count = 2; count < kGroupsMax; ++count)
        EXPECT_EQ(put("g" + std::to_string(count), "order.*"), "");
    EXPECT_EQ(put("last", "order.*"), "the overlay has 32 groups");
    for (std::size_t count = 1; count < kGroupWorkersMax; ++count)
        ASSERT_EQ(put("a", "order.*"), "");
    EXPECT_EQ(put("a", "order.*"), "the group has 1024 workers on this host");
}

TEST_F(WorkerGroups, nonsense_of_a_member_breaks_no_invariant) {
    define();
    publish(50, 2000);
    Random random(1);
    const wire::GroupId id = world.overlay(1).node().groups().all().begin()->first;
    const auto send = [&](auto message) {
        message.group = id;
        if (random.chance(0.8)) message.stream = {world.member_of(0), world.epoch_of(0)};
        world.command(1, "nonsense", [&](overlay::Overlay& overlay, Instant now) {
            overlay.node(now)->groups(now)->handle(now, world.member_of(2), message);
            overlay.node().groups().check_invariants();
            return true;
        });
    };
    for (int round = 0; round < 200; ++round) {
        wire::JobNote note = wire::testing::sample_job_note(random);
        for (wire::JobSpan& span : note.spans) {
            if (span.row.turn > 0) span.row.holder = world.member_of(random.chance(0.5) ? 0 : 1);
        }
        send(note);
        send(wire::testing::sample_job_part(random));
        send(wire::JobBacklog{.jobs = random.below(1000), .bytes = random.next()});
        send(wire::JobStored{.first = 1 + random.below(9), .last = 9, .is_request = true});
        send(wire::JobRequest{.first = 1 + random.below(100), .last = 200, .offset = 1800});
        send(wire::JobFailure{.sequence = 1 + random.below(60), .failures = UINT32_MAX});
        send(wire::JobFailureRequest{.sequences = {1 + random.below(60)}});
        send(wire::JobOverdue{.sequences = {1 + random.below(60), 1 + random.below(60)}});
        world.run_for(10ms);
    }
    EXPECT_EQ(violations_of(world), "");
}

TEST_F(WorkerGroups, an_idle_group_sends_nothing) {
    const auto count_datagrams = [&] {
        const std::uint64_t before = world.network().counters().sent;
        world.run_for(5min);
        return static_cast<double>(world.network().counters().sent - before);
    };
    const double without = count_datagrams();
    groups.hire(1, {});
    publish(5);
    world.run_for(1min);
    EXPECT_LT(count_datagrams(), 1.05 * without);
}

}  // namespace
}  // namespace grapevine::sim::groups_test
