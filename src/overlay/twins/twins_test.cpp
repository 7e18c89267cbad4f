// Copies of one disk that run at once, or one after the other.

#include "overlay/twins/twins.hpp"

#include <algorithm>
#include <gtest/gtest.h>

#include "overlay/limits.hpp"
#include "overlay/testing.hpp"
#include "overlay/twins/conditions.hpp"

namespace grapevine::overlay::twins_test {
namespace {

using namespace std::chrono_literals;
using testing::address_of;
using testing::Wire;
using Names = std::vector<std::string>;
using Verdict = native::Greeting::Verdict;

constexpr const char* kSeed = "10.0.0.1:9471";
constexpr int kOriginal = 3;
constexpr int kCopy = 4;

class Copies : public ::testing::Test {
protected:
    Copies() {
        wire_.set_clock(WallTime{1'700'000'000'000});
        wire_.add(1, {});
        wire_.add(2, {kSeed});
        wire_.add(kOriginal, {kSeed});
        wire_.run_for(11s);
        copy_ = wire_.image(kOriginal);
    }

    void start_copy(int host = kCopy) {
        wire_.restore(host, copy_);
        wire_.add(host, {kSeed});
    }
    bool has_yielded(int host) { return wire_.at(host).twins().yielded_to().has_value(); }
    Names conditions(int host) {
        Names names;
        for (const auto& each : twin_conditions(wire_.now(), "web", wire_.at(host).twins()))
            names.push_back(each.name + " " + each.full_subject());
        return names;
    }
    const protocol::Member& seen_by(int viewer, int host) {
        return *wire_.at(viewer).node().membership().find(
            wire_.at(host).node().membership().self());
    }
    std::ptrdiff_t events_at(int host) {
        return std::ranges::count_if(wire_.actions(host), [](const Overlay::Action& action) {
            return std::holds_alternative<Overlay::EventDelivered>(action);
        });
    }
    void publish(int host) {
        ASSERT_TRUE(wire_.node(host)->publish(wire_.now(), WallTime{1}, "topic", {1}));
    }
    void expect_whole_with(int host) {
        for (const int other : {1, 2}) {
            EXPECT_EQ(seen_by(other, host).status, wire::Status::alive);
            EXPECT_EQ(seen_by(other, host).record->addresses.front(), address_of(host));
            EXPECT_EQ(wire_.at(other).node().sync().fingerprint(),
                      wire_.at(host).node().sync().fingerprint());
        }
        const std::ptrdiff_t before = events_at(2);
        publish(host);
        wire_.run_for(1s);
        EXPECT_EQ(events_at(2), before + 1);
    }

