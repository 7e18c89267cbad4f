// Jobs on disk, in worlds of whole overlays.

#include <gtest/gtest.h>

#include "overlay/group_reports.hpp"
#include "protocol/groups/limits.hpp"
#include "sim/job_store.hpp"
#include "sim/testing.hpp"
#include "sim/testing/group_world.hpp"
#include "sim/testing/stored_job_scenarios.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::stored_jobs_test {
namespace {

using namespace std::chrono_literals;
using grapevine::testing::for_each_seed;
using Texts = std::vector<std::string>;

TEST(StoredJobWeather, power_cuts_and_bad_disks_lose_no_accepted_job) {
    for_each_seed(3, [](std::uint64_t seed) { EXPECT_EQ(groups_on_bad_disks(seed), ""); });
}

TEST(StoredJobWeather, a_job_is_accepted_only_when_a_disk_has_it) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(power_cut_on_bad_disks(seed), ""); });
}

TEST(StoredJobWeather, the_accepted_jobs_of_a_pod_outlast_it) {
    for_each_seed(4, [](std::uint64_t seed) { EXPECT_EQ(pods_vanish(seed), ""); });
}

TEST(StoredJobWeather, a_clean_stop_of_all_hosts_repeats_nothing) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(all_stop_in_turn(seed), ""); });
}

TEST(StoredJobWeather, an_old_disk_repeats_nothing) {
    for_each_seed(4, [](std::uint64_t seed) { EXPECT_EQ(late_return(seed), ""); });
}

TEST(StoredJobWeather, a_backlog_needs_no_more_memory_than_the_cache) {
    for_each_seed(4, [](std::uint64_t seed) { EXPECT_EQ(backlog_beyond_memory(seed), ""); });
}

TEST(StoredJobWeather, a_host_that_was_away_obeys_deletions_and_no_others) {
    for_each_seed(6, [](std::uint64_t seed) { EXPECT_EQ(deletions_while_away(seed), ""); });
}

struct StoredJobsTest : ::testing::Test {
    static constexpr std::size_t kPayload = 10'000;
    static constexpr std::size_t kCost = kPayload + 9 + protocol::JobStream::kJobOverheadBytes;
    static constexpr int kFitting = 100;

    StoredJobsTest() : groups(config()) {}
    WorldConfig config() {
        WorldConfig made = world_config(3, protocol::Profile::lan, 1);
        made.adjust = [this](HostIndex, overlay::Settings& each) { each.jobs = settings; };
        return made;
    }
    void start() {
        ASSERT_TRUE(start_and_converge(world));
        groups.declare(0);
        world.run_for(3s);
    }
    /// Returns how many were not refused.
    int publish(int count, std::size_t bytes = kPayload) {
        int accepted = 0;
        for (int job = 0; job < count; ++job) {
            groups.publish(0, bytes);
            accepted += groups.last_refusal() ? 0 : 1;
            world.run_for(6ms);
        }
        return accepted;
    }
    Refusal refusal() const { return groups.last_refusal().value_or(Refusal()); }
    Texts conditions(HostIndex host) {
        std::vector<control::Condition> found;
        watches[host].add_conditions(world.clock(host), world.overlay(host), found);
        Texts texts;
        for (const auto& each : found)
            texts.push_back(each.name + " " + std::string(to_string(each.severity)));
        return texts;
    }
    int disks_with_rows() {
        int count = 0;
        for (HostIndex host = 0; host < world.size(); ++host)
            count += JobStore::read(world.disk(host), {"", "~"}).empty() ? 0 : 1;
        return count;
    }

    protocol::JobSettings settings{.backlog_bytes = kFitting * kCost};
    GroupWorld groups;
    World& world = groups.world;
    std::map<HostIndex, overlay::GroupWatch> watches;
};

TEST_F(StoredJobsTest, a_group_pages_at_half_of_its_limit_and_refuses_at_the_limit) {
    start();
    publish(kFitting / 2);
    EXPECT_EQ(conditions(0), Texts{});
    publish(1);
    EXPECT_EQ(conditions(0), Texts{"group_backlog error"});
    EXPECT_EQ(publish(kFitting / 2), kFitting / 2 - 1);
    EXPECT_EQ(refusal().code, Refusal::Code::over_limit);
    EXPECT_NE(refusal().message.find("'mailers'"), std::string::npos);
    const std::size_t slow = groups.hire(1, {.job_time = 1min});
    world.run_for(40s);
    EXPECT_EQ(publish(1), 0);
    EXPECT_EQ(refusal().code, Refusal::Code::busy) << "a job is under way";
    groups.kill(slow);
    const std::size_t broken = groups.hire(1, {.slots = 8, .fails = [](auto...) { return true; }});
    world.run_for(5s);
    EXPECT_EQ(publish(1), 0);
    EXPECT_EQ(refusal().code, Refusal::Code::over_limit) << "all jobs fail";
    groups.close(broken);
    groups.hire(1, {});
    EXPECT_EQ(groups.finish(), "");
    EXPECT_EQ(publish(1), 1);
}

