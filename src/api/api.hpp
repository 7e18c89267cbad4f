#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/audit/audit_log.hpp"
#include "api/auth/token_book.hpp"
#include "api/http.hpp"
#include "api/limits.hpp"
#include "base/time.hpp"
#include "control/control.hpp"

namespace grapevine::api {

/// No stream is silent for more than 15 seconds, half the time after which some proxies close an
/// idle connection. One second is left for a timer that is late.
inline constexpr Duration kHeartbeatPeriod = std::chrono::seconds(14);

class Service;

struct Options {
    /// Which requests need no token.
    enum class Anonymous : std::uint8_t {
        refused,  ///< Nobody. Only open routes work without a token.
        /// Requests over loopback may do everything, if their Host header also names loopback. A
        /// page in a browser on this machine can connect over loopback under a name of its own (DNS
        /// rebinding); the Host header shows that. Requests from a proxy on this machine come from
        /// other machines and need a token; the proxy's headers show that.
        loopback,
    };
    Anonymous anonymous = Anonymous::refused;

    /// Whether Prometheus may read /metrics over loopback without a token.
    enum class LoopbackMetrics : std::uint8_t { open, token_needed };
    LoopbackMetrics loopback_metrics = LoopbackMetrics::open;
    /// Whether this is the token that many daemons share. It opens only the routes for Prometheus.
    std::function<bool(std::string_view)> is_metrics_token = [](std::string_view) { return false; };

    /// Whether a process of this host exists.
    std::function<bool(std::int32_t pid)> is_running = [](std::int32_t) { return true; };

    /// Further names of this host over loopback, beside "localhost", in lower case. A scraper that
    /// uses one needs no token for /metrics.
    std::vector<std::string> host_names{};

    /// Further names that the Host header of a request without a token may have, in lower case: of
    /// a proxy or a container.
    std::vector<std::string> allowed_hosts{};

    /// Other sites whose pages may use the API, as browsers write them. They always need a token.
    std::vector<std::string> origins{};

    /// What the users who can connect to the Unix socket may do on all overlays without a token.
    /// The user of the daemon and root may do everything.
    std::vector<Scope> socket_scopes{};
    std::uint32_t daemon_user = 0;
    /// Where those two must run for that. Elsewhere they are users like any other.
    enum class SocketAdmins : std::uint8_t {
        host,
        container,  ///< In the daemon's PID namespace, or in one below it.
    };
    SocketAdmins socket_admins = SocketAdmins::host;

    /// Where the daemon answers DNS questions. Empty: nowhere.
    struct Dns {
        std::string address;
        std::vector<std::string> domains;
    };
    std::function<Dns()> dns = [] { return Dns(); };
    /// Starts or stops the DNS server that needs no configuration, also for later starts.
    enum class Switch : std::uint8_t { off, on };
    std::function<Outcome<void>(Switch)> switch_dns = [](Switch) { return Outcome<void>(); };
    /// The address of xDS.
    std::function<std::string()> xds = [] { return std::string(); };
    AuditLog::Sink audit{};
    /// Runs a step of a long answer in a later turn of the thread.
    std::function<void(std::function<void()>)> defer = [](const auto& step) { step(); };
    /// What a signed ruling says, for the audit line. Empty if it cannot be read.
    std::function<std::string(std::string_view)> describe_ruling = [](std::string_view) {
        return std::string();
    };
};

/// The HTTP API, version 1. It answers each request through its exchange, at once or when `control`
/// has answered. `routes.hpp` has the table of routes; clients find it at /v1/openapi.json.
///
/// Every error is a problem document (RFC 9457) with the cause and the solution. A refused request
/// changes nothing.
///
/// The API owns its streams (server-sent events and WebSockets) until they close. A stream reads
/// the log only while less than `kStreamPendingBytesMax` wait to be sent, so a slow reader needs a
/// bounded buffer. The stream reports the items that the reader missed. It sends a heartbeat in
/// each `kHeartbeatPeriod`.
///
/// One thread. `control` and `tokens` must outlive the API. A callback of `control` after the end
/// of the API still answers its exchange. No sockets and no clock: the driver passes `now`, and
/// calls `advance` when `deadline()` is due (read it again after each `handle`).
class Api {
public:
    Api(control::Control& control, TokenBook& tokens, Options options);
    ~Api();
    Api(const Api&) = delete;
    Api& operator=(const Api&) = delete;

    /// Answers one request, then releases `exchange`.
    void handle(Instant now, Request request, std::shared_ptr<Exchange> exchange);

    /// Sends the heartbeats that are due, and ends the streams of removed overlays.
    void advance(Instant now);
    /// When to call `advance` at the latest; `kNever` without streams.
    [[nodiscard]] Instant deadline() const;

    /// Streams open now, of both kinds.
    [[nodiscard]] std::size_t stream_count() const;

    /// Ends the streams of overlays that no longer exist, without waiting for their heartbeat.
    void end_orphaned_streams();

    /// Ends the streams, sessions and logins of a token whose secret is no longer valid.
    void end_uses_of_token(std::string_view token_id);

    /// Ends all streams with the reason "shutting_down", and refuses new ones.
    void close_streams();

private:
    std::shared_ptr<Service> service_;
};

}  // namespace grapevine::api
