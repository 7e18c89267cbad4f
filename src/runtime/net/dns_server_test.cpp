#include "runtime/net/dns_server.hpp"

#include <gtest/gtest.h>
#include <list>

#include "runtime/http/http_test_support.hpp"

namespace grapevine::runtime::dns_server_test {
namespace {

/// Answers each question with itself, on a thread of its own.
struct Echo {
    explicit Echo(Duration idle_timeout = std::chrono::minutes(5), bool is_open = true)
        : server(DnsServer::listen(loop,
                                   {Endpoint::v4(127, 0, 0, 1, 0),
                                    [](ByteView question, const Endpoint&, DnsServer::Way) {
                                        return Bytes(question.begin(), question.end());
                                    },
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

}  // namespace
}  // namespace grapevine::runtime::dns_server_test
