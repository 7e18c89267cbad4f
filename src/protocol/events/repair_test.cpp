#include "protocol/events/repair.hpp"

#include <gtest/gtest.h>

#include "protocol/limits.hpp"

namespace grapevine::protocol::repair_test {
namespace {

TEST(RepairClaims, one_above_the_limit_displaces_the_oldest_but_not_that_of_the_publisher) {
    constexpr MemberId kPublisher{100};
    Repair repair(kPublisher);
    repair.note_claim(kPublisher, 1, 6);
    for (std::uint64_t id = 1; id <= kSourcesMax; ++id) repair.note_claim(MemberId(id), 5, 6);
    EXPECT_EQ(repair.claims().size(), kSourcesMax);
    EXPECT_EQ(repair.claim_of(MemberId(1)), nullptr);
    EXPECT_EQ(repair.holders(2), std::vector{kPublisher});
}

}  // namespace
}  // namespace grapevine::protocol::repair_test
