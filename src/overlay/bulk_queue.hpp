#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/containers/sliding_queue.hpp"
#include "overlay/limits.hpp"
#include "protocol/node.hpp"

namespace grapevine::overlay {

/// Fragments and frontiers of users' events, which all other sections may overtake. A frontier that
/// overtook the fragments would make its receiver request them, and they would be sent twice.
inline bool is_bulk(const wire::Section& section) {
    return (std::holds_alternative<wire::EventFragment>(section) ||
            std::holds_alternative<wire::EventFrontier>(section)) &&
           protocol::Channels::channel_of(section) != wire::kStateChannel;
}

/// Packets of such sections, in order, while the driver has no room for them. They wait before they
/// are sealed, because a probe that overtook thousands of sealed datagrams would move the
/// receiver's replay window past their counters. Until `allow` is called, nothing waits.
class BulkQueue {
public:
    /// False at kBulkPacketsMax: the packet is lost.
    [[nodiscard]] bool push(protocol::Node::Send packet) {
        if (packets_.size() == kBulkPacketsMax) return false;
        packets_.push_back(std::move(packet));
        return true;
    }
    /// Sets how many packets may leave from now on.
    void allow(std::size_t count) { allowed_ = count; }
    [[nodiscard]] std::optional<protocol::Node::Send> pop() {
        if (packets_.empty() || allowed_ == 0) return std::nullopt;
        --allowed_;
        protocol::Node::Send next = std::move(packets_.front());
        packets_.pop_front();
        return next;
    }
    [[nodiscard]] bool is_backed_up() const { return allowed_ == 0; }
    [[nodiscard]] std::size_t size() const { return packets_.size(); }

private:
    SlidingQueue<protocol::Node::Send> packets_;
    std::uint64_t allowed_ = UINT64_MAX;
};

}  // namespace grapevine::overlay
