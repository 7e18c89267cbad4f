#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/obstacle.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/handle.hpp"
#include "runtime/limits.hpp"
#include "runtime/loop.hpp"
#include "runtime/net/multicast.hpp"
#include "runtime/net/send_queue.hpp"

namespace grapevine::runtime {

/// One datagram as it arrived. `bytes` is valid until the callback returns.
struct Received {
    Endpoint from;
    ByteView bytes;
    Endpoint to{};  ///< If the socket is bound to all addresses: the one that was used. No port.
};

struct UdpOptions {
    /// Port 0 takes a free one. `[::]` also takes IPv4 (as mapped addresses); any other IPv6
    /// address takes only IPv6, and an IPv4 address only IPv4.
    Endpoint bind{};

    /// Requested from the kernel, which may give less: more than net.core.rmem_max needs
    /// CAP_NET_ADMIN. 4 MiB hold 3,000 datagrams, so a burst from all members of a large overlay
    /// survives one pause of the loop. The kernel uses the memory only when needed.
    int receive_buffer_bytes = 4 * 1024 * 1024;
    int send_buffer_bytes = 1024 * 1024;

    /// A longer datagram is dropped and counted. From 1 to kOldDatagramBytesMax, the most that UDP
    /// carries. A batch is `kDatagramBatch` datagrams, or fewer if they would exceed
    /// kReceiveBatchBytesMax. That is the memory it needs, as far as datagrams fill it.
    std::size_t datagram_bytes_max = kDatagramBytesMax;

    bool may_come_later = false;  ///< The host need not have the address of `bind` yet.

    /// Joined after binding. A socket that is bound to a wildcard or an address of this host
    /// receives datagrams to that and to the group. One that is bound to the group receives only
    /// those to the group.
    std::optional<MulticastGroup> group;

    /// Other programs on this host may bind the same address and port, and each receives the
    /// datagrams to the group. Only for a socket bound to its group, or to [::] (then only IPv6)
    /// for a group of link-local scope, which Linux cannot bind to. If sockets shared a unicast
    /// address, the kernel would give each datagram to only one of them.
    enum class Port : std::uint8_t { own, shared };
    Port port = Port::own;

    /// Datagrams with `Outgoing::is_bulk` wait behind all others, and only few of them are in the
    /// kernel at a time. Runs of them pass the kernel as one message (GSO and GRO) where it allows
    /// that. `on_received` then gets up to 128 datagrams at once, and about 512 in one wake.
    bool is_for_bulk = false;
};

struct UdpCounters {
    std::uint64_t received = 0;
    std::uint64_t received_bytes = 0;
    std::uint64_t received_oversize = 0;  ///< Longer than `datagram_bytes_max`; dropped.
    std::uint64_t receive_failed =
        0;  ///< System calls that failed, except for errors about a peer.
    std::uint64_t sent = 0;
    std::uint64_t sent_bytes = 0;
    std::uint64_t send_overflow = 0;  ///< Dropped because the queue was full.
    std::uint64_t send_failed = 0;    ///< The kernel refused it: no route, firewall, too long.
    std::uint64_t unreachable = 0;    ///< ICMP errors about datagrams that we had sent.
};

/// Sends and receives datagrams at one port, in batches, without blocking.
///
/// Reads by recvmmsg, at most `kDatagramBatch` times `kReceiveBatchesPerWake` before other tasks of
/// the loop run. Writes by sendmmsg; datagrams that the kernel has no room for wait in a
/// `SendQueue`. ICMP errors about our datagrams (port, host or network unreachable) come from the
/// error queue of the socket (IP_RECVERR). They are only hints, because anybody who sees our
/// traffic can forge them: a reason to try other members sooner, never a proof.
///
/// Callbacks run on the loop, never within `queue` or `flush`. They may queue, flush and destroy
/// the socket.
class UdpSocket {
public:
    struct Handlers {
        std::move_only_function<void(std::span<const Received>)> on_received;
        /// A datagram to this endpoint did not arrive.
        std::move_only_function<void(const Endpoint&, Obstacle)> on_unreachable;
        /// Gets the buffer of a sent datagram, for reuse. It runs within `queue` and `flush`, and
        /// must not use the socket.
        std::move_only_function<void(Bytes)> on_sent{};
    };

    /// Refuses, with the cure, a port in use, an address of another host, IPv6 on a host without
    /// it, and a group that cannot be joined (see `check_group`, `GroupMembership`).
    static Outcome<UdpSocket> open(Loop& loop, const UdpOptions& options, Handlers handlers);
    /// Uses a socket that `open` has made with these options, in an earlier process.
    static Outcome<UdpSocket> adopt(Loop& loop, FileDescriptor socket, const UdpOptions& options,
                                    Handlers handlers);

    [[nodiscard]] int descriptor() const;
    /// The bound address, with the port that 0 became.
    [[nodiscard]] const Endpoint& bound() const;

    /// Queues a datagram for the next `flush`; full batches leave at once. A datagram to the group
    /// leaves once through each joined interface. It is dropped and counted if the queue is full,
    /// or if the socket has another address family.
    void queue(Outgoing datagram);

    /// Passes the queued datagrams to the kernel.
    void flush();

    /// Joins the group on new interfaces and leaves it on removed ones. Call it now and then,
    /// because the socket does not watch interfaces. Refuses like `open`, and then continues as
    /// before. Does nothing without a group.
    Outcome<void> rejoin();

    /// The number of interfaces on which the group is joined.
    [[nodiscard]] std::size_t interface_count() const;

    [[nodiscard]] const UdpCounters& counters() const;
    /// Datagrams that wait for room in the kernel, bulk ones included.
    [[nodiscard]] std::size_t waiting() const;

private:
    struct State;
    explicit UdpSocket(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

}  // namespace grapevine::runtime
