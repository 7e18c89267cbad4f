// What follows the failure of a job, in worlds of whole overlays.

#include <gtest/gtest.h>

#include "overlay/group_reports.hpp"
#include "overlay/job_views.hpp"
#include "protocol/groups/limits.hpp"
#include "sim/testing.hpp"
#include "sim/testing/group_world.hpp"
#include "support/seeds.hpp"
#include "wire/limits.hpp"

namespace grapevine::sim::failing_jobs_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using JobNumber = GroupWorld::JobNumber;
using Texts = std::vector<std::string>;

bool always(JobNumber /*job*/, std::uint32_t /*attempt*/) {
    return true;
}
bool only_first(JobNumber job, std::uint32_t /*attempt*/) {
    return job == 0;
}

struct FailingJobs : ::testing::Test {
    explicit FailingJobs(bool is_checked = true) : groups(config(is_checked)) {}
    static WorldConfig config(bool is_checked) {
        WorldConfig config = world_config(4, protocol::Profile::lan, 1);
        config.protocol.retention_bytes = 1U << 20U;
        config.is_checked = is_checked;
        return config;
    }
    void SetUp() override {
        ASSERT_TRUE(start_and_converge(world));
        groups.declare(0);
        world.run_for(1s);
    }

    void publish(std::size_t count, std::size_t bytes = 40) {
        for (std::size_t job = 0; job < count; ++job) {
            groups.publish(0, bytes);
            world.run_for(100us + 1us * bytes / 2);
        }
    }
    control::GroupView view(HostIndex host) {
        return overlay::group_views(world.overlay(host).node(), world.clock(host)).at(0);
    }
    /// As a person's second request: the first one makes the host fetch what it lacks.
    control::JobList list(HostIndex host, const control::JobFilter& filter = {.limit = 100}) {
        const wire::GroupId id = groups.group(host).terms().id;
        world.command(host, "list", [&](overlay::Overlay& overlay, Instant now) {
            overlay.node(now)->groups(now)->at(id).copies().note_listing(now);
            return true;
        });
        world.run_for(2s);
        return overlay::list_jobs(world.overlay(host).node(), world.clock(host), {id}, filter);
    }
    Texts conditions(HostIndex host = 0) {
        std::vector<control::Condition> found;
        watches[host].add_conditions(world.clock(host), world.overlay(host), found);
        Texts texts;
        for (const auto& each : found) {
            texts.push_back(std::string(to_string(each.severity)) +
                            each.text.substr(15, each.text.find(':') - 15));
        }
        return texts;
    }
    bool is_done_within(JobNumber job, Duration limit) {
        return world.run_until([&] { return groups.fate(job).done > 0; }, limit);
    }

    GroupWorld groups;
    World& world = groups.world;
    std::map<HostIndex, overlay::GroupWatch> watches;
};

/// Without the world's invariants, which would walk thousands of jobs after each input.
struct ManyFailingJobs : FailingJobs {
    ManyFailingJobs() : FailingJobs(false) {}
};

TEST(ParkedJobs, are_done_without_a_person_after_an_outage) {
    for_each_seed(2, [](std::uint64_t seed) { EXPECT_EQ(outage_of_a_provider(seed), ""); });
}

TEST(ParkedJobs, outlast_crashes_and_partitions_and_make_no_other_job_repeat) {
    for_each_seed(3, [](std::uint64_t seed) { EXPECT_EQ(parked_jobs_in_weather(seed), ""); });
}

// -- Parking --

TEST_F(FailingJobs, a_job_is_parked_at_its_fifth_failure_and_tried_ever_more_rarely) {
    groups.hire(1, {.fails = only_first});
    publish(20);
    world.run_for(11s);
    EXPECT_EQ(groups.count_unfinished(), 1U);
    EXPECT_EQ(view(2).parked, 0U);
    world.run_for(10s);
    EXPECT_EQ(groups.fate(0).begun, 5U) << "after about 0, 1, 3, 7 and 15 seconds";
    EXPECT_EQ(view(2).parked, 1U);
    world.run_for(35s);
    EXPECT_EQ(groups.fate(0).begun, 5U);
    world.run_for(14min);
    EXPECT_EQ(groups.fate(0).begun, 15U);
    world.run_for(10min);
    EXPECT_EQ(groups.fate(0).begun, 16U);
    EXPECT_EQ(protocol::Retries::back_off_after(200), 1h);
}

TEST_F(FailingJobs, only_the_first_success_after_its_parking_makes_a_job_due) {
    groups.hire(1, {.fails = only_first});
    publish(1);
    world.run_for(21s);
    for (int second = 0; second < 30; ++second) {
        publish(1);
        world.run_for(1s);
    }
    EXPECT_EQ(groups.fate(0).begun, 6U);
}

