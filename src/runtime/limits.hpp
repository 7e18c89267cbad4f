#pragma once

#include <cstddef>

// The limits that this folder enforces. docs/reference/limits.md lists those that users
// can meet.
namespace grapevine {

/// Datagrams read or written by one system call. Larger batches gain nothing (measured: the stack
/// dominates), smaller ones wake the loop more often.
/// At the limit: the rest is read next.
inline constexpr std::size_t kDatagramBatch = 32;
/// Bytes for the datagrams of one batch, which has at least one: a socket for datagrams of 64 KiB
/// reads four at a time. The memory is only touched as far as datagrams reach into it.
/// At the limit: smaller batches.
inline constexpr std::size_t kReceiveBatchBytesMax = 256 * 1024;
/// Batches read before other work of the loop has its turn.
/// At the limit: the rest waits in the kernel.
inline constexpr std::size_t kReceiveBatchesPerWake = 4;
/// Datagrams that wait while the kernel has no room: 2.4 MB of ours. If full, the newest is
/// refused.
/// At the limit: the newest is dropped and counted.
inline constexpr std::size_t kSendQueueDatagramsMax = 2048;
/// Their bytes, for sockets whose datagrams are larger than ours. If full, the newest is refused.
/// At the limit: the newest is dropped and counted.
inline constexpr std::size_t kSendQueueBytesMax = 4 * 1024 * 1024;
/// Interfaces on which a socket joins its group, those with the lowest numbers. Linux allows 20
/// memberships per socket (net.ipv4.igmp_max_memberships).
/// At the limit: those with higher numbers are left out.
inline constexpr std::size_t kMulticastInterfacesMax = 16;
/// Bytes that one frame of a byte stream between members carries.
/// At the limit: the stream ends.
inline constexpr std::size_t kPskFrameBytesMax = 128 * 1024;
/// Such streams of one listener that copy the map. If full, the newest is refused: full copies are
/// rare.
/// At the limit: refused, tried again later.
inline constexpr std::size_t kPskStreamsMax = 4;
/// Connections to it that have not proven yet that they hold the key, some 50 kB each. If full, the
/// oldest of the network with the most connections is closed: a holder of the key needs only two
/// round trips. All members of a star connect to a publisher at once when it gets busy.
/// At the limit: the oldest one from the network with the most connections is closed.
inline constexpr std::size_t kPskHandshakesMax = 80;
/// How often a datagram waits 10 ms for room in the queue of its interface. After that time the
/// protocol has sent it again.
/// At the limit: dropped, `socket_send_overflow`.
inline constexpr std::size_t kSendDelaysMax = 25;
/// Names that are looked up at the same time, each on a thread. `localhost` has one more.
/// At the limit: further names wait.
inline constexpr std::size_t kResolverThreadsMax = 16;
/// Names that wait for their lookup.
/// At the limit: the newest is refused, asked again later.
inline constexpr std::size_t kResolverQueueMax = 256;
/// Default of `http.connections_max`. One that waits costs 2 to 4 kB, a WebSocket 10 kB, and TLS
/// adds 70 kB.
/// At the limit: the connection that has been idle for longest is closed; if none is idle, the
/// answer is 503.
inline constexpr std::size_t kHttpConnectionsMax = 10'000;
/// Those of one user over the Unix socket: a fifth of the default is left for others.
/// At the limit: the same, among the connections of this user.
inline constexpr std::size_t kHttpConnectionsPerUserMax = 8'000;
/// Connections above these limits. They are there for health checks and metrics.
/// At the limit: the oldest one that is not being answered is closed.
inline constexpr std::size_t kHttpReservedConnectionsMax = 32;
/// Bytes of all requests that are being handled, and of their answers: 64 of the largest bodies.
/// At the limit: the answer to new requests is 503.
inline constexpr std::size_t kHttpHeldBytesMax = std::size_t{128} * 1024 * 1024;
/// Path and query of a request, by default. RFC 9110 recommends at least 8,000 bytes.
/// At the limit: 414.
inline constexpr std::size_t kHttpTargetBytesMax = std::size_t{8} * 1024;
/// Bytes of the header of an answer to a check, a webhook or a command, with the interim answers
/// (1xx) before it. As in curl.
/// At the limit: the request fails.
inline constexpr std::size_t kHttpAnswerHeadBytesMax = std::size_t{300} * 1024;
/// Bytes that a server sends for one gRPC check, with all frames of HTTP/2. Usual are 200.
/// At the limit: the check fails.
inline constexpr std::size_t kGrpcAnswerBytesMax = std::size_t{32} * 1024;
/// Streams that a peer has open on one connection of HTTP/2. It is above the limit of
/// calls, so that a call too many is refused and does not wait.
/// At the limit: further ones wait, or are refused.
inline constexpr std::size_t kHttp2StreamsMax = 512;
/// Redirects that one HTTP check of a client of Consul follows.
/// At the limit: the check is critical.
inline constexpr std::size_t kCheckRedirectsMax = 10;
/// Programs that were killed and have not ended. Twice the instances of a host.
/// At the limit: no further script or command starts.
inline constexpr std::size_t kKilledProgramsMax = 1024;
/// Addresses of code in the report of a crash.
/// At the limit: the outer calls are left out.
inline constexpr std::size_t kCrashFramesMax = 48;
/// Addresses in `http.bind`: one for each network of a host.
/// At the limit: refused.
inline constexpr std::size_t kHttpBindsMax = 16;
/// Names in `http.host_names`.
/// At the limit: refused.
inline constexpr std::size_t kHttpHostNamesMax = 64;
/// Bytes of the path of a Unix socket; the kernel takes no more (unix(7)).
/// At the limit: refused.
inline constexpr std::size_t kSocketPathBytesMax = 107;

}  // namespace grapevine
