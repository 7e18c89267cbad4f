#include "runtime/net/udp_socket.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cassert>
#include <cerrno>
#include <cstring>
#include <fmt/core.h>
#include <linux/errqueue.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <optional>
#include <sys/socket.h>
#include <utility>
#include <vector>

#include "base/limits.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/limits.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/net/socket_watch.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;
using boost::system::error_code;

namespace {

constexpr std::size_t kErrorsPerWake = 32;
/// The kernel does not report when the queue of an interface has room again.
constexpr Duration kDelayPause = std::chrono::milliseconds(10);

bool set_option(int socket, int level, int option, int value) {
    return ::setsockopt(socket, level, option, &value, sizeof value) == 0;
}

// The forced option may exceed net.core.*mem_max, but needs privileges.
void set_buffer(int socket, int forced, int plain, int bytes) {
    if (!set_option(socket, SOL_SOCKET, forced, bytes)) {
        set_option(socket, SOL_SOCKET, plain, bytes);
    }
}

Outcome<FileDescriptor> open_bound(const UdpOptions& options) {
    assert(options.datagram_bytes_max > 0 && options.datagram_bytes_max <= kOldDatagramBytesMax);
    const bool is_shared = options.port == UdpOptions::Port::shared;
    assert(!is_shared || (options.group && (options.group->address.ip == options.bind.ip ||
                                            options.bind.ip == Endpoint{}.ip)));
    if (options.group) GV_TRY_VOID(check_group(options.group->address, options.bind));
    const int family = family_of(options.bind);
    FileDescriptor socket(::socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.is_open()) return std::unexpected(refuse_bind("UDP", options.bind, errno));
    if (family == AF_INET6) {
        set_option(socket.value(), IPPROTO_IPV6, IPV6_V6ONLY,
                   is_shared || !options.bind.is_unspecified());
        set_option(socket.value(), IPPROTO_IPV6, IPV6_RECVERR, 1);
    }
    if (is_shared) {
        // Linux gives a datagram to a group to every socket that is bound to it. With SO_REUSEPORT
        // only sockets of one user would get it.
        set_option(socket.value(), SOL_SOCKET, SO_REUSEADDR, 1);
    }
    // Also on IPv6 sockets: a dual stack socket has IPv4 peers.
    set_option(socket.value(), IPPROTO_IP, IP_RECVERR, 1);
    if (options.bind.is_unspecified()) {
        const bool is_v4 = family == AF_INET;
        set_option(socket.value(), is_v4 ? IPPROTO_IP : IPPROTO_IPV6,
                   is_v4 ? IP_PKTINFO : IPV6_RECVPKTINFO, 1);
    }
    if (options.may_come_later) set_option(socket.value(), IPPROTO_IP, IP_FREEBIND, 1);
    set_buffer(socket.value(), SO_RCVBUFFORCE, SO_RCVBUF, options.receive_buffer_bytes);
    set_buffer(socket.value(), SO_SNDBUFFORCE, SO_SNDBUF, options.send_buffer_bytes);
    const auto address = to_socket_address(options.bind, family);
    if (::bind(socket.value(), address->get(), address->length) != 0) {
        return std::unexpected(refuse_bind("UDP", options.bind, errno));
    }
    return socket;
}

// A send or receive reports these errors about an earlier datagram, or because there is no route.
// The socket itself is in order.
bool is_about_a_peer(int error_number) {
    constexpr std::array kErrors = {ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN,
                                    ENOPROTOOPT,  EPROTO,       EMSGSIZE,    EACCES,    ENONET};
    return std::ranges::find(kErrors, error_number) != kErrors.end();
}

std::optional<Obstacle> obstacle_of(const sock_extended_err& error) {
    const bool is_v4 = error.ee_origin == SO_EE_ORIGIN_ICMP;
    // IPv4 reports "administratively prohibited" with the errors of unreachable hosts.
    const bool is_filtered = is_v4 && error.ee_type == ICMP_DEST_UNREACH &&
                             (error.ee_code == ICMP_NET_ANO || error.ee_code == ICMP_HOST_ANO ||
                              error.ee_code == ICMP_PKT_FILTERED);
    if (is_filtered || error.ee_errno == EACCES) return Obstacle::prohibited;
    if (error.ee_errno == ECONNREFUSED) return Obstacle::port_closed;
    if (error.ee_errno == EHOSTUNREACH || error.ee_errno == ENETUNREACH ||
        error.ee_errno == EHOSTDOWN) {
        return Obstacle::host_unreachable;
    }
    return std::nullopt;
}

/// Of the error of a send. EINVAL: from loopback to another host.
std::optional<Obstacle> obstacle_of(int error_number) {
    if (error_number == EPERM || error_number == EACCES) return Obstacle::blocked_here;
    constexpr std::array kErrors = {ENETUNREACH, EHOSTUNREACH, ENETDOWN, EADDRNOTAVAIL, EINVAL};
    if (std::ranges::count(kErrors, error_number) > 0) return Obstacle::no_route;
    return std::nullopt;
}

// The buffers for one system call with `kDatagramBatch` datagrams. Only those in use are written.
struct MessageBatch {
    std::array<mmsghdr, kDatagramBatch> headers;
    std::array<iovec, kDatagramBatch> vectors;
    std::array<sockaddr_in6, kDatagramBatch> addresses;
    std::array<PacketInfo, kDatagramBatch> controls;

