#include "api/headers.hpp"

#include <gtest/gtest.h>
#include <string>

#include "api/routes.hpp"
#include "api/testing/bench.hpp"

namespace grapevine::api::testing::headers_test {
namespace {

/// The pattern with "a" for each placeholder.
std::string target_of(const Route& route) {
    std::string target(route.pattern);
    for (std::size_t open = target.find('{'); open != std::string::npos; open = target.find('{'))
        target.replace(open, target.find('}') - open + 1, "a");
    return target;
}

Response send_to(const Route& route, const std::string& name, const std::string& value) {
    Bench bench;
    Request request = Bench::make(std::string(route.method), target_of(route),
                                  route.body == Body::none ? "" : "{}");
    request.headers.emplace_back("authorization", "Bearer " + bench.root);
    request.headers.emplace_back(name, value);
    return bench.send(std::move(request))->response.value_or(Response());
}

TEST(HeaderFields, every_route_with_a_body_refuses_a_compressed_one) {
    for (const Route& route : routes()) {
        if (route.body == Body::none) continue;
        EXPECT_EQ(send_to(route, "content-encoding", "identity, GZIP").status, 415)
            << route.operation;
        EXPECT_NE(send_to(route, "content-encoding", "identity").status, 415) << route.operation;
    }
}

TEST(HeaderFields, every_write_without_tags_refuses_a_precondition) {
    for (const Route& route : routes()) {
        if (route.method == "GET" || route.has_tags) continue;
        EXPECT_EQ(send_to(route, "if-match", "\"1\"").status, 412) << route.operation;
        EXPECT_EQ(send_to(route, "if-none-match", "*").status, 412) << route.operation;
    }
}

TEST(HeaderFields, options_names_the_method_of_every_route_without_a_token) {
    Bench bench;
    for (const Route& route : routes()) {
        const Response answer =
            bench.ask_as("", "OPTIONS", target_of(route))->response.value_or(Response());
        ASSERT_EQ(answer.status, 204) << route.operation;
        EXPECT_TRUE(answer.headers.at(0).second.contains(route.method)) << route.operation;
    }
}

/// Of a request over loopback without a token, to a daemon that allows local programs everything.
int status_of(const std::string& target, Headers headers) {
    Bench bench({.anonymous = Options::Anonymous::loopback});
    Request request = Bench::make("GET", target);
    request.headers = std::move(headers);
    return bench.send(std::move(request))->response.value_or(Response{0, {}, ""}).status;
}

TEST(ForwardedHost, names_our_site_with_its_port) {
    const auto status = [](const std::string& origin, const std::string& forwarded) {
        return status_of(
            "/v1/health",
            {{"host", "127.0.0.1:9470"}, {"origin", origin}, {"x-forwarded-host", forwarded}});
    };
    EXPECT_EQ(status("https://ops.example", "Ops.example"), 200);
    EXPECT_EQ(status("https://ops.example", "ops.example:443"), 200);
    EXPECT_EQ(status("https://ops.example:8443", "ops.example:8443, inner.example"), 200);
    EXPECT_EQ(status("https://inner.example", "ops.example, inner.example"), 403);
    EXPECT_EQ(status("https://ops.example:8443", "ops.example"), 403);
    EXPECT_EQ(status("http://ops.example", "ops.example:443"), 403);
    EXPECT_EQ(status("https://other.example", "ops.example"), 403);
    EXPECT_EQ(status("null", ""), 403);
}

TEST(ForwardedHost, gives_no_rights) {
    for (const std::string target : {"/v1/info", "/metrics"}) {
        EXPECT_EQ(status_of(target, {{"host", "localhost"}}), 200);
        // A page that has pointed its own name at loopback may set any header.
        for (const std::string host : {"rebound.example", "localhost"})
            EXPECT_EQ(status_of(target, {{"host", host}, {"x-forwarded-host", "localhost"}}), 401);
    }
}

}  // namespace
}  // namespace grapevine::api::testing::headers_test
