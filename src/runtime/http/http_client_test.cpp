#include "runtime/http/http_client.hpp"

#include <gtest/gtest.h>
#include <optional>
#include <sys/stat.h>

#include "runtime/files/files.hpp"
#include "runtime/http/http_test_support.hpp"

namespace grapevine::runtime::http_client_test {
namespace {

using namespace std::chrono_literals;

// A port on which nobody listens any more.
Endpoint closed_port() {
    Loop loop;
    return HttpServer::listen(loop, on_loopback(), {}).value().bound();
}

TEST(HttpUrl, its_parts_are_found) {
    const HttpUrl plain = HttpUrl::parse("http://example.org:9470/v1/x?y=1").value();
    EXPECT_FALSE(plain.is_https);
    EXPECT_EQ(plain.host, "example.org");
    EXPECT_EQ(plain.port, 9470);
    EXPECT_EQ(plain.target, "/v1/x?y=1");
    const HttpUrl six = HttpUrl::parse("https://[fd00::1]").value();
    EXPECT_TRUE(six.is_https);
    EXPECT_EQ(six.host, "fd00::1");
    EXPECT_EQ(six.port, 443);
    EXPECT_EQ(six.target, "/");
    EXPECT_EQ(six.host_and_port(), "[fd00::1]:443");
    EXPECT_EQ(HttpUrl::parse("http://h?q").value().target, "/?q");
}

TEST(HttpUrl, a_password_is_decoded_and_a_fragment_dropped) {
    const HttpUrl url = HttpUrl::parse("http://m%40e:a@b%2f@h:1#x@y/z").value();
    EXPECT_EQ(url.credentials, "m@e:a@b/");
    EXPECT_EQ(url.host_and_port(), "h:1");
    EXPECT_EQ(url.target, "/");
    EXPECT_FALSE(contains(describe(HttpUrl::parse("http://me:pa/ss@h").error()), "pa/ss"));
}

TEST(HttpUrl, path_and_query_keep_bytes_that_the_rfc_forbids) {
    for (const std::string target : {"/a|b?c={d}&e[]=^\"", "/caf\xc3\xa9?\xff", "/100%?%zz%",
                                     "/%41%2f/../+", "//a@b:c?u=http://x@[y]"}) {
        const auto url = HttpUrl::parse("http://h" + target + "#a#%");
        ASSERT_TRUE(url) << target;
        EXPECT_EQ(url->target, target);
    }
    EXPECT_EQ(HttpUrl::parse("http://me:[1%|@h").value().credentials, "me:[1%|");
}

TEST(HttpUrl, a_host_may_begin_with_an_address_or_have_a_zone) {
    for (const std::string server : {"10.0.0.1.nip.io:81", "[fe80::1%eth0]:81", "a_b:81"})
        EXPECT_EQ(HttpUrl::parse("http://" + server).value().host_and_port(), server);
}

TEST(HttpClient, the_host_field_has_no_default_port) {
    const TemporaryDirectory folder = TemporaryDirectory::make("gv-client-").value();
    const std::filesystem::path socket = folder.path() / "socket";
    Loop loop;
    auto server =
        HttpServer::listen(loop, on_loopback(), [](HttpRequest request, auto responder) {
            responder->reply({200, {}, std::string(find_header(request.headers, "host"))});
        }).value();
    ASSERT_TRUE(server.listen_locally({socket, ""}));
    const std::jthread serving([&] { loop.run(); });
    const auto host_of = [&](std::string_view url) {
        return HttpClient({.socket = socket}).request("GET", url).value_or(HttpResponse()).body;
    };
    EXPECT_EQ(host_of("http://web:80/"), "web");
    EXPECT_EQ(host_of("http://me:secret@web:443/"), "web:443");
    EXPECT_EQ(host_of("http://[fe80::1%eth0]/"), "[fe80::1]");
    loop.stop();
}

TEST(HttpUrl, what_is_none_is_refused_with_an_example) {
    for (const char* text : {"", "localhost:80", "ftp://x/", "HTTP://h/", "http:/h", "http://",
                             "http://[::1", "http://[::1]x", "http://h:x/", "http://h:70000/",
                             "http://user@/", "http://h/a b", "http://h/\r\nx: y"}) {
        const auto refused = HttpUrl::parse(text);
        ASSERT_FALSE(refused.has_value()) << text;
        EXPECT_EQ(refused.error().code, Refusal::Code::invalid);
        EXPECT_FALSE(refused.error().cure.empty());
    }
}

TEST(HttpClient, when_nothing_listens_it_says_where_and_what_to_do) {
    const Endpoint nobody = closed_port();
    const auto refused = HttpClient().request("GET", fmt::format("http://{}/", to_string(nobody)));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(describe(refused.error()),
              fmt::format("nothing listens on {}; is the daemon running? start it with: "
                          "grapevine agent",
                          to_string(nobody)));
}

TEST(HttpClient, a_server_that_is_not_the_right_one_gets_nothing) {
    TestServer server;
    std::optional<Endpoint> asked;
    HttpClientOptions options;
    options.check_server = [&](const Endpoint& endpoint, const Endpoint&) -> Outcome<void> {
        asked = endpoint;
        return refuse(Refusal::Code::forbidden, "not this one", "");
    };
    const auto refused = HttpClient(options).request("GET", server.url("/echo"));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().message, "not this one");
    ASSERT_TRUE(asked);
    EXPECT_EQ(server.url("/"), fmt::format("http://{}/", to_string(*asked)));
}

TEST(HttpClient, a_server_that_does_not_answer_is_given_up_after_the_timeout) {
    TestServer server;
    HttpClient client({.timeout = 50ms});
    const auto refused = client.request("GET", server.url("/hold"));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Refusal::Code::unavailable);
    EXPECT_TRUE(contains(refused.error().message, "did not answer in time"));
}

