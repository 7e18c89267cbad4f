#pragma once

#include <deque>
#include <map>
#include <optional>

#include "base/bytes.hpp"
#include "base/lifetime.hpp"
#include "daemon/pump/pump_context.hpp"
#include "protocol/feeds/feed_connection.hpp"
#include "runtime/psk/psk_stream.hpp"

namespace grapevine::daemon {

/// The TLS connections that carry an overlay's feeds. The overlay decides when they open and close,
/// and how many bytes are under way (protocol/feeds/feed_connection.hpp).
///
/// A connection writes one frame at a time, so a turn of the loop encrypts at most
/// kPskFrameBytesMax for it.
class FeedConnections {
public:
    explicit FeedConnections(const PumpContext& pump) : pump_(pump) {}

    /// Accepts the connections for feeds that reach this listener.
    void listen(runtime::PskListener& listener);

    // The actions of the overlay. None of them gives it an input.
    void open(const overlay::Overlay::OpenConnection& wanted);
    void send(protocol::SendOnConnection message);
    void close(protocol::FeedConnection connection);
    /// Writes one line for a member, however often its feeds lose.
    void log(const protocol::FeedOutrun& outrun);

    [[nodiscard]] std::size_t count() const { return sockets_.size(); }

private:
    struct Socket {
        std::optional<runtime::PskConnector> connector;
        std::optional<runtime::PskStream> stream;
        std::deque<protocol::SendOnConnection> queue;
        bool is_writing = false;
        Lifetime lifetime;
    };

    void start(protocol::FeedConnection connection, runtime::PskStream stream);
    void flush();
    void write(Socket& socket);
    void on_refused(MemberId peer, const Refusal& refusal);
    void on_closed(protocol::FeedConnection connection);

    const PumpContext& pump_;
    std::map<protocol::FeedConnection, Socket> sockets_;
    bool is_flush_posted_ = false;
    Instant flushed_at_{};
    runtime::Timer gather_timer_{pump_.loop, [this] { flush(); }};
    Bytes frame_;  ///< A buffer for `write`, which keeps its capacity while there are connections.
    Instant next_log_at_{};
    /// When datagrams last won against a feed of each member. At most kFeedPeersMax.
    std::map<MemberId, Instant> outrun_at_;
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
