#include "api/auth/access.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>

#include "api/headers.hpp"
#include "api/text.hpp"
#include "base/text.hpp"

namespace grapevine::api {
namespace {

constexpr std::string_view kTokenProtocol = "grapevine.token.";
constexpr std::string_view kProtocol = "grapevine.v1";

std::optional<std::string_view> first_header(const Request& request, std::string_view name) {
    for (const auto& [key, value] : request.headers) {
        if (key == name) return value;
    }
    return std::nullopt;
}

constexpr std::string_view kSendToken =
    "send \"Authorization: Bearer gv_...\"; the daemon wrote its first token to the token file in "
    "its state folder. Libraries and commands read one from GRAPEVINE_TOKEN";
constexpr std::string_view kReplaceToken =
    "it was revoked or replaced, or is for another daemon: get a new one from 'grapevine token "
    "create' on this daemon's host. Libraries and commands read it from GRAPEVINE_TOKEN";

Problem unauthenticated(std::string detail, std::string_view error) {
    // RFC 6750, section 3: an error is named only when a token was given.
    std::string challenge = "Bearer realm=\"grapevine\"";
    if (!error.empty()) challenge += fmt::format(", error=\"{}\"", error);
    return {.kind = ProblemKind::unauthenticated,
            .detail = std::move(detail),
            .cure = std::string(error.empty() ? kSendToken : kReplaceToken),
            .field = "authorization",
            .headers = {{"www-authenticate", std::move(challenge)}}};
}

/// Callers over the Unix socket have no token, and an entry without a hash.
bool is_socket_user(const Caller& caller) {
    return caller.token && caller.token->hash.empty();
}

Problem forbidden(const Caller& caller, Scope scope, std::string_view where) {
    const std::string_view name = to_string(scope);
    return {.kind = ProblemKind::forbidden,
            .detail = fmt::format("{} does not have the scope {} on {}",
                                  is_socket_user(caller) ? caller.token->name : "this token", name,
                                  where),
            .cure = fmt::format("use a token with the scope {} on {}", name, where),
            .headers = {{"www-authenticate",
                         fmt::format("Bearer realm=\"grapevine\", error=\"insufficient_scope\", "
                                     "scope=\"{}\"",
                                     name)}}};
}

Problem cross_origin(std::string field, std::string detail, std::string cure) {
    return {.kind = ProblemKind::cross_origin,
            .detail = std::move(detail),
            .cure = std::move(cure),
            .field = std::move(field)};
}

std::string quoted(std::string_view overlay) {
    return fmt::format("the overlay \"{}\"", overlay);
}

/// "[::1]:9470" -> "[::1]"
std::string_view without_port(std::string_view host) {
    if (host.starts_with('[')) return host.substr(0, host.find(']') + 1);
    return host.substr(0, host.find(':'));
}

/// The Host header is a name that this host has over loopback. A page in a browser on this host can
/// come over loopback too, but only under a name of its own (DNS rebinding).
bool names_this_host(const Request& request, const std::vector<std::string>& names) {
    const auto host = single_header(request, "host");
    if (!host || !*host) return false;
    const std::string name = to_lower(without_port(**host));
    if (name == "localhost" || name == "[::1]") return true;
    const bool has_digits_only = std::ranges::all_of(
        name, [](char letter) { return (letter >= '0' && letter <= '9') || letter == '.'; });
    return (name.starts_with("127.") && has_digits_only) ||
           std::ranges::find(names, name) != names.end();
}

/// As above, or the configuration allows it.
bool names_allowed_host(const Request& request, const Options& options) {
    return names_this_host(request, options.allowed_hosts);
}

/// "https://ops.example" is the origin of the hosts "ops.example" and "ops.example:443". Either
/// scheme counts, because a proxy in front may end TLS.
bool is_origin_of(std::string_view origin, std::string_view host) {
    const std::string from = to_lower(origin);
    const std::string here = to_lower(host);
    return !here.empty() && (from == "http://" + here || from + ":80" == "http://" + here ||
                             from == "https://" + here || from + ":443" == "https://" + here);
}

/// A program of this host sent the request for itself.
bool is_local(const Request& request) {
    return (request.peer_is_loopback || request.local_peer) && !is_forwarded(request);
}

/// The rights of a program of this host that sent no token; nothing if it has none.
std::optional<Caller> local_caller(const Request& request, const Options& options) {
    if (!is_local(request)) return std::nullopt;
    if (options.anonymous == Options::Anonymous::loopback) return Caller{std::nullopt, true};
    if (!request.local_peer) return std::nullopt;
    const std::uint32_t user = request.local_peer->uid;
    const bool is_outside =
        options.socket_admins == Options::SocketAdmins::container && request.local_peer->pid == 0;
    if (!is_outside && (user == 0 || user == options.daemon_user))
        return Caller{std::nullopt, true};
    if (options.socket_scopes.empty()) return std::nullopt;
    TokenEntry entry;
    entry.id = fmt::format("user-{}", user);
    entry.name = fmt::format("user {} of the socket{}", user,
                             is_outside ? ", outside the daemon's container," : "");
    entry.scopes = options.socket_scopes;
    entry.overlays = {"*"};
    return Caller{std::move(entry), false};
}

Checked<Caller> scraper_for(const Route& route) {
    if (!route.is_for_scrapers) {
        return std::unexpected(
            Problem{.kind = ProblemKind::forbidden,
                    .detail = "the metrics token opens only the metrics and the scrape targets",
                    .cure = "use a token from 'grapevine token create'"});
    }
    TokenEntry entry;
    entry.id = entry.name = "metrics";
    entry.scopes = {Scope::read};
    entry.overlays = {"*"};
    return Caller{std::move(entry), false};
}

/// The token that the request carries, wherever it is allowed to.
Checked<std::optional<std::string_view>> find_token(const Request& request) {
    const auto authorization = GV_TRY(single_header(request, "authorization"));
    if (authorization) {
        const std::size_t blank = std::min(authorization->find(' '), authorization->size());
        if (to_lower(authorization->substr(0, blank)) != "bearer") {
            return std::unexpected(
                unauthenticated("the Authorization header has another scheme than Bearer", ""));
        }
        std::string_view token = authorization->substr(std::min(authorization->size(), blank + 1));
        while (token.starts_with(' ')) token.remove_prefix(1);
        return token;
    }
    if (!is_websocket_request(request)) return std::nullopt;
    for (const std::string_view protocol : list_header(request, "sec-websocket-protocol")) {
        if (protocol.starts_with(kTokenProtocol)) return protocol.substr(kTokenProtocol.size());
    }
    return std::nullopt;
}

/// Browsers drop a connection whose offer was ignored, so an offer without ours is a problem.
Checked<std::string_view> select_subprotocol(const Request& request) {
    const auto offered = list_header(request, "sec-websocket-protocol");
    if (offered.empty()) return std::string_view();
    for (const std::string_view protocol : offered) {
        if (protocol == kProtocol) return kProtocol;
    }
    return std::unexpected(
        Problem{.detail = "none of the offered subprotocols is supported",
                .cure = "offer \"grapevine.v1\", beside the token if there is one",
                .field = "sec-websocket-protocol"});
}

}  // namespace

Checked<std::optional<std::string_view>> single_header(const Request& request,
                                                       std::string_view name) {
    std::optional<std::string_view> found;
    for (const auto& [key, value] : request.headers) {
        if (key != name) continue;
        if (found) {
            return std::unexpected(
                Problem{.detail = fmt::format("the header {} is given more than once", name),
                        .cure = "give it once",
                        .field = std::string(name)});
        }
        found = value;
    }
    return found;
}

bool is_forwarded(const Request& request) {
    static constexpr std::array<std::string_view, 6> kOfProxies = {
        "forwarded", "via", "x-real-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip"};
    return std::ranges::any_of(request.headers, [](const auto& entry) {
        return entry.first.starts_with("x-forwarded") ||
               std::ranges::find(kOfProxies, entry.first) != kOfProxies.end();
    });
}

std::string local_rules_of(const Options& options) {
    std::string rules = options.anonymous == Options::Anonymous::loopback ? "loopback" : "socket";
    for (const Scope scope : options.socket_scopes) rules += fmt::format(" {}", to_string(scope));
    if (options.socket_admins == Options::SocketAdmins::container) rules += " container";
    return rules;
}

bool is_from_this_host(const Request& request, const std::vector<std::string>& allowed_hosts) {
    return is_local(request) && names_this_host(request, allowed_hosts);
}

std::string sender_address(const Request& request) {
    return is_forwarded(request) ? std::string() : request.peer_address;
}

bool Caller::may(Scope scope, std::string_view overlay) const {
    return may_everything || (token && token->has_scope(scope) && token->reaches(overlay));
}

bool Caller::may_on_all(Scope scope) const {
    return may_everything || (token && token->has_scope(scope) && token->reaches_all());
}

bool Caller::may_on_any(Scope scope) const {
    return may_everything || (token && token->has_scope(scope));
}

const WriteLimits& Caller::limits() const {
    static const WriteLimits kNone;
    return token ? token->limits : kNone;
}

Checked<Caller> authenticate(const Request& request, const Route& route, const TokenBook& tokens,
                             const Logins& logins, Instant now, const Options& options) {
    if (route.access == Access::open) return Caller{};
    const bool has_open_metrics = route.access == Access::metrics && is_local(request) &&
                                  options.loopback_metrics == Options::LoopbackMetrics::open;
    if (has_open_metrics &&
        (names_this_host(request, options.host_names) || names_allowed_host(request, options))) {
        return Caller{};
    }
    const auto token = GV_TRY(find_token(request));
    if (token) {
        const TokenEntry* entry = tokens.recognise(*token);
        if (entry == nullptr) entry = logins.recognise(now, *token);
        if (entry != nullptr) return Caller{*entry, false};
        if (options.is_metrics_token(*token)) return scraper_for(route);
        return std::unexpected(unauthenticated("the token is not known here", "invalid_token"));
    }
    auto local = local_caller(request, options);
    if (!local && !has_open_metrics) {
        return std::unexpected(unauthenticated("this route needs a token", ""));
    }
    // Not `host_names`: a proxy that does not identify itself may pass on the name of this host.
    if (local && names_allowed_host(request, options)) return *std::move(local);
    return std::unexpected(
        cross_origin("host", "without a token, the Host header must name this host's loopback",
                     "use http://localhost or http://127.0.0.1, or send a token; the key "
                     "http.host_names allows more names"));
}

Checked<void> authorize(const Caller& caller, Scope scope, std::string_view overlay) {
    if (caller.may(scope, overlay)) return {};
    return std::unexpected(forbidden(caller, scope, quoted(overlay)));
}

Checked<void> authorize(const Caller& caller, const Route& route, std::string_view overlay) {
    if (route.access == Access::open || route.reach == Reach::body) return {};
    if (route.access == Access::metrics && !caller.token) return {};
    if (route.access == Access::any) {
        if (caller.may(Scope::publish, overlay)) return {};
        return authorize(caller, Scope::read, overlay);
    }
    const Scope scope = route.access == Access::publish ? Scope::publish
                        : route.access == Access::admin ? Scope::admin
                                                        : Scope::read;
    switch (route.reach) {
        case Reach::overlay:
            return authorize(caller, scope, overlay);
        case Reach::any_overlay:
            if (caller.may_on_any(scope)) return {};
            return std::unexpected(forbidden(caller, scope, "any overlay"));
        case Reach::all_overlays:
            if (caller.may_on_all(scope)) return {};
            return std::unexpected(forbidden(caller, scope, "all overlays"));
        case Reach::none:
        case Reach::body:
            break;
    }
    return {};
}

Checked<void> check_site(const Request& request, Access access) {
    constexpr std::string_view kCure =
        "send the request from a page of this host, or from a program other than a browser; "
        "the key http.origins allows other sites";
    const auto site = GV_TRY(single_header(request, "sec-fetch-site"));
    const bool is_foreign = site && *site != "same-origin" && *site != "none";
    const bool is_link = first_header(request, "sec-fetch-mode") == "navigate";
    const bool is_public = access == Access::open || access == Access::metrics;
    if (is_foreign && !(is_link && is_public)) {
        return std::unexpected(
            cross_origin("sec-fetch-site", "the browser says that a page of another site sent this",
                         std::string(kCure)));
    }
    const auto origin = GV_TRY(single_header(request, "origin"));
    if (!origin) return {};
    const auto host = GV_TRY(single_header(request, "host"));
    if (is_origin_of(*origin, host.value_or(""))) return {};
    // A page of another site cannot send this header: the browser would ask us first. Whoever sends
    // it counts as a proxy, and has no rights without a token. Further proxies append their hosts.
    const auto forwarded = list_header(request, "x-forwarded-host");
    if (!forwarded.empty() && is_origin_of(*origin, forwarded.front())) return {};
    return std::unexpected(cross_origin(
        "origin", "the Origin header names another host or port than Host and X-Forwarded-Host",
        fmt::format("{}; a proxy must send the browser's Host, with its port, in one of the two "
                    "(nginx: $http_host)",
                    kCure)));
}

bool is_websocket_request(const Request& request) {
    const auto upgrade = first_header(request, "upgrade");
    if (!upgrade) return false;
    return std::ranges::any_of(split_list(*upgrade), [](std::string_view protocol) {
        return to_lower(protocol) == "websocket";
    });
}

Checked<std::string_view> check_websocket(const Request& request, std::string_view otherwise) {
    if (is_websocket_request(request)) return select_subprotocol(request);
    return std::unexpected(
        Problem{.kind = ProblemKind::upgrade_required,
                .detail = "this route is a WebSocket, and the request does not ask for one",
                .cure = fmt::format("connect with a WebSocket client, or {}; a proxy must pass on "
                                    "the headers Upgrade and Connection",
                                    otherwise),
                .field = "upgrade",
                .headers = {{"upgrade", "websocket"}}});
}

}  // namespace grapevine::api
