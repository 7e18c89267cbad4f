// Whole networks of `Events` machines on trees: what a stable tree costs, and what a broken one.
// Source of the claims: Leitao, Pereira, Rodrigues, "Epidemic Broadcast Trees", SRDS 2007.

#include <algorithm>
#include <chrono>
#include <gtest/gtest.h>
#include <set>
#include <vector>

#include "base/limits.hpp"
#include "protocol/broadcast/tree.hpp"
#include "protocol/events/event_network.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol::tree_network_test {
namespace {

using namespace std::chrono_literals;
using test::EventNetwork;

constexpr std::size_t kBytes = 64;

/// Copies of the payload beyond one per member, of what `work` sends; the paper's relative message
/// redundancy: m / (n - 1) - 1.
template <typename Work>
double redundancy(EventNetwork& network, std::uint64_t events, Work work) {
    const std::uint64_t before = network.fragments_delivered;
    work();
    network.run_for(2s);
    const double copies = static_cast<double>(network.fragments_delivered - before);
    return copies / static_cast<double>(events * (network.members().size() - 1)) - 1;
}

void publish_round(EventNetwork& network, std::uint64_t publishers, Duration pause) {
    for (std::uint64_t id = 1; id <= publishers; ++id) {
        network.publish(id, "t", Bytes(kBytes));
        network.run_for(pause);
    }
}

void expect_complete(EventNetwork& network, std::size_t count) {
    for (const auto& node : network.members()) {
        EXPECT_EQ(node->told.events.size(), count) << "member " << node->id.value();
        EXPECT_EQ(node->told.disorder, 0U);
        EXPECT_TRUE(node->told.gaps.empty());
    }
}

wire::StreamId stream_of(std::uint64_t publisher) {
    return {MemberId{publisher}, Epoch{1}};
}

const Tree& tree_of(EventNetwork& network, MemberId member) {
    return dynamic_cast<const Tree&>(network.at(member).events->spreader());
}

// Plumtree, section 5.2: once the first messages have run, a message costs n - 1 copies.
class StableTree : public ::testing::TestWithParam<std::size_t> {};

TEST_P(StableTree, carries_one_copy_per_member_after_five_events_of_each_publisher) {
    const std::size_t members = GetParam();
    EventNetwork network(members, members);
    network.faults.delay_max = 3ms;
    network.run_for(10s);
    for (int round = 0; round < 5; ++round) publish_round(network, 4, 10ms);
    network.run_for(1s);
    const double rmr = redundancy(network, 80, [&] {
        for (int round = 0; round < 20; ++round) publish_round(network, 4, 5ms);
    });
    EXPECT_LE(rmr, 0.02);
    EXPECT_GE(rmr, 0);
    expect_complete(network, 100);
}

INSTANTIATE_TEST_SUITE_P(Members, StableTree, ::testing::Values(10, 25, 34, 60, 100));

TEST(TreeNetwork, a_group_within_the_root_degree_is_never_flooded) {
    EventNetwork network(33, 1);
    network.run_for(10s);
    const double rmr = redundancy(network, 1, [&] { network.publish(1, "t", Bytes(kBytes)); });
    EXPECT_EQ(rmr, 0);
    for (const auto& node : network.members()) EXPECT_LE(node->told.took.back(), 8ms);
}

TEST(TreeNetwork, a_burst_from_the_first_moment_does_not_cut_the_tree) {
    EventNetwork network(60, 2);
    network.faults.delay_max = 3ms;
    network.run_for(10s);
    for (int i = 0; i < 300; ++i) {
        network.publish(1 + static_cast<std::uint64_t>(i % 3), "t", Bytes(kBytes));
        network.run_for(300us);
    }
    network.run_for(2s);
    expect_complete(network, 300);
    Duration worst{};
    for (const auto& node : network.members()) {
        worst = std::max(worst, std::ranges::max(node->told.took));
    }
    EXPECT_LE(worst, 20ms) << "nobody had to ask";
}

// Section 5.2 of the numbers to test: every member delivers within graft timeout and two hops, and
// redundancy is back below .02 after three messages.
TEST(TreeNetwork, a_cut_link_heals_within_the_graft_timeout_and_two_hops) {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        EventNetwork network(100, seed);
        network.faults.delay_max = 3ms;
        network.run_for(10s);
        for (int round = 0; round < 8; ++round) publish_round(network, 1, 50ms);
        network.run_for(1s);
        // The link from some inner member to one that gets the stream from it.
        MemberId child{2};
        while (tree_of(network, child).upstream(stream_of(1)) == MemberId{1}) {
            child = MemberId{child.value() + 1};
        }
        const MemberId parent = tree_of(network, child).upstream(stream_of(1));
        ASSERT_NE(parent, kNobody);
        network.is_cut = [=](MemberId a, MemberId b) { return a == parent && b == child; };
        for (auto& node : network.members()) node->told.took.clear();
        for (int round = 0; round < 3; ++round) publish_round(network, 1, 300ms);
        Duration worst{};
        for (const auto& node : network.members()) {
            ASSERT_EQ(node->told.took.size(), 3U) << "seed " << seed;
            worst = std::max(worst, std::ranges::max(node->told.took));
        }
        // The announcement waits first, the timeout varies by a quarter; an event takes up to 9 ms
        // to a member behind the broken link, the request and the answer take two hops more.
        const ProtocolConfig& config = network.config;
        EXPECT_LE(worst, config.announce_delay + config.repair_delay * 5 / 4 + 2 * 3ms + 9ms)
            << "seed " << seed;
        const double rmr = redundancy(network, 10, [&] {
            for (int round = 0; round < 10; ++round) publish_round(network, 1, 50ms);
        });
        EXPECT_LE(rmr, 0.02) << "seed " << seed;
        EXPECT_NE(tree_of(network, child).upstream(stream_of(1)), parent);
    }
}