TEST_F(FailingJobs, any_host_lists_retries_and_deletes_a_parked_job) {
    groups.hire(1, {.fails = only_first});
    publish(3);
    world.run_for(21s);
    groups.crash(3, Crash::disk_lost);
    world.start(3);
    world.run_for(8s);
    const control::JobList listed = list(3);
    ASSERT_EQ(listed.jobs.size(), 1U);
    EXPECT_EQ(listed.lacking, 0U);
    EXPECT_EQ(listed.jobs[0].state, control::JobState::parked);
    EXPECT_EQ(listed.jobs[0].attempts, 5U);
    EXPECT_EQ(listed.jobs[0].payload_bytes, 40U);
    EXPECT_EQ(listed.jobs[0].failure.value_or(control::JobView::Failure()).error,
              "job 0 is broken");
    EXPECT_EQ(list(2, {.text = "0 is bro", .limit = 1}).matching, 1U);
    EXPECT_EQ(list(2, {.text = "1 is bro", .limit = 1}).matching, 0U);
    EXPECT_TRUE(groups.retry(3, 0));
    world.run_for(1s);
    EXPECT_EQ(groups.fate(0).begun, 6U);
    groups.erase(2, 0);
    world.run_for(2min);
    EXPECT_EQ(groups.fate(0).begun, 6U);
    EXPECT_EQ(groups.finish(), "");
}

TEST_F(FailingJobs, a_parked_job_keeps_its_error_through_a_power_cut) {
    groups.hire(1, {.fails = only_first});
    publish(1);
    world.run_for(22s);
    groups.cut_power(Crash::power);
    ASSERT_TRUE(start_and_converge(world));
    world.run_for(8s);
    const control::JobList listed = list(2);
    ASSERT_EQ(listed.jobs.size(), 1U);
    EXPECT_EQ(listed.jobs[0].failure.value_or(control::JobView::Failure()).error,
              "job 0 is broken");
    groups.hire(2, {});
    EXPECT_EQ(groups.finish(5s), "");
}

TEST_F(ManyFailingJobs, thousands_of_parked_jobs_hold_no_good_one_up_and_send_little) {
    const auto fails = [](JobNumber job, std::uint32_t) { return job < 3300 && job % 11 != 0; };
    for (const HostIndex host : {1U, 2U})
        groups.hire(host, {.slots = 64, .job_time = 1ms, .fails = fails});
    publish(3400);
    EXPECT_TRUE(world.run_until([&] { return groups.count_unfinished() == 3000; }, 2s, 1s));
    ASSERT_TRUE(world.run_until([&] { return view(0).parked == 3000; }, 25s, 1s));
    world.run_for(8s);
    const std::uint64_t before = world.network().counters().sent;
    world.run_for(5s);
    EXPECT_LT(world.network().counters().sent - before, 2000U) << "whole states need over 10,000";
    EXPECT_TRUE(is_done_within(groups.publish(0), 100ms));
}

TEST_F(ManyFailingJobs, later_jobs_wait_and_the_group_pages_when_no_more_can_be_parked) {
    constexpr std::size_t kLarge = 500'000;
    bool is_broken = true;
    groups.hire(1, {.slots = 4, .fails = [&](JobNumber job, auto) {
                        return is_broken && job < 10 && job != 8;
                    }});
    publish(8, kLarge);
    world.run_for(22s);
    EXPECT_TRUE(is_done_within(groups.publish(0), 2s)) << "eight are just below 4 MiB";
    publish(1, kLarge);
    world.run_for(22s);
    const JobNumber held_up = groups.publish(0);
    EXPECT_FALSE(is_done_within(held_up, 5s));
    EXPECT_EQ(conditions(), Texts{"error can park no more jobs, so later ones wait"});
    is_broken = false;
    EXPECT_EQ(groups.finish(), "");
}

// -- Good jobs go on --

TEST_F(FailingJobs, retries_get_half_of_a_single_slot_while_new_jobs_wait) {
    const auto fails = [](JobNumber job, std::uint32_t) { return job < 8; };
    groups.hire(1, {.job_time = 200ms, .fails = fails, .failure_time = 3s});
    publish(208);
    // The first attempts take 64 seconds.
    EXPECT_FALSE(is_done_within(207, 110s)) << "retries get their half";
    EXPECT_TRUE(is_done_within(207, 25s));
}

