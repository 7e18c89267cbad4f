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
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <optional>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <utility>

#include "base/limits.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/limits.hpp"
#include "runtime/net/bulk_pacer.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/net/socket_watch.hpp"
#include "runtime/net/udp_batches.hpp"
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

}  // namespace

struct UdpSocket::State : std::enable_shared_from_this<State> {
    State(Loop& loop_in, const UdpOptions& options, Handlers handlers_in, FileDescriptor socket_in)
        : loop(loop_in),
          handlers(std::move(handlers_in)),
          socket(std::move(socket_in)),
          family(family_of(options.bind)),
          is_for_bulk(options.is_for_bulk),
          reader(fd(), options),
          writer(fd(), options),
          delay_timer(loop.context()),
          pause_timer(loop.context()) {}

    [[nodiscard]] int fd() const { return socket.value(); }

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
        const std::size_t batches = kReceiveBatchesPerWake * kDatagramBatch / reader.batch_size();
        bool has_read = false;  // What an earlier wake has read says nothing about new arrivals.
        for (std::size_t batch = 0; batch < batches && !is_closed; ++batch) {
            const bool is_first_read = reader.is_empty() && !std::exchange(has_read, true);
            if (reader.is_empty() && !reader.read()) {
                const int error_number = errno;
                if (error_number == EINTR) continue;
                if (is_about_a_peer(error_number) || is_first_read) read_errors();
                if (error_number == EAGAIN) return;
                if (!is_about_a_peer(error_number)) ++counters.receive_failed;
                continue;
            }
            const auto received = reader.take(counters);
            if (!received.empty() && handlers.on_received) handlers.on_received(received);
            if (has_read && reader.is_empty() && !reader.was_full()) return;
        }
        if (!is_closed) watch->read_again();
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
        const bool is_bulk = is_for_bulk && datagram.is_bulk;
        SendQueue& target = is_bulk ? bulk : waiting;
        if (family == AF_INET && !datagram.to.is_v4()) {
            ++counters.send_failed;
            report(datagram.to, Obstacle::other_family);
        } else if (!target.push(std::move(datagram))) {
            ++counters.send_overflow;
        } else if (target.size() >= (is_bulk ? kBulkBatch : kDatagramBatch)) {
            flush();
        }
    }

    void flush() {
        send_from(waiting);
        send_from(bulk);
    }

    void send_from(SendQueue& source) {
        const bool is_bulk = &source == &bulk;
        std::size_t tries = 0;  // Of the first datagram.
        while (!source.is_empty() && !is_waiting_writable && !is_closed) {
            if (is_bulk && !admit_bulk()) return;
            using enum UdpWriter::Runs;
            const int count = writer.write(source, is_bulk ? pacer.allowance() : kSendQueueBytesMax,
                                           is_bulk && pacer.is_fast() ? joined : apart);
            if (count > 0) {
                const std::size_t bytes = pop_sent(source, count);
                if (is_bulk) pacer.on_sent(bytes);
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
            tries = 0;
            on_send_failed(source, error_number);
        }
    }

    /// Returns their bytes.
    std::size_t pop_sent(SendQueue& source, int count) {
        std::size_t bytes = 0;
        for (int index = 0; index < count; ++index) {
            Bytes sent = source.pop().bytes;
            bytes += sent.size();
            if (handlers.on_sent) handlers.on_sent(std::move(sent));
        }
        counters.sent += static_cast<std::uint64_t>(count);
        counters.sent_bytes += bytes;
        return bytes;
    }

    void on_send_failed(SendQueue& source, int error_number) {
        if (error_number == ENOBUFS) {
            if (&source != &bulk || !pacer.on_refused(std::chrono::steady_clock::now()))
                return delay(source.pop());
            // With the same timer, delayed probes get the free room first.
            is_bulk_delayed = true;
            return start_delay();
        }
        // A narrow path, IPsec and some devices refuse a run, but take its datagrams.
        if (writer.split_failed_run()) return;
        ++counters.send_failed;
        const Endpoint to = source.pop().to;
        if (const auto obstacle = obstacle_of(error_number)) report(to, *obstacle);
    }

    /// Returns whether bulk may be sent now. If not, a timer flushes later.
    bool admit_bulk() {
        if (is_bulk_paused || is_bulk_delayed) return false;
        if (pacer.allowance() > 0) return true;
        int held = 0;
        // Some sandboxes do not answer. There only the send buffer limits the queue.
        if (::ioctl(fd(), SIOCOUTQ, &held) != 0) held = 0;
        pacer.on_held(static_cast<std::size_t>(held), std::chrono::steady_clock::now());
        if (pacer.allowance() > 0) return true;
        is_bulk_paused = true;
        pause_timer.expires_after(BulkPacer::kPause);
        pause_timer.async_wait([self = shared_from_this()](error_code failure) {
            if (failure) return;
            self->is_bulk_paused = false;
            self->flush();
        });
        return false;
    }

    /// The queue of its interface is full. It waits apart, because others may use other interfaces.
    void delay(Outgoing datagram) {
        if (++datagram.delay_count > kSendDelaysMax || !delayed.push(std::move(datagram))) {
            ++counters.send_overflow;
            return;
        }
        start_delay();
    }

    void start_delay() {
        if (std::exchange(is_delay_running, true)) return;
        delay_timer.expires_after(kDelayPause);
        delay_timer.async_wait([self = shared_from_this()](error_code failure) {
            if (failure || self->is_closed) return;
            self->is_delay_running = false;
            const SendQueue again = std::exchange(self->delayed, {});
            for (std::size_t index = 0; index < again.size(); ++index)
                self->queue_one(again.at(index));
            self->is_bulk_delayed = false;
            self->flush();
        });
    }

    void wait_writable() {
        is_waiting_writable = true;
        watch->wait_writable();
    }

    Loop& loop;
    Handlers handlers;
    FileDescriptor socket;
    std::optional<SocketWatch> watch;
    int family;
    bool is_for_bulk;
    Endpoint bound;
    std::optional<GroupMembership> group;
    UdpCounters counters;
    UdpReader reader;
    UdpWriter writer;
    SendQueue waiting;
    SendQueue bulk;
    SendQueue delayed;
    BulkPacer pacer;
    asio::steady_timer delay_timer;
    asio::steady_timer pause_timer;
    bool is_delay_running = false;
    bool is_bulk_delayed = false;  ///< Until `delay_timer` expires.
    bool is_bulk_paused = false;   ///< Until `pause_timer` expires.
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
    return state_->waiting.size() + state_->bulk.size() + state_->delayed.size();
}

}  // namespace grapevine::runtime
