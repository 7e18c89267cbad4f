#include "protocol/packer.hpp"

#include <gtest/gtest.h>

#include "protocol/parts_testing.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol::packer_test {
namespace {

using testing::NodeParts;

TEST(Packer, probes_go_first_and_each_peer_gets_its_own_packet) {
    NodeParts parts;
    parts.packer.add(NodeParts::kPeer, wire::SyncDigest{});
    parts.packer.add_probe(MemberId(3), wire::Ping{});
    parts.packer.add_probe(NodeParts::kPeer, wire::Ping{});
    const auto sent = parts.flush();
    ASSERT_EQ(sent.size(), 2U);
    EXPECT_EQ(sent[0].to, NodeParts::kPeer);
    ASSERT_EQ(sent[0].packet.size(), 2U);
    EXPECT_TRUE(std::holds_alternative<wire::Ping>(sent[0].packet[0]));
    EXPECT_EQ(sent[1].to, MemberId(3));
    EXPECT_TRUE(parts.packer.is_empty());
}

TEST(Packer, the_section_that_exceeds_the_budget_begins_the_next_packet) {
    NodeParts parts;
    wire::SyncDigest full;
    full.buckets.fill(1);
    const wire::Section digest = full;
    const std::size_t fitting = Packer::kBudget / wire::encoded_size(digest);
    for (std::size_t count = 0; count <= fitting; ++count)
        parts.packer.add(NodeParts::kPeer, wire::Section(digest));
    const auto sent = parts.flush();
    ASSERT_EQ(sent.size(), 2U);
    EXPECT_EQ(sent[0].packet.size(), fitting);
    EXPECT_EQ(sent[1].packet.size(), 1U);
}

TEST(Packer, an_opened_packet_is_sent_only_with_a_hot_rumor) {
    NodeParts parts;
    parts.packer.open(NodeParts::kPeer);
    EXPECT_TRUE(parts.flush().empty());
    parts.rumors.add({}, {RumorKey::Kind::member, NodeParts::kSelf}, kNobody);
    parts.packer.open(NodeParts::kPeer);
    EXPECT_EQ(parts.flush().size(), 1U);
}

}  // namespace
}  // namespace grapevine::protocol::packer_test
