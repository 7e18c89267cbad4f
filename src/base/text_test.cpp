#include "base/text.hpp"

#include <cstdint>
#include <gtest/gtest.h>

namespace grapevine::text_test {
namespace {

TEST(Text, trim_removes_only_the_given_blanks_and_only_at_the_ends) {
    EXPECT_EQ(trim(" \ta b\t "), "a b");
    EXPECT_EQ(trim(" a\r\n"), "a\r\n");
    EXPECT_EQ(trim(" a\r\n", kBlanksAndLineEnds), "a");
    EXPECT_EQ(trim(" \t"), "");
    EXPECT_EQ(trim(""), "");
}

TEST(Text, to_lower_changes_only_ascii_letters) {
    EXPECT_EQ(to_lower("@AZ[az-\xc3\x84"), "@az[az-\xc3\x84");
}

TEST(Text, a_number_fills_the_whole_text_and_fits_its_type) {
    EXPECT_EQ(parse_number<std::uint8_t>("255"), 255);
    EXPECT_EQ(parse_number<int>("-7"), -7);
    EXPECT_EQ(parse_number<int>("ff", 16), 255);
    EXPECT_EQ(parse_number<double>("0.5"), 0.5);
    for (const char* text : {"", "256", "-1", "+1", " 1", "1 ", "1x", "0x1"}) {
        EXPECT_EQ(parse_number<std::uint8_t>(text), std::nullopt) << text;
    }
}

}  // namespace
}  // namespace grapevine::text_test
