#include "protocol/sync/anti_entropy.hpp"

#include <gtest/gtest.h>

#include "protocol/parts_testing.hpp"

namespace grapevine::protocol::anti_entropy_test {
namespace {

struct Host : testing::NodeParts {
    Notices notices{[](const wire::Notice&) { return Notices::Verdict::stranger; }};
    Connectivity connectivity{config, membership};
    Random random{1};
    AntiEntropy sync{config, membership, records, notices, connectivity, packer, random};

    Host() { sync.refresh_entry(kSelf); }
};

TEST(AntiEntropy, only_another_fingerprint_begins_an_exchange_and_not_twice_at_once) {
    Host host;
    const std::uint64_t own = host.sync.fingerprint();
    host.sync.compare({}, Host::kPeer, own);
    EXPECT_TRUE(host.flush().empty());
    host.sync.compare({}, Host::kPeer, own + 1);
    EXPECT_EQ(testing::only<wire::SyncDigest>(host.flush().at(0).packet).size(), 1U);
    host.sync.compare({}, Host::kPeer, own + 1);
    EXPECT_TRUE(host.flush().empty());
}

TEST(AntiEntropy, entries_of_an_unknown_member_cause_a_pull_of_its_record) {
    Host host;
    const MemberId unknown(7);
    wire::SyncEntries entries;
    entries.entries.push_back({unknown, Incarnation(1), {}, {}});
    host.sync.handle_entries({}, Host::kPeer, entries);
    const auto pulls = testing::only<wire::SyncPull>(host.flush().at(0).packet);
    EXPECT_EQ(pulls.at(0).items.at(0).member, unknown);
    EXPECT_TRUE(pulls.at(0).items.at(0).wants_record);
}

TEST(AntiEntropy, a_pulled_record_is_sent_as_a_repair) {
    Host host;
    host.sync.handle_pull(Host::kPeer, {{{.member = Host::kSelf, .wants_record = true}}});
    const auto pushes = testing::only<wire::RumorPush>(host.flush().at(0).packet);
    EXPECT_EQ(pushes.at(0).number, wire::kToldOnRequest);
    EXPECT_EQ(host.sync.counters().records_pushed, 1U);
}

}  // namespace
}  // namespace grapevine::protocol::anti_entropy_test
