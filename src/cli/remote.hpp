#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/text/percent.hpp"
#include "base/time.hpp"
#include "cli/console.hpp"
#include "cli/failure.hpp"
#include "cli/local_daemon.hpp"
#include "cli/views/event_lines.hpp"
#include "runtime/http/http_client.hpp"

namespace grapevine::cli {

/// How to reach the daemon. Empty texts: the environment, then the defaults.
struct Connection {
    std::string url{};  ///< "http://...", "https://...", or "unix:/path" of a socket.
    std::string token{};
    std::string token_file{};
    std::string overlay{};
    std::string ca_file{};
    bool is_insecure = false;
    double timeout_seconds = 10;
    double retry_seconds = 0;  ///< How long to wait for a daemon that is starting.
    std::string renderer{};    ///< See control::kRendererHeader.
    std::string renderer_id{};
};

/// The daemon's HTTP API, with addresses, tokens and errors taken care of.
///
/// The first request fills in what `connection` leaves open from the environment and the defaults,
/// and waits for a daemon that is starting if `connection` allows time for that.
///
/// The token in a daemon's state folder is not sent to a program of another user that listens on
/// this host, perhaps because the daemon is down and its port was free.
///
/// Without an address and without a token that this user can read, it uses the Unix socket of the
/// daemon if this user may. There the kernel identifies the caller, so a token of the state folder
/// is not sent.
///
/// A path is that of the API ("/v1/info"), or one below the overlay ("/members"). It is encoded.
/// Requests block. One thread at a time.
class Remote {
public:
    /// Both must outlive this object.
    Remote(const Connection& connection, const Console& console)
        : connection_(connection), console_(console) {}

    /// An answer without a body is null.
    Attempt<boost::json::value> get(std::string_view path);
    Attempt<boost::json::value> send(std::string_view method, std::string_view path,
                                     const boost::json::value& body);
    Attempt<boost::json::value> send_bytes(std::string_view method, std::string_view path,
                                           std::string_view body = {},
                                           std::string_view content_type = {});
    Attempt<void> remove(std::string_view path);

    /// Returns false to end the stream.
    using OnLine = std::function<bool(std::string_view line)>;

    /// Calls `on_line` with every line of an event stream until it returns false (then the result
    /// is true) or the daemon ends the stream (false). Fails when nothing arrives for
    /// `silence_max`. With a `question`, the stream is the answer to a POST of it; null is no body.
    Attempt<bool> stream(std::string_view path, Duration silence_max, const OnLine& on_line,
                         const std::optional<boost::json::value>& question = {});

    /// An event stream that is opened again when the connection breaks.
    struct Following {
        /// `cursor`: of the last event; empty at first.
        std::function<std::string(const std::string& cursor)> path;
        /// Prints an event. Returns false to end the stream.
        std::function<bool(const ServerEvent&)> take;
        /// Called when a connection is open, before its events. A failure ends the stream.
        std::function<Attempt<void>()> on_open = [] { return Attempt<void>(); };
        Duration time_max = Duration::max();
        /// If set, the stream is a session (docs/reference/sessions.md). Called with its id when it
        /// begins, and after `take` has had an item `paused`.
        std::function<Attempt<void>(const std::string& session)> put_parts{};
    };
    /// Returns true when `take` ended the stream or the output is closed, and false after
    /// `time_max`. Fails if there is no connection at first, or if the daemon has no more events.
    /// A request to `stop` counts as `time_max`; see `runtime::interrupt_requests_at`.
    Attempt<bool> follow(const Following& following, const std::stop_token& stop = {});

    /// Changes to the Unix socket of the same daemon, over which it knows this process. False if
    /// there is none that this user may use.
    Attempt<bool> use_socket();

    /// The access token. Fails if none was found, and says where we looked.
    Attempt<std::string> token();

    /// Where a browser finds the daemon: "http://127.0.0.1:9470", or with the path of a proxy.
    /// Known after the first request.
    [[nodiscard]] std::string origin() const;

    /// The overlay that was named, or the daemon's only one.
    Attempt<std::string> overlay();

private:
    /// What `follow` keeps from one connection to the next.
    struct Followed {
        std::string cursor;
        std::string session;
        std::optional<Failure> failure;
        bool is_enough = false;
    };
    /// False: this connection is to end.
    bool take_followed(const Following& following, ServerEvent event, Followed& followed);

    Attempt<void> open();
    Attempt<void> find_daemon();
    void change_to_socket();
    Attempt<void> use_url(const std::string& named);
    [[nodiscard]] bool is_ready() const;
    Attempt<void> find_token(const std::string& named);
    void guard_token_of(const std::string& file);
    Attempt<std::string> url_of(std::string_view path);
    [[nodiscard]] runtime::HttpHeaders headers(std::string_view accept,
                                               std::string_view content_type) const;
    using Exchange = std::function<Outcome<runtime::HttpResponse>()>;
    Attempt<runtime::HttpResponse> checked(const Exchange& exchange);

    const Connection& connection_;
    const Console& console_;
    bool is_open_ = false;
    LocalDaemon local_;
    std::string url_;
    std::string token_;
    bool is_token_sent_ = true;
    std::string token_hint_;  ///< Where a token can be found, for the cure.
    std::string overlay_;
    runtime::HttpClientOptions options_;
};

/// The failure that a problem document (RFC 9457) describes.
Failure failure_of(unsigned status, std::string_view body, std::string_view token_hint);

/// Appends "?key=value" or "&key=value" to a path. The value is encoded.
void add_query(std::string& path, std::string_view key, std::string_view value);

}  // namespace grapevine::cli
