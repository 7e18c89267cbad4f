#include "toml/parse.hpp"

#include <gtest/gtest.h>

namespace grapevine::parse_test {
namespace {

std::string dotted(std::size_t count, const std::string& part = "a") {
    std::string key = part;
    while (--count > 0) key.append(" .").append(part);
    return key;
}

TEST(ParseToml, a_name_has_a_limit_of_parts_wherever_it_stands) {
    for (const auto& [before, after] :
         {std::pair("[", "]"), {"[[", "]]"}, {"", " = 1.5"}, {"b = [{c = 1.5, ", " = 1}]"}}) {
        for (const char* part : {"a", "\"=\"", "','"}) {
            const std::string first = std::string("x.y = '''\n\"'''' # '\n") + before;
            EXPECT_TRUE(parse_toml(first + dotted(kTomlKeyPartsMax, part) + after));
            const auto table = parse_toml(first + dotted(kTomlKeyPartsMax + 1, part) + after);
            ASSERT_FALSE(table) << before << part;
            EXPECT_EQ(table.error().line, 3U);
            EXPECT_EQ(table.error().message, "a name has more than 32 parts");
        }
    }
}

TEST(ParseToml, a_fault_has_its_line_and_column) {
    const TomlFault syntax = parse_toml("a = 1\nb = ?\n").error();
    EXPECT_EQ(std::pair(syntax.line, syntax.column), std::pair(std::size_t{2}, std::size_t{5}));
    EXPECT_EQ(parse_toml("a = 1\n" + dotted(kTomlKeyPartsMax + 1)).error().column,
              3 * kTomlKeyPartsMax);
}

TEST(ParseToml, dots_in_strings_and_comments_do_not_count) {
    const std::string dots(100, '.');
    for (const auto& [before, after] : {std::pair("# ", ""),
                                        {"a = \"\\\"", "\""},
                                        {"a = '", "'"},
                                        {"a = \"\"\"\"\n", "\"\"\""},
                                        {"a = ['\\', '", "']"}}) {
        EXPECT_TRUE(parse_toml(before + dots + after)) << before;
    }
}

}  // namespace
}  // namespace grapevine::parse_test
