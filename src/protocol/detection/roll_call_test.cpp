#include "protocol/detection/roll_call.hpp"

#include <gtest/gtest.h>

#include "protocol/limits.hpp"
#include "protocol/node.hpp"
#include "protocol/testing.hpp"

namespace grapevine::protocol::roll_call_test {
namespace {

using namespace std::chrono_literals;
using Step = RollCall::Step;

constexpr Instant kMissed = Instant{} + 10s;

/// A roll call with `lan` whose pings are all sent.
struct Called {
    ProtocolConfig config = profile_config(Profile::lan);
    RollCall call;

    Called() {
        call.missed(kMissed, config);
        for (int round = 0; round < RollCall::kRounds; ++round)
            EXPECT_EQ(call.advance(call.deadline(), config), Step::ping);
    }
    Step at(Duration time) { return call.advance(kMissed + time, config); }
};

TEST(RollCall, without_any_answer_we_are_alone_after_half_a_ring_period) {
    Called called;
    EXPECT_EQ(called.at(1s - 1ns), Step::wait);
    EXPECT_EQ(called.at(1s), Step::alone);
    EXPECT_EQ(called.call.deadline(), kNever);
}

TEST(RollCall, one_packet_from_our_zone_ends_it) {
    Called called;
    called.call.heard_inside(kMissed + 999ms);
    EXPECT_EQ(called.at(1s), Step::wait);
}

TEST(RollCall, a_packet_from_another_zone_shows_that_only_our_zone_is_silent) {
    Called called;
    called.call.heard_outside();
    EXPECT_EQ(called.at(1s), Step::zone_silent);
}

TEST(RollCall, a_late_driver_gets_no_result) {
    Called called;
    EXPECT_EQ(called.at(1s + called.config.lateness_max + 1ns), Step::wait);
    EXPECT_EQ(called.call.deadline(), kNever);
}

TEST(RollCall, none_begins_while_members_answer_or_without_the_rings) {
    RollCall call;
    call.missed(kMissed, profile_config(Profile::wan));
    call.heard_inside(kMissed - 100ms);
    call.missed(kMissed, profile_config(Profile::lan));
    EXPECT_EQ(call.deadline(), kNever);
}

/// How many of `peers` members that never answer are still present after this time.
std::size_t present_after_silence(std::size_t peers, Duration time) {
    Node node(*testing::record_of(MemberId(1), 1), {}, Epoch(1), profile_config(Profile::lan), 1);
    Instant now = Instant{} + 1s;
    for (std::uint64_t id = 2; id < 2 + peers; ++id)
        node.membership(now)->handle_record(now, kNobody, testing::record_of(MemberId(id), 1));
    for (const Instant end = now + time; now < end; now += 10ms) {
        node.advance(now);
        testing::drain(node);
    }
    return node.membership().peer_count();
}

TEST(RollCall, a_node_declares_all_members_dead_only_up_to_the_limit) {
    EXPECT_EQ(present_after_silence(kRollCallMembersMax, 10s), 0U);
    EXPECT_EQ(present_after_silence(kRollCallMembersMax + 1, 5min), kRollCallMembersMax + 1);
}

TEST(RollCall, pings_of_others_count_as_answers_only_while_none_of_ours_is_unanswered) {
    Node node(*testing::record_of(MemberId(1), 1), {}, Epoch(1), profile_config(Profile::lan), 1);
    const MemberId peer(2);
    node.hear_record(kMissed, testing::record_of(peer, 1), /*is_repair=*/true);
    node.introduce(kMissed, peer);
    node.receive(kMissed + 2s, peer, {wire::Ping{}});
    EXPECT_FALSE(node.connectivity().last_answer_if_overdue(kMissed + 4s));
    node.advance(kMissed + 4s);
    node.advance(kMissed + 4500ms);
    node.receive(kMissed + 4600ms, peer, {wire::Ping{}});
    EXPECT_EQ(node.connectivity().last_answer_if_overdue(kMissed + 5s), kMissed + 2s);
}

}  // namespace
}  // namespace grapevine::protocol::roll_call_test
