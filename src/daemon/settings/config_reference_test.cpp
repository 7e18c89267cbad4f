// The generated part of docs/reference/configuration.md.

#include <cstdlib>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fstream>
#include <gtest/gtest.h>
#include <sstream>

#include "daemon/settings/config_keys.hpp"
#include "support/checkout.hpp"

namespace grapevine::daemon::config_reference_test {
namespace {

std::string_view change_text(const Key& key) {
    if (key.change == Key::Change::at_reload) return "at reload";
    return key.is_of_overlay() && key.where != Key::Where::not_in_file ? "overlay restart"
                                                                       : "at restart";
}

std::string reference_row(const Key& key) {
    std::string meaning(key.description);
    if (!key.choices.empty()) {
        meaning += fmt::format(" One of: `{}`.", fmt::join(key.choices, "` `"));
    }
    if (key.is_number()) meaning += fmt::format(" {}.", range_of(key));
    const std::string elsewhere = key.where == Key::Where::only_in_file ? "(only in the file)"
                                  : key.where == Key::Where::not_as_flag
                                      ? fmt::format("(no flag) `{}`", key.environment())
                                      : fmt::format("`{}` `{}`", key.flag(), key.environment());
    return fmt::format("| {} | {} | {} | {} | {} |\n",
                       key.where == Key::Where::not_in_file ? "(not in the file)"
                                                            : fmt::format("`{}`", key.last_name()),
                       elsewhere,
                       key.default_text.empty() ? std::string(key.default_words)
                                                : fmt::format("`{}`", key.default_text),
                       change_text(key), meaning);
}

std::string config_reference() {
    std::string text;
    std::string_view table = "-";
    for (const Key& key : config_keys()) {
        if (table_of(key.name) != table) {
            table = table_of(key.name);
            text += table.empty()        ? "### Top level\n\n"
                    : table == "overlay" ? "\n### `[overlay.NAME]`\n\n"
                                         : fmt::format("\n### `[{}]`\n\n", table);
            text += "| key | flag, environment | default | changes | meaning |\n";
            text += "|---|---|---|---|---|\n";
        }
        text += reference_row(key);
    }
    return text;
}

TEST(Config, the_reference_page_says_what_the_table_says) {
    const std::string path = grapevine::testing::checkout_path("docs/reference/configuration.md");
    std::ifstream file(path);
    std::stringstream content;
    content << file.rdbuf();
    const std::string page = content.str();
    const std::string begin = "<!-- made from src/daemon/settings/config_keys.cpp: begin -->\n\n";
    const std::string end = "\n<!-- end -->";
    const std::size_t first = page.find(begin);
    const std::size_t last = page.find(end);
    ASSERT_NE(first, std::string::npos);
    ASSERT_NE(last, std::string::npos);
    const std::size_t start = first + begin.size();
    if (std::getenv("GV_REWRITE") != nullptr) {
        std::ofstream(path) << page.substr(0, start) + config_reference() + page.substr(last);
        return;
    }
    EXPECT_EQ(page.substr(start, last - start), config_reference())
        << "run this test with GV_REWRITE=1 and review the difference";
}

}  // namespace
}  // namespace grapevine::daemon::config_reference_test
