#include "base/text/toml_text.hpp"

#include <gtest/gtest.h>

namespace grapevine::toml_text_test {
namespace {

std::string dotted(std::size_t count, const std::string& part = "a") {
    std::string key = part;
    while (--count > 0) key.append(" .").append(part);
    return key;
}

TEST(TomlText, a_name_has_a_limit_of_parts_wherever_it_stands) {
    for (const auto& [before, after] :
         {std::pair("[", "]"), {"[[", "]]"}, {"", " = 1.5"}, {"b = [{c = 1.5, ", " = 1}]"}}) {
        for (const char* part : {"a", "\"=\"", "','"}) {
            const std::string first = std::string("x.y = '''\n\"'''' # '\n") + before;
            EXPECT_FALSE(overlong_toml_key(first + dotted(kTomlKeyPartsMax, part) + after));
            const auto fault =
                overlong_toml_key(first + dotted(kTomlKeyPartsMax + 1, part) + after);
            ASSERT_TRUE(fault) << before << part;
            EXPECT_EQ(fault->line, 3U);
        }
    }
}

TEST(TomlText, dots_in_strings_and_comments_do_not_count) {
    const std::string dots(100, '.');
    for (const auto& [before, after] : {std::pair("# ", ""),
                                        {"a = \"\\\"", "\""},
                                        {"a = '", "'"},
                                        {"a = \"\"\"\"\n", "\"\"\""},
                                        {"a = ['\\', '", "']"}}) {
        EXPECT_FALSE(overlong_toml_key(before + dots + after)) << before;
    }
}

}  // namespace
}  // namespace grapevine::toml_text_test
