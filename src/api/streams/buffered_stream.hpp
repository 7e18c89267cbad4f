#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "api/http.hpp"
#include "api/streams/outlet.hpp"
#include "api/streams/stream.hpp"

namespace grapevine::api {

/// A stream that writes as fast as its peer reads, and closes when its last message is sent.
///
/// A derived class writes messages as they occur, or offers sources that are read while there is
/// room. Sources are read in turns, so that a busy one does not delay the others.
///
/// `Sink` is StreamSink or SocketSink.
template <typename Sink>
class BufferedStream : public Stream {
public:
    /// False once the last message was written, or the peer has disconnected.
    [[nodiscard]] bool is_open() const { return !is_closed_ && !is_ended_; }
    /// Bytes that were written and that the peer has not read yet.
    [[nodiscard]] std::size_t unsent_bytes() const { return outlet_.unsent_bytes(); }
    /// A function that makes the stream read its sources. It may outlive the stream.
    [[nodiscard]] std::function<void()> waker() {
        return [weak = weak_from_this(), this] {
            if (const auto self = weak.lock()) pump();
        };
    }

protected:
    BufferedStream(std::string overlay, std::string token_id, std::shared_ptr<Sink> sink)
        : Stream(std::move(overlay), std::move(token_id)), outlet_(std::move(sink)) {}

    /// Registers the callbacks of the sink. Call once, after construction.
    void connect() {
        sink().on_drained(waker());
        sink().on_closed([weak = weak_from_this(), this] {
            if (const auto self = weak.lock()) set_closed();
        });
    }

    void write(std::string_view message) {
        outlet_.write(message);
        if (outlet_.is_lost()) set_closed();
    }
    /// Writes `heartbeat` unless messages wait. Also after other messages: if it were left out
    /// then, the stream could be silent for two periods.
    void keep_alive(std::string_view heartbeat) {
        if (!is_backed_up()) write(heartbeat);
    }
    /// Reads no source any more, and closes when all that was written is sent.
    void close_when_sent() {
        is_ended_ = true;
        pump();
    }

    void pump() final {
        // A sink or source that calls back from within this loop must not start it again.
        if (is_pumping_ || is_closed_) return;
        is_pumping_ = true;
        outlet_.flush();
        for (std::size_t idle = 0; is_open() && idle < source_count();) {
            const std::size_t room_bytes = outlet_.room_bytes();
            if (room_bytes == 0) break;
            idle = read_next_source(room_bytes) ? 0 : idle + 1;
        }
        if (is_ended_ && !is_closed_ && outlet_.is_empty()) {
            close_sink();
            set_closed();
        }
        if (outlet_.is_lost()) set_closed();
        is_pumping_ = false;
    }

    [[nodiscard]] virtual std::size_t source_count() const { return 0; }
    /// Writes about `room_bytes` of the source whose turn it is. Returns false if it had nothing.
    virtual bool read_next_source(std::size_t /*room_bytes*/) { return false; }
    virtual void close_sink() = 0;
    /// Called when nothing can be sent any more, possibly more than once.
    virtual void on_closed() {}

    [[nodiscard]] Sink& sink() { return outlet_.sink(); }
    /// Messages wait because the peer does not read.
    [[nodiscard]] bool is_backed_up() const { return !outlet_.is_empty(); }

private:
    void set_closed() {
        if (sink().has_timed_out()) note_not_reading();
        is_closed_ = true;
        on_closed();
    }

    Outlet<Sink> outlet_;
    bool is_pumping_ = false;
    bool is_ended_ = false;  ///< The last message was written, but may not be sent yet.
};

/// A stream of server-sent events.
class HttpStream : public BufferedStream<StreamSink> {
protected:
    using BufferedStream::BufferedStream;

private:
    void close_sink() final { sink().close(); }
};

}  // namespace grapevine::api