    Wire wire_;
    storage::OverlayImage copy_;
};

TEST_F(Copies, the_later_one_yields_before_anybody_is_suspected) {
    start_copy();
    wire_.run_for(1s);
    EXPECT_TRUE(has_yielded(kCopy));
    EXPECT_FALSE(has_yielded(kOriginal));
    for (const int host : {1, 2, kOriginal})
        EXPECT_EQ(wire_.at(host).node().membership().counters().suspicions, 0U) << host;
    expect_whole_with(kOriginal);
    EXPECT_EQ(conditions(kOriginal), Names{"identity_cloned web"});
    EXPECT_EQ(conditions(1), Names{"identity_cloned web/host-3"});
    wire_.remove(kCopy);
    wire_.run_for(3s);
    EXPECT_EQ(conditions(kOriginal), Names{"identity_cloned web"});
    const Instant later = wire_.now() + kTwinConditionLife;
    EXPECT_TRUE(twin_conditions(later, "web", wire_.at(kOriginal).twins()).empty());
}

TEST_F(Copies, the_later_one_yields_also_with_a_clock_in_the_past_and_a_lower_boot) {
    wire_.set_clock(WallTime{1000});
    wire_.next_boots_from(1000);
    wire_.remove(kOriginal);
    wire_.add(kOriginal, {kSeed});
    wire_.run_for(2s);
    wire_.next_boots_from(100);
    start_copy();
    wire_.run_for(2s);
    EXPECT_TRUE(has_yielded(kCopy));
    EXPECT_FALSE(has_yielded(kOriginal));
    expect_whole_with(kOriginal);
}

TEST_F(Copies, of_ten_from_one_image_one_keeps_the_identity) {
    wire_.remove(kOriginal);
    std::vector<int> hosts;
    for (int host = kCopy; host < kCopy + 10; ++host) {
        start_copy(host);
        hosts.push_back(host);
    }
    wire_.run_for(20s);
    std::erase_if(hosts, [&](int host) { return has_yielded(host); });
    ASSERT_EQ(hosts.size(), 1U);
    expect_whole_with(hosts.front());
}

TEST_F(Copies, a_copy_whose_only_seed_is_its_twin_yields) {
    wire_.remove(1);
    wire_.remove(2);
    wire_.restore(kCopy, copy_);
    wire_.add(kCopy, {"10.0.0.3:9471"});
    wire_.run_for(1s);
    EXPECT_TRUE(has_yielded(kCopy));
    EXPECT_EQ(conditions(kOriginal), Names{"identity_cloned web"});
}

TEST_F(Copies, twins_that_cannot_reach_each_other_are_parted_through_the_members) {
    wire_.cut = {{kOriginal, kCopy}, {kCopy, kOriginal}};
    wire_.set_clock(WallTime{1'800'000'000'000});
    start_copy();
    wire_.run_for(10ms);
    publish(kCopy);
    ASSERT_TRUE(wire_.node(kCopy)->set_record(wire_.now(), "key", "copy"));
    ASSERT_TRUE(wire_.node(kOriginal)->set_record(wire_.now(), "key", "original"));
    wire_.run_for(40s);
    EXPECT_TRUE(has_yielded(kCopy));
    EXPECT_FALSE(has_yielded(kOriginal));
    EXPECT_EQ(conditions(kOriginal), Names{"identity_cloned web"});
    expect_whole_with(kOriginal);
    // Otherwise members would not repair its events.
    EXPECT_GT(wire_.at(kOriginal).node().bus().epoch(), Epoch(1'800'000'000));
    const MemberId id = wire_.at(kOriginal).node().membership().self();
    EXPECT_EQ(*wire_.at(2).node().records().value(id, "key"), "original");
}

TEST_F(Copies, a_member_that_moves_keeps_its_identity_whatever_is_replayed) {
    const std::vector<testing::Datagram> recorded = wire_.carried();
    wire_.remove(kOriginal);
    start_copy();
    wire_.run_for(1s);
    for (const testing::Datagram& datagram : recorded) {
        std::size_t bytes = 0;
        if (datagram.from != address_of(kOriginal)) continue;
        for (const auto& answer : wire_.inject(datagram.from, address_of(kCopy), datagram.bytes))
            bytes += answer.bytes.size();
        EXPECT_LE(bytes, datagram.bytes.size());
    }
    wire_.run_for(5s);
    EXPECT_FALSE(has_yielded(kCopy));
    for (const int host : {1, 2, kCopy}) EXPECT_EQ(conditions(host), Names{}) << host;
    expect_whole_with(kCopy);
}

TEST_F(Copies, an_old_copy_is_reported_and_its_first_write_is_not_lost) {
    wire_.remove(kOriginal);
    wire_.add(kOriginal, {kSeed});
    ASSERT_TRUE(wire_.node(kOriginal)->set_record(wire_.now(), "key", "lost"));
    wire_.run_for(1s);
    wire_.remove(kOriginal);
    start_copy(kOriginal);
    // With the same version as the write that the copy does not know.
    ASSERT_TRUE(wire_.node(kOriginal)->set_record(wire_.now(), "key", "new"));
    wire_.run_for(5s);
    EXPECT_FALSE(has_yielded(kOriginal));
    EXPECT_EQ(conditions(kOriginal), Names{"state_restored web"});
    const MemberId id = wire_.at(kOriginal).node().membership().self();
    EXPECT_EQ(*wire_.at(2).node().records().value(id, "key"), "new");
}

TEST(OldCopy, is_reported_although_its_daemon_has_only_run_on_for_four_hours) {
    Wire wire;
    wire.profile = protocol::Profile::wan;
    wire.add(1, {});
    wire.add(2, {kSeed});
    wire.run_for(11s);
    const storage::OverlayImage copy = wire.image(2);
    wire.run_for(4h + 20s);
    wire.remove(2);
    wire.restore(2, copy);
    wire.add(2, {kSeed});
    wire.run_for(10s);
    const auto found = twin_conditions(wire.now(), "web", wire.at(2).twins());
    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found.front().name, "state_restored");
}

wire::MemberRecord life(std::uint64_t boot, std::uint32_t incarnation) {
    wire::MemberRecord record;
    record.boot = Boot(boot);
    record.incarnation = Incarnation(incarnation);
    record.addresses = {Endpoint::v4(10, 0, 0, 1, static_cast<std::uint16_t>(boot))};
    return record;
}

TEST(Twins, a_verdict_without_our_present_nonce_has_no_effect) {
    const wire::MemberRecord own = life(2, 1);
    Twins twins(own, 1);
    twins.hear_hello(Instant{}, own, address_of(1), Boot(1));
    const std::uint64_t nonce = std::get<Twins::Greet>(twins.poll().value()).greeting.nonce;
    const auto judge = [&](Instant now, std::uint64_t echo) {
        native::Greeting greeting;
        greeting.echo = echo;
        greeting.verdict = Verdict::sender_keeps;
        twins.hear_greeting(now, own, address_of(1), Boot(1), greeting);
        return twins.yielded_to().has_value();
    };
    EXPECT_FALSE(judge(Instant{}, nonce + 2));
    EXPECT_FALSE(judge(Instant{} + Twins::kNonceLife, nonce));
    EXPECT_TRUE(judge(Instant{} + Twins::kNonceLife - 1ms, nonce));
}

TEST(Twins, records_of_an_earlier_life_in_rising_order_are_no_twin) {
    wire::MemberRecord own = life(2, 1);
    Twins twins(own, 1);
    for (std::uint32_t incarnation = 1; incarnation < 1000; ++incarnation) {
        twins.hear_record(Instant{}, own, life(1, incarnation));
        own.incarnation = std::max(own.incarnation, Incarnation(incarnation + 1));
        while (const auto action = twins.poll())
            own.incarnation = std::get<Twins::Outrank>(*action).above.next();
    }
    EXPECT_FALSE(twins.yielded_to());
}

TEST(Twins, the_life_above_the_limit_displaces_the_first) {
    const wire::MemberRecord own = life(1000, 5);
    Twins twins(own, 1);
    for (std::uint64_t boot = 1; boot <= kTwinsMax + 1; ++boot)
        twins.hear_record(Instant{} + boot * 1us, own, life(boot, 1));
    twins.advance(Instant{} + 1ms, own);
    std::vector<Boot> greeted;
    while (const auto action = twins.poll())
        greeted.push_back(std::get<Twins::Greet>(*action).boot);
    ASSERT_EQ(greeted.size(), kTwinsMax);
    EXPECT_EQ(greeted.front(), Boot(2));
}

TEST_F(Copies, a_holder_of_the_overlay_key_cannot_make_a_member_yield) {
    const wire::MemberRecord& victim = *seen_by(1, kOriginal).record;
    const crypto::KeyRing ring = make_ring(wire_.at(1).settings(), {testing::key(1)});
    const auto send = [&](const native::Greeting& greeting) {
        native::DatagramHeader header;
        header.kind = native::DatagramKind::challenge;
        header.key = KeyId(1);
        header.sender = victim.member;
        header.boot = Boot(UINT64_MAX);
        const native::HeaderBytes head = native::encode_header(header);
        Bytes datagram(head.begin(), head.end());
        crypto::Aead().seal(ring.derive(header.key, header.sender, header.boot).value(), 0,
                            native::associated_data(head, victim.member, victim.boot),
                            native::encode_greeting(greeting), datagram);
        return wire_.inject(address_of(9), address_of(kOriginal), datagram).size();
    };
    native::Greeting greeting;
    const Bytes text = native::encode_greeting_signed_part(greeting, Boot(UINT64_MAX), victim.boot);
    greeting.signature = wire_.at(1).signer().sign(text);
    EXPECT_EQ(send(greeting), 0U);
    greeting.signature = wire_.at(kOriginal).signer().sign(text);
    EXPECT_EQ(send(greeting), 1U);
}

}  // namespace
}  // namespace grapevine::overlay::twins_test
