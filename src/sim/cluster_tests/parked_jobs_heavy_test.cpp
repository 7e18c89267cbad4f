// Parked jobs at their limit, where the state of a stream no longer fits one note.

#include <gtest/gtest.h>

#include "protocol/groups/limits.hpp"
#include "sim/testing.hpp"
#include "sim/testing/group_world.hpp"
#include "support/seeds.hpp"

namespace grapevine::sim::parked_jobs_heavy_test {
namespace {

using namespace std::chrono_literals;

TEST(ParkedJobsAtTheirLimit, block_later_ones_and_repeat_no_finished_job_after_a_takeover) {
    if (!grapevine::testing::is_soak()) GTEST_SKIP() << "takes half a minute: GRAPEVINE_SOAK=1";
    WorldConfig config = world_config(3, protocol::Profile::lan, 1);
    config.is_checked = false;
    GroupWorld groups(config);
    World& world = groups.world;
    ASSERT_TRUE(start_and_converge(world));
    // Each ninth job is good, so finished ranges lie between the parked ones.
    constexpr GroupWorld::JobNumber kJobs = kParkedJobsMax / 8 * 9;
    bool is_broken = true;
    const auto fails = [&](GroupWorld::JobNumber job, std::uint32_t /*attempt*/) {
        return is_broken && job < kJobs && job % 9 != 0;
    };
    groups.hire(1, {.slots = 256, .job_time = 1ms, .fails = fails});
    world.run_for(1s);
    for (GroupWorld::JobNumber job = 0; job < kJobs; ++job) {
        groups.publish(0);
        world.run_for(100us);
    }
    const auto is_full = [&] { return groups.group(0).status(world.clock(0)).is_parking_full; };
    ASSERT_TRUE(world.run_until(is_full, 3min, 1s));
    const GroupWorld::JobNumber later = groups.publish(0);
    world.run_for(3s);
    EXPECT_EQ(groups.fate(later).begun, 0U);
    groups.erase(2, 1);
    world.run_for(2s);
    EXPECT_EQ(groups.fate(later).done, 1U);

    groups.crash(0, Crash::power);
    world.run_for(40s);
    is_broken = false;
    world.run_for(30s);
    // Its disk has a state in which thousands of these jobs are unfinished.
    world.start(0);
    EXPECT_EQ(groups.finish(), "");
}

}  // namespace
}  // namespace grapevine::sim::parked_jobs_heavy_test
