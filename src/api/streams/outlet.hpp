#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "api/limits.hpp"

namespace grapevine::api {

/// Writes to a sink as fast as the peer reads. Messages that would bring the sink above
/// `kStreamPendingBytesMax` wait here, in order. A larger message goes to the sink when nothing
/// else is pending, so that the largest event can pass.
///
/// `Sink` is StreamSink or SocketSink.
template <typename Sink>
class Outlet {
public:
    explicit Outlet(std::shared_ptr<Sink> sink) : sink_(std::move(sink)) {}

    void write(std::string_view message) {
        flush();
        if (waiting_.empty() && try_send(message)) return;
        waiting_bytes_ += message.size();
        waiting_.emplace_back(message);
    }

    /// After the sink has drained.
    void flush() {
        while (!waiting_.empty() && try_send(waiting_.front())) {
            waiting_bytes_ -= waiting_.front().size();
            waiting_.pop_front();
        }
    }

    /// How many more bytes can be pending in the sink; 0 while messages wait here.
    [[nodiscard]] std::size_t room_bytes() const {
        if (is_lost_ || !waiting_.empty()) return 0;
        const std::size_t pending = sink_->pending_bytes();
        return pending < kStreamPendingBytesMax ? kStreamPendingBytesMax - pending : 0;
    }
    [[nodiscard]] bool is_empty() const { return waiting_.empty(); }
    /// The peer has disconnected.
    [[nodiscard]] bool is_lost() const { return is_lost_; }
    /// Waiting here and pending in the sink.
    [[nodiscard]] std::size_t unsent_bytes() const {
        return waiting_bytes_ + sink_->pending_bytes();
    }
    [[nodiscard]] Sink& sink() { return *sink_; }

private:
    bool try_send(std::string_view message) {
        const std::size_t pending = sink_->pending_bytes();
        if (is_lost_ || (pending > 0 && pending + message.size() > kStreamPendingBytesMax))
            return false;
        is_lost_ = !sink_->write(message);
        return true;
    }

    std::shared_ptr<Sink> sink_;
    std::deque<std::string> waiting_;
    std::size_t waiting_bytes_ = 0;
    bool is_lost_ = false;
};

}  // namespace grapevine::api
