#include <gtest/gtest.h>

#include "cli/testing.hpp"

namespace grapevine::cli::environment_test {
namespace {

using Words = std::vector<std::string>;

Ended run_in(const std::string& name, const FakeDaemon& daemon, const Words& words) {
    return run_command(words, {},
                       {{"GRAPEVINE_URL", daemon.url()},
                        {"GRAPEVINE_OVERLAY", "prod"},
                        {"GRAPEVINE_NAMESPACE", name}});
}

TEST(Environments, a_command_that_writes_refuses_a_namespace_before_it_does_anything) {
    const std::vector<Words> commands = {
        {"state", "put", "flags/payments", "false"},
        {"state", "delete", "flags/payments"},
        {"publish", "order", "1"},
        {"query", "uptime"},
        {"record", "set", "color", "red"},
        {"service", "register", "web", "--port", "80"},
        {"service", "run", "web", "--port", "80", "--", "true"},
        {"service", "drain", "web"},
        {"containers"},
        {"render", "--once"},
        {"render", "--check"},
    };
    FakeDaemon daemon;
    for (const Words& words : commands) {
        const Ended ended = run_in("staging", daemon, words);
        EXPECT_NE(ended.code, 0) << words.front();
        EXPECT_TRUE(ended.err.contains("upgrade step \"Environments\"")) << ended.err;
    }
    EXPECT_TRUE(daemon.asked().empty());
}

TEST(Environments, a_command_that_only_reads_ignores_a_namespace) {
    for (const Words& words : {Words{"state", "get", "color"}, Words{"members"},
                               Words{"aggregate", "list"}, Words{"render", "--json"}}) {
        FakeDaemon daemon;
        const Ended ended = run_in("staging", daemon, words);
        EXPECT_FALSE(daemon.asked().empty()) << ended.err;
    }
}

TEST(Environments, a_token_that_cannot_list_the_overlays_is_told_to_name_one) {
    FakeDaemon daemon;
    daemon.on("GET /v1/overlays", 403, R"({"type":"urn:grapevine:forbidden","detail":"no scope"})");
    const Ended ended = ask(daemon, {"state", "put", "web/a", "1"});
    EXPECT_TRUE(ended.err.contains("no overlay is named")) << ended.err;
    EXPECT_TRUE(ended.err.contains("--overlay NAME")) << ended.err;
}

TEST(Environments, a_unit_and_a_drop_in_give_their_overlay_to_the_program) {
    const FakeDaemon daemon;
    for (const Words& program : {Words{}, Words{"--", "/bin/true"}}) {
        Words words{"service", "unit", "web", "--port", "80", "-o", "staging"};
        words.insert(words.end(), program.begin(), program.end());
        const Ended ended = run_in("", daemon, words);
        EXPECT_TRUE(ended.out.contains("\nEnvironment=GRAPEVINE_OVERLAY=staging\n")) << ended.err;
    }
}

TEST(Environments, an_empty_namespace_is_none) {
    FakeDaemon daemon;
    const Ended ended = run_in("", daemon, {"state", "put", "color", "red"});
    EXPECT_FALSE(daemon.asked().empty()) << ended.err;
}

}  // namespace
}  // namespace grapevine::cli::environment_test
