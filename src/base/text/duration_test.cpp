#include "base/text/duration.hpp"

#include <gtest/gtest.h>

namespace grapevine::duration_test {
namespace {

using namespace std::chrono_literals;

TEST(ParseDuration, reads_units_fractions_and_sums) {
    EXPECT_EQ(parse_duration("0"), 0s);
    EXPECT_EQ(parse_duration("200us"), 200us);
    EXPECT_EQ(parse_duration("1.1s"), 1100ms);
    EXPECT_EQ(parse_duration("2min"), 2min);
    EXPECT_EQ(parse_duration("1d1h1m1s1ms"), 25h + 61s + 1ms);
    EXPECT_EQ(parse_duration("315359999999ms"), 315'359'999'999ms);
    EXPECT_TRUE(parse_duration("106751d"));
}

TEST(ParseDuration, refuses_everything_else) {
    for (const char* text :
         {"", "5", "s", "-1s", "1 s", "1S", "1m30", "1.2.3s", "1e3s", "106752d"}) {
        EXPECT_FALSE(parse_duration(text)) << text;
    }
}

}  // namespace
}  // namespace grapevine::duration_test
