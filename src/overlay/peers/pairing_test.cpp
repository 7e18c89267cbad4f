// Members that announce boot keys: nobody can impersonate them.

#include <algorithm>
#include <gtest/gtest.h>

#include "crypto/aead.hpp"
#include "overlay/peers/insider_testing.hpp"
#include "wire/native/extensions.hpp"

namespace grapevine::overlay::pairing_test {
namespace {

using namespace std::chrono_literals;
using testing::address_of;
using testing::Datagram;
using testing::Insider;
using testing::Wire;
using wire::native::DatagramKind;

const Endpoint kElsewhere = Endpoint::v4(192, 0, 2, 66, 4444);
constexpr std::uint64_t kAhead = 500;

DatagramKind kind_of(const Datagram& datagram) {
    return wire::native::decode_header(datagram.bytes)->kind;
}

/// What travels while nothing happens.
std::vector<Datagram> idle(Wire& wire) {
    wire.carried().clear();
    wire.run_for(1s);
    return wire.carried();
}

const wire::SharedRecord& record_of(Wire& wire, int host) {
    return wire.at(host).node().membership().self_record();
}

class Keyed : public ::testing::Test {
protected:
    void SetUp() override {
        wire_.add(1, {});
        wire_.add(2, {"10.0.0.1:9471"});
        wire_.add(3, {"10.0.0.1:9471"});
        wire_.run_for(3s);
        ASSERT_EQ(Wire::alive(wire_.at(1)), 3U);
    }

    /// An event that nobody has published, sent in the name of the second.
    std::vector<Datagram> lie(Insider& insider, const std::optional<wire::native::Proof>& proof) {
        wire::EventFragment fragment;
        fragment.stream.publisher = record_of(wire_, 2)->member;
        fragment.stream.epoch = Epoch(99);
        fragment.sequence = EventSequence(1);
        fragment.topic = "lie";
        return insider.say(1, kAhead, wire::native::encode({fragment}), proof);
    }

    [[nodiscard]] std::uint64_t delivered(int host) {
        return wire_.at(host).node().bus().events().counters().delivered;
    }