    void set(std::size_t index, const std::uint8_t* bytes, std::size_t count, socklen_t length) {
        vectors[index] = {const_cast<std::uint8_t*>(bytes), count};
        msghdr& header = headers[index].msg_hdr;
        header = {};
        header.msg_name = &addresses[index];
        header.msg_namelen = length;
        header.msg_iov = &vectors[index];
        header.msg_iovlen = 1;
    }
};

}  // namespace

struct UdpSocket::State : std::enable_shared_from_this<State> {
    State(Loop& loop_in, const UdpOptions& options, Handlers handlers_in, FileDescriptor socket_in)
        : loop(loop_in),
          handlers(std::move(handlers_in)),
          socket(std::move(socket_in)),
          datagram_bytes_max(options.datagram_bytes_max),
          batch_size(std::clamp(kReceiveBatchBytesMax / datagram_bytes_max, std::size_t{1},
                                kDatagramBatch)),
          family(family_of(options.bind)),
          arena(std::make_unique_for_overwrite<std::uint8_t[]>(datagram_bytes_max * batch_size)),
          delay_timer(loop.context()) {}

    [[nodiscard]] int fd() const { return socket.value(); }
    [[nodiscard]] std::uint8_t* room_for(std::size_t index) {
        return arena.get() + index * datagram_bytes_max;
    }

    void close() {
        is_closed = true;
        watch.reset();
        socket = FileDescriptor();
    }

    // The watch ends in `close`, and a handler may call that.
    Outcome<void> start() {
        watch.emplace(GV_TRY(SocketWatch::open(
            loop, fd(), [this] { shared_from_this()->receive(); },
            [this] {
                is_waiting_writable = false;
                flush();
            })));
        return {};
    }

    // An error (EPOLLERR) also makes the socket readable.
    void receive() {
        const std::size_t batches = kReceiveBatchesPerWake * kDatagramBatch / batch_size;
        for (std::size_t batch = 0; batch < batches && !is_closed; ++batch) {
            const int count = read_batch();
            if (count < 0) {
                const int error_number = errno;
                if (error_number == EINTR) continue;
                if (is_about_a_peer(error_number) || batch == 0) read_errors();
                if (error_number == EAGAIN) return;
                if (!is_about_a_peer(error_number)) ++counters.receive_failed;
                continue;
            }
            deliver(static_cast<std::size_t>(count));
            if (static_cast<std::size_t>(count) < batch_size) return;
        }
        if (!is_closed) watch->read_again();
    }

    int read_batch() {
        for (std::size_t index = 0; index < std::min(used_headers, batch_size); ++index) {
            incoming.set(index, room_for(index), datagram_bytes_max, sizeof(sockaddr_in6));
            msghdr& header = incoming.headers[index].msg_hdr;
            header.msg_control = incoming.controls[index].bytes.data();
            header.msg_controllen = incoming.controls[index].bytes.size();
        }
        const int count = ::recvmmsg(fd(), incoming.headers.data(),
                                     static_cast<unsigned>(batch_size), MSG_DONTWAIT, nullptr);
        used_headers = static_cast<std::size_t>(std::max(count, 0));
        return count;
    }

