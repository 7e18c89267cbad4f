#include "control/subscription_cursor.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "cli/limits.hpp"

namespace grapevine::cli::subscription_cursor_test {
namespace {

TEST(SubscriptionCursor, items_change_entries_and_a_whole_cursor_drops_the_others) {
    control::SubscriptionCursor cursor;
    cursor.replace("");
    EXPECT_TRUE(cursor.is_empty());
    cursor.replace("at:l-1,a:1,b:1");
    cursor.merge("at:l-2,a:2");
    EXPECT_EQ(cursor.text(), "at:l-2,a:2,b:1");
    cursor.replace("at:l-3,a:2,c:1");
    EXPECT_EQ(cursor.text(), "at:l-3,c:1,a:2");
}

TEST(SubscriptionCursor, the_cursor_of_a_plain_stream_is_a_position) {
    control::SubscriptionCursor cursor;
    cursor.replace("5f2c-1071");
    EXPECT_EQ(cursor.text(), "at:5f2c-1071");
}

TEST(SubscriptionCursor, a_printed_cursor_leaves_out_the_stream_that_was_idle_for_longest) {
    control::SubscriptionCursor cursor;
    for (std::size_t stream = 0; stream < kPrintedStreamsMax; ++stream)
        cursor.merge(fmt::format("at:l-1,s{}:1", stream));
    EXPECT_EQ(cursor.text(kPrintedStreamsMax), cursor.text());
    cursor.merge("at:l-2,s0:2,new:1");
    EXPECT_EQ(cursor.text(kPrintedStreamsMax) + ",s1:1", cursor.text());
}

}  // namespace
}  // namespace grapevine::cli::subscription_cursor_test
