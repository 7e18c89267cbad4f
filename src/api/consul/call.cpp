#include "api/consul/call.hpp"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>

#include "api/consul/limits.hpp"
#include "api/problem.hpp"
#include "api/text.hpp"
#include "base/text.hpp"
#include "control/go_duration.hpp"

namespace grapevine::api::consul {
namespace {

// Both as in Consul.
constexpr std::uint64_t kWaitDefaultMs = 300'000;
constexpr std::uint64_t kWaitLongestMs = 600'000;

struct Missing {
    std::string_view name;
    std::string_view what;
    std::string_view why;
};

constexpr std::string_view kOwnHostOnly =
    "only its own host changes a service; use /v1/agent/service/register and deregister there";
constexpr std::string_view kOwnOverlayOnly = "this address serves one overlay; leave it out";

/// By the beginning of the path.
constexpr Missing kMissingRoutes[] = {
    {"session", "sessions and locks", kNoConsensus},
    {"txn", "transactions", kNoConsensus},
    {"query", "prepared queries", "it stores no queries; use /v1/health/service/NAME?near=_agent"},
    {"catalog/register", "writes to the catalog", kOwnHostOnly},
    {"catalog/deregister", "writes to the catalog", kOwnHostOnly},
    {"connect", "Connect", kNoMesh},
    {"agent/connect", "Connect", kNoMesh},
    {"catalog/connect", "Connect", kNoMesh},
    {"health/connect", "Connect", kNoMesh},
    {"config", "configuration entries", kNoMesh},
    {"acl", "Consul's ACLs",
     "it has its own tokens; create them with POST /v1/tokens of its own API"},
    {"snapshot", "snapshots", "it has no servers; use 'grapevine state dump'"},
    {"operator", "the operator routes", "it has no servers and no Raft; use 'grapevine info'"},
};

/// Query keys, with any value.
constexpr Missing kMissingKeys[] = {
    {"cas", "check-and-set (cas)", kNoConsensus},
    {"acquire", "locks (acquire)", kNoConsensus},
    {"release", "locks (release)", kNoConsensus},
};

/// Query keys that are harmless while they are empty.
constexpr Missing kMissingValues[] = {
    {"peer", "cluster peering (peer)", kOwnOverlayOnly},
    {"sameness-group", "sameness groups", kOwnOverlayOnly},
};

/// The path below /v1/.
Attempt<std::string> route_path(const Target& target) {
    constexpr std::string_view kRoot = "/v1/";
    std::string path;
    for (const std::string& segment : target.segments) path.append(1, '/').append(segment);
    if (!path.starts_with(kRoot)) {
        return fail(404,
                    "this is Grapevine's API for clients of Consul; its paths begin with /v1/");
    }
    path.erase(0, kRoot.size());
    if (path == "kv") path += '/';
    return path;
}

/// One for each method; at least one.
Attempt<std::vector<const Route*>> routes_at(std::string_view path) {
    std::vector<const Route*> found;
    for (const auto table :
         {agent_routes(), catalog_routes(), kv_routes(), event_routes(), coordinate_routes()}) {
        for (const Route& route : table) {
            if (route.path.ends_with('/') ? !path.starts_with(route.path) : path != route.path)
                continue;
            // The first path that fits decides: "agent/service/register" names no service.
            if (found.empty() || route.path == found.front()->path) found.push_back(&route);
        }
    }
    if (!found.empty()) return found;
    for (const Missing& missing : kMissingRoutes) {
        if (path.starts_with(missing.name)) return unsupported(missing.what, missing.why);
    }
    // Not 404, which clients take for an empty result.
    return unsupported(fmt::format("/v1/{}", path),
                       "it has Consul's routes for services, keys and events only; "
                       "docs/guide/consul.md lists them");
}

Attempt<const Route*> find_route(std::string_view method, std::string_view path) {
    const std::vector<const Route*> found = GV_TRY(routes_at(path));
    std::string allowed;
    for (const Route* const route : found) {
        if (route->method == method) return route;
        allowed += fmt::format(" {}", route->method);
    }
    return fail(405, fmt::format("/v1/{} does not take {}; use{}", path, method, allowed));
}

Attempt<void> check_supported(const Query& query) {
    for (const Missing& missing : kMissingKeys) {
        if (query.has(missing.name)) return unsupported(missing.what, missing.why);
    }
    for (const Missing& missing : kMissingValues) {
        if (!query.value(missing.name).empty()) return unsupported(missing.what, missing.why);
    }
    if (query.has("consistent") && (query.has("stale") || query.has("cached"))) {
        return refuse(Refusal::Code::invalid, "cannot be combined with stale or cached",
                      "give one of them", "consistent");
    }
    for (const std::string_view key : {"ns", "partition"}) {
        const std::string value = query.value(key);
        if (value.empty() || value == "default") continue;
        return refuse(Refusal::Code::invalid, "there are no namespaces and partitions",
                      "leave it out, or use \"default\"", key);
    }
    return {};
}

Attempt<void> read_blocking(Query& query) {
    // Spring sends -1 while it knows no index.
    if (const std::string text = query.value("index"); !text.empty() && text != "-1") {
        const auto index = parse_whole(text);
        if (!index)
            return refuse(Refusal::Code::invalid, "is not a whole number",
                          "send the X-Consul-Index of the last answer", "index");
        query.index = *index;
    }
    const std::string text = query.value("wait");
    const auto wait_ms = control::parse_go_duration_ms(text.empty() ? "0" : text);
    if (!wait_ms)
        return refuse(Refusal::Code::invalid, "is not a duration", "write it like 30s or 5m",
                      "wait");
    query.wait = std::chrono::milliseconds(*wait_ms == 0 ? kWaitDefaultMs
                                                         : std::min(*wait_ms, kWaitLongestMs));
    return {};
}

}  // namespace

// -- Failures --

Failure::Failure(const Refusal& refusal) : status(400), text(describe(refusal)) {
    // Consul's clients do not know 422.
    const ProblemKind kind = to_problem(refusal).kind;
    if (kind != ProblemKind::over_limit) status = info(kind).status;
}

std::unexpected<Failure> fail(int status, std::string text) {
    return std::unexpected(Failure(status, std::move(text)));
}

std::unexpected<Failure> unsupported(std::string_view what, std::string_view why) {
    return fail(Failure::kUnsupported, fmt::format("Grapevine does not support {}: {}", what, why));
}

// -- Requests --

Attempt<std::string> methods_of(const Request& request) {
    const Target target = GV_TRY(parse_target(request.target, Letters::any, kConsulTargetBytesMax));
    const std::string path = GV_TRY(route_path(target));
    const std::vector<const Route*> found = GV_TRY(routes_at(path));
    std::string methods;
    for (const Route* const route : found)
        methods.append(methods.empty() ? "" : ", ").append(route->method);
    return methods;
}

Attempt<Query> Query::read(const Request& request) {
    Target target = GV_TRY(parse_target(request.target, Letters::any, kConsulTargetBytesMax));
    const std::string path = GV_TRY(route_path(target));
    Query query;
    query.route = GV_TRY(find_route(request.method == "HEAD" ? "GET" : request.method, path));
    query.argument = path.substr(query.route->path.size());
    query.parameters = std::move(target.query);
    const bool is_all_keys = query.route->follows == Follows::keys && query.is_prefix();
    if (query.route->path.ends_with('/') && query.argument.empty() && !is_all_keys) {
        return refuse(Refusal::Code::invalid, "ends too early",
                      fmt::format("put a name behind /v1/{}", path), "path");
    }
    GV_TRY_VOID(check_supported(query));
    GV_TRY_VOID(read_blocking(query));
    if (const std::string text = query.value("filter"); !text.empty()) {
        if (query.route->sample == nullptr)
            return refuse(Refusal::Code::invalid, "this route takes none", "leave it out",
                          "filter");
        query.filter = GV_TRY(Filter::parse(text, query.route->sample()));
    }
    return query;
}

bool Query::has(std::string_view key) const {
    return std::ranges::count(parameters, key, &Headers::value_type::first) > 0;
}

std::string Query::value(std::string_view key) const {
    const std::vector<std::string> all = values(key);
    return all.empty() ? std::string() : all.front();
}

std::vector<std::string> Query::values(std::string_view key) const {
    std::vector<std::string> all;
    for (const auto& [name, text] : parameters) {
        if (name == key && !text.empty()) all.push_back(text);
    }
    return all;
}

Attempt<bool> Query::truth(std::string_view key) const {
    const std::string text = to_lower(value(key));
    if (text.empty() || text == "1" || text == "t" || text == "true") return has(key);
    if (text == "0" || text == "f" || text == "false") return false;
    return refuse(Refusal::Code::invalid, fmt::format("\"{}\" is not a boolean", text),
                  "write true or false", key);
}

std::vector<std::string> spellings_of(const control::ServiceLookup& lookup,
                                      const std::string& name) {
    std::vector<std::string> names = lookup.names_like(control::dns_label(name));
    std::erase_if(names, [&](const std::string& each) { return to_lower(each) != to_lower(name); });
    if (names.empty()) names.push_back(name);
    return names;
}

Attempt<control::ServiceHost> Call::own_host() const {
    if (auto host = lookup().own_host()) return *std::move(host);
    return fail(503, "this daemon is not a member of the overlay now; ask again in a moment");
}

std::shared_ptr<const Call> Call::kept() const {
    struct Kept {
        explicit Kept(const Call& from)
            : query(from.query),
              overlay(from.overlay),
              by(from.by),
              call{query,       body, from.control, overlay,    from.services, from.keys,
                   from.events, by,   limits,       from.index, from.reply,    from.datacenters,
                   from.tasks} {}
        Query query;
        std::string body;
        std::string overlay;
        control::Registrar by;
        WriteLimits limits;
        Call call;
    };
    const auto copy = std::make_shared<const Kept>(*this);
    return {copy, &copy->call};
}

// -- Answers --

// No part of a target can have a line feed.
std::string Query::subject() const {
    std::string subject = fmt::format("{}\n{}", route->path, argument);
    for (const auto& [key, value] : parameters) {
        if (key != "index" && key != "wait" && key != "token")
            subject += fmt::format("\n{}\n{}", key, value);
    }
    return subject;
}

std::string text_of(const json::value& value) {
    std::string text = json::serialize(value);
    if (!is_utf8(text)) text = to_utf8(text);
    return text;
}

void Reply::send(Response response) const {
    if (index != 0) {
        response.headers.emplace_back("x-consul-index", std::to_string(index));
        // With other values clients ask twice, or drop the answer.
        response.headers.emplace_back("x-consul-knownleader", "true");
        response.headers.emplace_back("x-consul-lastcontact", "0");
    }
    response.headers.insert(response.headers.end(), headers.begin(), headers.end());
    deliver(std::move(response));
}

void Reply::document(const json::value& value, int status) const {
    send({status, {{"content-type", "application/json"}}, text_of(value)});
}

void Reply::shared(std::shared_ptr<const std::string> json) const {
    send({200, {{"content-type", "application/json"}}, {}, std::move(json)});
}

void Reply::list(control::LongTasks& tasks, LongList::Fill fill) const {
    LongList::make(tasks, "[", "]", std::move(fill), [reply = *this](Outcome<LongList::Text> made) {
        made ? reply.shared(*std::move(made)) : reply.refuse(made.error());
    });
}

void Reply::text(std::string body, int status) const {
    // A browser must not take a value of the shared map for a page.
    send({status,
          {{"content-type", "text/plain; charset=utf-8"}, {"x-content-type-options", "nosniff"}},
          std::move(body)});
}

void Reply::refuse(const Failure& failure) const {
    count(failure);
    text(to_utf8(failure.text), failure.status);
}

void Reply::operator()(const Outcome<void>& done) const {
    if (!done) return refuse(done.error());
    text({});
}

}  // namespace grapevine::api::consul