    void deliver(std::size_t count) {
        received.clear();
        for (std::size_t index = 0; index < count; ++index) {
            const mmsghdr& header = incoming.headers[index];
            if ((header.msg_hdr.msg_flags & MSG_TRUNC) != 0) {
                ++counters.received_oversize;
                continue;
            }
            const auto from =
                from_socket_address(reinterpret_cast<const sockaddr*>(&incoming.addresses[index]),
                                    header.msg_hdr.msg_namelen);
            if (!from) continue;
            ++counters.received;
            counters.received_bytes += header.msg_len;
            received.push_back(
                {*from, ByteView(room_for(index), header.msg_len), destination_of(header.msg_hdr)});
        }
        if (!received.empty() && handlers.on_received) handlers.on_received(received);
    }

    /// Returns whether there was an ICMP message.
    bool read_errors() {
        bool has_any = false;
        for (std::size_t index = 0; index < kErrorsPerWake && !is_closed; ++index) {
            sockaddr_in6 target{};
            alignas(cmsghdr) std::array<std::uint8_t, 512> control{};
            msghdr header{};
            header.msg_name = &target;
            header.msg_namelen = sizeof target;
            header.msg_control = control.data();
            header.msg_controllen = control.size();
            if (::recvmsg(fd(), &header, MSG_ERRQUEUE | MSG_DONTWAIT) < 0) break;
            has_any |= take_error(header);
        }
        return has_any;
    }

    bool take_error(msghdr& header) {
        const auto target =
            from_socket_address(static_cast<const sockaddr*>(header.msg_name), header.msg_namelen);
        for (cmsghdr* part = CMSG_FIRSTHDR(&header); part; part = CMSG_NXTHDR(&header, part)) {
            const bool is_v4 = part->cmsg_level == SOL_IP && part->cmsg_type == IP_RECVERR;
            const bool is_v6 = part->cmsg_level == SOL_IPV6 && part->cmsg_type == IPV6_RECVERR;
            if (!is_v4 && !is_v6) continue;
            sock_extended_err error{};
            std::memcpy(&error, CMSG_DATA(part), sizeof error);
            if (error.ee_origin != SO_EE_ORIGIN_ICMP && error.ee_origin != SO_EE_ORIGIN_ICMP6)
                continue;
            if (const auto obstacle = obstacle_of(error); obstacle && target) {
                ++counters.unreachable;
                report(*target, *obstacle);
            }
            return true;
        }
        return false;
    }

    /// Later, because the callback must not run within `queue` or `flush` of the caller.
    void report(const Endpoint& to, Obstacle obstacle) {
        if (!handlers.on_unreachable) return;
        loop.post([self = shared_from_this(), to, obstacle] {
            if (!self->is_closed) self->handlers.on_unreachable(to, obstacle);
        });
    }

    void queue(Outgoing datagram) {
        if (!group || !group->is_group(datagram.to)) return queue_one(std::move(datagram));
        if (group->interfaces().empty()) ++counters.send_failed;
        for (const std::uint32_t index : group->interfaces()) {
            queue_one({datagram.to, datagram.bytes, index, group->source()});
        }
    }

    void queue_one(Outgoing datagram) {
        if (family == AF_INET && !datagram.to.is_v4()) {
            ++counters.send_failed;
            report(datagram.to, Obstacle::other_family);
        } else if (!waiting.push(std::move(datagram))) {
            ++counters.send_overflow;
        } else if (!is_waiting_writable && waiting.size() >= kDatagramBatch) {
            flush();
        }
    }

    void flush() {
        std::size_t tries = 0;  // Of the first datagram.
        while (!waiting.is_empty() && !is_waiting_writable && !is_closed) {
            const int count = write_batch();
            if (count > 0) {
                for (int index = 0; index < count; ++index) {
                    Bytes sent = waiting.pop().bytes;
                    counters.sent_bytes += sent.size();
                    if (handlers.on_sent) handlers.on_sent(std::move(sent));
                }
                counters.sent += static_cast<std::uint64_t>(count);
                tries = 0;
                continue;
            }
            const int error_number = errno;
            if (error_number == EINTR) continue;
            if (error_number == EAGAIN) return wait_writable();
            // A send also fails if an ICMP message about an earlier datagram has arrived. The error
            // belongs to this datagram only if it repeats without such a message.
            if (is_about_a_peer(error_number) && ++tries < kErrorsPerWake &&
                (read_errors() || tries == 1)) {
                continue;
            }
            if (error_number == ENOBUFS) {
                delay(waiting.at(0));
            } else {
                ++counters.send_failed;
                if (const auto obstacle = obstacle_of(error_number))
                    report(waiting.at(0).to, *obstacle);
            }
            waiting.pop();
            tries = 0;
        }
    }

