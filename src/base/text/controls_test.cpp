#include "base/text/controls.hpp"

#include <gtest/gtest.h>

namespace grapevine::controls_test {
namespace {

TEST(Controls, those_beyond_ascii_become_visible) {
    EXPECT_EQ(with_visible_controls("\x7f\xc2\x9b"), "\\u007f\\u009b");
    const std::string override{'\xe2', '\x80', '\xae'};
    EXPECT_EQ(with_visible_controls(override), "\\u202e");
}

TEST(Controls, a_stray_byte_is_replaced_and_hides_nothing) {
    EXPECT_EQ(with_visible_controls("\x9b \xe2\xc2\x9b \xe2\""),
              "\\ufffd \\ufffd\\u009b \\ufffd\"");
}

TEST(Controls, letters_of_all_scripts_stay) {
    const char* const text = "grün שלום 日本語 👨‍👩‍👧\n";
    EXPECT_EQ(with_visible_controls(text), text);
}

}  // namespace
}  // namespace grapevine::controls_test
