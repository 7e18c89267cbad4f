#include "protocol/sync/record_requests.hpp"

#include <gtest/gtest.h>

namespace grapevine::protocol::record_requests_test {
namespace {

using namespace std::chrono_literals;

RecordRequests with(std::uint64_t count) {
    RecordRequests requests;
    for (std::uint64_t id = 1; id <= count; ++id) EXPECT_TRUE(requests.admit({}, MemberId(id), 1s));
    return requests;
}

TEST(RecordRequests, few_are_repeated_at_once_and_many_after_their_life) {
    EXPECT_TRUE(with(RecordRequests::kFewMax).admit({}, MemberId(1), 1s));
    RecordRequests many = with(RecordRequests::kFewMax + 1);
    EXPECT_FALSE(many.admit(Instant(999ms), MemberId(1), 1s));
    EXPECT_TRUE(many.admit(Instant(1s), MemberId(1), 1s));
}

TEST(RecordRequests, beyond_the_limit_none_is_held_back) {
    RecordRequests full = with(kMembersMax + 1);
    EXPECT_FALSE(full.admit({}, MemberId(kMembersMax), 1s));
    EXPECT_TRUE(full.admit({}, MemberId(kMembersMax + 1), 1s));
}

}  // namespace
}  // namespace grapevine::protocol::record_requests_test
