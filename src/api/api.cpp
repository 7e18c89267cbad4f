#include "api/api.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <optional>

#include "api/asking.hpp"
#include "api/audit/audited_calls.hpp"
#include "api/auth/access.hpp"
#include "api/auth/origins.hpp"
#include "api/auth/removals.hpp"
#include "api/headers.hpp"
#include "api/limits.hpp"
#include "api/problem.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/settled_view.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"

namespace grapevine::api {
namespace {

using PathValues = std::vector<std::pair<std::string_view, std::string>>;

bool is_placeholder(std::string_view part) {
    return part.starts_with('{');
}

std::vector<std::string_view> split_pattern(std::string_view pattern) {
    std::vector<std::string_view> parts;
    pattern.remove_prefix(1);
    for (;;) {
        const std::string_view part = pattern.substr(0, pattern.find('/'));
        parts.push_back(part);
        if (part.size() == pattern.size()) return parts;
        pattern.remove_prefix(part.size() + 1);
    }
}

/// The values of the placeholders if the path fits the pattern. A placeholder takes any segment
/// but an empty one.
std::optional<PathValues> match(std::string_view pattern,
                                const std::vector<std::string>& segments) {
    const auto parts = split_pattern(pattern);
    if (parts.size() != segments.size()) return std::nullopt;
    PathValues values;
    for (std::size_t index = 0; index < parts.size(); ++index) {
        if (is_placeholder(parts[index])) {
            if (segments[index].empty()) return std::nullopt;
            values.emplace_back(parts[index].substr(1, parts[index].size() - 2), segments[index]);
        } else if (parts[index] != segments[index]) {
            return std::nullopt;
        }
    }
    return values;
}

std::string join(const std::vector<std::string>& segments) {
    std::string path;
    for (const std::string& segment : segments) path += "/" + segment;
    return path;
}

/// The pattern with its placeholders filled from the path, so that only the fixed words count when
/// both are compared.
std::string fill(std::string_view pattern, const std::vector<std::string>& segments) {
    std::string filled;
    const auto parts = split_pattern(pattern);
    for (std::size_t index = 0; index < parts.size(); ++index) {
        const bool has_segment = index < segments.size() && !segments[index].empty();
        filled += '/';
        filled += is_placeholder(parts[index]) && has_segment ? segments[index]
                                                              : std::string(parts[index]);
    }
    return filled;
}

Problem no_such_route(const std::vector<std::string>& segments) {
    std::vector<std::string> filled;
    for (const Route& route : routes()) filled.push_back(fill(route.pattern, segments));
    const std::vector<std::string_view> known(filled.begin(), filled.end());
    const std::string path = join(segments);
    Problem problem{
        .kind = ProblemKind::no_such_route,
        .detail = fmt::format("there is no route {}", path.substr(0, kNearestNameBytesMax)),
        .cure = "GET /v1/openapi.json lists all routes",
        .field = "path"};
    if (const auto nearest = nearest_name(path, known)) {
        const auto index = std::ranges::find(known, *nearest) - known.begin();
        problem.cure = fmt::format("did you mean {}? {}",
                                   routes()[static_cast<std::size_t>(index)].pattern, problem.cure);
    }
    return problem;
}

struct Found {
    const Route* route;
    PathValues path;
};

/// An endless stream has no length that HEAD could report.
bool takes_head(const Route& route) {
    return route.method == "GET" && !route.is_endless;
}

/// "GET, HEAD, PUT"; empty if no route has this path.
std::string methods_of(const std::vector<std::string>& segments) {
    std::string allowed;
    for (const Route& route : routes()) {
        if (!match(route.pattern, segments)) continue;
        if (!allowed.empty()) allowed += ", ";
        allowed += route.method;
        if (takes_head(route)) allowed += ", HEAD";
    }
    return allowed;
}

/// Needs no token: the OpenAPI document, which is open, says the same.
Checked<Response> answer_options(const Request& request) {
    const auto target = parse_target(request.target);
    if (!target) return std::unexpected(to_problem(target.error()));
    const std::string allowed = methods_of(target->segments);
    if (allowed.empty()) return std::unexpected(no_such_route(target->segments));
    GV_TRY_VOID(check_site(request, Access::read));
    return options_response(allowed);
}

Checked<Found> find_route(const std::string& method, const std::vector<std::string>& segments) {
    for (const Route& route : routes()) {
        if (route.method != method && !(method == "HEAD" && takes_head(route))) continue;
        if (auto values = match(route.pattern, segments)) return Found{&route, *std::move(values)};
    }
    const std::string allowed = methods_of(segments);
    if (allowed.empty()) return std::unexpected(no_such_route(segments));
    return std::unexpected(
        Problem{.kind = ProblemKind::wrong_method,
                .detail = fmt::format("{} does not support {}", join(segments),
                                      to_utf8(method.substr(0, kNearestNameBytesMax))),
                .cure = "use " + allowed,
                .field = "method",
                .headers = {{"allow", allowed}}});
}

Checked<void> check_query(const Route& route,
                          const std::vector<std::pair<std::string, std::string>>& query) {
    std::vector<std::string_view> known;
    for (const QueryParameter& parameter : route.query) known.push_back(parameter.name);
    for (const auto& [key, value] : query) {
        const auto parameter = std::ranges::find(route.query, key, &QueryParameter::name);
        if (key == "access_token" || key == "token") {
            return std::unexpected(
                Problem{.detail = "a token cannot be in the target, which is written into logs",
                        .cure = "send \"Authorization: Bearer TOKEN\"",
                        .field = key});
        }
        if (parameter == route.query.end()) {
            return std::unexpected(Problem{.detail = key + ": unknown query key",
                                           .cure = nearest_cure(key, known),
                                           .field = key});
        }
        const auto times = std::ranges::count(query, key, [](const auto& p) { return p.first; });
        if (times > 1 && parameter->times == QueryParameter::Times::once) {
            return std::unexpected(Problem{
                .detail = key + ": given more than once", .cure = "give it once", .field = key});
        }
    }
    return {};
}

Checked<void> check_body(const Call& call) {
    const Body body = call.route->body;
    const std::size_t bytes = call.request.body.size();
    if (bytes > kRequestBodyBytesMax) {
        return std::unexpected(Problem{.kind = ProblemKind::too_large,
                                       .detail = fmt::format("the body has {} bytes", bytes),
                                       .cure = fmt::format("send at most {}", kRequestBodyBytesMax),
                                       .field = "body"});
    }
    if (body == Body::none) {
        if (bytes == 0) return {};
        return std::unexpected(Problem{.detail = "this route takes no body",
                                       .cure = "send the request without a body",
                                       .field = "body"});
    }
    GV_TRY_VOID(check_not_compressed(call.request));
    GV_TRY_VOID(single_header(call.request, "content-type"));
    const std::string type = call.body_type();
    const bool is_taken = body == Body::event || body == Body::value || body == Body::bytes ||
                          type == "application/json" ||
                          (body == Body::record && type == "text/plain") ||
                          (body == Body::optional_json && bytes == 0);
    if (is_taken) return {};
    return std::unexpected(
        Problem{.kind = ProblemKind::unsupported_media_type,
                .detail = type.empty() ? "the body has no content type"
                                       : fmt::format("this route takes no body of type {}", type),
                .cure = body == Body::record
                            ? "send \"Content-Type: text/plain\" with the value itself, or "
                              "application/json with {\"value\": ...}"
                            : "send JSON with \"Content-Type: application/json\"",
                .field = "content-type"});
}

Checked<std::shared_ptr<Call>> prepare(Service& service, Instant now, Request request) {
    auto target = parse_target(request.target);
    if (!target) return std::unexpected(to_problem(target.error()));
    auto call = std::make_shared<Call>();
    Found found = GV_TRY(find_route(request.method, target->segments));
    call->route = found.route;
    call->path = std::move(found.path);
    call->query = std::move(target->query);
    call->request = std::move(request);
    call->now = now;
    if (allowed_origin(call->request, service.options().origins)) {
        // The browser may run on this host, but the page has none of the rights of its programs.
        call->request.peer_is_loopback = false;
        call->request.local_peer.reset();
    } else {
        GV_TRY_VOID(check_site(call->request, call->route->access));
    }
    // Before the search for the token: the error must explain a token in the target.
    GV_TRY_VOID(check_query(*call->route, call->query));
    call->caller = GV_TRY(authenticate(call->request, *call->route, service.tokens(),
                                       service.logins(), now, service.options()));
    const bool has_overlay = call->route->reach == Reach::overlay;
    GV_TRY_VOID(authorize(call->caller, *call->route,
                          has_overlay ? call->path_value("overlay") : std::string()));
    if (call->route->method != "GET" && removal_of(call->route->operation).what == Removes::group) {
        if (const auto permitted = remit_of(service, *call).permit_group(); !permitted)
            return std::unexpected(to_problem(permitted.error()));
    }
    GV_TRY_VOID(check_body(*call));
    if (!call->route->has_tags) GV_TRY_VOID(check_unconditional(call->request));
    return call;
}

}  // namespace

Api::Api(control::Control& control, TokenBook& tokens, Options options)
    : service_(std::make_shared<Service>(control, tokens, options)) {}

Api::~Api() = default;

void Api::handle(Instant now, Request request, std::shared_ptr<Exchange> exchange) {
    service_->reap_streams(now);
    if (auto origin = allowed_origin(request, service_->options().origins)) {
        exchange = readable_by(*std::move(origin), std::move(exchange));
        if (request.method == "OPTIONS") return exchange->reply(preflight_response());
    }
    if (request.method == "OPTIONS") {
        auto answer = answer_options(request);
        return exchange->reply(answer ? *std::move(answer) : to_response(answer.error()));
    }
    auto call = prepare(*service_, now, std::move(request));
    if (!call) {
        exchange->reply(to_response(call.error()));
        return;
    }
    (*call)->exchange = std::move(exchange);
    audit_by_route(*service_, **call);
    handle_when_settled(*service_, *call);
}

void Api::advance(Instant now) {
    service_->advance(now);
}

Instant Api::deadline() const {
    return service_->deadline();
}

std::size_t Api::stream_count() const {
    return service_->stream_count();
}

void Api::end_orphaned_streams() {
    service_->end_orphaned_streams();
}

void Api::end_uses_of_token(std::string_view token_id) {
    service_->end_uses_of_token(token_id);
}

void Api::close_streams() {
    service_->close_streams();
}

}  // namespace grapevine::api
