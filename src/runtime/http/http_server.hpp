#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "runtime/handle.hpp"
#include "runtime/http/http_types.hpp"
#include "runtime/limits.hpp"
#include "runtime/loop.hpp"

namespace grapevine::runtime {

/// A response whose body is written in pieces and has no fixed end: server-sent events.
///
/// Sent as HTTP/1.1 chunks, at the speed of the reader. Up to `kHttpPendingBytesMax` wait here. A
/// reader that accepts nothing for `HttpServerOptions::write_timeout` while data waits is
/// disconnected and counted. The end of the last pointer closes the stream.
class HttpStream {
public:
    virtual ~HttpStream() = default;

    /// False, without effect, if the stream is closed, or if data waits and would grow above
    /// `kHttpPendingBytesMax`. Then wait for `on_drained`.
    [[nodiscard]] virtual bool write(std::string_view text) = 0;
    [[nodiscard]] virtual std::size_t pending_bytes() const = 0;

    /// Called each time the kernel has taken the last waiting byte, so not after a `write` that
    /// left nothing waiting. Replaces the previous task.
    virtual void on_drained(Loop::Task task) = 0;

    /// Called once when the reader has disconnected, was disconnected, or the server ends; not
    /// after `close`. Posted at once if that has already happened.
    virtual void on_closed(Loop::Task task) = 0;

    /// While `is_busy` returns true, `HttpServerOptions::write_timeout` begins again at its end.
    virtual void excuse_reader_while(std::function<bool()> is_busy) = 0;

    /// Ends the body after the waiting data.
    virtual void close() = 0;
    [[nodiscard]] virtual bool is_open() const = 0;
    /// The reader was disconnected after `HttpServerOptions::write_timeout`.
    [[nodiscard]] virtual bool has_timed_out() const = 0;
};

/// Text messages in both directions (RFC 6455). The server pings a silent client and closes the
/// connection without an answer within `HttpServerOptions::idle_timeout`. Waiting data and limits
/// are as in `HttpStream`. An incoming message longer than `body_bytes_max` closes with 1009, a
/// binary one with 1003. The end of the last pointer closes the WebSocket.
class WebSocket {
public:
    virtual ~WebSocket() = default;

    /// As `HttpStream::write`, for one message.
    [[nodiscard]] virtual bool send(std::string_view text) = 0;
    [[nodiscard]] virtual std::size_t pending_bytes() const = 0;
    virtual void on_drained(Loop::Task task) = 0;
    /// The handler gets messages that have arrived together in one call, at most 128. Earlier
    /// messages wait until it is set.
    using MessageHandler = std::move_only_function<void(std::span<const std::string>)>;
    virtual void on_messages(MessageHandler handler) = 0;
    /// Meanwhile further messages wait at the client, except for those of one more call.
    virtual void pause_reading(bool is_paused) = 0;
    virtual void on_closed(Loop::Task task) = 0;
    /// Sends the waiting messages, then a close frame with this status (RFC 6455, section 7.4) and
    /// reason (UTF-8, cut after 123 bytes).
    virtual void close(std::uint16_t status = 1000, std::string_view reason = {}) = 0;
    [[nodiscard]] virtual bool is_open() const = 0;
    /// The reader was disconnected after `HttpServerOptions::write_timeout`.
    [[nodiscard]] virtual bool has_timed_out() const = 0;
};

/// The answer to one request. Exactly one of the first three functions is called, now or later, on
/// the loop. Without an answer, the client gets a 500 when this is destroyed.
class Responder {
public:
    virtual ~Responder() = default;

    /// Adds Content-Length, Date and Connection. A HEAD request gets no body. An answer to a client
    /// that has disconnected is dropped.
    virtual void reply(HttpResponse response) = 0;

    /// Sends the header now. `head.body` is the first piece, if there is one.
    [[nodiscard]] virtual std::shared_ptr<HttpStream> start_stream(HttpResponse head) = 0;

    /// Only if `HttpRequest::is_websocket_upgrade`. `subprotocol` is one of those that the client
    /// offered, or empty for none.
    [[nodiscard]] virtual std::shared_ptr<WebSocket> accept_websocket(
        std::string_view subprotocol = {}) = 0;

    /// For a request that waits long for its `reply`: if the client disconnects first, its
    /// connection is closed at once and `task` is posted. Not noticed if the client has sent more
    /// data after the request, as TLS does at its end.
    virtual void on_abandoned(Loop::Task task) = 0;
};

struct HttpTls {
    std::filesystem::path certificate_file;  ///< PEM, the chain from the leaf up.
    std::filesystem::path key_file;          ///< PEM, without a passphrase.
    /// PEM; empty: none. If `certificate_file` has only the leaf, its chain is taken from here.
    std::filesystem::path authorities_file{};
};

/// A Unix socket that the processes of its owner can use, and of root.
struct HttpSocket {
    std::filesystem::path path{};
    std::string group{};  ///< Its members can use it too: a name or a number; empty: none.
};

struct HttpServerOptions {
    Endpoint bind{};                        ///< Port 0 takes a free one; [::] takes IPv4 too.
    bool may_come_later = false;            ///< The host need not have that address yet.
    std::vector<Endpoint> further_binds{};  ///< These may always come later.
    std::optional<HttpTls> tls{};           ///< TLS 1.2 or later instead of plain text, over TCP.

