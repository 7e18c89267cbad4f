#include "runtime/net/udp_batches.hpp"

#include <algorithm>
#include <cassert>
#include <cstring>
#include <netinet/udp.h>

#include "base/limits.hpp"

namespace grapevine::runtime {
namespace {

/// UDP_MAX_SEGMENTS of older kernels.
constexpr std::size_t kRunDatagramsMax = 64;
constexpr std::size_t kRunBufferBytes = std::size_t{64} * 1024;
/// So many long datagrams in a row from one peer do not occur in an idle overlay.
constexpr std::size_t kRunEvidenceCount = 8;

bool set_udp_option(int socket, int option, int value) {
    return ::setsockopt(socket, SOL_UDP, option, &value, sizeof value) == 0;
}

bool continues_run(const msghdr& run, const Outgoing& last, const Outgoing& next) {
    const std::size_t size = run.msg_iov->iov_len;
    const auto count = static_cast<std::size_t>(run.msg_iovlen);
    return count < kRunDatagramsMax && (count + 1) * size <= kOldDatagramBytesMax &&
           last.bytes.size() == size && !next.bytes.empty() && next.bytes.size() <= size &&
           next.to == last.to && next.from == last.from &&
           next.interface_index == last.interface_index;
}

void mark_as_run(msghdr& header) {
    const auto size = static_cast<std::uint16_t>(header.msg_iov->iov_len);
    cmsghdr part{};
    part.cmsg_level = SOL_UDP;
    part.cmsg_type = UDP_SEGMENT;
    part.cmsg_len = CMSG_LEN(sizeof size);
    auto* const end = static_cast<std::uint8_t*>(header.msg_control) + header.msg_controllen;
    std::memset(end, 0, CMSG_SPACE(sizeof size));
    std::memcpy(end, &part, sizeof part);
    std::memcpy(end + CMSG_LEN(0), &size, sizeof size);
    header.msg_controllen += CMSG_SPACE(sizeof size);
}

struct ArrivalDetails {
    std::size_t datagram_bytes;
    Endpoint to{};
};

ArrivalDetails arrival_details(mmsghdr& message) {
    ArrivalDetails details{.datagram_bytes = message.msg_len};
    msghdr& header = message.msg_hdr;
    for (cmsghdr* part = CMSG_FIRSTHDR(&header); part; part = CMSG_NXTHDR(&header, part)) {
        if (part->cmsg_level == SOL_UDP && part->cmsg_type == UDP_GRO) {
            int size = 0;
            std::memcpy(&size, CMSG_DATA(part), sizeof size);
            if (size > 0) details.datagram_bytes = static_cast<std::size_t>(size);
        } else {
            msghdr alone{};
            alone.msg_control = part;
            alone.msg_controllen = part->cmsg_len;
            details.to = destination_of(alone);
        }
    }
    return details;
}

}  // namespace

msghdr& UdpMessages::reset(std::size_t index, iovec* vectors) {
    msghdr& header = headers[index].msg_hdr;
    header = {};
    header.msg_name = &addresses[index];
    header.msg_namelen = sizeof(sockaddr_in6);
    header.msg_iov = vectors;
    header.msg_iovlen = 1;
    header.msg_control = controls[index].bytes.data();
    return header;
}

// A kernel that does not know the option would send a run as one long datagram.
UdpWriter::UdpWriter(int socket, const UdpOptions& options)
    : socket_(socket),
      family_(family_of(options.bind)),
      can_join_(options.is_for_bulk && set_udp_option(socket, UDP_SEGMENT, 0)) {}

int UdpWriter::write(const SendQueue& queue, std::size_t bytes, Runs runs) {
    assert(!queue.is_empty() && bytes > 0);
    const bool may_join = can_join_ && runs == Runs::joined;
    UdpMessages messages;
    std::array<iovec, kBulkBatch> vectors;
    msghdr* run = nullptr;
    unsigned count = 0;
    for (std::size_t index = 0; index < std::min(queue.size(), kBulkBatch) && bytes > 0; ++index) {
        const Outgoing& next = queue.at(index);
        vectors[index] = {const_cast<std::uint8_t*>(next.bytes.data()), next.bytes.size()};
        bytes -= std::min(bytes, next.bytes.size());
        if (may_join && index > apart_count_ && continues_run(*run, queue.at(index - 1), next)) {
            if (++run->msg_iovlen == 2) mark_as_run(*run);
        } else {
            if (count == kDatagramBatch) break;
            run = &messages.reset(count, &vectors[index]);
            address(messages, count++, next);
        }
        if (count == 1) first_run_count_ = index + 1;
    }
    const int sent =
        ::sendmmsg(socket_, messages.headers.data(), count, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0) return sent;
    std::size_t datagrams = 0;
    for (const mmsghdr& message : std::span(messages.headers).first(static_cast<std::size_t>(sent)))
        datagrams += static_cast<std::size_t>(message.msg_hdr.msg_iovlen);
    if (may_join) apart_count_ -= std::min(apart_count_, datagrams);
    return static_cast<int>(datagrams);
}

bool UdpWriter::split_failed_run() {
    if (first_run_count_ < 2) return false;
    apart_count_ = first_run_count_;
    return true;
}

void UdpWriter::address(UdpMessages& messages, std::size_t index, const Outgoing& first) const {
    msghdr& header = messages.headers[index].msg_hdr;
    const auto to = to_socket_address(first.to, family_);
    std::memcpy(header.msg_name, &to->storage, to->length);
    header.msg_namelen = to->length;
    if (first.interface_index == 0 && first.from.is_unspecified()) return;
    PacketInfo source;
    set_source(header, source, family_, first.from, first.interface_index);
    header.msg_control = std::memcpy(messages.controls[index].bytes.data(), &source, sizeof source);
}

UdpReader::UdpReader(int socket, const UdpOptions& options)
    : socket_(socket),
      datagram_bytes_max_(options.datagram_bytes_max),
      batch_size_(
          std::clamp(kReceiveBatchBytesMax / datagram_bytes_max_, std::size_t{1}, kDatagramBatch)),
      is_waiting_for_run_(options.is_for_bulk) {
    allocate(datagram_bytes_max_);
}

void UdpReader::allocate(std::size_t message_bytes) {
    arena_ = std::make_unique_for_overwrite<std::uint8_t[]>(message_bytes * batch_size_);
    for (std::size_t index = 0; index < batch_size_; ++index)
        vectors_[index] = {arena_.get() + index * message_bytes, message_bytes};
    prepare(batch_size_);
}

void UdpReader::prepare(std::size_t count) {
    for (std::size_t index = 0; index < count; ++index)
        messages_.reset(index, &vectors_[index]).msg_controllen = sizeof(UdpMessages::Control);
}

bool UdpReader::has_seen_run() const {
    std::size_t count = 1;
    for (std::size_t index = 1; index < received_.size() && count < kRunEvidenceCount; ++index) {
        if (received_[index].from != received_[index - 1].from) count = 0;
        // The short last fragment of an event does not end the evidence.
        if (received_[index].bytes.size() > datagram_bytes_max_ / 2) ++count;
    }
    return count == kRunEvidenceCount;
}

bool UdpReader::read() {
    assert(is_empty());
    if (is_waiting_for_run_ && has_seen_run()) {
        is_waiting_for_run_ = false;
        if (set_udp_option(socket_, UDP_GRO, 1)) allocate(kRunBufferBytes);
    }
    prepare(count_);
    const int count = ::recvmmsg(socket_, messages_.headers.data(),
                                 static_cast<unsigned>(batch_size_), MSG_DONTWAIT, nullptr);
    count_ = static_cast<std::size_t>(std::max(count, 0));
    next_index_ = 0;
    return count >= 0;
}

std::span<const Received> UdpReader::take(UdpCounters& counters) {
    received_.clear();
    for (; !is_empty(); ++next_index_, taken_bytes_ = 0) {
        mmsghdr& message = messages_.headers[next_index_];
        const msghdr& header = message.msg_hdr;
        if ((header.msg_flags & MSG_TRUNC) != 0) {
            ++counters.received_oversize;
            continue;
        }
        const auto from =
            from_socket_address(static_cast<const sockaddr*>(header.msg_name), header.msg_namelen);
        if (!from) continue;
        const ArrivalDetails details = arrival_details(message);
        const ByteView all(static_cast<const std::uint8_t*>(header.msg_iov->iov_base),
                           message.msg_len);
        do {
            if (received_.size() == kBulkBatch) return received_;
            const std::size_t size = std::min(details.datagram_bytes, all.size() - taken_bytes_);
            if (size > datagram_bytes_max_) {
                ++counters.received_oversize;
            } else {
                ++counters.received;
                counters.received_bytes += size;
                received_.push_back({*from, all.subspan(taken_bytes_, size), details.to});
            }
            taken_bytes_ += size;
        } while (taken_bytes_ < all.size());
    }
    return received_;
}

}  // namespace grapevine::runtime
