#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/limits.hpp"

// HTTP for the API: values, and interfaces that the daemon implements with the server of the
// runtime. No sockets. All calls are on the thread of the API.
namespace grapevine::api {

using Headers = std::vector<std::pair<std::string, std::string>>;

/// The process at the other end of the daemon's Unix socket, as the kernel names it (SO_PEERCRED).
/// Its user and group cannot be forged. `pid` is that of the process that connected: it may have
/// ended since, and its number may belong to another process now.
struct LocalPeer {
    std::int32_t pid =
        0;  ///< 0: a process that this daemon cannot see, such as one of a container.
    std::uint32_t uid = 0;
    std::uint32_t gid = 0;  ///< The effective group; further groups of the process are not known.
};

/// One request, after the server has read all of it.
struct Request {
    /// Upper case, as sent: "GET". A HEAD is answered as the GET would be; the server drops the
    /// body.
    std::string method;
    /// Path and query exactly as sent ("/v1/overlays/a%2Fb?x=1"). The API splits and decodes it,
    /// because only it knows where an encoded slash is part of a name.
    std::string target;
    Headers headers;  ///< Names in lower case, in the order received.
    std::string body;
    bool peer_is_loopback = false;
    bool is_tls = false;
    std::optional<LocalPeer> local_peer{};  ///< Only over the Unix socket.
    std::string peer_address{};             ///< Without a port; empty over the Unix socket.
    std::uint16_t peer_port = 0;
};

struct Response {
    int status = 200;
    /// Names in lower case. The server adds content-length, connection and transfer-encoding.
    Headers headers;
    std::string body;
    /// In the place of `body`, for an answer that many requests get. It is not copied.
    std::shared_ptr<const std::string> shared_body{};
};

/// Status codes for closing a WebSocket: RFC 6455, section 7.4.1.
inline constexpr std::uint16_t kGoingAway = 1001;
inline constexpr std::uint16_t kPolicyViolation = 1008;
inline constexpr std::uint16_t kMessageTooBig = 1009;

/// The open body of a response. Chunks are sent in order, as fast as the peer reads.
///
/// `write` and `close` do not call callbacks. The callback of `on_closed` is the last one; after it
/// writes are ignored.
class StreamSink {
public:
    virtual ~StreamSink() = default;
    /// Sends the chunk when the peer can receive it. False if the peer has disconnected. The API
    /// keeps the pending bytes below `kStreamPendingBytesMax`; only a single chunk can be larger.
    virtual bool write(std::string_view chunk) = 0;
    /// Bytes that the kernel does not have yet.
    [[nodiscard]] virtual std::size_t pending_bytes() const = 0;
    /// Calls `wake` each time the last pending byte is sent. A write may leave nothing pending.
    virtual void on_drained(std::function<void()> wake) = 0;
    /// Ends the body after the pending bytes, even if the sink is released at once. A second call
    /// does nothing.
    virtual void close() = 0;
    /// Calls `gone` once, when the peer has disconnected.
    virtual void on_closed(std::function<void()> gone) = 0;
    /// The server has disconnected the peer, because it accepted no data.
    [[nodiscard]] virtual bool has_timed_out() const { return false; }
    /// The server does not do that while `is_busy` returns true.
    virtual void excuse_reader_while(const std::function<bool()>& /*is_busy*/) {}
};

/// An open WebSocket. The server handles pings, fragments and the check for UTF-8, and refuses
/// binary messages with status 1003.
class SocketSink {
public:
    virtual ~SocketSink() = default;
    /// Sends one text message; otherwise like `StreamSink::write`.
    virtual bool write(std::string_view message) = 0;
    [[nodiscard]] virtual std::size_t pending_bytes() const = 0;
    virtual void on_drained(std::function<void()> wake) = 0;
    /// Calls `take` with the text messages that have arrived together, in order: at most 128, with
    /// 32 KiB before the last. Earlier messages are kept for it. This call does not call `take`.
    using MessageHandler = std::function<void(std::span<const std::string> messages)>;
    virtual void on_messages(MessageHandler take) = 0;
    /// Meanwhile further messages wait at the client, except for those of one more call.
    virtual void pause_reading(bool is_paused) = 0;
    /// Sends the pending messages, then a close frame with this status (RFC 6455, section 7.4).
    virtual void close(std::uint16_t status, std::string_view reason) = 0;
    virtual void on_closed(std::function<void()> gone) = 0;
    [[nodiscard]] virtual bool has_timed_out() const { return false; }
};

/// Answers one request. Exactly one of the three functions is called, once, now or later. On a
/// connection that was lost it has no effect; a sink then reports that it is closed.
class Exchange {
public:
    virtual ~Exchange() = default;
    virtual void reply(Response response) = 0;
    /// Sends `head`, which has no body, and keeps the body open.
    [[nodiscard]] virtual std::shared_ptr<StreamSink> start_stream(Response head) = 0;
    /// Completes the upgrade with one of the offered subprotocols, or none if it is empty. Only
    /// for a request with `upgrade: websocket`.
    [[nodiscard]] virtual std::shared_ptr<SocketSink> accept_websocket(
        std::string_view subprotocol) = 0;
};

}  // namespace grapevine::api
