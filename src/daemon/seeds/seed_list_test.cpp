#include "daemon/seeds/seed_list.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "daemon/limits.hpp"
#include "daemon/settings/config.hpp"

namespace grapevine::daemon::seed_list_test {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;
using Need = SeedList::Need;

/// Runs the command when it is due, and returns how long that took from `now`.
Duration run_next(SeedList& list, Instant& now, Need need, const Outcome<Texts>& listed) {
    const Instant begun = now;
    while (!list.is_due(now, need)) now += 1s;
    list.take(now, need, listed);
    return now - begun;
}

std::expected<Config, std::vector<Refusal>> load(std::string_view keys,
                                                 ConfigSources sources = {}) {
    sources.host_name = "here";
    return load_config_text(sources, fmt::format("[overlay.a]\n{}", keys), "/etc/g.toml");
}

std::string problem_of(std::string_view keys) {
    const auto config = load(keys);
    return config ? "accepted" : describe(config.error().front());
}

TEST(SeedList, output_has_seeds_as_tools_print_them) {
    EXPECT_EQ(parse_seed_list("# a, b\r\n10.0.0.1\t10.0.0.2:7,web # c\nweb:9471\n2001:db8::7"),
              (Texts{"10.0.0.1:9471", "10.0.0.2:7", "[2001:db8::7]:9471", "web:9471"}));
    EXPECT_EQ(parse_seed_list("\xef\xbb\xbfudp://web\r\n"), Texts{"web:9471"});
}

TEST(SeedList, one_wrong_word_or_no_seed_refuses_all) {
    for (const char* output : {"", " \n", "# web", "web [\"db\"]", "web 10.0.0."}) {
        EXPECT_FALSE(parse_seed_list(output)) << output;
    }
}

TEST(SeedList, output_has_a_limit) {
    std::string output = "web";
    output.resize(kSeedsOutputBytesMax, ' ');
    EXPECT_TRUE(parse_seed_list(output));
    EXPECT_FALSE(parse_seed_list(output + ' '));
}

TEST(SeedList, of_a_long_list_each_run_takes_other_seeds) {
    Texts many;
    for (std::size_t host = 0; host <= kListedSeedsMax; ++host)
        many.push_back(fmt::format("h{}:1", host));
    SeedList list(1);
    list.take({}, Need::alone, many);
    const Texts first = list.seeds();
    EXPECT_EQ(first.size(), kListedSeedsMax);
    list.take({}, Need::alone, many);
    EXPECT_NE(list.seeds(), first);
}

TEST(SeedList, failures_keep_the_seeds_and_are_retried_with_growing_pauses) {
    SeedList list(1);
    Instant now{};
    const Outcome<Texts> failed = refuse(Refusal::Code::unavailable, "down");
    EXPECT_EQ(run_next(list, now, Need::none, Texts{"a:1"}), 0s);
    for (const auto pause : {600s, 2s, 4s, 8s, 16s, 32s, 60s, 60s}) {
        EXPECT_EQ(run_next(list, now, Need::none, failed), pause);
        EXPECT_EQ(list.seeds(), Texts{"a:1"});
        EXPECT_TRUE(list.failure());
    }
    EXPECT_EQ(run_next(list, now, Need::none, Texts{"b:1"}), 60s);
    EXPECT_FALSE(list.failure());
    EXPECT_EQ(run_next(list, now, Need::none, Texts{"b:1"}), 600s);
}

TEST(SeedList, a_member_that_is_alone_asks_sooner) {
    SeedList list(1);
    Instant now{};
    for (const auto pause : {0s, 2s, 4s, 8s})
        EXPECT_EQ(run_next(list, now, Need::alone, Texts{"a:1"}), pause);
    list.hurry();
    EXPECT_TRUE(list.is_due(now, Need::none));
}

TEST(SeedsCommand, is_read_word_for_word_and_described) {
    const auto config = load("keys = ['open']\nseeds_command = ['sh', '-c', 'echo a,b c']");
    ASSERT_TRUE(config);
    EXPECT_EQ(config->seeds_commands.at("a"), (Texts{"sh", "-c", "echo a,b c"}));
    EXPECT_TRUE(describe_config(*config).contains(R"(seeds_command = ["sh", "-c", "echo a,b c"])"));
}

TEST(SeedsCommand, mistakes_are_named) {
    EXPECT_TRUE(problem_of("seeds_command = ['ls']").contains("no keys"));
    EXPECT_TRUE(problem_of("seeds_command = []").contains("names no program"));
    EXPECT_TRUE(problem_of("seeds_command = 'cat x'").contains(R"(["cat", )"));
    EXPECT_TRUE(problem_of("seeds_command = ['cat x']").contains("no shell"));
    EXPECT_TRUE(problem_of("protocol = 'gossiperl'\nsymmetric_key = 'k'\nseeds_command = ['ls']")
                    .contains("does not exist in the gossiperl protocol"));
    std::string words = "keys = ['open']\nseeds_command = [";
    for (std::size_t word = 0; word < kSeedsCommandWordsMax; ++word) words += "'x',";
    EXPECT_EQ(problem_of(words + "]"), "accepted");
    EXPECT_TRUE(problem_of(words + "'x']").contains("more than"));
}

TEST(SeedsCommand, the_environment_cannot_name_it) {
    ConfigSources sources;
    sources.environment = {{"GRAPEVINE_OVERLAY_SEEDS_COMMAND", "ls"}};
    const auto config = load("", sources);
    ASSERT_TRUE(config);
    EXPECT_TRUE(config->seeds_commands.empty());
    EXPECT_EQ(config->warnings.size(), 1U);
}

}  // namespace
}  // namespace grapevine::daemon::seed_list_test
