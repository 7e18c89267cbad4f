#include "overlay/peers/signatures.hpp"

#include <gtest/gtest.h>

#include "overlay/testing.hpp"
#include "protocol/testing.hpp"

namespace grapevine::overlay::signatures_test {
namespace {

using namespace std::chrono_literals;

/// A member that checks its own votes.
struct Voter {
    crypto::Identity identity = crypto::Identity::from_seed(testing::boot_seed(Boot(1)));
    protocol::Membership membership{record(), protocol::profile_config(protocol::Profile::lan)};
    admission::Ledger ledger{{.overlay = "web"}, {}};
    RecordCache records;
    VoteChecker checker{membership, ledger, records.votes()};
    PacketSigner signer{identity};

    [[nodiscard]] wire::SharedRecord record() const {
        wire::MemberRecord own = *protocol::testing::record_of(identity.member(), 1);
        own.public_key = identity.public_key();
        return std::make_shared<const wire::MemberRecord>(own);
    }
};

wire::Packet unsigned_verdict(MemberId voter) {
    return {wire::BurstVerdict{
        .target = MemberId(9), .incarnation = Incarnation(1), .vote = wire::Vote{voter}}};
}

TEST(PacketSigner, our_vote_leaves_with_a_signature_that_passes_the_check) {
    Voter voter;
    const Bytes sections = voter.signer.encode(unsigned_verdict(voter.identity.member()));
    wire::Packet packet = native::decode(sections, voter.records).value().packet;
    EXPECT_EQ(voter.checker.check({}, packet).false_sections, 0U);
    EXPECT_EQ(packet.size(), 1U);
}

TEST(VoteChecker, false_votes_are_removed_and_reported_once_a_minute) {
    Voter voter;
    const auto is_reported = [&](Duration time) {
        wire::Packet packet = unsigned_verdict(voter.identity.member());
        const VoteChecker::Removed removed = voter.checker.check(Instant{} + time, packet);
        EXPECT_EQ(removed.false_sections, 1U);
        EXPECT_TRUE(packet.empty());
        return removed.is_report_due;
    };
    EXPECT_TRUE(is_reported(0s));
    EXPECT_FALSE(is_reported(59s));
    EXPECT_TRUE(is_reported(60s));
}

TEST(VoteChecker, the_vote_of_an_unknown_member_is_removed_without_a_report) {
    Voter voter;
    wire::Packet packet = unsigned_verdict(MemberId(5));
    const VoteChecker::Removed removed = voter.checker.check({}, packet);
    EXPECT_EQ(removed.unknown_votes, 1U);
    EXPECT_FALSE(removed.is_report_due);
    EXPECT_TRUE(packet.empty());
}

}  // namespace
}  // namespace grapevine::overlay::signatures_test
