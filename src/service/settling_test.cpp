#include "service/settling.hpp"

#include <gtest/gtest.h>

namespace grapevine::service::settling_test {
namespace {

constexpr Instant kStart{std::chrono::seconds(1)};

TEST(Settling, a_daemon_without_seeds_is_ready_when_it_has_read_its_disk) {
    Settling alone{.started_at = kStart};
    EXPECT_FALSE(alone.is_over(kStart + Settling::kWaitMax));
    alone.is_read = true;
    EXPECT_TRUE(alone.is_over(kStart));
}

TEST(Settling, a_restarted_daemon_waits_for_the_hosts_of_its_instances_but_not_for_ever) {
    Settling restarted{
        .started_at = kStart, .is_read = true, .had_instances = true, .has_unknown_hosts = true};
    EXPECT_FALSE(restarted.is_over(kStart + Settling::kWaitMax - Duration(1)));
    EXPECT_TRUE(restarted.is_over(kStart + Settling::kWaitMax));
    restarted.has_unknown_hosts = false;
    EXPECT_TRUE(restarted.is_over(kStart));
}

TEST(Settling, a_new_member_waits_for_a_steady_view) {
    Settling joining{.started_at = kStart, .has_seeds = true, .is_read = true};
    EXPECT_FALSE(joining.is_over(kStart));
    joining.has_steady_view = true;
    EXPECT_FALSE(joining.is_over(kStart)) << "it may lack entries";
    joining.is_synced = true;
    EXPECT_TRUE(joining.is_over(kStart));
}

}  // namespace
}  // namespace grapevine::service::settling_test