TEST(HttpClient, a_longer_answer_than_the_limit_is_refused) {
    TestServer server;
    HttpClient client({.body_bytes_max = 1000});
    const auto refused = client.request("GET", server.url("/huge"));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Refusal::Code::over_limit);
}

TEST(HttpClient, an_error_status_is_an_answer) {
    TestServer server;
    const auto answer = HttpClient().request("GET", server.url("/missing"));
    ASSERT_TRUE(answer.has_value());
    EXPECT_EQ(answer->status, 404U);
    EXPECT_TRUE(contains(answer->body, "there is no /missing"));
}

TEST(HttpClient, a_head_request_ends_without_a_body) {
    TestServer server;
    const auto answer = HttpClient().request("HEAD", server.url("/echo"));
    ASSERT_TRUE(answer.has_value()) << describe(answer.error());
    EXPECT_EQ(answer->body, "");
}

TEST(HttpClient, a_stream_that_is_refused_returns_the_answer_and_no_line) {
    TestServer server;
    bool called = false;
    const auto answer = HttpClient().stream(server.url("/missing"), {},
                                            [&](std::string_view) { return called = true; });
    ASSERT_TRUE(answer.has_value()) << describe(answer.error());
    EXPECT_EQ(answer->status, 404U);
    EXPECT_TRUE(contains(answer->body, "there is no /missing"));
    EXPECT_FALSE(called);
}

TEST(HttpClient, a_stream_that_is_cut_is_no_proper_end) {
    TestServer server;
    const auto answer = HttpClient().stream(server.url("/stream"), {}, [&](std::string_view) {
        server.destroy_server();
        return true;
    });
    ASSERT_FALSE(answer.has_value());
    EXPECT_TRUE(contains(answer.error().message, "ended the connection"));
}

TEST(HttpClient, a_silent_stream_is_given_up_after_its_timeout) {
    TestServer server;
    HttpClient client({.stream_timeout = 50ms});
    const auto answer =
        client.stream(server.url("/stream"), {}, [](std::string_view) { return true; });
    ASSERT_FALSE(answer.has_value());
    EXPECT_TRUE(contains(answer.error().message, "did not answer in time"));
}

}  // namespace
}  // namespace grapevine::runtime::http_client_test
