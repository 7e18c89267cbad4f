#include "control/conditions.hpp"

#include <cstdlib>
#include <fmt/core.h>
#include <fstream>
#include <gtest/gtest.h>
#include <sstream>

#include "support/checkout.hpp"

namespace grapevine::control::conditions_test {
namespace {

std::string table_of(ConditionScope scope) {
    std::string text = "| name | severity | meaning | usual cure |\n|---|---|---|---|\n";
    for (const ConditionRule& rule : condition_table()) {
        if (rule.scope != scope) continue;
        text += fmt::format("| `{}` | {} | {} | {} |\n", rule.name, to_string(rule.severity),
                            rule.meaning, rule.usual_cure);
    }
    return text;
}

constexpr std::string_view kPage = R"(# Conditions

A daemon reports what is wrong on its host as a condition, and ends it when the cause is gone.
`grapevine info` shows each with its cause and cure, and the log says when it begins and ends.
The [metric](metrics.md) `grapevine_condition` is 1 for each. `/v1/ready` names them, and
`/v1/ready?without=disk_failing` answers 503 while that one holds.

This page is generated from `src/control/condition_table.cpp`.

## The daemon

These concern all overlays of the daemon, except that a bad service file concerns only
[its own](service.md#overlays-of-a-file). The refusal of a file can quote it. So for
`reload_failed`, `service_file_failing` and `render_file_failing`, `status` and `history` name only
the host and the file, and other hosts learn no more. `grapevine info` on that host has the whole
text.

{}
## One overlay

The subject is `OVERLAY`, or `OVERLAY/NAME` for a service or a member.

{}
## Renderers and containers

`grapevine render` and `grapevine containers` report these. The subject is `OVERLAY/NAME`.

{})";

TEST(Conditions, the_reference_follows_from_the_table) {
    const std::string path = grapevine::testing::checkout_path("docs/reference/conditions.md");
    const std::string page =
        fmt::format(kPage, table_of(ConditionScope::daemon), table_of(ConditionScope::overlay),
                    table_of(ConditionScope::client));
    if (std::getenv("GRAPEVINE_WRITE_CONDITIONS") != nullptr) std::ofstream(path) << page;
    std::ostringstream written;
    written << std::ifstream(path).rdbuf();
    EXPECT_EQ(written.str(), page) << "run this test with GRAPEVINE_WRITE_CONDITIONS=1";
}

TEST(Conditions, each_has_a_name_of_its_own_a_meaning_and_a_cure) {
    for (const ConditionRule& rule : condition_table()) {
        EXPECT_EQ(condition_kind_of(rule.name), rule.kind) << rule.name;
        EXPECT_FALSE(rule.meaning.empty() || rule.usual_cure.empty()) << rule.name;
    }
}

TEST(Conditions, an_overlay_has_its_own_and_those_of_the_daemon_whatever_their_subjects_are) {
    const Condition of_daemon(ConditionKind::xds_name_unresolved, {.item = "demo/web"}, "", "");
    const std::vector<Condition> all{of_daemon,
                                     {ConditionKind::service_damaged, {"demo", "a/b"}, "", ""},
                                     {ConditionKind::service_damaged, {"test", "demo"}, "", ""},
                                     {ConditionKind::service_failing, {"demo", "web"}, "", ""}};
    const std::vector<Condition> expected{
        of_daemon, {ConditionKind::service_damaged, {.item = "a/b"}, "", ""}};
    EXPECT_EQ(conditions_of_overlay(all, "demo"), expected);
    EXPECT_EQ(all[1].full_subject(), "demo/a/b");
}

TEST(Conditions, one_of_the_daemon_can_be_limited_to_some_overlays) {
    Condition limited(ConditionKind::service_file_failing, {.item = "db.toml"}, "", "");
    limited.only_in = {"prod"};
    EXPECT_EQ(conditions_of_overlay({limited}, "prod").size(), 1U);
    EXPECT_TRUE(conditions_of_overlay({limited}, "staging").empty());
}

TEST(Conditions, an_overlay_gets_no_quote_from_a_refused_file) {
    for (const ConditionKind kind :
         {ConditionKind::reload_failed, ConditionKind::service_file_failing,
          ConditionKind::render_file_failing}) {
        const Condition whole(kind, {"demo", "a.toml"}, "'SECRET' has no port", "write SECRET:1");
        const Condition shown = conditions_of_overlay({whole}, "demo").at(0);
        EXPECT_FALSE((shown.text + shown.cure).contains("SECRET")) << shown.name;
        EXPECT_TRUE(shown.cure.contains("grapevine info"));
        EXPECT_EQ(shown.subject, "a.toml");
    }
}

}  // namespace
}  // namespace grapevine::control::conditions_test