TEST(TreeNetwork, a_member_in_the_middle_that_dies_holds_nobody_up) {
    EventNetwork network(80, 3);
    network.faults.delay_max = 3ms;
    network.run_for(10s);
    for (int round = 0; round < 8; ++round) publish_round(network, 1, 20ms);
    std::set<MemberId> inner;
    for (std::uint64_t id = 2; id <= 80; ++id) {
        inner.insert(tree_of(network, MemberId{id}).upstream(stream_of(1)));
    }
    inner.erase(MemberId{1});
    ASSERT_FALSE(inner.empty());
    network.crash(*inner.begin());
    for (auto& node : network.members()) node->told.took.clear();
    for (int round = 0; round < 10; ++round) publish_round(network, 1, 20ms);
    network.run_for(1s);
    for (const auto& node : network.members()) {
        if (!node->is_up) continue;
        ASSERT_EQ(node->told.took.size(), 10U);
        EXPECT_LE(node->told.took.back(), 15ms) << "the last one came along the tree";
    }
}

TEST(TreeNetwork, events_of_a_few_fragments_travel_along_the_tree) {
    EventNetwork network(40, 4);
    network.faults.delay_max = 3ms;
    network.run_for(10s);
    for (int round = 0; round < 5; ++round) publish_round(network, 1, 20ms);
    network.run_for(1s);
    constexpr std::size_t kFragments = 10;
    const std::uint64_t before = network.fragments_delivered;
    for (int i = 0; i < 20; ++i) {
        network.publish(1, "t", Bytes(kFragments * kFragmentBytesMax));
        network.run_for(20ms);
    }
    network.run_for(2s);
    const double copies = static_cast<double>(network.fragments_delivered - before);
    EXPECT_LE(copies / (20.0 * kFragments * 39), 1.02);
    expect_complete(network, 25);
    for (const auto& node : network.members()) EXPECT_LE(node->told.took.back(), 15ms);
}

TEST(TreeNetwork, a_large_event_costs_little_more_than_itself) {
    EventNetwork network(25, 5);
    network.faults.delay_max = 3ms;
    network.run_for(10s);
    const std::uint64_t before = network.fragments_delivered;
    network.publish(1, "film", Bytes(kEventPayloadBytesMax));
    network.run_for(20s);
    expect_complete(network, 1);
    const double copies = static_cast<double>(network.fragments_delivered - before);
    EXPECT_LE(copies / static_cast<double>(kFragmentsMax * 24), 1.05);
}

}  // namespace
}  // namespace grapevine::protocol::tree_network_test