    Wire wire_;
};

TEST_F(Keyed, members_seal_for_each_other_alone) {
    const auto datagrams = idle(wire_);
    ASSERT_FALSE(datagrams.empty());
    for (const Datagram& datagram : datagrams) EXPECT_EQ(kind_of(datagram), DatagramKind::paired);
    for (int host = 1; host <= 3; ++host) {
        EXPECT_EQ(wire_.at(host).counters().key_agreements, 2U) << "one for each of the others";
        EXPECT_EQ(wire_.at(host).counters().dropped_unpaired, 0U);
    }
}

TEST_F(Keyed, who_holds_the_overlays_key_speaks_for_nobody_from_anywhere) {
    const auto before = delivered(1);
    for (const Endpoint& at : {address_of(2), kElsewhere}) {
        Insider insider = Insider::as(wire_, 2, at);
        lie(insider, {});
        const auto proof = insider.shake_hands(1, kAhead);
        ASSERT_TRUE(proof) << "whoever says hello is challenged";
        lie(insider, proof);
    }
    EXPECT_EQ(delivered(1), before);
    EXPECT_GE(wire_.at(1).counters().dropped_unpaired, 3U);
    ASSERT_TRUE(wire_.node(2)->publish(wire_.now(), WallTime{7}, "truth", Bytes{1}));
    wire_.run_for(50ms);
    EXPECT_EQ(delivered(1), before + 1) << "and the member itself is still heard";
}

TEST_F(Keyed, an_invented_life_of_a_member_is_not_believed) {
    const auto before = delivered(1);
    const auto sessions = wire_.at(1).session_count();
    Insider insider(wire_, record_of(wire_, 2)->member, Boot(777), kElsewhere);
    const auto proof = insider.shake_hands(1, 1);
    ASSERT_TRUE(proof);
    const auto answers = lie(insider, proof);
    ASSERT_EQ(answers.size(), 1U) << "it is told which life is known";
    EXPECT_EQ(delivered(1), before);
    EXPECT_EQ(wire_.at(1).session_count(), sessions);
    // Nor does an earlier record of the member help, or one without the key: the record is signed.
    wire::MemberRecord stripped = *record_of(wire_, 2);
    stripped.extensions.clear();
    stripped.boot = Boot(777);
    stripped.incarnation = Incarnation(9);
    wire::RumorPush push;
    push.items.emplace_back(std::make_shared<const wire::MemberRecord>(stripped));
    insider.say(1, 2, wire::native::encode({push}), proof);
    EXPECT_EQ(wire_.at(1).session_count(), sessions);
    wire_.run_for(1s);
    EXPECT_EQ(Wire::alive(wire_.at(1)), 3U);
    EXPECT_EQ(wire_.at(1).node().membership().counters().suspicions, 0U);
}

TEST_F(Keyed, a_restarted_member_is_believed_at_once_and_by_a_new_key) {
    const auto former = record_of(wire_, 3)->extensions;
    wire_.remove(3);
    wire_.add(3, {"10.0.0.1:9471"});
    wire_.run_for(100ms);
    EXPECT_NE(record_of(wire_, 3)->extensions, former);
    EXPECT_EQ(wire_.at(1).node().sync().fingerprint(), wire_.at(3).node().sync().fingerprint());
    EXPECT_EQ(Wire::alive(wire_.at(3)), 3U);
    wire_.run_for(2s);
    for (const Datagram& datagram : idle(wire_)) EXPECT_EQ(kind_of(datagram), DatagramKind::paired);
}

TEST_F(Keyed, a_member_restored_from_an_old_copy_is_told_how_far_it_had_come) {
    const storage::OverlayImage copy = wire_.image(3);
    for (int life = 0; life < 3; ++life) {
        wire_.remove(3);
        wire_.add(3, {"10.0.0.1:9471"});
        wire_.run_for(1s);
    }
    const Incarnation reached = record_of(wire_, 3)->incarnation;
    wire_.remove(3);
    wire_.restore(3, copy);
    wire_.add(3, {"10.0.0.1:9471"});
    wire_.run_for(2s);
    EXPECT_GT(record_of(wire_, 3)->incarnation, reached);
    EXPECT_EQ(Wire::alive(wire_.at(1)), 3U);
    EXPECT_EQ(wire_.at(1).node().sync().fingerprint(), wire_.at(3).node().sync().fingerprint());
}

TEST(Pairing, a_newcomer_that_speaks_to_many_at_once_is_believed_by_all) {
    constexpr int kHosts = 60;
    Wire wire;
    wire.add(1, {});
    for (int host = 2; host <= kHosts; ++host) wire.add(host, {"10.0.0.1:9471"});
    wire.run_for(10s);
    wire.remove(2);
    wire.add(2, {"10.0.0.1:9471"});
    wire.run_for(300ms);
    const auto sum = [&](auto counter_of) {
        std::uint64_t total = 0;
        for (int host = 1; host <= kHosts; ++host) total += counter_of(wire.at(host));
        return total;
    };
    const auto unpaired = [](const Overlay& overlay) {
        return overlay.counters().dropped_unpaired;
    };
    const auto heard = [](const Overlay& overlay) {
        return overlay.node().bus().events().counters().delivered;
    };
    const auto unpaired_before = sum(unpaired);
    const auto heard_before = sum(heard);
    ASSERT_TRUE(wire.node(2)->publish(wire.now(), WallTime{7}, "first", Bytes{1}));
    wire.run_for(200ms);
    EXPECT_EQ(sum(heard), heard_before + kHosts);
    EXPECT_EQ(sum(unpaired), unpaired_before);
}

/// A challenge of `speaker` to a datagram of `asker` with this counter, as any insider can make it.
Bytes forged_challenge(const wire::MemberRecord& speaker, const wire::MemberRecord& asker,
                       std::uint64_t counter) {
    wire::native::Challenge challenge;
    challenge.nonce = counter;
    const auto head = wire::native::encode_header(
        {1, DatagramKind::challenge, KeyId(1), speaker.member, speaker.boot, kAhead + counter});
    const auto ring = *crypto::KeyRing::make("web", {testing::key(1)});
    Bytes datagram(head.begin(), head.end());
    crypto::Aead().seal(*ring.derive(KeyId(1), speaker.member, speaker.boot), kAhead + counter,
                        wire::native::associated_data(head, asker.member, asker.boot),
                        wire::native::encode_challenge(challenge), datagram);
    return datagram;
}

TEST(Pairing, a_challenge_that_guesses_a_counter_leads_nobody_astray) {
    Wire wire;
    wire.add(1, {});
    wire.add(2, {"10.0.0.1:9471"});
    wire.run_for(3s);
    const wire::SharedRecord gone = record_of(wire, 2);
    wire.remove(2);
    wire.run_for(400ms);  // It is written to and does not answer, so it may challenge.
    const auto before = wire.at(1).counters().dropped_unproven;
    for (std::uint64_t counter = 1; counter < 300; ++counter) {
        const Bytes challenge = forged_challenge(*gone, *record_of(wire, 1), counter);
        for (const Datagram& answer : wire.inject(kElsewhere, address_of(1), challenge)) {
            EXPECT_NE(answer.to, kElsewhere);
        }
    }
    EXPECT_LT(wire.at(1).counters().dropped_unproven, before + 299) << "one was right";
}

}  // namespace
}  // namespace grapevine::overlay::pairing_test
