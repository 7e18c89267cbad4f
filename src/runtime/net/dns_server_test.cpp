#include "runtime/net/dns_server.hpp"

#include <gtest/gtest.h>
#include <list>

#include "runtime/http/http_test_support.hpp"
#include "runtime/net/udp_socket.hpp"
#include "runtime/testing.hpp"

namespace grapevine::runtime::dns_server_test {
namespace {

/// Answers each question with itself, on a thread of its own.
struct Echo {
    explicit Echo(Duration idle_timeout = std::chrono::minutes(5), bool is_open = true)
        : server(DnsServer::listen(
                     loop, {Endpoint::v4(127, 0, 0, 1, 0),
                            [](ByteView question, const Endpoint&, DnsServer::Way,
                               DnsServer::Wait) { return Bytes(question.begin(), question.end()); },
                            [is_open](const Endpoint&) { return is_open; }, idle_timeout})
                     .value()) {}
    ~Echo() { loop.stop(); }

    Loop loop;
    DnsServer server;
    std::jthread thread{[this] { loop.run(); }};
};

std::string framed(const std::string& message) {
    return std::string{static_cast<char>(message.size() / 256),
                       static_cast<char>(message.size() % 256)} +
           message;
}

bool is_answered(RawClient& client, const std::string& frames = framed("question")) {
    client.send(frames);
    return client.read_until(frames) == frames;
}

TEST(DnsServer, answers_in_order_until_a_question_is_too_long) {
    const Echo echo;
    RawClient client(echo.server.bound());
    EXPECT_TRUE(
        is_answered(client, framed("one") + framed(std::string(kDnsQuestionBytesMax, 'x'))));
    EXPECT_FALSE(is_answered(client, framed(std::string(kDnsQuestionBytesMax + 1, 'x'))));
    EXPECT_TRUE(client.is_cut_off());
}

TEST(DnsServer, the_connection_with_the_oldest_question_makes_room) {
    const Echo echo;
    std::list<RawClient> clients;
    while (clients.size() < kDnsConnectionsMax)
        ASSERT_TRUE(is_answered(clients.emplace_back(echo.server.bound())));
    // Twice: the second answer shows that the server has finished with the first one.
    ASSERT_TRUE(is_answered(clients.front()) && is_answered(clients.front()));
    EXPECT_TRUE(is_answered(clients.emplace_back(echo.server.bound())));
    EXPECT_TRUE(std::next(clients.begin())->is_cut_off());
    EXPECT_TRUE(is_answered(clients.front()));
}

TEST(DnsServer, closes_silent_connections_and_those_of_strangers) {
    const Echo impatient(std::chrono::milliseconds(10));
    EXPECT_TRUE(RawClient(impatient.server.bound()).is_cut_off());
    const Echo closed(std::chrono::minutes(5), false);
    EXPECT_TRUE(RawClient(closed.server.bound()).is_cut_off());
}

/// Lets each question wait as long as it may.
struct Hesitant {
    explicit Hesitant(Duration patience)
        : server(DnsServer::listen(
                     loop, {.bind = Endpoint::v4(127, 0, 0, 1, 0),
                            .answer = [this](ByteView question, const Endpoint&, DnsServer::Way,
                                             DnsServer::Wait wait) -> std::optional<Bytes> {
                                if (is_stepping) loop.stop();
                                if (wait == DnsServer::Wait::possible && !knows)
                                    return std::nullopt;
                                ++answers;
                                return Bytes(question.begin(), question.end());
                            },
                            .may_connect = [](const Endpoint&) { return true; },
                            .patience = patience})
                     .value()) {}

    Loop loop;
    bool is_stepping = false;
    bool knows = false;
    std::size_t answers = 0;
    DnsServer server;
};

TEST(DnsServer, a_question_that_waits_is_answered_when_the_patience_ends) {
    Hesitant hesitant(std::chrono::milliseconds(10));
    const std::jthread thread([&] { hesitant.loop.run(); });
    RawClient client(hesitant.server.bound());
    EXPECT_TRUE(is_answered(client, framed("one") + framed("two")));
    hesitant.loop.stop();
}

TEST(DnsServer, questions_wait_up_to_a_limit_until_they_are_asked_again) {
    Hesitant hesitant(std::chrono::minutes(5));
    hesitant.is_stepping = true;
    UdpOptions options;
    options.bind = Endpoint::v4(127, 0, 0, 1, 0);
    UdpSocket::Handlers handlers;
    handlers.on_received = [](std::span<const Received>) {};
    auto client = UdpSocket::open(hesitant.loop, options, std::move(handlers)).value();
    for (std::size_t sent = 0; sent <= kDnsWaitingMax; ++sent) {
        ASSERT_EQ(hesitant.answers, 0U);
        client.queue({hesitant.server.bound(), Bytes(1)});
        client.flush();
        hesitant.loop.run_for(kTestPatience);
    }
    hesitant.server.ask_again();
    EXPECT_EQ(hesitant.answers, 1U);
    hesitant.knows = true;
    hesitant.server.ask_again();
    EXPECT_EQ(hesitant.answers, kDnsWaitingMax + 1);
}

}  // namespace
}  // namespace grapevine::runtime::dns_server_test
