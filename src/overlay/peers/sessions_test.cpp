// Sessions recover from forged counters and addresses.

#include "overlay/peers/sessions.hpp"

#include <gtest/gtest.h>

#include "crypto/aead.hpp"
#include "overlay/peers/insider_testing.hpp"

namespace grapevine::overlay::sessions_test {
namespace {

using namespace std::chrono_literals;
using testing::address_of;
using testing::Insider;
using testing::Wire;

constexpr std::uint64_t kFarAhead = std::uint64_t{1} << 60U;
const Endpoint kElsewhere = Endpoint::v4(192, 0, 2, 66, 4444);

/// The insider has even the key of the pair, so that its datagrams reach the sessions.
class Two : public ::testing::Test {
protected:
    void SetUp() override {
        wire_.add(1, {});
        wire_.add(2, {"10.0.0.1:9471"});
        wire_.run_for(3s);
        ASSERT_EQ(Wire::alive(wire_.at(1)), 2U);
    }

    /// Whether the first hears within this time what the second publishes now.
    bool is_heard(Duration patience) {
        const auto before = wire_.at(1).node().bus().events().counters().delivered;
        EXPECT_TRUE(wire_.node(2)->publish(wire_.now(), WallTime{7}, "deploy", Bytes{1}));
        wire_.run_for(patience);
        return wire_.at(1).node().bus().events().counters().delivered == before + 1;
    }

    [[nodiscard]] std::uint64_t suspicions() {
        return wire_.at(1).node().membership().counters().suspicions;
    }

    Wire wire_;
};

TEST_F(Two, a_counter_from_elsewhere_makes_nobody_deaf) {
    Insider::with_boot_key(wire_, 2, kElsewhere).say(1, kFarAhead, {});
    EXPECT_TRUE(is_heard(50ms));
    EXPECT_EQ(suspicions(), 0U);
}

TEST_F(Two, a_forged_counter_from_the_members_address_is_overcome_before_it_is_taken_for_dead) {
    Insider::with_boot_key(wire_, 2, address_of(2)).say(1, kFarAhead, {});
    EXPECT_TRUE(is_heard(2s));
    EXPECT_EQ(wire_.at(1).node().membership().counters().deaths, 0U);
}

TEST_F(Two, a_member_is_found_again_after_another_has_proven_an_address_in_its_name) {
    Insider insider = Insider::with_boot_key(wire_, 2, kElsewhere);
    if (const auto proof = insider.shake_hands(1, kFarAhead)) {
        insider.say(1, kFarAhead, {}, proof);
    }
    EXPECT_TRUE(is_heard(2s));
    EXPECT_EQ(wire_.at(1).node().membership().counters().deaths, 0U);
}

TEST_F(Two, a_member_is_written_to_at_home_again_after_another_has_proven_an_address_in_its_name) {
    Insider insider = Insider::with_boot_key(wire_, 2, kElsewhere);
    const auto proof = insider.shake_hands(1, 500);
    ASSERT_TRUE(proof);
    insider.say(1, 501, {}, proof);
    wire_.run_for(1s);
    const auto before = wire_.at(2).node().bus().events().counters().delivered;
    EXPECT_TRUE(wire_.node(1)->publish(wire_.now(), WallTime{7}, "deploy", Bytes{1}));
    wire_.run_for(50ms);
    EXPECT_EQ(wire_.at(2).node().bus().events().counters().delivered, before + 1);
}

}  // namespace
}  // namespace grapevine::overlay::sessions_test
