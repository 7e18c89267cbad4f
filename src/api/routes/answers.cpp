#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cmath>
#include <fmt/core.h>

#include "api/asking.hpp"
#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/routes.hpp"
#include "api/service.hpp"
#include "api/streams/aggregate_stream.hpp"
#include "api/text.hpp"
#include "base/limits.hpp"
#include "base/overloaded.hpp"

// Questions about all members at once: SQL and named aggregates.
namespace grapevine::api {

namespace json = boost::json;
using control::AggregateSpec;
using control::AggregateView;
using control::TableView;

namespace {

constexpr Rules kTopRules{.about = "Rows for each group of the function top; 10 when absent.",
                          .min = 1,
                          .max = kSqlTopMax};

/// The fields of a definition but `top`. `Fields` are AnswerFields or BodyFields.
template <typename Fields, typename Spec>
void add_definition(Fields& fields, Spec& spec) {
    fields.name("AggregateDefinition", "Either sql, or function with the other keys.");
    fields.add_optional("sql", spec.sql, {.about = "One SELECT.", .max = kSqlTextBytesMax});
    fields.add_optional("function", spec.function, {.one_of = control::kAggregateFunctions});
    fields.add_optional("key", spec.key,
                        {"A key of the records. Without it, count counts members."});
    fields.add_optional("group_by", spec.group_by, {"A label: one row for each of its values."});
    fields.add_optional("statuses", spec.statuses,
                        {.about = "Only members with one of these; alive and suspect when absent.",
                         .one_of = control::kMemberStatusNames,
                         .max = std::size(control::kMemberStatusNames)});
    fields.add_optional("labels", spec.labels, {.max = kLabelsMax, .schema = "Labels"});
}

std::string text_of(const control::SqlValue& value) {
    return std::visit(
        Overloaded{
            [](std::monostate) { return std::string("null"); },
            [](std::int64_t number) { return fmt::format("{}", number); },
            // JSON has no infinity. And 1.5 is easier to read than the 1.5E0 of the library.
            [](double number) {
                return std::isfinite(number) ? fmt::format("{}", number) : std::string("null");
            },
            [](const std::string& text) { return json::serialize(json::string(to_utf8(text))); },
        },
        value);
}

/// With the rows, which `add_fields` leaves out.
template <typename View>
std::string with_rows(const View& view, const TableView& table) {
    AnswerFields fields;
    add_fields(fields, view);
    std::string text = fields.text();
    text.pop_back();
    text += ",\"rows\":[";
    for (const auto& row : table.rows) {
        text += text.back() == '[' ? "[" : ",[";
        for (const control::SqlValue& cell : row) {
            text += (text.back() == '[' ? "" : ",") + text_of(cell);
        }
        text += "]";
    }
    return text + "]}";
}

}  // namespace

void add_fields(AnswerFields& to, const AggregateSpec& spec) {
    add_definition(to, spec);
    to.add_if(spec.function == "top", "top", spec.top, kTopRules);
}

void add_fields(BodyFields& from, AggregateSpec& spec) {
    add_definition(from, spec);
    from.add_optional("top", spec.top, kTopRules);
}

Outcome<AggregateSpec> decode_aggregate(std::string_view json, std::string name) {
    const JsonReader reader = GV_TRY(JsonReader::parse(json, keys_of<AggregateSpec>()));
    AggregateSpec spec = GV_TRY(decode<AggregateSpec>(reader));
    spec.name = std::move(name);
    if (spec.sql.empty() && spec.function.empty()) {
        return missing("function", R"("mean")");
    }
    for (const std::string_view key : keys_of<AggregateSpec>()) {
        if (spec.sql.empty() || key == "sql" || !reader.has(key)) continue;
        return refuse(Refusal::Code::invalid, "does not go together with sql",
                      "give either sql, or function with the other keys", key);
    }
    return spec;
}

void add_fields(BodyFields& from, SqlBody& body) {
    from.name("SqlBody");
    from.add("sql", body.sql,
             {.about = "One SELECT.",
              .max = kSqlTextBytesMax,
              .example = R"("select status, count(*) n from members group by status")"});
    from.add_optional("parameters", body.parameters,
                      {.about = "One value for each ?, in order.", .max = kSqlParametersMax});
}

void add_fields(AnswerFields& to, const TableView& view) {
    to.name("Table");
    to.add("columns", view.columns);
    to.add_to_schema<std::vector<std::vector<control::SqlValue>>>("rows");
    to.add("is_truncated", view.is_truncated, {"The answer is not complete."});
    to.add_optional("cut", view.cut, {"What is missing, in words."});
    to.add("age_ms", view.age_ms, {"The age of the data of this daemon."});
    to.add_optional("oldest_ms", view.oldest_ms,
                    {"The age of the oldest record value in the answer, at that time."});
}

void add_fields(AnswerFields& to, const AggregateView& view) {
    to.name("Aggregate");
    to.add("name", view.spec.name);
    to.add("definition", view.spec);
    to.add("state", view.state,
           {.about = "waiting: not computed yet. failed: `error` says why.",
            .one_of = {"waiting", "ready", "failed"}});
    to.add_optional("error", view.error);
    to.add("revision", view.revision, {"Increases with each change of the value."});
    to.add_optional("contributors", view.contributors, {"Members whose record gave a value."});
    to.add_optional("lacking", view.lacking, {"Members whose record does not have the key."});
    add_fields(to, view.value);
}

void add_fields(AnswerFields& to, const std::vector<AggregateView>&) {
    to.name("AggregateList");
    to.add_to_schema<std::vector<AggregateView>>("aggregates");
}

std::string encode(const TableView& view) {
    return with_rows(view, view);
}

std::string encode(const AggregateView& view) {
    return with_rows(view, view.value);
}

std::string encode(const std::vector<AggregateView>& views) {
    std::string text = R"({"aggregates":[)";
    for (const AggregateView& view : views) {
        text += (text.back() == '[' ? "" : ",") + encode(view);
    }
    return text + "]}";
}

namespace {

Refusal no_aggregate(const std::string& name) {
    return {Refusal::Code::not_found, fmt::format("there is no aggregate \"{}\"", name),
            "list them with: grapevine aggregate list", "name"};
}

/// Those of the overlay that the path names; null if the call was refused.
std::shared_ptr<control::Aggregates> aggregates_of(Service& service, const Call& call) {
    auto found = service.control().aggregates(call.path_value("overlay"));
    if (found) return *std::move(found);
    call.refuse(found.error());
    return nullptr;
}

void handle_sql(Service& service, const CallPointer& call) {
    auto body = decode<SqlBody>(call->request.body);
    if (!body) return call->refuse(body.error());
    service.control().run_sql(call->path_value("overlay"),
                              {std::move(body->sql), std::move(body->parameters)}, answer(call));
}

void handle_list_aggregates(Service& service, const CallPointer& call) {
    const auto aggregates = aggregates_of(service, *call);
    if (aggregates) call->reply(encode(aggregates->list()));
}

void handle_show_aggregate(Service& service, const CallPointer& call) {
    const auto aggregates = aggregates_of(service, *call);
    if (!aggregates) return;
    const auto view = aggregates->find(call->path_value("name"));
    if (!view) return call->refuse(no_aggregate(call->path_value("name")));
    call->reply(encode(*view));
}

void handle_set_aggregate(Service& service, const CallPointer& call) {
    auto spec = decode_aggregate(call->request.body, call->path_value("name"));
    if (!spec) return call->refuse(spec.error());
    const auto aggregates = aggregates_of(service, *call);
    if (aggregates) aggregates->set(std::move(*spec), answer(call));
}

void handle_erase_aggregate(Service& service, const CallPointer& call) {
    const auto aggregates = aggregates_of(service, *call);
    if (aggregates) aggregates->erase(call->path_value("name"), answer(call));
}

void handle_follow_aggregate(Service& service, const CallPointer& call) {
    const std::string& overlay = call->path_value("overlay");
    const std::string& name = call->path_value("name");
    auto aggregates = aggregates_of(service, *call);
    if (!aggregates) return;
    if (!aggregates->find(name)) return call->refuse(no_aggregate(name));
    const auto room = service.check_room_for_stream();
    if (!room) return call->refuse(room.error());
    auto stream =
        std::make_shared<AggregateStream>(service.control(), std::move(aggregates), overlay,
                                          call->caller.token_id(), name, call->start_events());
    service.add_stream(call->now, stream);
    stream->start();
}

}  // namespace

Routes answer_routes() {
    const SchemaSource item_schema = [](Schemas& schemas) {
        return schemas.add("AggregateItem",
                           {{"oneOf", json::array{schema_of_answer<AggregateView>(schemas),
                                                  ended_item_schema(schemas)}}});
    };
    return {
        Route("POST /v1/overlays/{overlay}/sql", "runSql", Access::read, handle_sql)
            .about("Ask in SQL",
                   "One SELECT over what this daemon knows of the overlay; see the SQL reference. "
                   "It may run for a second. The answer says if something was left out.")
            .takes<SqlBody>()
            .answers<TableView>()
            .fails_with({ProblemKind::busy}),
        Route("GET /v1/overlays/{overlay}/aggregates", "listAggregates", handle_list_aggregates)
            .about("List aggregates", "By name, with their current values.")
            .answers<std::vector<AggregateView>>(),
        Route("GET /v1/overlays/{overlay}/aggregates/{name}", "getAggregate", handle_show_aggregate)
            .about("Show an aggregate", "Its definition, and its value as this daemon computes it.")
            .answers<AggregateView>(),
        Route("PUT /v1/overlays/{overlay}/aggregates/{name}", "setAggregate", Access::admin,
              handle_set_aggregate)
            .about("Define an aggregate",
                   "On all members. Each computes it again whenever its data changes.")
            .takes<AggregateSpec>()
            .answers<AggregateView>()
            .fails_with({ProblemKind::busy}),
        Route("DELETE /v1/overlays/{overlay}/aggregates/{name}", "eraseAggregate", Access::admin,
              handle_erase_aggregate)
            .about("Remove an aggregate", "From all members. Streams that follow it end."),
        Route("GET /v1/overlays/{overlay}/aggregates/{name}/follow", "followAggregate",
              handle_follow_aggregate)
            .about("Follow an aggregate",
                   "Server-sent events: `value` with an Aggregate, at once and after each change, "
                   "and `ended` with a reason. `id` is the revision. A slow reader receives only "
                   "the newest value.")
            .on_both_protocols()
            .answers_as("text/event-stream", item_schema),
    };
}

}  // namespace grapevine::api
