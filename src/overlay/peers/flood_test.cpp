// What an outsider without a key can do by flooding.

#include <gtest/gtest.h>

#include "base/random.hpp"
#include "overlay/peers/stranger_gate.hpp"
#include "overlay/testing.hpp"
#include "wire/limits.hpp"
#include "wire/native/header.hpp"

namespace grapevine::overlay::flood_test {
namespace {

using namespace std::chrono_literals;
using testing::address_of;
using testing::Wire;

enum class From : std::uint8_t { one_network, everywhere };

/// The smallest datagrams that cost a key derivation, evenly spaced, while the second host joins
/// the first; how long that takes.
Duration join_during_a_flood(Duration pause, From from) {
    Wire wire;
    Random random(7);
    wire.add(1, {});
    const auto flood = [&] {
        wire::native::DatagramHeader header;
        header.key = KeyId(1);
        header.sender = MemberId(1 + random.next() / 2);
        header.boot = Boot(random.next());
        const auto head = wire::native::encode_header(header);
        Bytes bytes(head.begin(), head.end());
        bytes.resize(kDatagramBytesMin, 0x55);
        const auto any = static_cast<std::uint32_t>(random.next());
        const Endpoint source = from == From::one_network
                                    ? Endpoint::v4(192, 0, 2, static_cast<std::uint8_t>(any), 5)
                                    : Endpoint::v4(static_cast<std::uint8_t>(any >> 24U),
                                                   static_cast<std::uint8_t>(any >> 16U),
                                                   static_cast<std::uint8_t>(any >> 8U), 1, 5);
        EXPECT_TRUE(wire.inject(source, address_of(1), bytes).empty());
        wire.run_for(pause);
    };
    while (wire.now() < Instant{} + 2s) flood();
    wire.add(2, {"10.0.0.1:9471"});
    const Instant start = wire.now();
    while (Wire::alive(wire.at(2)) < 2 && wire.now() < start + 5s) flood();
    return wire.now() - start;
}

TEST(Flood, of_a_megabit_delays_a_join_by_less_than_a_second) {
    constexpr Duration kPause = 352us;  // 44 bytes each.
    EXPECT_LT(join_during_a_flood(kPause, From::one_network), 1s);
    EXPECT_LT(join_during_a_flood(kPause, From::everywhere), 1s);
}

TEST(Flood, of_ten_megabits_from_one_network_delays_no_join_from_another) {
    EXPECT_LT(join_during_a_flood(35us, From::one_network), 1s);
}

TEST(Overlay, a_challenge_that_comes_from_elsewhere_draws_nothing_there) {
    Wire wire;
    wire.add(1, {"10.0.0.9:9471"});
    wire.add(2, {});
    wire.run_for(100ms);
    ASSERT_FALSE(wire.carried().empty());
    const testing::Datagram hello = wire.carried().front();
    ASSERT_EQ(hello.to, address_of(9));
    const auto challenges = wire.inject(address_of(1), address_of(2), hello.bytes);
    ASSERT_EQ(challenges.size(), 1U);
    const Endpoint victim = Endpoint::v4(192, 0, 2, 66, 53);
    const auto drawn = wire.inject(victim, address_of(1), challenges.front().bytes);
    EXPECT_FALSE(drawn.empty());
    for (const testing::Datagram& datagram : drawn) EXPECT_EQ(datagram.to, address_of(9));
}

TEST(StrangerGate, takes_so_many_from_one_network_and_in_all) {
    StrangerGate gate(1);
    const auto admitted = [&](std::uint8_t a, int tries) {
        int count = 0;
        while (tries-- > 0) count += gate.admit(Instant{}, Endpoint::v4(a, 0, 0, 1, 1), false);
        return count;
    };
    EXPECT_EQ(admitted(1, 20'000), kStrangersPerNetwork);
    EXPECT_GT(admitted(2, 10), 0);
    int others = 10;
    for (std::uint8_t network = 3; network < 20; ++network) others += admitted(network, 20'000);
    EXPECT_EQ(others, kStrangersPerSecond - kStrangersPerNetwork);
}

TEST(StrangerGate, keeps_a_share_for_who_is_at_home) {
    StrangerGate gate(1);
    for (int count = 0; count < 50'000; ++count) {
        (void)gate.admit(Instant{}, Endpoint::v4(static_cast<std::uint8_t>(count), 0, 0, 1, 1),
                         false);
    }
    int known = 0;
    for (int count = 0; count < 10'000; ++count) {
        known += gate.admit(Instant{}, address_of(1), true);
    }
    EXPECT_EQ(known, kKnownPerSecond);
}

}  // namespace
}  // namespace grapevine::overlay::flood_test
