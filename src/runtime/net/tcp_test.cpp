#include "runtime/net/tcp.hpp"

#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <gtest/gtest.h>
#include <sys/socket.h>

namespace grapevine::runtime::tcp_test {
namespace {

using boost::asio::ip::tcp;

TEST(TcpListener, the_kernel_completes_no_connection_while_the_backlog_is_accepted) {
    Loop loop;
    tcp::socket early(loop.context());
    const FileDescriptor late(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    tcp::socket served(loop.context());
    tcp::endpoint address;
    int accepted = 0;
    const auto on_accepted = [&](tcp::socket socket, const Endpoint&) {
        if (++accepted > 1) return;
        served = std::move(socket);
        // On loopback, this call performs the whole handshake if the kernel accepts the SYN.
        EXPECT_EQ(::connect(late.value(), address.data(), static_cast<socklen_t>(address.size())),
                  -1);
        EXPECT_EQ(errno, EINPROGRESS);
    };
    const auto listener =
        TcpListener::listen(loop, Endpoint::v4(127, 0, 0, 1, 0), on_accepted).value();
    address = to_tcp(listener->bound());
    early.connect(address);
    listener->accept_rest_and_close();
    listener->close();
    ASSERT_EQ(accepted, 1);

    char byte = 'x';
    served.send(boost::asio::buffer(&byte, 1));
    EXPECT_EQ(early.receive(boost::asio::buffer(&byte, 1)), 1U) << "the early one still works";
}

}  // namespace
}  // namespace grapevine::runtime::tcp_test