    std::size_t header_bytes_max = kHttpHeaderBytesMax;  ///< Beyond: 431.
    std::size_t target_bytes_max = kHttpTargetBytesMax;  ///< A part of the header. Beyond: 414.
    std::size_t body_bytes_max = kHttpBodyBytesMax;      ///< Beyond: 413.
    /// When all are taken, the connection that has been idle for longest after an answer makes
    /// room. If none is idle, further ones get 503, except for requests of `reserved_paths`.
    std::size_t connections_max = kHttpConnectionsMax;
    /// The same for the connections of one user over the Unix socket.
    std::size_t connections_per_user_max = kHttpConnectionsPerUserMax;
    /// Requests that are being handled are limited by the memory for their bodies and answers, and
    /// not by their number, because most of them only wait. Beyond: 503 for new requests.
    std::size_t held_bytes_max = kHttpHeldBytesMax;
    /// Paths that are always served, such as that of a health check.
    std::vector<std::string> reserved_paths{};

    /// The time from the first byte of a request until its header is complete, against clients that
    /// send a byte per minute. Also for the TLS handshake. Then: 408.
    Duration header_timeout = std::chrono::seconds(10);
    /// The same for the body. 2 MiB in 30 s is 70 kB/s.
    Duration body_timeout = std::chrono::seconds(30);
    /// The longest pause between requests, and the longest silence of a WebSocket.
    Duration idle_timeout = std::chrono::seconds(60);
    /// The longest time in which a client accepts no waiting data (64 KiB at a time).
    Duration write_timeout = std::chrono::seconds(15);
};

struct HttpCounters {
    std::uint64_t connections_accepted = 0;
    std::uint64_t connections_refused = 0;    ///< Above the limit; 503 or closed.
    std::uint64_t connections_displaced = 0;  ///< Idle ones that were closed for a new one.
    std::uint64_t requests_refused = 0;       ///< Above `held_bytes_max`; 503.
    std::uint64_t requests = 0;               ///< Complete ones, passed to the handler.
    std::uint64_t refused_malformed = 0;      ///< 400 and 501
    std::uint64_t refused_header_bytes = 0;   ///< 414 and 431
    std::uint64_t refused_body_bytes = 0;     ///< 413
    std::uint64_t timed_out_reading = 0;      ///< 408: header, body or handshake took too long.
    std::uint64_t timed_out_writing = 0;      ///< Slow readers that were disconnected.
    std::uint64_t tls_failed = 0;             ///< Failed handshakes.
    std::uint64_t connections_open = 0;       ///< Now.
    std::uint64_t streams_open = 0;           ///< Now.
    std::uint64_t websockets_open = 0;        ///< Now.
};

/// HTTP/1.1 on some addresses and a Unix socket: keep-alive, pipelining (one request at a time, in
/// order), chunked requests, Expect: 100-continue, streams, WebSockets, TLS. It has no routes.
///
/// A client that makes an error gets problem details (RFC 9457), and its connection is closed.
/// An answer with status 503 always has the header Retry-After. A connection that waits for a
/// request, an answer or an event keeps no buffers.
///
/// The end of the server closes every connection at once; streams and WebSockets get `on_closed`.
/// All calls and callbacks are on the loop's thread.
class HttpServer {
public:
    using Handler = std::move_only_function<void(HttpRequest, std::shared_ptr<Responder>)>;

    /// Refuses a port in use, an address of another host, and unusable certificate or key files,
    /// each with its cure.
    static Outcome<HttpServer> listen(Loop& loop, HttpServerOptions options, Handler handler);

    /// Listens on a Unix socket too, without TLS. Its requests have a `local_peer`.
    ///
    /// Refuses a folder that other users can write or that the group cannot enter, an unknown
    /// group, a group that this process may not give files to, and a path where another process
    /// listens or something other than a socket is. The server then goes on without it.
    Outcome<void> listen_locally(const HttpSocket& socket);

    /// Of `HttpServerOptions::bind`, and then of `further_binds`.
    [[nodiscard]] std::vector<Endpoint> all_bound() const;
    [[nodiscard]] const Endpoint& bound() const;
    [[nodiscard]] std::uint16_t bound_port() const { return bound().port; }
    [[nodiscard]] const HttpCounters& counters() const;

    /// Reads certificate and key again, for later connections. If they are refused, the old ones
    /// stay.
    Outcome<void> reload_tls();

    /// How long a stopping server keeps an idle TCP connection. That is time enough for a busy
    /// client's next request, and adds little to a restart.
    static constexpr Duration kStopGrace = std::chrono::milliseconds(200);

    /// Accepts no new connections, and ends the others so that clients know what became of each
    /// request. Those that the handler has are finished. Any other request that arrives whole gets
    /// 503, and the handler never sees it. Over a Unix socket, the writes of a client soon fail.
    /// TCP cannot refuse writes, so an idle connection stays open for kStopGrace.
    void stop_accepting();
    /// Calls `done` from the loop when no connection is open, unless the server has ended before.
    void when_closed(Loop::Task done);

private:
    struct State;
    explicit HttpServer(Handle<State> state) : state_(std::move(state)) {}
    Handle<State> state_;
};

}  // namespace grapevine::runtime
