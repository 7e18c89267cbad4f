#include "runtime/http/probe.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/write.hpp>
#include <gtest/gtest.h>
#include <optional>

#include "runtime/net/tcp.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::probe_test {
namespace {

using namespace std::chrono_literals;
using boost::asio::ip::tcp;

/// Answers each connection with a text, or not at all.
struct Server {
    explicit Server(Loop& loop, std::string text)
        : listener(TcpListener::listen(loop, *Endpoint::parse("127.0.0.1:0"),
                                       [this, text](tcp::socket socket, const Endpoint&) {
                                           boost::system::error_code ignored;
                                           if (!text.empty()) {
                                               boost::asio::write(socket, boost::asio::buffer(text),
                                                                  ignored);
                                           }
                                           sockets.push_back(std::move(socket));
                                       })
                       .value()) {}
    ~Server() { listener->close(); }

    std::vector<tcp::socket> sockets;
    std::shared_ptr<TcpListener> listener;
};

Outcome<HttpResponse> ask(Loop& loop, const Endpoint& to, Duration timeout = 5s) {
    std::optional<Outcome<HttpResponse>> answer;
    HttpProbe probe{*HttpUrl::parse("http://" + to_string(to) + "/health")};
    probe.timeout = timeout;
    probe_http(loop, {to}, probe, [&](Outcome<HttpResponse> outcome) {
        answer = std::move(outcome);
        loop.stop();
    });
    loop.run_for(kTestPatience);
    return answer.value();
}

TEST(Probe, an_answer_with_any_status_is_an_answer) {
    Loop loop;
    Server server(loop, "HTTP/1.1 503 Busy\r\ncontent-length: 4\r\n\r\nwait");
    const auto answer = ask(loop, server.listener->bound());
    ASSERT_TRUE(answer) << describe(answer.error());
    EXPECT_EQ(answer->status, 503U);
    EXPECT_EQ(answer->body, "wait");
}

TEST(Probe, a_long_body_is_cut) {
    Loop loop;
    Server server(loop,
                  "HTTP/1.1 200 OK\r\ncontent-length: 100000\r\n\r\n" + std::string(9000, 'x'));
    const auto answer = ask(loop, server.listener->bound());
    ASSERT_TRUE(answer) << describe(answer.error());
    EXPECT_EQ(answer->body.size(), 4096U);
}

TEST(Probe, silence_ends_at_the_timeout) {
    Loop loop;
    Server server(loop, "");
    const Instant start = loop.now();
    const auto answer = ask(loop, server.listener->bound(), 50ms);
    ASSERT_FALSE(answer);
    EXPECT_GE(loop.now() - start, 50ms);
    EXPECT_NE(answer.error().message.find("did not answer within 50 ms"), std::string::npos);
}

TEST(Probe, a_port_without_a_listener_refuses) {
    Loop loop;
    Endpoint gone;
    {
        Server server(loop, "");
        gone = server.listener->bound();
    }
    const auto answer = ask(loop, gone);
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().message, "nothing listens on " + to_string(gone));
    EXPECT_EQ(answer.error().code, Refusal::Code::not_found);
    std::optional<bool> is_open;
    probe_tcp(loop, {gone}, kTestPatience, Handshake::whole, [&](const Outcome<void>& outcome) {
        is_open = outcome.has_value();
        loop.stop();
    });
    loop.run_for(kTestPatience);
    EXPECT_EQ(is_open, false);
}

TEST(Probe, a_listener_accepts) {
    Loop loop;
    Server server(loop, "");
    std::optional<bool> is_open;
    probe_tcp(loop, {server.listener->bound()}, kTestPatience, Handshake::whole,
              [&](const Outcome<void>& outcome) {
                  is_open = outcome.has_value();
                  loop.stop();
              });
    loop.run_for(kTestPatience);
    EXPECT_EQ(is_open, true);
}

TEST(Probe, a_server_does_not_see_half_a_handshake) {
    Loop loop;
    tcp::acceptor server(loop.context(), to_tcp(Endpoint::parse("127.0.0.1:0").value()));
    server.non_blocking(true);
    const Endpoint to =
        Endpoint::parse("127.0.0.1:" + std::to_string(server.local_endpoint().port())).value();
    const auto seen_of_twenty = [&](Handshake handshake) {
        int seen = 0;
        for (int probe = 0; probe < 20; ++probe) {
            probe_tcp(loop, {to}, kTestPatience, handshake, [&](const Outcome<void>& outcome) {
                EXPECT_TRUE(outcome);
                loop.stop();
            });
            loop.run_for(kTestPatience);
            boost::system::error_code none_waits;
            server.accept(none_waits);
            seen += none_waits ? 0 : 1;
        }
        return seen;
    };
    // The kernel sends the last ACK by itself if this process is held up for 200 ms.
    EXPECT_LE(seen_of_twenty(Handshake::half), 2);
    EXPECT_GE(seen_of_twenty(Handshake::whole), 18);
}

TEST(Probe, what_is_no_http_is_refused) {
    Loop loop;
    Server server(loop, "220 mail ready\r\n");
    EXPECT_FALSE(ask(loop, server.listener->bound()));
}

TEST(Probe, addresses_that_refuse_or_are_silent_do_not_hide_one_that_answers) {
    Loop loop;
    const Endpoint any_port = Endpoint::v4(127, 0, 0, 1, 0);
    tcp::socket refusing(loop.context(), to_tcp(any_port));
    // A listener whose queue is full ignores further connections.
    tcp::acceptor silent(loop.context(), to_tcp(any_port));
    silent.listen(0);
    tcp::socket queued(loop.context());
    queued.connect(silent.local_endpoint());
    Server server(loop, "HTTP/1.1 204 No Content\r\n\r\n");
    std::optional<Outcome<HttpResponse>> answer;
    Endpoint asked;
    probe_http(loop,
               {Endpoint::v4(127, 0, 0, 1, refusing.local_endpoint().port()),
                Endpoint::v4(127, 0, 0, 1, silent.local_endpoint().port()),
                Endpoint::v4(0, 0, 0, 0, server.listener->bound().port)},
               {.url = *HttpUrl::parse("http://web/"),
                .timeout = kTestPatience,
                .check_server = [&](const Endpoint& reached, const Endpoint&) -> Outcome<void> {
                    asked = reached;
                    return {};
                }},
               [&](Outcome<HttpResponse> outcome) {
                   answer = std::move(outcome);
                   loop.stop();
               });
    loop.run();
    ASSERT_TRUE(*answer) << describe(answer->error());
    EXPECT_EQ((*answer)->status, 204U);
    EXPECT_EQ(asked, server.listener->bound()) << "the address that was reached, not 0.0.0.0";
}

}  // namespace
}  // namespace grapevine::runtime::probe_test
