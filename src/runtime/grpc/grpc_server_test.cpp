#include "runtime/grpc/grpc_server.hpp"

#include <array>
#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>
#include <set>

#include "runtime/grpc/health.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::grpc_server_test {
namespace {

using Stream = Http2Session::Stream;

/// It sends and reads only in `turn`.
struct Client {
    Client(Loop& loop, const Endpoint& server) : socket(loop.context()) {
        socket.connect(to_tcp(server));
        socket.set_option(boost::asio::ip::tcp::no_delay(true));
        socket.non_blocking(true);
    }
    Stream call(const std::string& body, const std::string& path = "/echo") {
        EXPECT_TRUE(session->request(
            {{{":method", "POST"}, {":scheme", "http"}, {":authority", "a"}, {":path", path}},
             body,
             {},
             true}));
        return last_stream += 2;
    }
    void turn() {
        boost::system::error_code failure;
        unsent += session->take_output().value();
        unsent.erase(0, socket.write_some(boost::asio::buffer(unsent), failure));
        const std::size_t count = socket.read_some(boost::asio::buffer(room), failure);
        is_closed |= failure && failure != boost::asio::error::would_block;
        EXPECT_TRUE(session->receive({room.data(), count}));
    }

    boost::asio::ip::tcp::socket socket;
    std::array<char, 65'536> room{};
    std::string unsent;
    Stream last_stream = -1;
    bool is_closed = false;
    std::map<Stream, std::string> bodies;
    std::map<Stream, std::string> statuses;
    std::unique_ptr<Http2Session> session =
        Http2Session::open(
            Http2Session::Role::client,
            {[this](Stream stream, std::string_view name, std::string_view value) {
                 if (name == "grpc-status") statuses[stream] = value;
             },
             [this](Stream stream, std::string_view bytes) { bodies[stream] += bytes; }})
            .value();
};

struct GrpcServing : ::testing::Test {
    static constexpr std::size_t kHeldBytes = 2 * kGrpcMessageBytesMax;

    bool wait(Client& client, const std::function<bool()>& condition) {
        return run_until(loop, [&] {
            client.turn();
            return condition();
        });
    }
    std::string status_of(Client& client, Stream stream) {
        wait(client, [&] { return client.statuses.contains(stream); });
        return client.statuses[stream];
    }
    GrpcServer::Call open_call(Client& client) {
        const std::size_t before = calls.size();
        client.call("");
        EXPECT_TRUE(wait(client, [&] { return calls.size() > before; }));
        return *calls.rbegin();
    }

    Loop loop;
    bool may_connect = true;
    std::set<GrpcServer::Call> calls;
    std::vector<std::string> messages;
    GrpcServer server =
        GrpcServer::listen(
            loop,
            {.bind = {Endpoint::v4(127, 0, 0, 1, 0)},
             .path = "/echo",
             .connections_max = 2,
             .calls_max = kGrpcCallsMax + 1,
             .held_bytes_max = kHeldBytes,
             .may_connect = [this](const Endpoint&) { return may_connect; },
             .on_open = [this](GrpcServer::Call call, const Endpoint&) { calls.insert(call); },
             .on_message = [this](GrpcServer::Call,
                                  std::string_view message) { messages.emplace_back(message); },
             .on_close = [this](GrpcServer::Call call) { EXPECT_EQ(calls.erase(call), 1U); }})
            .value();
    Client one{loop, server.bound()};
};

TEST_F(GrpcServing, messages_of_any_size_pass_in_both_directions_until_the_client_ends) {
    const std::string largest(kGrpcMessageBytesMax, 'x');
    const std::string body = grpc_body_of("a") + grpc_body_of(largest) + grpc_body_of("");
    const Stream stream = one.call(body);
    ASSERT_TRUE(wait(one, [&] { return messages.size() == 3; }));
    EXPECT_EQ(messages, (std::vector<std::string>{"a", largest, ""}));
    for (const std::string& message : messages) server.send(*calls.begin(), message);
    EXPECT_TRUE(wait(one, [&] { return one.bodies[stream] == body; }));
    EXPECT_TRUE(one.session->finish(stream, {}));
    EXPECT_EQ(status_of(one, stream), "0");
    EXPECT_TRUE(calls.empty());
}

TEST_F(GrpcServing, a_call_that_breaks_a_rule_ends_with_a_status_and_the_others_go_on) {
    const GrpcServer::Call first = open_call(one);
    EXPECT_EQ(status_of(one, one.call("", "/other")), "12");
    EXPECT_EQ(status_of(one, one.call(std::string("\1\0\0\0\0", kGrpcPrefixBytes))), "12");
    EXPECT_EQ(status_of(one, one.call(grpc_body_of(std::string(kGrpcMessageBytesMax + 1, 'x')))),
              "8");
    EXPECT_FALSE(server.has_most_calls());
    while (calls.size() < kGrpcCallsMax) open_call(one);
    EXPECT_EQ(status_of(one, one.call("")), "8");
    EXPECT_TRUE(server.has_most_calls());
    EXPECT_EQ(server.refused(), 4U);
    EXPECT_TRUE(messages.empty());
    server.end(first, GrpcStatus::invalid_argument, "no");
    EXPECT_EQ(status_of(one, 1), "3");
}

TEST_F(GrpcServing, the_calls_of_all_connections_have_a_limit) {
    Client other(loop, server.bound());
    const GrpcServer::Call first = open_call(other);
    open_call(other);
    while (calls.size() < kGrpcCallsMax + 1) open_call(one);
    EXPECT_EQ(status_of(other, other.call("")), "8");
    EXPECT_TRUE(server.has_most_calls());
    server.end(first, GrpcStatus::ok, "");
    EXPECT_FALSE(server.has_most_calls());
    open_call(other);
}

TEST_F(GrpcServing, only_a_connection_without_a_call_is_displaced) {
    open_call(one);
    Client idle(loop, server.bound());
    Client two(loop, server.bound());
    open_call(two);
    EXPECT_TRUE(wait(idle, [&] { return idle.is_closed; }));
    EXPECT_TRUE(server.is_full());
    Client late(loop, server.bound());
    EXPECT_TRUE(wait(late, [&] { return late.is_closed; }));
    EXPECT_EQ(calls.size(), 2U);
    two.socket.close();
    EXPECT_TRUE(run_until(loop, [&] { return calls.size() == 1 && !server.is_full(); }));
}

TEST_F(GrpcServing, strangers_and_other_protocols_are_disconnected) {
    one.unsent = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
    EXPECT_TRUE(wait(one, [&] { return one.is_closed; }));
    may_connect = false;
    Client stranger(loop, server.bound());
    stranger.call("");
    EXPECT_TRUE(wait(stranger, [&] { return stranger.is_closed; }));
    EXPECT_TRUE(calls.empty());
}

TEST_F(GrpcServing, the_connection_that_holds_the_most_is_closed_at_the_limit) {
    const GrpcServer::Call deaf = open_call(one);
    Client two(loop, server.bound());
    const GrpcServer::Call other = open_call(two);
    // The loop does not run, so nothing is sent.
    server.send(deaf, std::string(kHeldBytes / 2, 'x'));
    EXPECT_EQ(calls.size(), 2U);
    while (calls.size() == 2) server.send(other, std::string(1000, 'x'));
    EXPECT_EQ(calls, std::set{other});
}

}  // namespace
}  // namespace grapevine::runtime::grpc_server_test
