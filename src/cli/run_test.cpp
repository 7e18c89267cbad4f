#include "cli/run.hpp"

#include <gtest/gtest.h>
#include <re2/re2.h>
#include <sstream>

#include "cli/json.hpp"
#include "cli/source_commit.hpp"
#include "cli/testing.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/files/files.hpp"
#include "runtime/process/process.hpp"
#include "runtime/process/process_output.hpp"
#include "support/checkout.hpp"

namespace grapevine::cli::run_test {
namespace {

Ended grapevine(const std::vector<std::string>& arguments) {
    return run_command(arguments);
}

std::vector<CommandInfo> all_commands() {
    std::stringstream unused;
    Console console{unused, unused, unused, {}, false, false, false};
    return describe_commands(console);
}

TEST(CommandLine, without_words_it_shows_the_help) {
    const Ended outcome = grapevine({});
    EXPECT_EQ(outcome.code, 0);
    EXPECT_NE(outcome.out.find("Usage: grapevine"), std::string::npos);
}

TEST(CommandLine, the_help_groups_the_commands_and_begins_with_services) {
    const std::string help = grapevine({"help", "all"}).out;
    EXPECT_EQ(help.find("commands:\n"), help.find("commands:\n  service "));
    EXPECT_NE(help.find("\nDaemon commands:\n  agent "), std::string::npos);
    EXPECT_EQ(help.find("Subcommands:"), std::string::npos);
    EXPECT_NE(grapevine({"service", "--help"}).out.find("Subcommands:"), std::string::npos);
}

TEST(CommandLine, every_command_has_help_and_an_example) {
    for (const CommandInfo& command : all_commands()) {
        if (command.path.empty()) continue;
        std::vector<std::string> words;
        std::istringstream split(command.path);
        for (std::string word; split >> word;) words.push_back(word);
        words.emplace_back("--help");
        const Ended outcome = grapevine(words);
        EXPECT_EQ(outcome.code, 0) << command.path;
        EXPECT_NE(outcome.out.find("Usage: grapevine " + command.path), std::string::npos)
            << outcome.out;
        const bool has_example = !command.commands.empty() || command.path == "version" ||
                                 outcome.out.find("Examples:") != std::string::npos;
        EXPECT_TRUE(has_example) << command.path;
    }
}

struct Mistake {
    std::vector<std::string> arguments;
    std::string err;
};

class CommandLineMistake : public ::testing::TestWithParam<Mistake> {};

TEST_P(CommandLineMistake, ends_with_code_2_and_a_cure) {
    const Ended outcome = grapevine(GetParam().arguments);
    EXPECT_EQ(outcome.code, 2);
    EXPECT_EQ(outcome.err, GetParam().err);
    EXPECT_EQ(outcome.out, "");
}

INSTANTIATE_TEST_SUITE_P(
    EachKind, CommandLineMistake,
    ::testing::Values(
        Mistake{{"mebmers"},
                "error: 'grapevine mebmers' is not a command\n  cure: did you mean members?\n"},
        Mistake{{"record", "gte", "x"},
                "error: 'grapevine record gte' is not a command\n  cure: did you mean get?\n"},
        Mistake{{"services"},
                "error: 'grapevine services' is not a command\n  cure: use 'grapevine service "
                "list' or 'grapevine service register'\n"},
        Mistake{{"members", "--wacth"},
                "error: 'grapevine members' has no flag --wacth\n  cure: did you mean --watch?\n"},
        Mistake{{"agent", "--http-bnid=1"},
                "error: 'grapevine agent' has no flag --http-bnid\n  cure: did you mean "
                "--http-bind?\n"},
        Mistake{{"publish"}, "error: topic is required\n  cure: see: grapevine publish --help\n"},
        Mistake{{"help", "nothing-like-it"},
                "error: 'grapevine nothing-like-it' is not a command\n  cure: see: grapevine "
                "--help\n"},
        Mistake{{"members", "--url", "ftp://x"},
                "error: \"ftp://x\" is not an http or https URL\n  cure: write it like "
                "http://127.0.0.1:9470/v1\n"},
        Mistake{{"join", "a:1", "b:"},
                "error: 'b:' has no port from 1 to 65535\n  cure: write HOST:PORT, such as "
                "host-1.example:9471 or "
                "[2001:db8::7]:9471\n"},
        Mistake{{"overlay", "create", "Demo"},
                "error: the overlay's name 'Demo' has a character that names may not have, at "
                "position 1\n  cure: use 1 to 64 of a-z, 0-9, '.', '_' and '-', beginning with a "
                "letter or digit\n"},
        Mistake{{"overlay", "change", "demo", "--retention-age", "5"},
                "error: --retention-age: '5' has no unit\n  cure: write a number and ms, s, "
                "m, h or d, such as 30s or 5m\n"}));

TEST(CommandLine, the_words_of_other_key_value_stores_are_aliases) {
    EXPECT_EQ(grapevine({"kv", "set", "-h"}).out, grapevine({"state", "put", "-h"}).out);
    EXPECT_EQ(grapevine({"kv", "del", "-h"}).out, grapevine({"state", "delete", "-h"}).out);
}

// The words between the numbers depend on the version of CLI11.
TEST(CommandLine, a_number_out_of_range_is_refused_with_flag_value_range_and_cure) {
    const Ended outcome = grapevine({"demo", "--members", "21"});
    EXPECT_EQ(outcome.code, 2);
    EXPECT_TRUE(RE2::FullMatch(
        outcome.err, R"(error: --members: \D*21\D+2\D+20.?\n  cure: see: grapevine demo --help\n)"))
        << outcome.err;
    EXPECT_EQ(outcome.out, "");
}

TEST(CommandLine, a_daemon_that_is_not_there_is_code_3) {
    // Port 1 of loopback: nobody listens there, and nobody but root could.
    const Ended outcome = grapevine({"members", "--url", "http://127.0.0.1:1", "-o", "demo"});
    EXPECT_EQ(outcome.code, 3);
    EXPECT_EQ(outcome.err,
              "error: nothing listens on 127.0.0.1:1\n  cure: is the daemon running? start it "
              "with: grapevine agent\n");
}

TEST(CommandLine, a_token_file_that_was_named_must_exist) {
    const Ended outcome = grapevine({"members", "--token-file", "/nonexistent/token"});
    EXPECT_EQ(outcome.code, 4);
    EXPECT_NE(outcome.err.find("/nonexistent/token"), std::string::npos);
}

TEST(CommandLine, the_token_is_printed_for_other_programs) {
    EXPECT_EQ(grapevine({"token", "--token", "gv_x"}).out, "gv_x\n");
}

TEST(CommandLine, the_scenarios_are_in_the_program) {
    EXPECT_NE(grapevine({"sim", "--list"}).out.find("partition_heal"), std::string::npos);
    const Ended outcome = grapevine({"sim", "first_light", "--json"});
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    EXPECT_NE(outcome.out.find("trace_hash"), std::string::npos);
    EXPECT_EQ(grapevine({"sim", "first_lihgt"}).err,
              "error: there is no scenario 'first_lihgt'\n  cure: did you mean first_light?\n");
}

TEST(CommandLine, a_generated_key_is_one_that_the_configuration_takes) {
    const Ended outcome = grapevine({"keys", "generate", "--id", "7"});
    ASSERT_EQ(outcome.code, 0);
    const auto key = daemon::parse_key(outcome.out.substr(0, outcome.out.size() - 1));
    ASSERT_TRUE(key);
    EXPECT_EQ(key->id, 7);
    EXPECT_NE(grapevine({"keys", "generate", "--id", "7"}).out, outcome.out);
}

TEST(CommandLine, versions_and_topics_are_shown) {
    const std::string commit(source_commit());
    EXPECT_EQ(
        grapevine({"version"}).out,
        "grapevine " GRAPEVINE_VERSION + (commit.empty() ? "" : " (commit " + commit + ")") + "\n");
    EXPECT_EQ(text_at(json_or_null(grapevine({"version", "--json"}).out), "build"), build_name());
    EXPECT_EQ(grapevine({"version"}).err.contains(build_name()), build_name() != "release");
    EXPECT_EQ(grapevine({"--version"}).out, "grapevine " GRAPEVINE_VERSION "\n");
    EXPECT_NE(grapevine({"help", "exit-codes"}).out.find("  3  no daemon"), std::string::npos);
    EXPECT_EQ(grapevine({"help", "record", "set"}).out, grapevine({"record", "set", "-h"}).out);
}

TEST(CommandLine, every_problem_of_a_configuration_is_printed) {
    const auto folder = runtime::TemporaryDirectory::make("gv-cli").value();
    const auto file = folder.path() / "g.toml";
    ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes("workers = 0\n[htpt]\n")));
    const Ended outcome = grapevine({"agent", "--check", "--config", file.string()});
    EXPECT_EQ(outcome.code, 1);
    EXPECT_EQ(outcome.err,
              "error: " + file.string() +
                  ":2:2: htpt: is not a key that exists\n  cure: did you mean http?\n"
                  "error: " +
                  file.string() +
                  ":1:11: workers: 0 is out of range\n  cure: write a whole number from 1 to "
                  "64\n");
}

