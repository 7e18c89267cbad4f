// What an attacker that holds the overlay's key and breaks every rule can do to members.

#include <gtest/gtest.h>
#include <limits>

#include "overlay/limits.hpp"
#include "overlay/peers/insider_testing.hpp"

namespace grapevine::overlay::insider_test {
namespace {

using namespace std::chrono_literals;
using testing::address_of;
using testing::Insider;
using testing::Wire;

const Endpoint kElsewhere = Endpoint::v4(192, 0, 2, 66, 4444);

class Pair : public ::testing::Test {
protected:
    void SetUp() override {
        wire_.add(1, {});
        wire_.add(2, {"10.0.0.1:9471"});
        wire_.run_for(3s);
        ASSERT_EQ(Wire::alive(wire_.at(1)), 2U);
    }

    Wire wire_;
};

TEST_F(Pair, no_counter_ends_a_member) {
    Insider insider(wire_, MemberId(77), Boot(5), kElsewhere);
    const auto proof = insider.shake_hands(1, 1);
    ASSERT_TRUE(proof);
    const auto before = wire_.at(1).counters().dropped_size;
    EXPECT_TRUE(insider.say(1, std::numeric_limits<std::uint64_t>::max(), {}, proof).empty());
    EXPECT_EQ(wire_.at(1).counters().dropped_size, before + 1);
    EXPECT_EQ(wire_.at(1).session_count(), 1U);
}

TEST_F(Pair, more_signatures_than_one_member_may_ask_for_are_not_checked) {
    Insider insider(wire_, MemberId(77), Boot(5), kElsewhere);
    const auto proof = insider.shake_hands(1, 1);
    ASSERT_TRUE(proof);
    // A record that nobody has signed, another one each time.
    wire::MemberRecord record = *wire_.at(2).node().membership().self_record();
    const auto ask = [&](std::uint64_t counter) {
        record.boot = Boot(counter);
        const auto shared = std::make_shared<const wire::MemberRecord>(record);
        insider.say(1, counter, wire::native::encode({wire::RumorPush{0, {shared}}}), proof);
    };
    std::uint64_t counter = 1;
    for (int count = 0; count < static_cast<int>(kSignaturesAtOnceMax); ++count) ask(++counter);
    EXPECT_EQ(wire_.at(1).counters().dropped_record, kSignaturesAtOnceMax);
    ask(++counter);
    EXPECT_EQ(wire_.at(1).counters().dropped_record, kSignaturesAtOnceMax);
    EXPECT_EQ(wire_.at(1).counters().dropped_limited, 1U);
}

TEST_F(Pair, a_disk_from_long_ago_comes_back_above_the_last_life_that_it_has_signed) {
    const storage::OverlayImage old = wire_.image(2);
    for (int change = 0; change < 500; ++change) {
        wire_.at(2).change_self(wire_.now(), "host-2", {}, {address_of(2)});
    }
    wire_.run_for(1s);
    const auto& held = wire_.at(1).node().membership();
    const MemberId second = wire_.at(2).node().membership().self();
    const Incarnation last = held.find(second)->incarnation;
    ASSERT_GT(last.value(), 500U);
    wire_.remove(2);
    wire_.run_for(20s);
    ASSERT_EQ(held.find(second)->status, wire::Status::dead);
    wire_.restore(2, old);
    wire_.add(2, {"10.0.0.1:9471"});
    wire_.run_for(3s);
    EXPECT_EQ(held.find(second)->status, wire::Status::alive);
    EXPECT_GT(held.find(second)->incarnation, last);
}

}  // namespace
}  // namespace grapevine::overlay::insider_test
