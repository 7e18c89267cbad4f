#include "runtime/net/server_owner.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/fsuid.h>
#include <sys/socket.h>
#include <unistd.h>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/net/socket_address.hpp"
#include "support/users.hpp"

namespace grapevine::runtime::server_owner_test {
namespace {

constexpr uid_t kStranger = ::grapevine::testing::kOtherUser;

Endpoint endpoint_of(const FileDescriptor& socket) {
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    ::getsockname(socket.value(), reinterpret_cast<sockaddr*>(&address), &size);
    return from_socket_address(reinterpret_cast<const sockaddr*>(&address), size).value();
}

/// A listener of another user, and a connection to it over loopback.
class ServerOwnerAsRoot : public ::testing::TestWithParam<int> {
protected:
    void SetUp() override {
        if (!::grapevine::testing::can_be_other_user())
            GTEST_SKIP() << "cannot act as another user";
        const int family = GetParam();
        ::setfsuid(kStranger);
        listener = FileDescriptor(::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0));
        ::setfsuid(0);
        ASSERT_EQ(::listen(listener.value(), 1), 0) << "on all addresses";
        client = FileDescriptor(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_port = htons(endpoint_of(listener).port);
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        ASSERT_EQ(::connect(client.value(), reinterpret_cast<sockaddr*>(&address), sizeof address),
                  0);
        server = Endpoint::v4(127, 0, 0, 1, endpoint_of(listener).port);
    }
    [[nodiscard]] std::optional<uid_t> owner() const {
        return server_owner(server, endpoint_of(client));
    }

    FileDescriptor listener;
    FileDescriptor client;
    Endpoint server;
};

TEST_P(ServerOwnerAsRoot, of_a_connection_that_waits_to_be_accepted_is_who_listens) {
    EXPECT_EQ(owner(), kStranger);
}

TEST_P(ServerOwnerAsRoot, is_who_accepted_the_connection_and_listens_no_more) {
    ::setfsuid(kStranger);
    const FileDescriptor accepted(::accept(listener.value(), nullptr, nullptr));
    ::setfsuid(0);
    ASSERT_TRUE(accepted.is_open());
    listener.reset();
    EXPECT_EQ(owner(), kStranger);
}

TEST_P(ServerOwnerAsRoot, of_a_server_that_is_gone_or_on_another_host_is_not_known) {
    const Endpoint here = endpoint_of(client);
    client.reset();
    listener.reset();
    EXPECT_EQ(server_owner(server, here), std::nullopt);
    EXPECT_EQ(server_owner(Endpoint::v4(192, 0, 2, 1, 9470), here), std::nullopt);
}

INSTANTIATE_TEST_SUITE_P(Of, ServerOwnerAsRoot, ::testing::Values(AF_INET, AF_INET6));

}  // namespace
}  // namespace grapevine::runtime::server_owner_test
