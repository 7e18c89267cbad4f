#include "api/json/openapi.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <cassert>
#include <fmt/core.h>
#include <map>
#include <set>

#include "api/problem.hpp"
#include "api/routes.hpp"
#include "api/text.hpp"
#include "base/text.hpp"

namespace grapevine::api {
namespace {

namespace json = boost::json;

json::object schema_of(const QueryParameter& parameter) {
    switch (parameter.type) {
        case QueryParameter::Type::text:
            return simple_schema<std::string>();
        case QueryParameter::Type::whole:
            return {{"type", "integer"}, {"minimum", parameter.min}, {"maximum", parameter.max}};
        case QueryParameter::Type::truth:
            return {{"type", "string"}, {"enum", json::array{"0", "1", "false", "true"}}};
    }
    return {};
}

std::string_view describe_placeholder(std::string_view name) {
    if (name == "overlay") return "The name of the overlay.";
    if (name == "member") return "The id of the member, or its name if no other member has it.";
    if (name == "key") return "The key of the record, store or zone.";
    if (name == "publisher") return "The id of the member that published the event.";
    if (name == "epoch") return "The second part of the event's id.";
    if (name == "sequence") return "The third part of the event's id.";
    if (name == "name") return "The name of the aggregate or statement.";
    if (name == "query") return "The id of the query, from serveQueries.";
    if (name == "service") return "The name of a service, or the id of an instance on this host.";
    if (name == "group") return "The name of a group of workers.";
    if (name == "session") return "The id of the session, from its first item.";
    if (name == "part") return "A name that the client chooses, unique in the session.";
    if (name == "job") return "The id of a job, as its list has it.";
    assert(name == "id" && "every placeholder of the table is described here");
    return "The id of the token.";
}

json::object parameter(std::string_view in, std::string_view name, std::string_view description,
                       json::object schema) {
    return {{"name", name},
            {"in", in},
            {"required", in == "path"},
            {"description", description},
            {"schema", std::move(schema)}};
}

json::array parameters_of(const Route& route) {
    json::array parameters;
    const std::string_view pattern = route.pattern;
    for (std::size_t open = pattern.find('{'); open != pattern.npos;
         open = pattern.find('{', open + 1)) {
        const std::string_view name = pattern.substr(open + 1, pattern.find('}', open) - open - 1);
        parameters.push_back(
            parameter("path", name, describe_placeholder(name), simple_schema<std::string>()));
    }
    for (const QueryParameter& key : route.query) {
        json::object schema = schema_of(key);
        if (key.times == QueryParameter::Times::repeated) schema = list_schema(std::move(schema));
        parameters.push_back(parameter("query", key.name, key.description, std::move(schema)));
    }
    if (route.operation == "followEvents") {
        parameters.push_back(
            parameter("header", "Last-Event-ID",
                      "The cursor of the last received item. EventSource sends it.",
                      simple_schema<std::string>()));
    }
    return parameters;
}

json::object request_body(const Route& route, Schemas& schemas) {
    json::object content;
    if (route.body != Body::bytes)
        content["application/json"] = json::object{{"schema", route.body_schema(schemas)}};
    const json::object raw{{"schema", simple_schema<std::string>()}};
    if (route.body == Body::event || route.body == Body::value || route.body == Body::bytes)
        content["application/octet-stream"] = raw;
    if (route.body == Body::record) content["text/plain"] = raw;
    return {{"required", route.body != Body::optional_json}, {"content", std::move(content)}};
}

/// The problems of the row, and those that follow from its access and body.
std::set<ProblemKind> problems_of(const Route& route) {
    std::set<ProblemKind> kinds(route.problems.begin(), route.problems.end());
    kinds.insert({ProblemKind::invalid, ProblemKind::over_limit, ProblemKind::internal,
                  ProblemKind::too_large, ProblemKind::cross_origin});
    if (route.access != Access::open) {
        kinds.insert({ProblemKind::unauthenticated, ProblemKind::forbidden});
    }
    if (route.body != Body::none && route.body != Body::event) {
        kinds.insert(ProblemKind::unsupported_media_type);
    }
    return kinds;
}

json::object responses_of(const Route& route, Schemas& schemas) {
    json::object success{{"description", route.summary}};
    json::object content;
    for (const Content& entry : route.content) {
        content[entry.media_type] = json::object{{"schema", entry.schema(schemas)}};
    }
    if (!content.empty()) success["content"] = std::move(content);
    json::object responses{{std::to_string(route.status), std::move(success)}};
    if (route.has_tags && route.method == "GET")
        responses["304"] = json::object{{"description", "The value has not changed"}};

    // Several kinds can have the same status: its description lists them.
    std::map<int, std::string> texts;
    for (const ProblemKind kind : problems_of(route)) {
        std::string& text = texts[info(kind).status];
        if (!text.empty()) text += "; ";
        text += fmt::format("{} ({})", info(kind).title, info(kind).code);
    }
    for (const auto& [status, text] : texts) {
        responses[std::to_string(status)] = json::object{
            {"description", text},
            {"content", {{"application/problem+json", {{"schema", reference_to("Problem")}}}}}};
    }
    return responses;
}

std::string_view scope_name(Access access) {
    switch (access) {
        case Access::open:
            return "none";
        case Access::metrics:
        case Access::read:
            return "read";
        case Access::publish:
            return "publish";
        case Access::admin:
            return "admin";
        case Access::any:
            return "read or publish";
    }
    return "none";
}

json::object operation_of(const Route& route, Schemas& schemas) {
    const std::string_view scope = scope_name(route.access);
    const bool is_open = route.access == Access::open;
    json::object operation{
        {"operationId", route.operation},
        {"tags", json::array{route.tag}},
        {"summary", route.summary},
        {"description", is_open ? std::string(route.description)
                                : fmt::format("{} Scope: {}.", route.description, scope)},
        {"x-scope", scope},
    };
    json::array parameters = parameters_of(route);
    if (!parameters.empty()) operation["parameters"] = std::move(parameters);
    if (route.body != Body::none) operation["requestBody"] = request_body(route, schemas);
    operation["responses"] = responses_of(route, schemas);
    // An empty requirement beside another one means "or nothing".
    json::array security;
    if (!is_open) security.emplace_back(json::object{{"token", json::array{}}});
    if (route.access == Access::metrics) security.emplace_back(json::object{});
    operation["security"] = std::move(security);
    for (const SchemaSource add_schema : route.messages) add_schema(schemas);
    return operation;
}

json::object paths_of(std::span<const Route> routes, Schemas& schemas) {
    json::object paths;
    for (const Route& route : routes) {
        json::value& path = paths[route.pattern];
        if (!path.is_object()) path = json::object{};
        path.get_object()[to_lower(route.method)] = operation_of(route, schemas);
    }
    return paths;
}

std::string build_document() {
    Schemas schemas;
    schemas.add("Labels", simple_schema<control::Labels>());
    schemas.add("SqlValue", {{"type", {"string", "number", "null"}}});
    schema_of_answer<Problem>(schemas);
    json::object document;
    document["openapi"] = "3.1.0";
    document["info"] = {
        {"title", "Grapevine HTTP API"},
        {"version", GRAPEVINE_VERSION},
        {"license", {{"name", "Apache-2.0"}, {"identifier", "Apache-2.0"}}},
        {"description",
         "Gossip as a service for this host: the members, failures, records and events of the "
         "overlays that this daemon is in. Every error is a problem document (RFC 9457) with the "
         "cause (detail) and the solution (cure). Unknown query keys and JSON keys are errors. "
         "Items of streams have cursors: a reader that continues from its last cursor "
         "receives or counts every item."}};
    document["servers"] = json::array{
        json::object{{"url", "http://127.0.0.1:9470"}, {"description", "The daemon of this host"}}};
    document["tags"] = json::array{
        json::object{{"name", "daemon"}, {"description", "The daemon itself"}},
        json::object{{"name", "overlays"}, {"description", "Groups that this daemon is in"}},
        json::object{{"name", "members"}, {"description", "The members, and their connections"}},
        json::object{{"name", "records"}, {"description", "Small replicated values per member"}},
        json::object{{"name", "events"}, {"description", "Publishing and following"}},
        json::object{{"name", "answers"}, {"description", "Questions about all members at once"}},
        json::object{{"name", "queries"}, {"description", "Asking all members, and answering"}},
        json::object{{"name", "tokens"}, {"description", "The rights of callers"}}};
    document["paths"] = paths_of(routes(), schemas);
    document["components"] = {
        {"schemas", schemas.all()},
        {"securitySchemes",
         {{"token",
           {{"type", "http"},
            {"scheme", "bearer"},
            {"description",
             "A token with the scopes read, publish or admin (which includes the others), for "
             "some overlays or all. The daemon writes the first one to a file in its state "
             "folder."}}}}}};
    return json::serialize(document);
}

}  // namespace

const std::string& openapi_document() {
    static const std::string document = build_document();
    return document;
}

}  // namespace grapevine::api
