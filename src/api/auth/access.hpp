#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/api.hpp"
#include "api/auth/logins.hpp"
#include "api/auth/token_book.hpp"
#include "api/http.hpp"
#include "api/problem.hpp"
#include "api/routes.hpp"

namespace grapevine::api {

/// The value of a header; nothing if it is missing. Refuses a repeated header, because two readers
/// could choose different values.
[[nodiscard]] Checked<std::optional<std::string_view>> single_header(const Request& request,
                                                                     std::string_view name);

/// The rights of a request: those of its token, all, or none.
struct Caller {
    std::optional<TokenEntry> token;
    bool may_everything = false;

    /// Empty without a token.
    [[nodiscard]] std::string token_id() const { return token ? token->id : std::string(); }
    [[nodiscard]] bool may(Scope scope, std::string_view overlay) const;
    [[nodiscard]] bool may_on_all(Scope scope) const;
    [[nodiscard]] bool may_on_any(Scope scope) const;
    /// Empty without a token.
    [[nodiscard]] const WriteLimits& limits() const;
};

/// Finds the caller, and refuses a request without rights if the route needs some. A token decides
/// if there is one. Without it, `Options` give rights to programs of this host: to all of them, or
/// to the users of the Unix socket, whom the kernel names. The token
/// is in the header `authorization: Bearer`; for WebSockets also in the subprotocol
/// "grapevine.token.TOKEN". It is never in the target, because targets are written into logs.
[[nodiscard]] Checked<Caller> authenticate(const Request& request, const Route& route,
                                           const TokenBook& tokens, const Logins& logins,
                                           Instant now, const Options& options);

/// The request has one of the headers with which a proxy marks what it forwards.
[[nodiscard]] bool is_forwarded(const Request& request);

/// For `Logins`: the options that give rights to callers without a token, as a text.
[[nodiscard]] std::string local_rules_of(const Options& options);

/// A program of this host sent the request for itself, not through a proxy, and its Host header
/// names loopback or one of `allowed_hosts`.
[[nodiscard]] bool is_from_this_host(const Request& request,
                                     const std::vector<std::string>& allowed_hosts);

/// The IP address of the caller. Empty over the Unix socket, and through a proxy.
[[nodiscard]] std::string sender_address(const Request& request);

/// Refuses a caller without the scope of the route on `overlay` (empty if the path names none).
[[nodiscard]] Checked<void> authorize(const Caller& caller, const Route& route,
                                      std::string_view overlay);
[[nodiscard]] Checked<void> authorize(const Caller& caller, Scope scope, std::string_view overlay);

/// Refuses requests that a page of another site sent, by the browser's headers Origin and
/// Sec-Fetch-Site. This applies to every route: browsers hide the answers from that page, but they
/// send its GETs and open its WebSockets, and a GET can cause work. Exception: a link on another
/// site may lead to an open route. Our own site is that of Host, or of X-Forwarded-Host.
[[nodiscard]] Checked<void> check_site(const Request& request, Access access);

/// The request asks for a WebSocket (RFC 6455, section 4.2.1).
[[nodiscard]] bool is_websocket_request(const Request& request);

/// The subprotocol with which to accept a WebSocket: "grapevine.v1", or nothing if none was
/// offered. Refuses a request that is no WebSocket. `otherwise` completes the cure, "connect with a
/// WebSocket client, or ...".
[[nodiscard]] Checked<std::string_view> check_websocket(const Request& request,
                                                        std::string_view otherwise);

}  // namespace grapevine::api