TEST_F(StoredJobsTest, an_unattended_group_refuses_nobody_and_keeps_its_oldest_jobs) {
    ASSERT_TRUE(start_and_converge(world));
    groups.close(groups.hire(1, {}));
    world.run_for(2s);
    EXPECT_EQ(publish(2 * kFitting), 2 * kFitting);
    EXPECT_EQ(groups.group(0).status(world.clock(0)).dropped, kFitting);
    EXPECT_EQ(conditions(0), (Texts{"group_backlog error", "group_dropping warning"}));
    groups.hire(1, {.slots = 8});
    world.run_for(20s);
    for (int job = 0; job < kFitting; ++job) EXPECT_EQ(groups.fate(job).done, 1U) << job;
}

TEST_F(StoredJobsTest, jobs_leave_a_tenth_of_a_small_disk_free) {
    world.disk_faults(0).size_bytes = 50 * kPayload;
    start();
    EXPECT_EQ(publish(50), 45);
    EXPECT_NE(refusal().cure.find("free disk space"), std::string::npos);
    groups.hire(1, {});
    world.run_for(10s);
    EXPECT_EQ(publish(1), 1);
}

TEST_F(StoredJobsTest, a_failing_disk_refuses_publishers_until_it_works_again) {
    start();
    world.disk_faults(0).is_full = true;
    EXPECT_EQ(publish(2), 1);
    EXPECT_EQ(refusal().code, Refusal::Code::unavailable);
    EXPECT_FALSE(groups.await_responses(0, 10s));
    EXPECT_EQ(conditions(0), Texts{"group_impaired warning"});
    world.disk_faults(0).is_full = false;
    EXPECT_TRUE(groups.await_responses(0, 2s));
    EXPECT_EQ(publish(1), 1);
}

TEST_F(StoredJobsTest, publishers_cannot_outrun_a_disk_that_does_not_answer) {
    settings.backlog_bytes = UINT32_MAX;
    start();
    world.partition({0});
    world.run_for(10s);
    world.disk_faults(0).delay_max = 24h * 365;
    const std::size_t bytes = (std::size_t{1} << 20U) - (kCost - kPayload);
    EXPECT_EQ(publish(33, bytes), kUnstoredJobBytesMax >> 20U);
    EXPECT_EQ(refusal().code, Refusal::Code::busy);
    world.run_for(protocol::JobDisk::kTimeout);
    publish(1);
    EXPECT_EQ(refusal().code, Refusal::Code::unavailable);
}

TEST_F(StoredJobsTest, only_one_other_host_stores_a_job_and_only_if_it_waits) {
    start();
    const std::size_t worker = groups.hire(1, {.job_time = 1ms});
    world.run_for(1s);
    publish(200, 40);
    world.run_for(5s);
    EXPECT_EQ(disks_with_rows(), 1);
    groups.close(worker);
    publish(1);
    world.run_for(1100ms);
    EXPECT_EQ(disks_with_rows(), 2);
    world.run_for(10s);
    EXPECT_EQ(disks_with_rows(), 2);
}

TEST_F(StoredJobsTest, without_the_flush_quick_jobs_need_no_disk_and_others_get_it_in_a_second) {
    settings.ack = protocol::JobSettings::Ack::memory;
    start();
    const std::size_t worker = groups.hire(1, {.job_time = 1ms});
    world.run_for(1s);
    publish(200, 40);
    world.run_for(5s);
    EXPECT_EQ(disks_with_rows(), 0);
    groups.close(worker);
    groups.publish(0);
    EXPECT_TRUE(groups.await_responses(0, 0s));
    world.run_for(1010ms);
    groups.cut_power(Crash::power);
    ASSERT_TRUE(start_and_converge(world));
    groups.hire(1, {});
    EXPECT_EQ(groups.finish(), "");
}