TEST(CommandLine, a_good_configuration_is_described_and_nothing_is_started) {
    const Ended outcome =
        grapevine({"agent", "--check", "--name", "web-1", "--overlay", "demo", "--seed", "a:1,b:2",
                   "--key", "1:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"});
    EXPECT_EQ(outcome.code, 0) << outcome.err;
    EXPECT_NE(outcome.out.find("seeds = [\"a:1\", \"b:2\"]"), std::string::npos) << outcome.out;
    EXPECT_EQ(outcome.out.find("AAAA"), std::string::npos) << "no secrets";
}

TEST(CommandLine, the_reference_pages_name_every_command_and_flag) {
    const auto read = [](const std::string& name) {
        return runtime::read_file(grapevine::testing::checkout_path("docs/reference/" + name),
                                  1024 * 1024);
    };
    const auto commands = read("cli.md");
    const auto settings = read("configuration.md");
    ASSERT_TRUE(commands && settings);
    const std::string page(as_text(*commands));
    const std::string keys(as_text(*settings));
    for (const CommandInfo& command : all_commands()) {
        if (command.commands.empty()) {
            EXPECT_NE(page.find("grapevine " + command.path), std::string::npos) << command.path;
        }
        for (const std::string& flag : command.flags) {
            const bool is_documented = page.find(flag) != std::string::npos ||
                                       keys.find("`" + flag + "`") != std::string::npos;
            EXPECT_TRUE(is_documented) << command.path << " " << flag;
        }
    }
}

