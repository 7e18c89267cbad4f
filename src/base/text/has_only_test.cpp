#include "base/text/has_only.hpp"

#include <gtest/gtest.h>
#include <string>

namespace grapevine::has_only_test {
namespace {

TEST(HasOnly, finds_a_bad_byte_at_each_place_of_each_length) {
    const auto is_ascii = [](std::uint8_t byte) { return byte < 0x80; };
    for (std::size_t length = 0; length <= 50; ++length) {
        EXPECT_TRUE(has_only(std::string(length, 'a'), is_ascii));
        for (std::size_t place = 0; place < length; ++place) {
            std::string text(length, 'a');
            text[place] = '\xff';
            EXPECT_FALSE(has_only(text, is_ascii)) << place << " of " << length;
        }
    }
}

}  // namespace
}  // namespace grapevine::has_only_test