TEST_F(FailingJobs, a_retry_avoids_the_host_that_fails_every_job) {
    groups.hire(1, {.fails = always, .failure_time = 1ms});
    groups.hire(2, {.job_time = 500ms});
    world.run_for(1s);
    publish(40);
    EXPECT_EQ(groups.finish(24s), "") << "the good worker needs 20 seconds";
    for (JobNumber job = 0; job < 40; ++job) EXPECT_LE(groups.fate(job).begun, 2U);
}

TEST_F(FailingJobs, a_retry_avoids_the_worker_that_fails_every_job_on_the_only_host) {
    groups.hire(1, {.fails = always, .failure_time = 1ms});
    groups.hire(1, {.job_time = 500ms});
    publish(40);
    EXPECT_EQ(groups.finish(24s), "");
    for (JobNumber job = 0; job < 40; ++job) EXPECT_LE(groups.fate(job).begun, 2U);
}

TEST_F(FailingJobs, a_retry_waits_30_seconds_for_another_host) {
    groups.hire(2, {.job_time = 1h});
    publish(1);
    world.run_for(2s);
    groups.hire(1, {.fails = [](JobNumber, std::uint32_t attempt) { return attempt == 1; }});
    publish(1);
    EXPECT_FALSE(is_done_within(1, 30s));
    EXPECT_TRUE(is_done_within(1, 4s));
}

TEST_F(FailingJobs, a_job_that_kills_its_worker_takes_its_neighbours_along_only_twice) {
    groups.hire(1, {.slots = 4,
                    .job_time = 10s,
                    .fails = only_first,
                    .kills = [](JobNumber job) { return job == 0; },
                    .failure_time = 2s});
    publish(4);
    for (JobNumber job = 1; job < 4; ++job) {
        EXPECT_TRUE(is_done_within(job, 1min));
        EXPECT_EQ(groups.fate(job).begun, 3U);
    }
}

TEST_F(FailingJobs, at_most_two_copies_of_a_hung_job_run_until_one_ends) {
    std::map<HostIndex, std::size_t> workers;
    for (const HostIndex host : {1U, 2U, 3U})
        workers[host] = groups.hire(host, {.slots = 2, .timeout = 2s, .hangs = only_first});
    publish(1);
    world.run_for(2min);
    EXPECT_EQ(groups.fate(0).begun, 2U);
    const HostIndex stuck = groups.fate(0).last_host;
    EXPECT_EQ(view(stuck).overdue, 1U);
    EXPECT_EQ(conditions(stuck).back(),
              "warning has a job that still takes a slot after its timeout");
    groups.kill(workers[stuck]);
    world.run_for(2min);
    EXPECT_EQ(groups.fate(0).begun, 3U);
}

TEST_F(FailingJobs, a_worker_never_gets_a_second_copy_and_its_free_slot_serves_others) {
    groups.hire(1, {.slots = 2, .timeout = 2s, .hangs = only_first});
    publish(1);
    world.run_for(2min);
    EXPECT_EQ(groups.fate(0).begun, 1U);
    EXPECT_TRUE(is_done_within(groups.publish(0), 1s));
}

// -- Status --

TEST_F(FailingJobs, a_group_warns_within_90_seconds_and_pages_after_two_minutes_of_failures) {
    bool is_down = true;
    groups.hire(1, {.fails = [&](auto, auto) { return is_down; }, .failure_time = 5s});
    publish(30);
    world.run_for(60s);
    EXPECT_EQ(conditions(), Texts{});
    world.run_for(10s);
    EXPECT_EQ(conditions(), Texts{"warning fails all its jobs"});
    world.run_for(50s);
    EXPECT_EQ(conditions(), Texts{"warning fails all its jobs"});
    world.run_for(10s);
    EXPECT_EQ(conditions(), Texts{"error fails all its jobs"});
    EXPECT_EQ(conditions(1), Texts{"error fails all its jobs"});
    is_down = false;
    EXPECT_EQ(groups.finish(), "");
    EXPECT_EQ(conditions(), Texts{});
}

TEST_F(FailingJobs, old_parked_jobs_and_four_bad_ones_on_a_quiet_night_page_nobody) {
    const Texts warning{"warning has jobs that keep failing, for example"};
    const std::size_t worker =
        groups.hire(1, {.fails = [](JobNumber job, auto) { return job != 10; }});
    publish(10);
    world.run_for(30s);
    publish(5);
    world.run_for(5min);
    EXPECT_EQ(conditions(), warning);
    groups.close(worker);
    groups.stop(0);
    world.start(0);
    world.run_for(5min);
    EXPECT_EQ(conditions(), warning);
}

}  // namespace
}  // namespace grapevine::sim::failing_jobs_test
