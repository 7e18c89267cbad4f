#include "protocol/detection/connectivity.hpp"

#include <gtest/gtest.h>

#include "protocol/parts_testing.hpp"

namespace grapevine::protocol::connectivity_test {
namespace {

using namespace std::chrono_literals;

constexpr Instant kNow = Instant{} + 1min;

struct Host : testing::NodeParts {
    Connectivity connectivity{config, membership};
};

TEST(Connectivity, a_packet_is_no_answer_while_our_probe_is_unanswered) {
    Host host;
    host.connectivity.answered(kNow);
    host.connectivity.probed();
    EXPECT_FALSE(host.connectivity.heard(kNow + 2s, true));
    EXPECT_FALSE(host.connectivity.last_answer_if_overdue(kNow + 3s - 1ns));
    EXPECT_EQ(host.connectivity.last_answer_if_overdue(kNow + 3s), kNow);
}

TEST(Connectivity, others_hear_of_unreached_members_one_period_after_the_first_contact) {
    Host host;
    host.connectivity.alone(host.membership.declare_all_dead(kNow));
    EXPECT_TRUE(host.connectivity.item_for(Host::kPeer, Host::kPeer));
    EXPECT_TRUE(host.connectivity.heard(kNow, true));
    EXPECT_FALSE(host.connectivity.heard(kNow + host.config.probe_period - 1ns, true));
    EXPECT_FALSE(host.connectivity.item_for(kNobody, Host::kPeer));
    EXPECT_FALSE(host.connectivity.heard(kNow + host.config.probe_period, true));
    EXPECT_TRUE(host.connectivity.item_for(kNobody, Host::kPeer));
}

}  // namespace
}  // namespace grapevine::protocol::connectivity_test
