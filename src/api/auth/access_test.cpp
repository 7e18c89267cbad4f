#include "api/auth/access.hpp"

#include <gtest/gtest.h>
#include <string>

#include "api/testing/bench.hpp"

namespace grapevine::api::testing::access_test {
namespace {

int status_with(Bench& bench, std::vector<std::pair<std::string, std::string>> headers,
                const std::string& method = "GET", const std::string& target = "/v1/info") {
    Request request = Bench::make(method, target);
    for (auto& header : headers) request.headers.push_back(std::move(header));
    return bench.send(std::move(request))->response->status;
}

TEST(Access, takes_the_bearer_scheme_in_any_case_and_no_other) {
    Bench bench;
    EXPECT_EQ(status_with(bench, {{"authorization", "Bearer " + bench.root}}), 200);
    EXPECT_EQ(status_with(bench, {{"authorization", "bearer  " + bench.root}}), 200);
    EXPECT_EQ(status_with(bench, {{"authorization", "Basic " + bench.root}}), 401);
    EXPECT_EQ(status_with(bench, {{"authorization", bench.root}}), 401);
    EXPECT_EQ(status_with(bench, {{"authorization", ""}}), 401);
}

TEST(Access, a_wrong_token_is_refused_even_where_none_is_needed_otherwise) {
    Bench bench({.anonymous = Options::Anonymous::loopback});
    EXPECT_EQ(status_with(bench, {}), 200);
    EXPECT_EQ(status_with(bench, {{"authorization", "Bearer gv_wrong"}}), 401);
}

TEST(Access, two_authorization_headers_are_refused) {
    Bench bench;
    EXPECT_EQ(status_with(bench, {{"authorization", "Bearer " + bench.root},
                                  {"authorization", "Bearer " + bench.root}}),
              400);
}

TEST(Access, a_wrong_token_is_told_so_as_rfc_6750_says) {
    Bench bench;
    const auto exchange = bench.ask_as("gv_wrong", "GET", "/v1/info");
    EXPECT_EQ(exchange->response->headers.front().second,
              "Bearer realm=\"grapevine\", error=\"invalid_token\"");
}

TEST(Access, an_unknown_token_is_cured_by_a_new_one_and_not_by_the_administrators) {
    Bench bench;
    const std::string body = bench.ask_as("gv_wrong", "GET", "/v1/info")->response->body;
    EXPECT_TRUE(body.contains("grapevine token create")) << body;
    EXPECT_FALSE(body.contains("state folder")) << body;
}

TEST(Access, a_missing_scope_is_named) {
    Bench bench;
    const std::string token = bench.tokens.make({Scope::read}, {"a"});
    const auto exchange = bench.ask_as(token, "DELETE", "/v1/overlays/a");
    EXPECT_EQ(exchange->response->status, 403);
    EXPECT_NE(exchange->response->body.find(R"(the scope admin on the overlay \"a\")"),
              std::string::npos);
}

TEST(Access, creation_needs_admin_on_the_name_in_the_body) {
    Bench bench;
    const std::string token = bench.tokens.make({Scope::admin}, {"a"});
    EXPECT_EQ(bench.ask_as(token, "POST", "/v1/overlays", R"({"name":"a"})")->response->status,
              201);
    EXPECT_EQ(bench.ask_as(token, "POST", "/v1/overlays", R"({"name":"b"})")->response->status,
              403);
}

TEST(Access, a_list_shows_only_the_overlays_that_the_token_reaches) {
    Bench bench;
    const std::string token = bench.tokens.make({Scope::read}, {"b"});
    const std::string body = bench.ask_as(token, "GET", "/v1/overlays")->response->body;
    EXPECT_NE(body.find(R"("name":"b")"), std::string::npos);
    EXPECT_EQ(body.find(R"("name":"a")"), std::string::npos);
}

TEST(Access, metrics_are_open_over_loopback_unless_told_otherwise) {
    const auto status = [](Options options, bool is_loopback) {
        Bench bench(options);
        Request request = Bench::make("GET", "/metrics");
        request.peer_is_loopback = is_loopback;
        return bench.send(std::move(request))->response->status;
    };
    EXPECT_EQ(status({}, true), 200);
    EXPECT_EQ(status({}, false), 401);
    EXPECT_EQ(status({.loopback_metrics = Options::LoopbackMetrics::token_needed}, true), 401);
}

TEST(Access, anonymous_is_for_loopback_peers_that_name_loopback) {
    const auto status = [](const std::string& host, bool is_loopback) {
        Bench bench({.anonymous = Options::Anonymous::loopback, .host_names = {"web1"}});
        Request request;
        request.method = "GET";
        request.target = "/v1/info";
        if (!host.empty()) request.headers.emplace_back("host", host);
        request.peer_is_loopback = is_loopback;
        return bench.send(std::move(request))->response->status;
    };
    for (const std::string host :
         {"localhost", "LOCALHOST:9470", "127.0.0.1:9470", "127.1.2.3", "[::1]", "[::1]:9470"}) {
        EXPECT_EQ(status(host, true), 200) << host;
        EXPECT_EQ(status(host, false), 401) << host;
    }
    // DNS rebinding: a page under its own name, which resolves to loopback.
    for (const std::string host :
         {"evil.example:9470", "127.0.0.1.evil.example", "", "[::2]", "web1"}) {
        EXPECT_EQ(status(host, true), 403) << host;
    }
}

TEST(Access, what_a_proxy_on_this_host_passes_on_needs_a_token) {
    Bench bench({.anonymous = Options::Anonymous::loopback});
    ASSERT_EQ(status_with(bench, {}), 200);
    for (const std::string name : {"forwarded", "via", "x-forwarded-for", "x-forwarded-proto",
                                   "x-real-ip", "x-client-ip", "cf-connecting-ip"}) {
        EXPECT_EQ(status_with(bench, {{name, "192.0.2.7"}}), 401) << name;
        EXPECT_EQ(status_with(bench, {{name, "192.0.2.7"}}, "GET", "/metrics"), 401) << name;
        EXPECT_EQ(
            status_with(bench, {{name, "192.0.2.7"}, {"authorization", "Bearer " + bench.root}}),
            200)
            << name;
    }
}

// -- Over the Unix socket --

constexpr std::uint32_t kDaemon = 700;
constexpr std::uint32_t kMember = 1000;

struct SocketBench : Bench {
    explicit SocketBench(Options options) : Bench(with_daemon(std::move(options))) {}

