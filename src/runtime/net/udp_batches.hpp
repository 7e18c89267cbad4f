#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <netinet/in.h>
#include <span>
#include <sys/socket.h>
#include <vector>

#include "runtime/limits.hpp"
#include "runtime/net/send_queue.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/net/udp_socket.hpp"

// The system calls of `UdpSocket`. A message is one datagram, or a run of datagrams between the
// same addresses. Those of a run have one size, except that the last may be shorter (udp(7)).
namespace grapevine::runtime {

/// Datagrams in one call of `on_received`, and in one system call that sends.
inline constexpr std::size_t kBulkBatch = 128;

/// The buffers for one system call. Only those in use are written.
struct UdpMessages {
    struct Control {
        alignas(
            cmsghdr) std::array<std::uint8_t, sizeof(PacketInfo) + CMSG_SPACE(sizeof(int))> bytes;
    };

    msghdr& reset(std::size_t index, iovec* vectors);

    std::array<mmsghdr, kDatagramBatch> headers;
    std::array<sockaddr_in6, kDatagramBatch> addresses;
    std::array<Control, kDatagramBatch> controls;
};

/// Writes the first datagrams of a queue with one system call.
class UdpWriter {
public:
    enum class Runs : std::uint8_t { apart, joined };

    UdpWriter(int socket, const UdpOptions& options);

    /// Stops at the datagram that reaches `bytes`. Returns the number of datagrams that the kernel
    /// took, or -1 with `errno`.
    int write(const SendQueue& queue, std::size_t bytes, Runs runs);

    /// After a failed `write`: returns whether it failed at a run, which is then written apart.
    bool split_failed_run();

private:
    void address(UdpMessages& messages, std::size_t index, const Outgoing& first) const;

    int socket_;
    int family_;
    bool can_join_;
    std::size_t first_run_count_ = 0;  ///< Datagrams in the first message of the last `write`.
    std::size_t apart_count_ = 0;      ///< What is left of a run that the kernel refused.
};

/// Reads messages with one system call, and returns their datagrams in portions.
///
/// A run needs a buffer of 64 KiB. So a socket for bulk asks the kernel for runs only after it has
/// seen one arrive as single datagrams.
class UdpReader {
public:
    UdpReader(int socket, const UdpOptions& options);

    /// False with `errno` if there was no message. Only if `is_empty`.
    bool read();
    /// The next datagrams, at most `kBulkBatch`. They are valid until the next `read` or `take`.
    std::span<const Received> take(UdpCounters& counters);

    [[nodiscard]] bool is_empty() const { return next_index_ == count_; }
    /// Whether the last `read` may have left messages in the kernel.
    [[nodiscard]] bool was_full() const { return count_ == batch_size_; }
    [[nodiscard]] std::size_t batch_size() const { return batch_size_; }

private:
    void allocate(std::size_t message_bytes);
    void prepare(std::size_t count);
    [[nodiscard]] bool has_seen_run() const;

    int socket_;
    std::size_t datagram_bytes_max_;
    std::size_t batch_size_;
    bool is_waiting_for_run_;
    /// Not written before datagrams arrive, so unused parts take no memory.
    std::unique_ptr<std::uint8_t[]> arena_;
    std::array<iovec, kDatagramBatch> vectors_;
    UdpMessages messages_;
    std::size_t count_ = 0;
    std::size_t next_index_ = 0;
    std::size_t taken_bytes_ = 0;  ///< Of the message at `next_index_`.
    std::vector<Received> received_;
};

}  // namespace grapevine::runtime
