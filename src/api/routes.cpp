#include "api/routes.hpp"

#include <cassert>

namespace grapevine::api {
namespace {

using Type = QueryParameter::Type;
using Times = QueryParameter::Times;

}  // namespace

Route::Route(std::string_view route, std::string_view name, Access who, Handler what)
    : method(route.substr(0, route.find(' '))),
      pattern(route.substr(method.size() + 1)),
      operation(name),
      access(who),
      handler(what) {
    if (pattern.find("{overlay}") == pattern.npos) return;
    reach = Reach::overlay;
    problems = {ProblemKind::not_found, ProblemKind::unavailable, ProblemKind::conflict};
}

Route::Route(std::string_view route, std::string_view name, Handler what)
    : Route(route, name, Access::read, what) {
    assert(method == "GET" && "a change names its scope");
}

Route& Route::about(std::string_view title, std::string_view text) {
    summary = title;
    description = text;
    return *this;
}

Route& Route::on(Reach where) {
    reach = where;
    return *this;
}

Route& Route::on_both_protocols() {
    std::erase(problems, ProblemKind::conflict);
    return *this;
}

Route& Route::never_ends() {
    is_endless = true;
    return *this;
}

Route& Route::for_scrapers() {
    is_for_scrapers = true;
    return *this;
}

Route& Route::compares_tags() {
    has_tags = true;
    return *this;
}

Route& Route::key(std::string_view name, std::string_view text) {
    query.push_back({name, text});
    return *this;
}

Route& Route::keys(std::string_view name, std::string_view text) {
    query.push_back({name, text, Type::text, Times::repeated});
    return *this;
}

Route& Route::number(std::string_view name, std::uint64_t min, std::uint64_t max,
                     std::string_view text) {
    query.push_back({name, text, Type::whole, Times::once, min, max});
    return *this;
}

Route& Route::flag(std::string_view name, std::string_view text) {
    query.push_back({name, text, Type::truth});
    return *this;
}

Route& Route::answers_as(std::string_view media_type, SchemaSource schema, int success) {
    content.push_back({media_type, schema});
    status = success;
    return *this;
}

Route& Route::exchanges(std::initializer_list<SchemaSource> schemas) {
    messages = schemas;
    status = 101;
    return fails_with({ProblemKind::upgrade_required, ProblemKind::unavailable});
}

Route& Route::fails_with(std::initializer_list<ProblemKind> kinds) {
    problems.insert(problems.end(), kinds);
    return *this;
}

std::span<const Route> routes() {
    static const Routes all = [] {
        Routes table;
        const auto add = [&table](std::string_view tag, Routes section) {
            for (Route& route : section) {
                route.tag = tag;
                if (route.method != "GET" || route.has_tags)
                    route.fails_with({ProblemKind::precondition_failed});
                if (route.body != Body::none)
                    route.fails_with({ProblemKind::unsupported_media_type});
                table.push_back(std::move(route));
            }
        };
        add("daemon", daemon_routes());
        add("overlays", overlay_routes());
        add("members", member_routes());
        add("records", record_routes());
        add("events", event_routes());
        add("events", client_routes());
        add("state", state_routes());
        add("services", service_routes());
        add("services", local_service_routes());
        add("services", reader_routes());
        add("status", status_routes());
        add("sessions", session_routes());
        add("groups", group_routes());
        add("groups", job_routes());
        add("answers", answer_routes());
        add("queries", query_routes());
        add("keys", keys_routes());
        add("admission", admission_routes());
        add("config", rollout_routes());
        add("summary", summary_routes());
        add("logins", login_routes());
        add("tokens", token_routes());
        add("lab", lab_routes());
        return table;
    }();
    return all;
}

}  // namespace grapevine::api