TEST_F(StoredJobsTest, an_ephemeral_host_warns_while_no_other_can_store_its_jobs) {
    settings.is_ephemeral = true;
    start();
    groups.stop(1);
    publish(1);
    EXPECT_EQ(conditions(0), Texts{});
    groups.stop(2);
    publish(1);
    EXPECT_TRUE(groups.await_responses(0, 1s));
    EXPECT_EQ(conditions(0), Texts{"group_impaired warning"});
    world.start(1);
    EXPECT_TRUE(world.run_until([&] { return conditions(0).empty(); }, 5s));
}

TEST_F(StoredJobsTest, a_group_that_begins_now_takes_no_retained_event) {
    ASSERT_TRUE(start_and_converge(world));
    publish(5);
    groups.note_deletion();
    ASSERT_TRUE(world.command(1, "declare", [](overlay::Overlay& overlay, Instant now) {
        return overlay.node(now)->groups(now)->declare(now, {"mailers", GroupWorld::kPattern},
                                                       protocol::GroupDefinitions::Begin::now);
    }));
    world.run_for(1s);
    world.set_wall_error(0, -2s);
    publish(5);
    groups.hire(2, {});
    EXPECT_EQ(groups.finish(5s), "") << "not even a slow clock loses a job";
}

TEST_F(StoredJobsTest, a_retired_group_that_starts_again_repeats_nothing) {
    start();
    const std::size_t worker = groups.hire(1, {});
    publish(5);
    world.run_for(2s);
    groups.close(worker);
    publish(5);
    world.run_for(2s);
    groups.retire(2);
    groups.note_deletion();
    world.run_for(1s);
    EXPECT_EQ(disks_with_rows(), 0);
    groups.hire(1, {});
    publish(5);
    EXPECT_EQ(groups.finish(5s), "");
}

TEST_F(StoredJobsTest, the_state_of_an_ended_stream_moves_from_the_disks_to_the_map) {
    start();
    groups.hire(1, {});
    publish(5);
    world.run_for(1s);
    groups.stop(0);
    world.start(0);
    world.run_for(30s);
    EXPECT_TRUE(JobStore::load(world.disk(0)).groups.begin()->second.streams.empty());
    const protocol::Node& node = world.overlay(2).node();
    const auto page = node.state().list(node.moment(world.clock(2)),
                                        protocol::FinishedStreams::kPrefix, "", 10, SIZE_MAX);
    ASSERT_EQ(page.entries.size(), 1U);
    EXPECT_EQ(page.entries.front().value, "1 9 ");
}

TEST_F(StoredJobsTest, at_the_limit_of_ended_streams_the_oldest_is_forgotten) {
    ASSERT_TRUE(start_and_converge(world));
    const std::string prefix(protocol::FinishedStreams::kPrefix);
    world.command(0, "fill", [&](overlay::Overlay& overlay, Instant now) {
        const auto node = overlay.node(now);
        const auto map = node->state(now);
        const protocol::Moment moment = node->moment(now);
        for (std::size_t count = 1; count < kFinishedStreamsMax; ++count)
            EXPECT_TRUE(map->put(moment, prefix + std::to_string(count), "1 1 ", {}));
        protocol::FinishedStreams finished(*map.operator->(), node->clock());
        protocol::JobTotals totals;
        protocol::JobStream state(totals);
        state.finish({1, 5});
        for (const std::uint32_t epoch : {1U, 2U}) {
            EXPECT_TRUE(map->find(moment, prefix + "1"));
            EXPECT_TRUE(finished.record(now, {}, {MemberId(1), Epoch(epoch)}, state));
        }
        EXPECT_FALSE(map->find(moment, prefix + "1"));
        EXPECT_TRUE(map->find(moment, prefix + "2"));
        return true;
    });
}

TEST_F(StoredJobsTest, a_damaged_row_is_fetched_from_the_standby) {
    start();
    publish(20);
    world.run_for(2s);
    groups.cut_power(Crash::power);
    protocol::StoreRow row = JobStore::read(world.disk(0), {"", "~"}).back();
    row.value.back() ^= 1U;
    world.disk(0).write_through({"jobs", row.key, row.value});
    EXPECT_EQ(JobStore::load(world.disk(0)).damaged_keys, Texts{row.key});
    ASSERT_TRUE(start_and_converge(world));
    groups.hire(0, {});
    EXPECT_EQ(groups.finish(), "");
    EXPECT_EQ(JobStore::load(world.disk(0)).damaged_keys, Texts{});
}

}  // namespace
}  // namespace grapevine::sim::stored_jobs_test
