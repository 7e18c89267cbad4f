#include <gtest/gtest.h>

#include "api/testing/bench.hpp"

namespace grapevine::api::testing::origins_test {
namespace {

const std::string kSite = "https://app.example";

struct Origins : ::testing::Test {
    /// The status, and the origin that may read the answer.
    std::string ask(const std::string& origin, const std::string& token, const char* method,
                    const char* target) {
        Request request = Bench::make(method, target);
        request.headers.emplace_back("origin", origin);
        request.headers.emplace_back("sec-fetch-site", "cross-site");
        if (!token.empty()) request.headers.emplace_back("authorization", "Bearer " + token);
        const Response response = *bench.send(std::move(request))->response;
        std::string seen = std::to_string(response.status);
        for (const auto& [name, value] : response.headers) {
            if (name == "access-control-allow-origin") seen += " " + value;
        }
        return seen;
    }

    Bench bench{Options{.anonymous = Options::Anonymous::loopback, .origins = {kSite}}};
};

TEST_F(Origins, an_allowed_site_reads_answers_streams_and_errors) {
    EXPECT_EQ(ask(kSite, "", "OPTIONS", "/v1/info"), "204 " + kSite);
    EXPECT_EQ(ask(kSite, bench.root, "GET", "/v1/info"), "200 " + kSite);
    EXPECT_EQ(ask(kSite, bench.root, "POST", "/v1/overlays/a/sessions"), "200 " + kSite);
    EXPECT_EQ(ask(kSite, bench.root, "GET", "/v1/nothing"), "404 " + kSite);
}

TEST_F(Origins, an_allowed_site_needs_a_token_where_local_programs_do_not) {
    EXPECT_EQ(ask(kSite, "", "GET", "/v1/info"), "401 " + kSite);
    EXPECT_EQ(ask(kSite, "", "GET", "/metrics"), "401 " + kSite);
}

TEST_F(Origins, similar_sites_are_refused) {
    for (const char* other : {"http://app.example", "https://app.example:1", "null"}) {
        EXPECT_EQ(ask(other, bench.root, "GET", "/v1/info"), "403");
        EXPECT_EQ(ask(other, "", "OPTIONS", "/v1/info"), "403");
    }
}

}  // namespace
}  // namespace grapevine::api::testing::origins_test
