#include "api/consul/filter.hpp"

#include <boost/json/parse.hpp>
#include <gtest/gtest.h>

#include "api/consul/limits.hpp"

namespace grapevine::api::consul::filter_test {
namespace {

std::string verdict(const std::string& text) {
    const auto sample =
        boost::json::parse(R"({"Name":"","Port":0,"Tags":[],"Meta":{},"Checks":[{"Status":""}]})");
    const auto entry = boost::json::parse(R"({"Name":"web","Port":80,"Tags":["blue"],
        "Meta":{"v":"1","a.b":"\""},"Checks":[{"Status":"passing"},{"Status":"critical"}]})");
    const auto filter = Filter::parse(text, sample);
    return !filter ? "refused" : filter->keeps(entry) ? "kept" : "dropped";
}

TEST(ConsulFilter, keeps_what_the_expression_says) {
    for (const char* text :
         {"", "Name==web", R"(Meta.v == "1")", R"(Meta["a.b"] == "\"")", "Port != 81",
          "blue in Tags", "`red` not in Tags", "Meta contains v", "Name contains e", "Meta.x != 1",
          "Meta.x is empty", "Tags is not empty", R"(Name matches "^\\w+$")",
          "Checks.Status == critical", "Checks.Status != passing",
          "Port == 80 or Port == 1 and Name == db", "not Port == 1"}) {
        EXPECT_EQ(verdict(text), "kept") << text;
    }
    for (const char* text :
         {"Name == we", "blu in Tags", "Meta.x == 1", "Meta is empty", "Name not matches e",
          "Tags not contains blue", "Checks.Status == warning",
          "(Port == 80 or Port == 1) and Name == db", "not Port == 1 and Name == db"}) {
        EXPECT_EQ(verdict(text), "dropped") << text;
    }
}

TEST(ConsulFilter, refuses_what_it_does_not_understand) {
    for (const char* text :
         {"Nmae == web", "Name", "Name = web", "Name ==", "Name == \"web", "Name == 'web'",
          "Port > 1", "Tags == blue", "Port is empty", "Name.x == 1", "(Port == 1", "Port == 1)",
          "Port == 1 && Port == 2", "Name matches `(`", "any Tags as t { t == blue }"}) {
        EXPECT_EQ(verdict(text), "refused") << text;
    }
}

/// A regular expression of exactly this many steps.
std::string pattern_of(std::size_t steps) {
    std::size_t letters = steps - (Pattern::parse("a").value().size() - 1);
    std::string text;
    for (char letter = 'a'; letters > 0; letter = letter == 'a' ? 'b' : 'a') {
        const std::size_t count = std::min<std::size_t>(letters, 1000);  // Go's largest count.
        text += letter + ("{" + std::to_string(count) + "}");
        letters -= count;
    }
    return text;
}

TEST(ConsulFilter, has_limits) {
    for (const std::size_t above : {0U, 1U}) {
        const auto nested = [&](const char* text) {
            const std::size_t depth = kConsulFilterDepthMax + above;
            return std::string(depth, '(') + text + std::string(depth, ')');
        };
        const std::string letter = "Name matches w";
        const std::size_t others = Pattern::parse("w").value().size();
        for (const std::string& text :
             {std::string(kConsulFilterBytesMax + above, ' '), nested("Port == 80"),
              "Name not matches `" + pattern_of(kConsulPatternStepsMax + above) + "`",
              letter + " or Name matches `" + pattern_of(kConsulPatternStepsMax - others + above) +
                  "`"}) {
            EXPECT_EQ(verdict(text), above == 0 ? "kept" : "refused") << text;
        }
    }
}

TEST(ConsulPattern, matches_one_text_and_not_the_other) {
    const char* const cases[][3] = {{"eb", "web1", "wb"},
                                    {"^(web|db|)$", "db", "webdb"},
                                    {"^a.*z$", "az", "aza"},
                                    {"^(?:ab)+$", "abab", ""},
                                    {"^ab??c", "ac", "abbc"},
                                    {"^a{2,3}$", "aaa", "aaaa"},
                                    {"^a{2,}$", "aaaa", "a"},
                                    {"^[a-c\\d-]+$", "b-7", "d"},
                                    {"(?i)^w[^e]b", "WAB", "wEb"},
                                    {"a\\.b", "a.b", "axb"},
                                    {"\\S\\s\\W", "a -", "a b"},
                                    {"^(a*)*b", "aab", "aac"},
                                    {"\\bweb\\b", "a web 1", "web1"},
                                    {"^[[:alpha:]]+$", "web", "web1"},
                                    {"^\\pL.$", "äö", "1ö"}};
    for (const auto& [text, yes, no] : cases) {
        EXPECT_TRUE(Pattern::parse(text).value().matches(yes)) << text;
        EXPECT_FALSE(Pattern::parse(text).value().matches(no)) << text;
    }
    EXPECT_TRUE(Pattern::parse("^.{0,500}$"));
    EXPECT_TRUE(Pattern::parse("(?i)\\W{1000}"));
    EXPECT_TRUE(Pattern::parse("(?i)[^k]{1000}"));
    EXPECT_FALSE(Pattern::parse("(a+)+b").value().matches(std::string(512, 'a'))) << "and it ends";
    for (const char* text : {"a)", "[a", "*a", "a**", "a{3,2}", "\\1", "a\\", "(?=a)", "[z-a]",
                             "(a{99}){99}", "\\pL{1000}"}) {
        EXPECT_FALSE(Pattern::parse(text)) << text;
    }
}

}  // namespace
}  // namespace grapevine::api::consul::filter_test
