#include "overlay/peers/sealer.hpp"

#include <gtest/gtest.h>

#include "overlay/testing.hpp"

namespace grapevine::overlay::sealer_test {
namespace {

using Kind = native::DatagramKind;

constexpr crypto::Life kSender{MemberId(1), Boot(1)};
constexpr crypto::Life kReceiver{MemberId(2), Boot(2)};

crypto::KeyRing ring_of(const crypto::OverlayKey& key) {
    return crypto::KeyRing::make("web", {key}).value();
}

struct Ends {
    Sealer sender{ring_of(testing::key(1)), kSender, testing::boot_seed(kSender.boot)};
    Sealer receiver{ring_of(testing::key(1)), kReceiver, testing::boot_seed(kReceiver.boot)};
    Bytes body = Bytes(40, 7);

    Bytes seal(KeyId key = KeyId(1)) { return sender.seal(key, Kind::data, kReceiver, body); }
    bool open(const Bytes& datagram, crypto::Life as = kReceiver) {
        const auto header = native::decode_header(datagram).value();
        const auto key = receiver.ring().derive(header.key, header.sender, header.boot);
        return key && receiver.open(datagram, header, *key, as);
    }
};

TEST(Sealer, a_datagram_opens_unchanged_and_only_in_the_boot_of_its_receiver) {
    Ends ends;
    Bytes datagram = ends.seal();
    ASSERT_TRUE(ends.open(datagram));
    EXPECT_EQ(*ends.receiver.plaintext(), ends.body);
    EXPECT_FALSE(ends.open(datagram, {kReceiver.member, Boot(3)}));
    datagram.back() ^= 1U;
    EXPECT_FALSE(ends.open(datagram));
}

TEST(Sealer, a_new_ring_replaces_the_derived_keys_but_not_the_counter) {
    Ends ends;
    EXPECT_EQ(native::decode_header(ends.seal()).value().counter, 1U);
    const crypto::OverlayKey same_id{KeyId(1), testing::key(9).secret};
    ends.sender.set_ring(ring_of(same_id));
    const Bytes datagram = ends.seal();
    EXPECT_EQ(native::decode_header(datagram).value().counter, 2U);
    EXPECT_FALSE(ends.open(datagram));
    ends.receiver.set_ring(ring_of(same_id));
    EXPECT_TRUE(ends.open(datagram));
}

TEST(Sealer, the_tag_of_data_proves_the_key_of_the_pair) {
    Ends ends;
    const auto agree = [](Sealer& own, Sealer& other, crypto::Life life) {
        return own.pairs().agree({}, life.member, life.boot, other.pairs().own().public_half());
    };
    ASSERT_NE(agree(ends.sender, ends.receiver, kReceiver), nullptr);
    const Bytes datagram = ends.seal();
    const auto header = native::decode_header(datagram).value();
    ASSERT_TRUE(ends.open(datagram));
    const auto body = native::split_pair_tag(*ends.receiver.plaintext()).value();
    const auto is_proven_for = [&](Sealer& other) {
        return ends.receiver.verify_tag(datagram, header, *agree(ends.receiver, other, kSender),
                                        body);
    };
    EXPECT_TRUE(is_proven_for(ends.sender));
    EXPECT_FALSE(is_proven_for(ends.receiver));
}

}  // namespace
}  // namespace grapevine::overlay::sealer_test
