#include "overlay/peers/pair_keys.hpp"

#include <gtest/gtest.h>

#include "overlay/limits.hpp"

namespace grapevine::overlay::pair_keys_test {
namespace {

using namespace std::chrono_literals;

std::array<std::uint8_t, 32> seed(std::uint8_t fill) {
    std::array<std::uint8_t, 32> bytes{};
    bytes.fill(fill);
    return bytes;
}

TEST(PairKeys, two_members_agree_and_a_third_does_not) {
    PairKeys one(seed(1));
    PairKeys two(seed(2));
    PairKeys three(seed(3));
    const auto* ours = one.agree(Instant{}, MemberId(2), Boot(2), two.own().public_half());
    const auto* theirs = two.agree(Instant{}, MemberId(1), Boot(1), one.own().public_half());
    const auto* others = three.agree(Instant{}, MemberId(1), Boot(1), one.own().public_half());
    ASSERT_TRUE(ours && theirs && others);
    EXPECT_EQ(ours->agreed, theirs->agreed);
    EXPECT_NE(ours->agreed, others->agreed);
}

TEST(PairKeys, a_key_belongs_to_one_life_of_the_other) {
    PairKeys keys(seed(1));
    const auto other = crypto::BootKey::from_seed(seed(2));
    ASSERT_TRUE(keys.agree(Instant{}, MemberId(2), Boot(5), other.public_half()));
    EXPECT_TRUE(keys.find(MemberId(2), Boot(5)));
    EXPECT_FALSE(keys.find(MemberId(2), Boot(6)));
    ASSERT_TRUE(keys.agree(Instant{}, MemberId(2), Boot(6), other.public_half()));
    EXPECT_FALSE(keys.find(MemberId(2), Boot(5)));
    EXPECT_EQ(keys.size(), 1U);
}

TEST(PairKeys, one_moment_has_room_for_so_many_agreements_and_no_more) {
    PairKeys keys(seed(1));
    const auto other = crypto::BootKey::from_seed(seed(2)).public_half();
    for (std::size_t count = 1; count <= kAgreementsAtOnceMax; ++count) {
        EXPECT_TRUE(keys.agree(Instant{}, MemberId(count), Boot(1), other)) << count;
    }
    EXPECT_FALSE(keys.agree(Instant{}, MemberId(99), Boot(1), other));
    EXPECT_TRUE(keys.agree(Instant{} + 1ms, MemberId(99), Boot(1), other));
}

TEST(PairKeys, one_above_the_limit_displaces_the_oldest) {
    PairKeys keys(seed(1));
    const auto other = crypto::BootKey::from_seed(seed(2)).public_half();
    Instant now{};
    for (std::size_t count = 1; count <= kPairKeysMax + 1; ++count) {
        now += 1ms;
        ASSERT_TRUE(keys.agree(now, MemberId(count), Boot(1), other));
    }
    EXPECT_EQ(keys.size(), kPairKeysMax);
    EXPECT_FALSE(keys.find(MemberId(1), Boot(1)));
    EXPECT_TRUE(keys.find(MemberId(2), Boot(1)));
    EXPECT_TRUE(keys.find(MemberId(kPairKeysMax + 1), Boot(1)));
}

}  // namespace
}  // namespace grapevine::overlay::pair_keys_test
