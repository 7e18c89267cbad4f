#include "api/audit/audit_log.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "api/consul/testing.hpp"
#include "api/gossiperl/api.hpp"
#include "api/testing/bench.hpp"
#include "base/json.hpp"

namespace grapevine::api::testing::audit_log_test {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

struct Audit : ::testing::Test {
    Lines lines;
    AuditLog::Sink sink = [this](std::string_view line) { lines.emplace_back(line); };
    Bench bench{Options{.anonymous = Options::Anonymous::loopback, .audit = sink}};
    std::string root_id = bench.tokens.saved.at(0).id;
    std::string by_root = fmt::format(R"( by token "" ({}) from the socket)", root_id);
};

TEST_F(Audit, a_new_token_is_named_without_its_secret) {
    bench.ask("POST", "/v1/tokens", R"({"name":"web","scopes":["read","publish"]})");
    EXPECT_EQ(lines,
              Lines{fmt::format(R"(createToken name="web" scopes="read,publish" created="{}"{})",
                                bench.tokens.saved.at(1).id, by_root)});
}

TEST_F(Audit, an_invitation_is_not_logged) {
    bench.ask("POST", "/v1/join", R"({"token":"gvi_secret"})");
    EXPECT_FALSE(lines.at(0).contains("secret"));
}

TEST_F(Audit, reads_writes_and_refusals_have_no_line) {
    bench.ask("GET", "/v1/tokens");
    bench.ask("PUT", "/v1/overlays/a/state/k", R"({"value":"1"})");
    bench.ask("DELETE", "/v1/tokens/unknown");
    EXPECT_EQ(lines, Lines());
}

TEST_F(Audit, callers_without_a_token_are_named) {
    Request request = Bench::make("DELETE", "/v1/overlays/a/state/k");
    request.peer_address = "127.0.0.1";
    bench.send(request);
    request.peer_address.clear();
    request.local_peer = LocalPeer{.uid = 7};
    bench.send(request);
    EXPECT_EQ(lines, (Lines{R"(eraseState overlay="a" key="k" by anonymous from 127.0.0.1)",
                            R"(eraseState overlay="a" key="k" by user 7 from the socket)"}));
}

TEST_F(Audit, a_page_is_traced_to_the_token_of_the_first_link) {
    std::string token = bench.root;
    for (int link = 0; link < 2; ++link) {
        const auto offer = json_or_null(bench.ask_as(token, "POST", "/v1/logins")->response->body);
        const auto login = bench.ask("POST", "/v1/logins/redeem",
                                     fmt::format(R"({{"code":"{}"}})", string_at(offer, "code")));
        token = string_at(json_or_null(login->response->body), "token");
    }
    bench.ask_as(token, "POST", "/v1/reload");
    EXPECT_TRUE(lines.at(0).ends_with("logged in by " + root_id));
}

TEST_F(Audit, text_is_escaped_and_cut) {
    EXPECT_EQ(audit_text("a\" by\n\\"), R"("a\" by\n\\")");
    const std::string longest(kAuditTextBytesMax, 'a');
    EXPECT_EQ(audit_text(longest), '"' + longest + '"');
    EXPECT_EQ(audit_text(longest + 'a'), '"' + longest + "\"...");
}

TEST_F(Audit, a_flood_of_deletions_is_counted_and_hides_no_other_kind) {
    const auto erase = [this] { bench.ask("DELETE", "/v1/overlays/a/state/k"); };
    for (std::size_t count = 0; count < kAuditLinesPerMinuteMax; ++count) erase();
    const std::string erased = R"(eraseState overlay="a" key="k")" + by_root;
    EXPECT_EQ(std::exchange(lines, {}), Lines(kAuditLinesPerMinuteMax, erased));
    erase();
    bench.ask("POST", "/v1/reload");
    bench.ask("PUT", "/v1/overlays/a/services/web/maintenance");
    bench.ask("DELETE", "/v1/overlays/a/services/web");
    bench.now += 59s;
    erase();
    bench.now += 1s;
    erase();
    EXPECT_EQ(lines, (Lines{"too many deletions of keys; they are only counted for up to a minute",
                            "reloadConfiguration" + by_root,
                            R"(maintainService overlay="a" service="web")" + by_root,
                            R"(eraseService overlay="a" service="web")" + by_root,
                            "deletions of keys that were not logged: 2", erased}));
}

TEST_F(Audit, a_deletion_through_consul_is_logged_without_the_token_in_its_target) {
    consul::testing::Daemon daemon;
    consul::Options options;
    options.overlay = [] { return Outcome<std::string>("a"); };
    options.audit = sink;
    consul::Api api(daemon, bench.tokens.book, options);
    for (const char* method : {"PUT", "DELETE"}) {
        api.handle({}, Bench::make(method, "/v1/kv/web/?recurse&token=" + bench.root),
                   std::make_shared<FakeExchange>());
    }
    EXPECT_EQ(lines, Lines{R"(consul DELETE "kv/web/" overlay="a" recurse)" + by_root});
}

TEST_F(Audit, the_old_api_names_the_role) {
    gossiperl::Api::Environment environment;
    environment.credentials.superuser = {"a", "b"};
    environment.random = [](std::size_t count) { return Bytes(count); };
    environment.reread = [] { return std::optional(gossiperl::Credentials()); };
    environment.audit = sink;
    Request request = Bench::make("POST", "/reconfigure");
    request.headers.emplace_back("authorization", "Basic YTpi");
    gossiperl::Api(bench.control, environment)
        .handle({}, request, std::make_shared<FakeExchange>());
    EXPECT_EQ(lines, Lines{"gossiperl POST /reconfigure by the superuser from the socket"});
}

}  // namespace
}  // namespace grapevine::api::testing::audit_log_test