TEST(Completion, the_scripts_are_ones_that_their_shells_can_read) {
    for (const std::string shell : {"bash", "zsh", "fish"}) {
        const auto folder = runtime::TemporaryDirectory::make("gv-cli").value();
        const auto file = folder.path() / "script";
        const std::string script = grapevine({"completion", shell}).out;
        ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes(script)));
        EXPECT_NE(script.find("retention-age"), std::string::npos) << shell;
        auto child = runtime::ChildProcess::spawn({.arguments = {shell, "-n", file.string()}});
        if (!child) continue;  // That shell is not on this host.
        EXPECT_TRUE(child->wait().is_success()) << shell;
    }
}

TEST(Completion, bash_offers_commands_and_flags) {
    const auto folder = runtime::TemporaryDirectory::make("gv-cli").value();
    const auto file = folder.path() / "script";
    const std::string script = grapevine({"completion", "bash"}).out + R"(
ask() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _grapevine; echo "${COMPREPLY[*]}"; }
ask grapevine mem
ask grapevine record g
ask grapevine record get --mem
ask grapevine members --url x --wa
)";
    ASSERT_TRUE(runtime::write_file_atomic(file, as_bytes(script)));
    const auto output = runtime::output_of({"bash", file.string()}, std::chrono::seconds(10), 1000,
                                           std::atomic<bool>(false));
    EXPECT_EQ(output.value(), "members\nget\n--member\n--watch\n");
}

}  // namespace
}  // namespace grapevine::cli::run_test