    std::shared_ptr<FakeExchange> ask_as_user(
        std::uint32_t user, const std::string& method, const std::string& target,
        std::vector<std::pair<std::string, std::string>> headers = {}) {
        Request request = make(method, target);
        request.peer_is_loopback = false;
        request.local_peer = LocalPeer{1, user, user};
        for (auto& header : headers) request.headers.push_back(std::move(header));
        return send(std::move(request));
    }

private:
    static Options with_daemon(Options options) {
        options.daemon_user = kDaemon;
        return options;
    }
};

TEST(SocketAccess, the_daemons_user_and_root_may_do_everything_without_a_token) {
    SocketBench bench({});
    for (const std::uint32_t user : {0U, kDaemon}) {
        EXPECT_EQ(bench.ask_as_user(user, "GET", "/v1/tokens")->response->status, 200);
    }
    EXPECT_EQ(bench.ask_as_user(kMember, "GET", "/v1/info")->response->status, 401);
    EXPECT_EQ(bench.ask_as_user(kMember, "GET", "/metrics")->response->status, 200);
}

TEST(SocketAccess, in_another_container_root_and_the_daemons_user_are_like_any_user) {
    using Admins = Options::SocketAdmins;
    for (const Admins admins : {Admins::host, Admins::container}) {
        SocketBench bench({.socket_scopes = {Scope::read}, .socket_admins = admins});
        for (const std::uint32_t user : {0U, kDaemon}) {
            const auto status_outside = [&](const char* target) {
                Request request = Bench::make("GET", target);
                request.local_peer = LocalPeer{0, user, user};
                return bench.send(std::move(request))->response->status;
            };
            EXPECT_EQ(status_outside("/v1/info"), 200);
            EXPECT_EQ(status_outside("/v1/tokens"), admins == Admins::host ? 200 : 403);
            EXPECT_EQ(bench.ask_as_user(user, "GET", "/v1/tokens")->response->status, 200);
        }
    }
}

TEST(SocketAccess, others_have_the_scopes_of_the_configuration) {
    SocketBench bench({.socket_scopes = {Scope::read}});
    EXPECT_EQ(bench.ask_as_user(kMember, "GET", "/v1/info")->response->status, 200);
    const auto refused = bench.ask_as_user(kMember, "POST", "/v1/overlays/a/leave");
    EXPECT_EQ(refused->response->status, 403);
    EXPECT_NE(refused->response->body.find("user 1000 of the socket does not have the scope"),
              std::string::npos)
        << refused->response->body;
}

TEST(SocketAccess, a_login_has_no_more_rights_than_the_user_who_offers_it) {
    SocketBench bench({.socket_scopes = {Scope::read}});
    Request request = Bench::make("POST", "/v1/logins", R"({"scopes":["admin"]})");
    request.local_peer = LocalPeer{1, kMember, kMember};
    EXPECT_EQ(bench.send(std::move(request))->response->status, 403);
}

TEST(SocketAccess, a_token_gives_its_own_rights) {
    SocketBench bench({.socket_scopes = {Scope::read}});
    const std::string reader = bench.tokens.make({Scope::read});
    const auto status = [&](std::uint32_t user, const std::string& token) {
        return bench.ask_as_user(user, "GET", "/v1/tokens", {{"authorization", "Bearer " + token}})
            ->response->status;
    };
    EXPECT_EQ(status(kMember, bench.root), 200);
    EXPECT_EQ(status(0, reader), 403);
    EXPECT_EQ(status(0, "gv_wrong"), 401);
}

TEST(SocketAccess, a_proxy_and_a_foreign_page_get_nothing) {
    SocketBench bench({});
    EXPECT_EQ(bench.ask_as_user(0, "GET", "/v1/info", {{"x-forwarded-for", "192.0.2.7"}})
                  ->response->status,
              401);
    Request request = Bench::make("GET", "/v1/info");
    request.headers = {{"host", "evil.example"}};
    request.local_peer = LocalPeer{};
    EXPECT_EQ(bench.send(std::move(request))->response->status, 403);
}

TEST(Access, names_that_the_configuration_allows_are_accepted_without_a_token) {
    const auto status = [](const std::string& host, const std::string& target) {
        Bench bench({.anonymous = Options::Anonymous::loopback, .allowed_hosts = {"gossip.test"}});
        Request request = Bench::make("GET", target);
        request.headers = {{"host", host}};
        return bench.send(std::move(request))->response->status;
    };
    for (const std::string target : {"/v1/info", "/metrics"}) {
        EXPECT_EQ(status("Gossip.test:9470", target), 200) << target;
        EXPECT_EQ(status("other.test", target), 403) << target;
    }
}

TEST(Access, a_page_of_another_site_changes_nothing) {
    Bench bench;
    const auto status = [&](const std::string& method, const std::string& origin) {
        return status_with(bench, {{"authorization", "Bearer " + bench.root}, {"origin", origin}},
                           method, method == "GET" ? "/v1/info" : "/v1/overlays/a/leave");
    };
    EXPECT_EQ(status("POST", "https://evil.example"), 403);
    EXPECT_EQ(status("POST", "null"), 403);
    EXPECT_EQ(status("POST", "http://127.0.0.1:9471"), 403);
    EXPECT_EQ(status("POST", "http://127.0.0.1:9470"), 204);
    EXPECT_EQ(status("POST", "https://127.0.0.1:9470"), 204);
    EXPECT_EQ(status("GET", "https://evil.example"), 403);
    EXPECT_EQ(status("GET", "http://127.0.0.1:9470"), 200);
}

TEST(Access, a_page_of_another_site_starts_nothing_by_reading) {
    Bench bench({.anonymous = Options::Anonymous::loopback});
    const auto status = [&](const std::string& site, const std::string& mode,
                            const std::string& target) {
        return status_with(bench, {{"sec-fetch-site", site}, {"sec-fetch-mode", mode}}, "GET",
                           target);
    };
    for (const std::string target :
         {"/v1/info", "/v1/overlays/a/estimate", "/v1/overlays/a/events", "/v1/openapi.json"}) {
        // As <img src="..."> sends it, from another site or another port of this host.
        EXPECT_EQ(status("cross-site", "no-cors", target), 403) << target;
        EXPECT_EQ(status("same-site", "no-cors", target), 403) << target;
        // The daemon's own page, and somebody who types the address.
        EXPECT_EQ(status("same-origin", "cors", target), 200) << target;
        EXPECT_EQ(status("none", "navigate", target), 200) << target;
    }
    EXPECT_EQ(status("cross-site", "no-cors", "/metrics"), 403);
}

TEST(Access, a_link_from_elsewhere_leads_to_what_is_open_to_everybody_only) {
    Bench bench({.anonymous = Options::Anonymous::loopback});
    const auto status = [&](const std::string& target) {
        return status_with(bench,
                           {{"sec-fetch-site", "cross-site"}, {"sec-fetch-mode", "navigate"}},
                           "GET", target);
    };
    EXPECT_EQ(status("/metrics"), 200);
    EXPECT_EQ(status("/v1/openapi.json"), 200);
    EXPECT_EQ(status("/v1/info"), 403);
}

TEST(Access, metrics_are_not_read_under_a_name_that_is_not_ours) {
    const auto status = [](const std::string& host, const std::string& token) {
        Bench bench({.host_names = {"web1", "web1.example.com"}});
        Request request;
        request.method = "GET";
        request.target = "/metrics";
        request.headers.emplace_back("host", host);
        if (!token.empty()) request.headers.emplace_back("authorization", "Bearer " + bench.root);
        request.peer_is_loopback = true;
        return bench.send(std::move(request))->response->status;
    };
    for (const std::string host :
         {"localhost:9470", "127.0.0.1:9470", "web1:9470", "Web1.Example.com:9470"}) {
        EXPECT_EQ(status(host, ""), 200) << host;
    }
    EXPECT_EQ(status("evil.example:9470", ""), 403);
    EXPECT_EQ(status("evil.example:9470", "with a token"), 200);
}

TEST(Access, a_socket_of_another_site_is_refused) {
    Bench bench;
    EXPECT_EQ(status_with(bench,
                          {{"authorization", "Bearer " + bench.root},
                           {"origin", "https://evil.example"},
                           {"upgrade", "websocket"}},
                          "GET", "/v1/overlays/a/stream"),
              403);
}

TEST(Access, a_socket_takes_its_token_from_the_subprotocols) {
    Bench bench;
    Request request = Bench::make("GET", "/v1/overlays/a/stream");
    request.headers.emplace_back("upgrade", "WebSocket");
    request.headers.emplace_back("sec-websocket-protocol",
                                 "grapevine.token." + bench.root + ", grapevine.v1");
    const auto exchange = bench.send(std::move(request));
    ASSERT_TRUE(exchange->socket);
    EXPECT_EQ(exchange->subprotocol, "grapevine.v1");  // Never the token.
}

TEST(Access, a_token_in_the_subprotocols_counts_for_sockets_only) {
    Bench bench;
    EXPECT_EQ(status_with(bench, {{"sec-websocket-protocol", "grapevine.token." + bench.root}}),
              401);
}

TEST(Access, a_socket_that_offers_no_known_subprotocol_is_told_so) {
    Bench bench;
    EXPECT_EQ(status_with(bench,
                          {{"authorization", "Bearer " + bench.root},
                           {"upgrade", "websocket"},
                           {"sec-websocket-protocol", "mqtt"}},
                          "GET", "/v1/overlays/a/stream"),
              400);
}

}  // namespace
}  // namespace grapevine::api::testing::access_test
