// The first seconds of a daemon that has taken the place of another one.
#include "gossiperl/handover.hpp"

#include <gtest/gtest.h>

#include "gossiperl/limits.hpp"
#include "gossiperl/testing.hpp"

namespace grapevine::gossiperl::handover_test {
namespace {

using namespace gossiperl::testing;
using Ids = std::vector<std::string>;
using Side = Handover::Side;

NodeConfig successor(NodeConfig config = testing::config()) {
    config.handover = 10s;
    return config;
}

void hear_order(Bench& bench, const Endpoint& from, const std::string& id) {
    bench.hear(from, make_application(id, "order", {1}).message, id);
}

Ids copies_to(const Bench& bench, const Endpoint& to) {
    Ids ids;
    for (const Node::Send& send : bench.sends) {
        const bool is_message = std::holds_alternative<Application>(send.letter.message);
        if (is_message && send.to == to) ids.push_back(send.letter.id);
    }
    return ids;
}

TEST(Handover, a_client_that_subscribes_again_gets_what_it_has_missed_once) {
    Bench bench(successor());
    hear_order(bench, host(2), "m1");
    hear_order(bench, local(5009), "of this host");
    bench.attach(5001, "app", {"order"});
    hear_order(bench, host(2), "m2");
    bench.attach(5001, "app", {"order"});
    EXPECT_EQ(copies_to(bench, local(5001)), (Ids{"m1", "m2"}));
}

TEST(Handover, a_wrong_secret_gets_nothing) {
    Bench bench(successor());
    hear_order(bench, host(2), "m1");
    bench.attach(5001, "app");
    bench.hear(local(5001), DigestSubscribe{"app", 0, "s", {"order"}, "wrong"});
    EXPECT_EQ(copies_to(bench, local(5001)), Ids{});
}

TEST(Handover, it_ends_on_time) {
    Bench bench(successor());
    hear_order(bench, host(2), "m1");
    bench.run_for(10s - 1ms);
    bench.attach(5001, "early", {"order"});
    bench.run_for(1ms);
    bench.attach(5002, "late", {"order"});
    EXPECT_EQ(copies_to(bench, local(5001)), Ids{"m1"});
    EXPECT_EQ(copies_to(bench, local(5002)), Ids{});
}

TEST(Handover, a_daemon_that_becomes_known_gets_what_was_published_before_once) {
    Bench bench(successor());
    hear_order(bench, local(5001), "m1");
    hear_order(bench, host(3), "of another host");
    bench.subscriber(2, "a", "order");
    hear_order(bench, local(5001), "m2");
    bench.subscriber(2, "a", "order");
    EXPECT_EQ(copies_to(bench, host(2)), (Ids{"m1", "m2"}));
    EXPECT_EQ(bench.node.redeliveries(), 2U);
}

TEST(Handover, the_successor_of_a_daemon_does_not_get_what_that_one_got) {
    Bench bench(successor());
    bench.subscriber(2, "a", "order");
    hear_order(bench, local(5001), "m1");
    bench.subscriber(2, "successor of a", "order");
    EXPECT_EQ(copies_to(bench, host(2)), Ids{"m1"});
}

TEST(Handover, nothing_is_sent_late_to_a_group) {
    Bench bench(successor(multicast_config()));
    hear_order(bench, local(5001), "m1");
    bench.subscriber(2, "a", "order");
    EXPECT_TRUE(bench.sent<Application>().empty());
}

TEST(Handover, all_members_learn_of_a_subscription_in_the_next_round) {
    Bench bench(successor());
    for (std::uint8_t number = 2; number < 7; ++number) bench.digest(number, ip(number));
    bench.attach(5001, "app", {"order"});
    bench.run_for(2s);
    EXPECT_EQ(bench.sent<DigestSubscriptions>().size(), 5U);
    bench.run_for(2s);
    EXPECT_EQ(bench.sent<DigestSubscriptions>().size(), 5U);
}

TEST(Handover, a_message_above_the_limit_of_bytes_is_not_held) {
    const auto of_bytes = [](std::size_t bytes) {
        return Letter{
            "id",
            Application{"order", std::make_shared<const Bytes>(),
                        std::make_shared<const Bytes>(bytes - Handover::kMessageOverheadBytes)}};
    };
    Handover handover(Instant{}, 10s);
    handover.hold(Side::clients, of_bytes(kOldHeldBytesMax + 1));
    EXPECT_EQ(handover.catch_up(Side::clients, "a", "order").size(), 0U);
    handover.hold(Side::clients, of_bytes(kOldHeldBytesMax));
    EXPECT_EQ(handover.catch_up(Side::clients, "b", "order").size(), 1U);
}

TEST(Handover, a_subscription_above_the_limit_gets_nothing) {
    Handover handover(Instant{}, 10s);
    handover.hold(Side::daemons, make_application("m1", "order", {1}));
    std::size_t served = 0;
    for (std::size_t number = 0; number <= kOldSubscriptionsMax; ++number) {
        served += handover.catch_up(Side::daemons, std::to_string(number), "order").size();
    }
    EXPECT_EQ(served, kOldSubscriptionsMax);
}

}  // namespace
}  // namespace grapevine::gossiperl::handover_test
