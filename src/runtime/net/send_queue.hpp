#pragma once

#include <cstdint>

#include "base/bytes.hpp"
#include "base/containers/sliding_queue.hpp"
#include "base/endpoint.hpp"
#include "runtime/limits.hpp"

namespace grapevine::runtime {

/// One datagram on its way out.
struct Outgoing {
    Endpoint to;
    Bytes bytes;
    /// The interface that sends it; 0: the routes of the kernel decide. The socket sets it for
    /// datagrams to its group.
    std::uint32_t interface_index = 0;
    Endpoint from{};  ///< An address of this host; unspecified: the kernel selects one.
    std::uint8_t delay_count = 0;  ///< How often the queue of its interface was full.
    /// Other datagrams may overtake it, if the socket has `UdpOptions::is_for_bulk`.
    bool is_bulk = false;
};

/// Datagrams that the kernel has not taken yet, in order. At most `kSendQueueDatagramsMax` with
/// together `kSendQueueBytesMax`. A full queue refuses the newest one: the protocol sends again
/// anyway.
class SendQueue {
public:
    /// False if the queue is full: the datagram is dropped.
    [[nodiscard]] bool push(Outgoing datagram) {
        if (waiting_.size() >= kSendQueueDatagramsMax) return false;
        if (datagram.bytes.size() > kSendQueueBytesMax - bytes_) return false;
        bytes_ += datagram.bytes.size();
        waiting_.push_back(std::move(datagram));
        return true;
    }

    Outgoing pop() {
        Outgoing first = std::move(waiting_.front());
        waiting_.pop_front();
        bytes_ -= first.bytes.size();
        return first;
    }

    [[nodiscard]] const Outgoing& at(std::size_t index) const { return waiting_[index]; }
    [[nodiscard]] std::size_t size() const { return waiting_.size(); }
    [[nodiscard]] bool is_empty() const { return waiting_.empty(); }

private:
    SlidingQueue<Outgoing> waiting_;
    std::size_t bytes_ = 0;  ///< Of all waiting datagrams; never above kSendQueueBytesMax.
};

}  // namespace grapevine::runtime
