// The HTTP server and its client over a Unix socket.

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runtime/files/files.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/http/http_test_support.hpp"

namespace grapevine::runtime::http_local_test {
namespace {

struct HttpLocal : ::testing::Test {
    TemporaryDirectory folder = TemporaryDirectory::make("grapevine-socket").value();
    HttpSocket socket{folder.path() / "api.sock", ""};

    Outcome<HttpResponse> ask(std::string_view path) const {
        HttpClientOptions options;
        options.socket = socket.path;
        return HttpClient(options).request("GET", fmt::format("http://localhost{}", path));
    }
    /// Of the socket's file; 0 if there is none.
    mode_t mode() const {
        struct stat status{};
        return ::lstat(socket.path.c_str(), &status) == 0 ? status.st_mode : 0;
    }
};

TEST_F(HttpLocal, a_request_names_the_process_that_sent_it) {
    TestServer server;
    const auto opened = server.listen_locally(socket);
    ASSERT_TRUE(opened.has_value()) << describe(opened.error());
    const auto answer = ask("/who");
    ASSERT_TRUE(answer.has_value()) << describe(answer.error());
    EXPECT_EQ(answer->body, fmt::format("{} {} {}", ::getpid(), ::geteuid(), ::getegid()));
    EXPECT_EQ(HttpClient().request("GET", server.url("/who"))->body, "0 0 0") << "not over TCP";
}

TEST_F(HttpLocal, a_stopping_server_answers_what_has_arrived_and_later_writes_fail) {
    TestServer server;
    ASSERT_TRUE(server.listen_locally(socket).has_value());
    constexpr std::string_view kRequest = "HEAD /echo HTTP/1.1\r\nHost: x\r\n\r\n";
    RawClient early(socket.path);
    RawClient late(socket.path);
    RawClient idle(socket.path);
    for (RawClient* client : {&early, &late, &idle}) {
        client->send(kRequest);
        ASSERT_TRUE(client->read_until("\r\n\r\n").starts_with("HTTP/1.1 200"));
    }
    std::optional<RawClient> in_backlog;
    server.stop_accepting([&] {
        early.send(kRequest);
        in_backlog.emplace(socket.path).send(kRequest);
    });
    EXPECT_TRUE(early.read_to_the_end().starts_with("HTTP/1.1 503"));
    EXPECT_TRUE(in_backlog->read_to_the_end().starts_with("HTTP/1.1 503"));
    if (late.send(kRequest)) {
        EXPECT_TRUE(late.read_to_the_end().starts_with("HTTP/1.1 503"));
    }
    EXPECT_TRUE(idle.is_cut_off());
    EXPECT_FALSE(idle.send(kRequest));
}

TEST_F(HttpLocal, the_file_is_for_its_owner_and_a_group_that_was_named) {
    TestServer alone;
    ASSERT_TRUE(alone.listen_locally(socket).has_value());
    EXPECT_EQ(mode(), S_IFSOCK | 0600U);
    alone.destroy_server();
    EXPECT_EQ(mode(), 0U) << "the end of the server removes it";

    ASSERT_EQ(::chmod(folder.path().c_str(), 0755), 0);
    socket.group = std::to_string(::getegid());
    TestServer shared;
    const auto opened = shared.listen_locally(socket);
    ASSERT_TRUE(opened.has_value()) << describe(opened.error());
    EXPECT_EQ(mode(), S_IFSOCK | 0660U);
}

TEST_F(HttpLocal, a_socket_that_was_left_behind_is_replaced_and_a_live_one_is_not) {
    {
        TestServer crashed;
        ASSERT_TRUE(crashed.listen_locally(socket).has_value());
        std::filesystem::create_hard_link(socket.path, folder.path() / "left");
    }
    std::filesystem::rename(folder.path() / "left", socket.path);
    TestServer server;
    ASSERT_TRUE(server.listen_locally(socket).has_value());
    EXPECT_EQ(ask("/echo")->status, 200U);

    TestServer second;
    const auto refused = second.listen_locally(socket);
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Refusal::Code::conflict);
    EXPECT_TRUE(contains(refused.error().message, socket.path.string()));
    EXPECT_TRUE(contains(refused.error().cure, "another path"));
    EXPECT_EQ(ask("/echo")->status, 200U);
}

TEST_F(HttpLocal, unsafe_and_impossible_places_are_refused) {
    TestServer server;
    const auto code = [&](const HttpSocket& wanted) {
        const auto opened = server.listen_locally(wanted);
        return opened ? std::nullopt : std::optional(opened.error().code);
    };
    using enum Refusal::Code;
    EXPECT_EQ(code({socket.path, "no-such-group"}), invalid) << "a group cannot enter the folder";
    ASSERT_EQ(::chmod(folder.path().c_str(), 0755), 0);
    EXPECT_EQ(code({socket.path, "no-such-group"}), not_found);
    EXPECT_FALSE(std::filesystem::exists(folder.path() / "api.soc~")) << "nothing is left behind";
    EXPECT_EQ(code({folder.path() / "none" / "api.sock", ""}), not_found);
    ASSERT_EQ(::chmod(folder.path().c_str(), 0777), 0);
    EXPECT_EQ(code(socket), invalid) << "others can write the folder";
    ASSERT_EQ(::chmod(folder.path().c_str(), 0700), 0);
    const std::string start = folder.path().string() + "/";
    const std::string longest = start + std::string(kSocketPathBytesMax - start.size(), 's');
    EXPECT_EQ(code({longest, ""}), std::nullopt);
    EXPECT_EQ(code({longest + "s", ""}), over_limit);
    ASSERT_TRUE(write_file_atomic(socket.path, {}).has_value());
    EXPECT_EQ(code(socket), conflict) << "a file is there";
}

TEST_F(HttpLocal, one_user_has_so_many_connections_and_no_more) {
    HttpServerOptions options = on_loopback();
    options.connections_per_user_max = 3;
    TestServer server(std::move(options));
    ASSERT_TRUE(server.listen_locally(socket).has_value());
    std::vector<std::unique_ptr<RawClient>> clients;
    for (int count = 0; count < 3; ++count) {
        clients.push_back(std::make_unique<RawClient>(socket.path));
        clients.back()->send("GET /hold HTTP/1.1\r\nHost: x\r\n\r\n");
    }
    server.wait_for([](const HttpCounters& counters) { return counters.requests == 3; });
    EXPECT_EQ(ask("/echo")->status, 503U);
    EXPECT_EQ(HttpClient().request("GET", server.url("/echo"))->status, 200U) << "others go on";
    clients.pop_back();
    server.answer_held();
    server.wait_for([](const HttpCounters& counters) { return counters.connections_open <= 2; });
    EXPECT_EQ(ask("/echo")->status, 200U);
}

TEST_F(HttpLocal, the_client_names_a_socket_where_nobody_listens) {
    const auto absent = ask("/echo");
    ASSERT_FALSE(absent.has_value());
    EXPECT_EQ(absent.error().code, Refusal::Code::unavailable);
    EXPECT_EQ(absent.error().message, fmt::format("nothing listens on {}", socket.path.string()));
}

}  // namespace
}  // namespace grapevine::runtime::http_local_test