    /// The queue of its interface is full. It waits apart, because others may use other interfaces.
    void delay(Outgoing datagram) {
        if (++datagram.delay_count > kSendDelaysMax || !delayed.push(std::move(datagram))) {
            ++counters.send_overflow;
            return;
        }
        if (delayed.size() > 1) return;
        delay_timer.expires_after(kDelayPause);
        delay_timer.async_wait([self = shared_from_this()](error_code failure) {
            if (failure || self->is_closed) return;
            const SendQueue again = std::exchange(self->delayed, {});
            for (std::size_t index = 0; index < again.size(); ++index)
                self->queue_one(again.at(index));
            self->flush();
        });
    }

    int write_batch() {
        const std::size_t count = std::min(waiting.size(), kDatagramBatch);
        MessageBatch batch;
        for (std::size_t index = 0; index < count; ++index) {
            const Outgoing& datagram = waiting.at(index);
            const auto address = to_socket_address(datagram.to, family);
            std::memcpy(&batch.addresses[index], &address->storage, address->length);
            batch.set(index, datagram.bytes.data(), datagram.bytes.size(), address->length);
            if (datagram.interface_index != 0 || !datagram.from.is_unspecified()) {
                set_source(batch.headers[index].msg_hdr, batch.controls[index], family,
                           datagram.from, datagram.interface_index);
            }
        }
        return ::sendmmsg(fd(), batch.headers.data(), static_cast<unsigned>(count),
                          MSG_DONTWAIT | MSG_NOSIGNAL);
    }

    void wait_writable() {
        is_waiting_writable = true;
        watch->wait_writable();
    }

    Loop& loop;
    Handlers handlers;
    FileDescriptor socket;
    std::optional<SocketWatch> watch;
    std::size_t datagram_bytes_max;
    std::size_t batch_size;
    int family;
    Endpoint bound;
    std::optional<GroupMembership> group;
    UdpCounters counters;
    /// Not written before datagrams arrive, so unused parts take no memory.
    std::unique_ptr<std::uint8_t[]> arena;
    MessageBatch incoming;
    std::size_t used_headers = kDatagramBatch;  ///< Of `incoming`: they must be set again.
    std::vector<Received> received;
    SendQueue waiting;
    SendQueue delayed;
    asio::steady_timer delay_timer;
    bool is_waiting_writable = false;
    bool is_closed = false;
};

Outcome<UdpSocket> UdpSocket::open(Loop& loop, const UdpOptions& options, Handlers handlers) {
    FileDescriptor socket = GV_TRY(open_bound(options));
    return adopt(loop, std::move(socket), options, std::move(handlers));
}

Outcome<UdpSocket> UdpSocket::adopt(Loop& loop, FileDescriptor socket, const UdpOptions& options,
                                    Handlers handlers) {
    const auto bound = local_endpoint(socket.value());
    if (!bound) return std::unexpected(system_refusal("cannot read the bound address", errno));
    auto state = std::make_shared<State>(loop, options, std::move(handlers), std::move(socket));
    state->bound = *bound;
    if (options.group) {
        state->group.emplace(state->fd(), *options.group);
        GV_TRY_VOID(state->group->join());
    }
    GV_TRY_VOID(state->start());
    return UdpSocket(own(std::move(state)));
}

int UdpSocket::descriptor() const {
    return state_->fd();
}

const Endpoint& UdpSocket::bound() const {
    return state_->bound;
}

void UdpSocket::queue(Outgoing datagram) {
    state_->queue(std::move(datagram));
}

void UdpSocket::flush() {
    state_->flush();
}

Outcome<void> UdpSocket::rejoin() {
    return state_->group ? state_->group->rejoin() : Outcome<void>();
}

std::size_t UdpSocket::interface_count() const {
    return state_->group ? state_->group->interfaces().size() : 0;
}

const UdpCounters& UdpSocket::counters() const {
    return state_->counters;
}

std::size_t UdpSocket::waiting() const {
    return state_->waiting.size() + state_->delayed.size();
}

}  // namespace grapevine::runtime
