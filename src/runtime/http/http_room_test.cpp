// Room for many connections: what happens when all are taken, and what one costs that waits.

#include <gtest/gtest.h>

#include "runtime/http/http_client.hpp"
#include "runtime/http/http_test_support.hpp"

namespace grapevine::runtime::http_room_test {
namespace {

constexpr std::string_view kAsk = "GET /echo HTTP/1.1\r\nHost: x\r\n\r\n";
constexpr std::string_view kAskForHealth = "GET /size HTTP/1.1\r\nHost: x\r\n\r\n";
constexpr std::string_view kHold = "GET /hold HTTP/1.1\r\nHost: x\r\n\r\n";

HttpServerOptions with_room_for(std::size_t connections) {
    HttpServerOptions options = on_loopback();
    options.connections_max = connections;
    options.reserved_paths = {"/size"};
    return options;
}

using Clients = std::vector<std::unique_ptr<RawClient>>;

/// Each has sent `request`.
Clients connect(TestServer& server, std::size_t count, std::string_view request) {
    const std::uint64_t before = server.counters().requests;
    Clients clients;
    for (std::size_t number = 0; number < count; ++number) {
        clients.push_back(std::make_unique<RawClient>(server.bound()));
        clients.back()->send(request);
    }
    server.wait_for([&](const HttpCounters& now) { return now.requests == before + count; });
    return clients;
}

TEST(HttpRoom, above_the_limit_the_answer_is_503_with_a_time_and_the_others_go_on) {
    TestServer server(with_room_for(10));
    Clients busy = connect(server, 10, kHold);
    RawClient above(server.bound());
    above.send(kAsk);
    const std::string refused = above.read_to_the_end();
    EXPECT_TRUE(contains(refused, "503 Service Unavailable")) << refused;
    EXPECT_TRUE(contains(refused, "retry-after: 1\r\n")) << refused;
    EXPECT_EQ(server.counters().connections_refused, 1U);
    busy.pop_back();
    server.answer_held();
    EXPECT_TRUE(contains(busy.front()->read_until("at last"), "200 OK"));
    EXPECT_EQ(HttpClient().request("GET", server.url("/echo"))->status, 200U)
        << "there is room again";
}

TEST(HttpRoom, a_client_above_the_limit_that_sends_nothing_is_refused_too) {
    TestServer server(with_room_for(1));
    const Clients busy = connect(server, 1, kHold);
    EXPECT_TRUE(contains(RawClient(server.bound()).read_to_the_end(), "503"));
}

TEST(HttpRoom, the_connection_that_is_idle_for_longest_makes_room) {
    TestServer server(with_room_for(3));
    Clients clients = connect(server, 3, kAsk);
    for (const auto& client : clients) client->read_until("tls=false");
    clients[0]->send(kAsk);
    clients[0]->read_until("tls=false");
    EXPECT_EQ(HttpClient().request("GET", server.url("/echo"))->status, 200U);
    EXPECT_TRUE(clients[1]->is_cut_off()) << "the first one was used again since";
    EXPECT_EQ(server.counters().connections_displaced, 1U);
    EXPECT_EQ(server.counters().connections_refused, 0U);
    clients[0]->send(kAsk);
    EXPECT_TRUE(contains(clients[0]->read_until("tls=false"), "200 OK"));
}

TEST(HttpRoom, reserved_paths_are_served_when_everything_is_taken) {
    TestServer server(with_room_for(2));
    const Clients busy = connect(server, 2, kHold);
    // More than the reserve has: silent ones cannot keep a health check out.
    Clients silent;
    for (std::size_t count = 0; count < kHttpReservedConnectionsMax; ++count) {
        silent.push_back(std::make_unique<RawClient>(server.bound()));
    }
    RawClient health(server.bound());
    health.send(kAskForHealth);
    const std::string answer = health.read_to_the_end();
    EXPECT_TRUE(contains(answer, "200 OK")) << answer;
    EXPECT_TRUE(contains(answer, "connection: close")) << answer;
    EXPECT_EQ(silent.front()->read_to_the_end(), "") << "the oldest one was closed for it";
}

TEST(HttpRoom, too_much_data_in_memory_refuses_new_requests_but_reserved_ones) {
    HttpServerOptions options = with_room_for(100);
    options.held_bytes_max = 1000;
    TestServer server(std::move(options));
    const std::string body(1000, 'b');
    const std::string held =
        "POST /hold HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n" + body;
    Clients clients = connect(server, 1, held);
    EXPECT_EQ(HttpClient().request("GET", server.url("/echo"))->status, 200U) << "at the limit";
    const auto above = HttpClient().request("POST", server.url("/echo"), {}, "b");
    ASSERT_TRUE(above.has_value()) << describe(above.error());
    EXPECT_EQ(above->status, 503U);
    EXPECT_EQ(find_header(above->headers, "retry-after"), "1");
    EXPECT_EQ(HttpClient().request("POST", server.url("/size"), {}, "b")->status, 200U);
    EXPECT_EQ(server.counters().requests_refused, 1U);
    server.answer_held();
    EXPECT_TRUE(contains(clients.front()->read_until("at last"), "200 OK"));
    EXPECT_EQ(HttpClient().request("POST", server.url("/echo"), {}, "b")->status, 200U);
}

TEST(HttpRoom, an_answer_that_many_connections_send_is_in_memory_once) {
    constexpr std::size_t kBodyBytes = 8'000'000;  // More than the sockets hold.
    HttpServerOptions options = with_room_for(100);
    options.held_bytes_max = kBodyBytes + 10'000;
    TestServer server(std::move(options));
    Clients clients =
        connect(server, 3, "GET /hold HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    const auto body = std::make_shared<const std::string>(std::string(kBodyBytes, 'b') + "end");
    server.answer_held_with(body);
    EXPECT_EQ(HttpClient().request("GET", server.url("/echo"))->status, 200U);
    clients.pop_back();
    for (const auto& client : clients)
        EXPECT_TRUE(client->read_to_the_end().ends_with("\r\n\r\n" + *body));
    server.wait_for([&](const HttpCounters&) { return body.use_count() == 1; });
    EXPECT_EQ(body.use_count(), 1);
}

TEST(HttpRoom, several_addresses_are_served) {
    HttpServerOptions options = on_loopback();
    options.further_binds = {Endpoint::v4(127, 0, 0, 2, 0), Endpoint::v4(127, 0, 0, 3, 0)};
    TestServer server(std::move(options));
    const std::vector<Endpoint> bound = server.all_bound();
    ASSERT_EQ(bound.size(), 3U);
    EXPECT_EQ(bound.front(), server.bound());
    for (const Endpoint& address : bound) {
        const auto answer =
            HttpClient().request("GET", fmt::format("http://{}/echo", to_string(address)));
        ASSERT_TRUE(answer.has_value()) << describe(answer.error());
        EXPECT_EQ(answer->status, 200U);
    }
}

}  // namespace
}  // namespace grapevine::runtime::http_room_test
