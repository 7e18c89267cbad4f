#include "control/check_secrets.hpp"

#include <gtest/gtest.h>

namespace grapevine::control::check_secrets_test {
namespace {

CheckView shown(const ServiceCheck& check, const std::string& output = "") {
    OwnService service;
    service.spec.checks = {check};
    service.checks = {{.check = check, .output = output, .history = {{.output = output}}}};
    service = without_secrets(service);
    EXPECT_EQ(service.spec.checks.front(), service.checks.front().check);
    EXPECT_EQ(service.checks.front().history.front().output, service.checks.front().output);
    return service.checks.front();
}

std::string shown_url(const std::string& url) {
    return shown({.type = CheckType::http, .target = url}).check.target;
}

TEST(CheckSecrets, a_url_keeps_its_host_and_path) {
    EXPECT_EQ(shown_url("/health"), "/health");
    EXPECT_EQ(shown_url("/health?key=1"), "/health?***");
    EXPECT_EQ(shown_url("https://me:p@ss@db:1/up?key=1"), "https://***@db:1/up?***");
    EXPECT_EQ(shown_url("http://[::1]/@me?to=a@b"), "http://[::1]/@me?***");
    EXPECT_FALSE(has_secrets({.type = CheckType::http, .target = "http://db:1/up"}));
}

TEST(CheckSecrets, a_password_that_is_not_encoded_hides_the_whole_url) {
    EXPECT_EQ(shown_url("http://me:pa/ss@db/up"), "http://***");
    EXPECT_EQ(shown_url("http://me:p@a?ss@db/up"), "http://***");
}

TEST(CheckSecrets, headers_keep_their_names_and_a_script_its_program) {
    EXPECT_EQ(shown({.type = CheckType::http, .headers = {{"X-Key", "k"}}}).check.headers,
              (Labels{{"X-Key", "***"}}));
    using Texts = std::vector<std::string>;
    EXPECT_EQ(shown({.type = CheckType::script, .command = {"ping", "-p", "x"}}).check.command,
              (Texts{"ping", "***", "***"}));
    EXPECT_EQ(shown({.type = CheckType::script, .command = {"ping -p x"}}).check.command,
              Texts{"ping ***"});
}

TEST(CheckSecrets, an_output_does_not_repeat_those_of_four_bytes) {
    const ServiceCheck script{.type = CheckType::script,
                              .command = {"db", "abc", "--key=abcd", "-pwxyz"}};
    EXPECT_EQ(shown(script, "abc abcd --key=abcd wxyz").output, "abc *** *** ***");
    const ServiceCheck http{.type = CheckType::http, .target = "http://me:a%2Fbc@db/?key=wxyz"};
    EXPECT_EQ(shown(http, "a/bc bWU6YS9iYw== wxyz").output, "*** *** ***");
}

TEST(CheckSecrets, an_output_that_is_cut_does_not_end_with_the_start_of_one) {
    const std::string start(kCheckOutputBytesMax - 5, '.');
    EXPECT_EQ(
        shown({.type = CheckType::script, .command = {"db", "password"}}, start + "passw").output,
        start + "***");
}

TEST(CheckSecrets, administrators_and_the_registrant_may_see_them) {
    OwnService service;
    service.origin = "api";
    service.registrant = {.user = 7, .token = "one"};
    EXPECT_TRUE(may_see_secrets(service, {.is_admin = true}));
    EXPECT_TRUE(may_see_secrets(service, {.applicant = {.token = "one"}}));
    EXPECT_FALSE(may_see_secrets(service, {.applicant = {.user = 7, .token = "two"}}));
    EXPECT_FALSE(may_see_secrets(service, {}));
    service.origin = "file";
    service.registrant = {};
    EXPECT_FALSE(may_see_secrets(service, {}));
}

}  // namespace
}  // namespace grapevine::control::check_secrets_test
