#include "runtime/grpc/grpc_probe.hpp"

#include <array>
#include <boost/asio/write.hpp>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <optional>

#include "runtime/grpc/health.hpp"
#include "runtime/grpc/http2_session.hpp"
#include "runtime/limits.hpp"
#include "runtime/net/tcp.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::grpc_probe_test {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using boost::asio::ip::tcp;
using Message = Http2Session::Message;
using Stream = Http2Session::Stream;

Message answer_of(const std::string& message, const std::string& status = "0") {
    return {{{":status", "200"}}, grpc_body_of(message), {{"grpc-status", status}}};
}

/// A server for one connection, and its client.
struct Grpc : ::testing::Test {
    Grpc()
        : listener(TcpListener::listen(loop, Endpoint::v4(127, 0, 0, 1, 0),
                                       [this](tcp::socket accepted, const Endpoint&) {
                                           socket = std::move(accepted);
                                           read();
                                       })
                       .value()) {}
    void TearDown() override { listener->close(); }

    void read() {
        socket->async_read_some(
            boost::asio::buffer(room), [this](boost::system::error_code failure, std::size_t size) {
                if (failure) return;
                const std::string bytes = serve({room.data(), size});
                boost::asio::write(*socket, boost::asio::buffer(bytes), failure);
                if (!failure) read();
            });
    }

    /// "serving", or the refusal without the address of the server.
    std::string ask(GrpcProbe probe = {}) {
        const std::string server = to_string(listener->bound());
        probe.server = HttpUrl::parse("http://" + server).value();
        if (probe.timeout == Duration()) probe.timeout = kTestPatience;
        std::string result = "no result";
        probe_grpc(loop, {listener->bound()}, probe, [&](const Outcome<void>& outcome) {
            result = outcome ? "serving" : outcome.error().message;
            loop.stop();
        });
        loop.run_for(kTestPatience);
        return result.starts_with(server) ? result.substr(server.size() + 1) : result;
    }

    Loop loop;
    std::shared_ptr<TcpListener> listener;
    std::optional<tcp::socket> socket;
    std::array<char, 4096> room{};
    Message answer = answer_of("\x08\x01");
    std::string asked;
    std::unique_ptr<Http2Session> session =
        Http2Session::open(
            Http2Session::Role::server,
            {.on_field =
                 [this](Stream, std::string_view name, std::string_view value) {
                     if (name == ":path") asked += value;
                 },
             .on_data = [this](Stream, std::string_view bytes) { asked += bytes; },
             .on_end = [this](Stream stream) { EXPECT_TRUE(session->respond(stream, answer)); }})
            .value();
    std::function<std::string(std::string_view)> serve = [this](std::string_view bytes) {
        EXPECT_TRUE(session->receive(bytes));
        return session->take_output().value();
    };
};

TEST_F(Grpc, a_service_that_is_serving_passes) {
    EXPECT_EQ(ask({.server = {}, .service = "shop"}), "serving");
    EXPECT_EQ(asked, "/grpc.health.v1.Health/Check\0\0\0\0\x06\x0a\x04shop"s);
}

TEST_F(Grpc, the_status_0_alone_does_not_pass) {
    answer = answer_of("\x08\x02");
    EXPECT_EQ(ask(), "is not serving");
}

TEST_F(Grpc, an_answer_can_be_a_single_header) {
    answer = {.head = {{":status", "200"}, {"grpc-status", "12"}}};
    EXPECT_EQ(ask(), "has no health service (grpc.health.v1.Health)");
}

TEST_F(Grpc, an_answer_above_the_limit_is_not_read) {
    answer.body.resize(kGrpcAnswerBytesMax + 1);
    EXPECT_EQ(ask(), fmt::format("answers with more than {} bytes", kGrpcAnswerBytesMax));
}

TEST_F(Grpc, a_malformed_head_ends_the_call) {
    answer.head = {{"no-status", "1"}};
    EXPECT_EQ(ask(), "ended the call before its answer: PROTOCOL_ERROR");
}

TEST_F(Grpc, a_server_of_http_1_is_named) {
    serve = [](std::string_view) { return "HTTP/1.1 400 Bad Request\r\n\r\n"; };
    EXPECT_EQ(ask(), "does not speak HTTP/2, or only with TLS");
}

TEST_F(Grpc, silence_ends_at_the_timeout) {
    serve = [](std::string_view) { return ""; };
    EXPECT_EQ(ask({.server = {}, .timeout = 50ms}), "did not answer within 50 ms");
}

TEST_F(Grpc, a_server_that_is_refused_gets_nothing) {
    const auto refuse_all = [](const Endpoint&, const Endpoint&) -> Outcome<void> {
        return refuse(Refusal::Code::forbidden, "not this one");
    };
    EXPECT_EQ(ask({.server = {}, .check_server = refuse_all}), "not this one");
    EXPECT_EQ(asked, "");
}

TEST(GrpcHealth, each_answer_has_its_words) {
    const std::string serving = grpc_body_of("\x08\x01");
    const std::string invalid = "answers with a message that is not valid";
    const std::vector<std::pair<GrpcAnswer, std::string>> cases = {
        {{"200", "0", "", grpc_body_of("\x12\x01x\x08\x01")}, "passes"},
        {{"200", "0", "", grpc_body_of("")}, "does not know if it is serving"},
        {{"200", "0", "", grpc_body_of("\x08\x81\x02")}, "does not know if it is serving"},
        {{"200", "0", "", grpc_body_of("\x08\x03")}, "does not know the service \"shop\""},
        {{"200", "5", "", ""}, "does not know the service \"shop\""},
        {{"200", "14", "no%20disk", serving}, "answers with the gRPC status 14: no disk"},
        {{"404", "", "", serving}, "answers HTTP 404 without gRPC"},
        {{"200", "0", "", ""}, invalid},
        {{"200", "0", "", serving + serving}, invalid},
        {{"200", "0", "", "\x01" + serving.substr(1)}, invalid},
        {{"200", "0", "", grpc_body_of("\x08")}, invalid},
        {{"200", "0", "", grpc_body_of("\x12\x7f")}, invalid}};
    for (const auto& [answer, wanted] : cases) {
        const auto verdict = judge_grpc_health(answer, "shop");
        EXPECT_EQ(verdict ? "passes" : verdict.error(), wanted);
    }
}

TEST(Http2, a_stream_above_the_limit_waits) {
    std::size_t open = 0;
    const auto client = Http2Session::open(Http2Session::Role::client, {}).value();
    const auto server =
        Http2Session::open(Http2Session::Role::server, {.on_end = [&](Stream) { ++open; }}).value();
    ASSERT_TRUE(client->receive(server->take_output().value()));
    const Message request{
        .head = {{":method", "GET"}, {":scheme", "http"}, {":path", "/"}, {":authority", "a"}}};
    for (std::size_t count = 0; count <= kHttp2StreamsMax; ++count)
        ASSERT_TRUE(client->request(request));
    ASSERT_TRUE(server->receive(client->take_output().value()));
    EXPECT_EQ(open, kHttp2StreamsMax);
}

}  // namespace
}  // namespace grapevine::runtime::grpc_probe_test
