#include "base/text/encoding.hpp"

#include <gtest/gtest.h>
#include <string>

namespace grapevine::encoding_test {
namespace {

using namespace std::string_view_literals;

std::string decoded(std::string_view bytes) {
    const auto text = decode_text(bytes, "f");
    return text ? std::string(*text) : text.error().message;
}

TEST(Encoding, only_a_mark_at_the_start_is_removed) {
    EXPECT_EQ(decoded("\xef\xbb\xbf{}"), "{}");
    EXPECT_EQ(decoded("\xef\xbb\xbf"), "");
    EXPECT_EQ(decoded("x\xef\xbb\xbf"), "x\xef\xbb\xbf");
    EXPECT_EQ(decoded(""), "");
}

TEST(Encoding, utf16_is_refused_with_and_without_a_mark) {
    EXPECT_EQ(decoded("\xff\xfe{\0"sv), "f is not UTF-8: it has the byte 0xff in line 1");
    EXPECT_EQ(decoded("{\0}\0"sv), "f is not UTF-8: it has the byte 0x00 in line 1");
    EXPECT_EQ(decoded("\0{\0}"sv), "f is not UTF-8: it has the byte 0x00 in line 1");
}

TEST(Encoding, the_first_byte_that_is_not_utf8_is_named_with_its_line) {
    EXPECT_EQ(decoded("\xc3\xa9\n\xe9\n\xff"), "f is not UTF-8: it has the byte 0xe9 in line 2");
    EXPECT_EQ(decoded("x\xc3"), "f is not UTF-8: it has the byte 0xc3 in line 1");
}

TEST(Encoding, surrogates_and_overlong_forms_are_not_utf8) {
    EXPECT_EQ(utf8_prefix_bytes("x\xed\xa0\x80"), 1U);
    EXPECT_EQ(utf8_prefix_bytes("x\xc0\x80"), 1U);
    EXPECT_EQ(utf8_prefix_bytes("x\xf4\x8f\xbf\xbf"), 5U);
}

}  // namespace
}  // namespace grapevine::encoding_test
