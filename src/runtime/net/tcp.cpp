#include "runtime/net/tcp.hpp"

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <cerrno>
#include <cstring>
#include <limits>
#include <linux/filter.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <tuple>

#include "runtime/net/socket_address.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

tcp::endpoint to_tcp(const Endpoint& endpoint) {
    const auto address = to_socket_address(endpoint, family_of(endpoint));
    tcp::endpoint result;
    result.resize(address->length);
    std::memcpy(result.data(), address->get(), address->length);
    return result;
}

TcpListener::TcpListener(Loop& loop, Accepted on_accepted)
    : loop_(loop),
      on_accepted_(std::move(on_accepted)),
      acceptor_(loop.context()),
      retry_(loop, [this] { accept(); }) {}

void open_for_half_handshake(tcp::socket& socket, const Endpoint& to) {
    error_code failure;
    socket.open(to_tcp(to).protocol(), failure);
    if (failure) return;
    // Not with `set_option`, which Asio takes back when the socket is destroyed.
    const linger reset{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(socket.native_handle(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    const int off = 0;
    ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
}

bool end_when_silent(int socket, std::chrono::seconds silence) {
    const auto set = [&](int level, int name, int value) {
        return ::setsockopt(socket, level, name, &value, sizeof value) == 0;
    };
    const auto seconds = static_cast<int>(silence.count());
    return set(SOL_SOCKET, SO_KEEPALIVE, 1) && set(IPPROTO_TCP, TCP_KEEPIDLE, seconds / 2) &&
           set(IPPROTO_TCP, TCP_KEEPINTVL, seconds / 6) &&
           set(IPPROTO_TCP, TCP_USER_TIMEOUT, seconds * 1000);
}

Outcome<std::shared_ptr<TcpListener>> TcpListener::listen(Loop& loop, const Endpoint& bind,
                                                          Accepted on_accepted,
                                                          bool may_come_later) {
    std::shared_ptr<TcpListener> listener(new TcpListener(loop, std::move(on_accepted)));
    if (const error_code failure = listener->open(bind, may_come_later)) {
        return std::unexpected(refuse_bind("TCP", bind, failure.value()));
    }
    const auto bound = local_endpoint(listener->acceptor_.native_handle());
    if (!bound) return std::unexpected(system_refusal("cannot read the bound address", errno));
    listener->bound_ = *bound;
    listener->accept();
    return listener;
}

Outcome<std::shared_ptr<TcpListener>> TcpListener::adopt(Loop& loop, FileDescriptor socket,
                                                         const Endpoint& bound,
                                                         Accepted on_accepted) {
    std::shared_ptr<TcpListener> listener(new TcpListener(loop, std::move(on_accepted)));
    error_code failure;
    listener->acceptor_.assign(to_tcp(bound).protocol(), socket.value(), failure);
    if (failure) return std::unexpected(refuse_bind("TCP", bound, failure.value()));
    std::ignore = socket.release();
    listener->bound_ = bound;
    listener->accept();
    return listener;
}

error_code TcpListener::open(const Endpoint& bind, bool may_come_later) {
    const tcp::endpoint address = to_tcp(bind);
    error_code failure;
    acceptor_.open(address.protocol(), failure);
    if (failure) return failure;
    // Allows no second listener, but ignores closed connections of an earlier one.
    acceptor_.set_option(tcp::acceptor::reuse_address(true), failure);
    if (!bind.is_v4() && !failure) {
        acceptor_.set_option(asio::ip::v6_only(!bind.is_unspecified()), failure);
    }
    // Also for IPv6. If the kernel refuses it, so does `bind` for a missing address.
    if (const int on = 1; may_come_later)
        ::setsockopt(acceptor_.native_handle(), IPPROTO_IP, IP_FREEBIND, &on, sizeof on);
    if (!failure) acceptor_.bind(address, failure);
    if (!failure) acceptor_.listen(kListenBacklog, failure);
    return failure;
}

void TcpListener::accept() {
    if (!is_open()) return;
    acceptor_.async_accept([self = shared_from_this()](error_code failure, tcp::socket socket) {
        if (!failure) self->deliver(std::move(socket));
        if (!self->is_open()) return;
        if (failure) return self->retry_.arm(self->loop_.now() + kAcceptPause);
        self->accept();
    });
}

void TcpListener::deliver(tcp::socket socket) {
    if (!is_delivering_) return;
    error_code failure;
    const tcp::endpoint remote = socket.remote_endpoint(failure);
    if (failure) return;  // The client has closed the connection already.
    socket.set_option(tcp::no_delay(true), failure);
    const auto peer = from_socket_address(remote.data(), static_cast<socklen_t>(remote.size()));
    on_accepted_(std::move(socket), peer.value_or(Endpoint()));
}

// Between our last `accept` and `close`, the kernel would complete further connections and then
// reset them, and their clients could not know what became of their requests. TCP has no call that
// only ends listening, so the socket is bound to an interface that does not exist. The kernel then
// refuses new connections, and keeps those that it has completed.
void TcpListener::ignore_new_connections() {
    const int unused_index = std::numeric_limits<int>::max();
    if (::setsockopt(descriptor(), SOL_SOCKET, SO_BINDTOIFINDEX, &unused_index,
                     sizeof unused_index) == 0) {
        return;
    }
    // Before Linux 5.7, that needs a capability, but a filter that drops each SYN needs none. The
    // client repeats its SYN after a second. Current kernels allow the filter only to
    // CAP_NET_ADMIN.
    constexpr unsigned kTcpFlagsOffset = 13;
    std::array<sock_filter, 4> steps{{BPF_STMT(BPF_LD | BPF_B | BPF_ABS, kTcpFlagsOffset),
                                      BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN, 0, 1),
                                      BPF_STMT(BPF_RET | BPF_K, 0),
                                      BPF_STMT(BPF_RET | BPF_K, ~0U)}};
    const sock_fprog filter{.len = steps.size(), .filter = steps.data()};
    // If the kernel refuses both, we still close the listener, and only that gap remains.
    ::setsockopt(descriptor(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

void TcpListener::accept_rest_and_close() {
    if (!is_open()) return;
    ignore_new_connections();
    accept_backlog(acceptor_, [this](tcp::socket socket) { deliver(std::move(socket)); });
    close();
    is_delivering_ = true;  // Asio may have accepted a connection whose completion has not run yet.
}

void TcpListener::close() {
    is_delivering_ = false;
    error_code ignored;
    // Asio's `close` would leave the socket in epoll while another process has it too.
    FileDescriptor(acceptor_.release(ignored)).reset();
    retry_.cancel();
}

}  // namespace grapevine::runtime
