#include "overlay/bulk_queue.hpp"

#include <gtest/gtest.h>

namespace grapevine::overlay::bulk_queue_test {
namespace {

TEST(BulkQueue, releases_what_is_allowed_in_order_and_refuses_one_above_its_limit) {
    BulkQueue queue;
    for (std::size_t id = 1; id <= kBulkPacketsMax + 1; ++id)
        ASSERT_EQ(queue.push({MemberId(id), {}}), id <= kBulkPacketsMax);
    queue.allow(2);
    std::vector<MemberId> released;
    while (const auto next = queue.pop()) released.push_back(next->to);
    EXPECT_EQ(released, (std::vector{MemberId(1), MemberId(2)}));
}

TEST(BulkQueue, probes_and_writes_of_the_map_are_no_bulk) {
    wire::EventFragment fragment;
    EXPECT_TRUE(is_bulk(fragment));
    EXPECT_TRUE(is_bulk(wire::EventFrontier()));
    EXPECT_FALSE(is_bulk(wire::Ping()));
    fragment.stream.channel = wire::kStateChannel;
    EXPECT_FALSE(is_bulk(fragment));
}

}  // namespace
}  // namespace grapevine::overlay::bulk_queue_test
