#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <boost/system/error_code.hpp>
#include <functional>
#include <memory>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/loop.hpp"

// Listening and connecting over TCP. For the sources of this folder only.
namespace grapevine::runtime {

/// Connections that the kernel holds until they are accepted: the default of net.core.somaxconn,
/// which limits it anyway.
inline constexpr int kListenBacklog = 4096;
/// Without free descriptors, accepting again at once would fail at once.
inline constexpr Duration kAcceptPause = std::chrono::milliseconds(100);

boost::asio::ip::tcp::endpoint to_tcp(const Endpoint& endpoint);

/// See Handshake. If that fails, the socket connects in the ordinary way or reports why it cannot.
void open_for_half_handshake(boost::asio::ip::tcp::socket& socket, const Endpoint& to);

/// The kernel ends the connection when its other end has acknowledged nothing for this long, also
/// while nothing is sent. Otherwise one whose machine was switched off stays open for hours.
[[nodiscard]] bool end_when_silent(int socket, std::chrono::seconds silence);

/// Passes the connections that wait in the kernel to `deliver`. Closing the acceptor would reset
/// them, although their clients may have sent a request.
void accept_backlog(auto& acceptor, auto deliver) {
    boost::system::error_code failure;
    acceptor.non_blocking(true, failure);
    for (int count = 0; !failure && count <= kListenBacklog; ++count) {
        auto socket = acceptor.accept(failure);
        if (!failure) deliver(std::move(socket));
    }
}

/// Accepts connections until `close`. The caller keeps the pointer.
class TcpListener : public std::enable_shared_from_this<TcpListener> {
public:
    using Accepted = std::move_only_function<void(boost::asio::ip::tcp::socket, const Endpoint&)>;

    /// Port 0 takes a free one. An IPv6 address takes IPv6 only, but [::] takes IPv4 as well.
    /// `on_accepted` gets each connection with the address of its other end, never from within this
    /// call and never after `close`. `may_come_later`: the host need not have the address yet.
    static Outcome<std::shared_ptr<TcpListener>> listen(Loop& loop, const Endpoint& bind,
                                                        Accepted on_accepted,
                                                        bool may_come_later = false);
    /// The same for a socket that listens at `bound` already.
    static Outcome<std::shared_ptr<TcpListener>> adopt(Loop& loop, FileDescriptor socket,
                                                       const Endpoint& bound, Accepted on_accepted);

    /// Stops listening, but `on_accepted` still gets the connections that clients have made. Call
    /// `close` before that callback becomes invalid. The socket never listens again, so use only
    /// `close` for one that a SocketStore keeps for the next process.
    void accept_rest_and_close();
    void close();
    [[nodiscard]] int descriptor() { return acceptor_.native_handle(); }
    [[nodiscard]] bool is_open() const { return acceptor_.is_open(); }
    /// With the port that 0 became.
    [[nodiscard]] const Endpoint& bound() const { return bound_; }

private:
    TcpListener(Loop& loop, Accepted on_accepted);
    boost::system::error_code open(const Endpoint& bind, bool may_come_later);
    void accept();
    void deliver(boost::asio::ip::tcp::socket socket);
    void ignore_new_connections();

    Loop& loop_;
    Accepted on_accepted_;
    boost::asio::ip::tcp::acceptor acceptor_;
    Timer retry_;
    bool is_delivering_ = true;
    Endpoint bound_;
};

}  // namespace grapevine::runtime
