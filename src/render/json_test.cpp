// base/json.hpp is tested here, because the tests of `base` do not link Boost::json.
#include "base/json.hpp"

#include <gtest/gtest.h>

namespace grapevine::render::json_test {
namespace {

TEST(TolerantJson, reads_fields_of_the_expected_type) {
    const auto object = json_or_null(
        R"({"s":"a","b_base64":"/wA=","n":9007199254740993,"r":1.5,"t":true,"l":[1],"o":{"k":1}})");
    EXPECT_EQ(string_at(object, "s"), "a");
    EXPECT_EQ(bytes_at(object, "s"), "a");
    EXPECT_EQ(bytes_at(object, "b"), std::string("\xff\0", 2));
    EXPECT_EQ(number_at(object, "n"), 9'007'199'254'740'993);
    EXPECT_EQ(number_at(object, "r"), 1);
    EXPECT_EQ(real_at(object, "r"), 1.5);
    EXPECT_TRUE(truth_at(object, "t"));
    EXPECT_EQ(items_at(object, "l").size(), 1U);
    EXPECT_EQ(table_at(object, "o").size(), 1U);
}

TEST(TolerantJson, reads_anything_else_as_empty_or_zero) {
    for (const char* text : {"{", "[1]", "{}", R"({"k":null})", R"({"k":1e300})",
                             R"({"k":18446744073709551615})", R"({"k_base64":"?"})"}) {
        const auto value = json_or_null(text);
        EXPECT_EQ(string_at(value, "k"), "") << text;
        EXPECT_EQ(bytes_at(value, "k"), "") << text;
        EXPECT_EQ(number_at(value, "k"), 0) << text;
        EXPECT_FALSE(truth_at(value, "k")) << text;
        EXPECT_TRUE(items_at(value, "k").empty()) << text;
        EXPECT_TRUE(table_at(value, "k").empty()) << text;
    }
}

}  // namespace
}  // namespace grapevine::render::json_test
