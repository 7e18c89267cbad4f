#pragma once

#include <cstdint>
#include <initializer_list>
#include <limits>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "api/json/answer_fields.hpp"
#include "api/json/body_fields.hpp"
#include "api/json/schema.hpp"
#include "api/problem.hpp"

// The routes, as one table. The dispatcher, the checks of scopes and query keys, the OpenAPI
// document and the tests all read it, so they cannot differ.
namespace grapevine::api {

class Service;
struct Call;

/// The rights that a caller needs.
enum class Access : std::uint8_t {
    open,     ///< Everybody.
    metrics,  ///< Everybody over loopback if the options allow it, otherwise `read`.
    read,
    publish,
    admin,
    any,  ///< Read or publish. The handler checks the scope of each message.
};

/// On which overlays the token must have the scope.
enum class Reach : std::uint8_t {
    none,
    overlay,       ///< The one in the path.
    body,          ///< The one in the body; the handler checks.
    any_overlay,   ///< On at least one. The answer shows only the overlays of the token.
    all_overlays,  ///< On "*".
};

struct QueryParameter {
    enum class Type : std::uint8_t { text, whole, truth };
    enum class Times : std::uint8_t { once, repeated };
    std::string_view name;
    std::string_view description;
    Type type = Type::text;
    Times times = Times::once;
    std::uint64_t min = 1;  ///< Of `whole`; `Call::query_number` checks the range.
    std::uint64_t max = std::numeric_limits<std::uint32_t>::max();
};

enum class Body : std::uint8_t {
    none,
    json,           ///< application/json only.
    optional_json,  ///< The same, or nothing.
    event,          ///< application/json; or of any other type with ?topic=.
    record,         ///< application/json or text/plain.
    value,          ///< application/json; or of any other type, as the value itself.
    bytes,          ///< Of any type, and never read as JSON.
};

/// Adds the schema to those of the document, and returns a reference to it.
using SchemaSource = boost::json::object (*)(Schemas&);

/// A form of a successful answer.
struct Content {
    std::string_view media_type;
    SchemaSource schema;
};

/// One row of the table. A route whose path names an overlay needs its scope there. It can fail
/// because the overlay is unknown, is stopped, or has the other protocol.
struct Route {
    using Handler = void (*)(Service&, const std::shared_ptr<Call>&);

    /// `route` is the method and the pattern: "PUT /v1/overlays/{overlay}/record/{key}".
    Route(std::string_view route, std::string_view operation, Access access, Handler handler);
    /// A GET for callers with the scope read.
    Route(std::string_view route, std::string_view operation, Handler handler);

    // The functions below complete the row. Each returns it.

    Route& about(std::string_view summary, std::string_view description);
    Route& on(Reach reach);
    /// Overlays of both protocols answer.
    Route& on_both_protocols();
    /// The answer is a stream without an end, so HEAD cannot ask for its length.
    Route& never_ends();
    /// The metrics token opens it.
    Route& for_scrapers();
    /// The handler obeys If-Match and If-None-Match. Other routes refuse a write that has them.
    Route& compares_tags();

    // Query keys: text, text that can be repeated, a whole number, and 0 or 1.
    Route& key(std::string_view name, std::string_view description);
    Route& keys(std::string_view name, std::string_view description);
    Route& number(std::string_view name, std::uint64_t min, std::uint64_t max,
                  std::string_view description);
    Route& flag(std::string_view name, std::string_view description);

    template <typename T>
    Route& takes(Body kind = Body::json) {
        body = kind;
        body_schema = schema_of_body<T>;
        return *this;
    }
    Route& takes_bytes() {
        body = Body::bytes;
        return *this;
    }
    /// With JSON; `Parts` are what `encode` gets.
    template <typename... Parts>
    Route& answers(int success = 200) {
        return answers_as("application/json", schema_of_answer<Parts...>, success);
    }
    Route& answers_as(std::string_view media_type, SchemaSource schema, int success = 200);
    /// Is a WebSocket with such messages.
    Route& exchanges(std::initializer_list<SchemaSource> schemas);
    /// Beside the kinds that openapi.cpp derives from the rest of the row.
    Route& fails_with(std::initializer_list<ProblemKind> kinds);

    std::string_view method;
    std::string_view pattern;    ///< "/v1/overlays/{overlay}"
    std::string_view operation;  ///< OpenAPI operationId.
    Access access;
    Handler handler;
    Reach reach = Reach::none;
    std::string_view tag{};  ///< The section of the document.
    std::string_view summary{};
    std::string_view description{};
    std::vector<QueryParameter> query{};
    Body body = Body::none;
    SchemaSource body_schema = nullptr;
    int status = 204;  ///< Of success.
    bool is_endless = false;
    bool is_for_scrapers = false;
    bool has_tags = false;
    std::vector<Content> content{};
    std::vector<SchemaSource> messages{};
    std::vector<ProblemKind> problems{};
};

std::span<const Route> routes();

// Schemas of events.cpp that are made elsewhere.
boost::json::object stream_item_schema(Schemas& schemas);
boost::json::object ended_item_schema(Schemas& schemas);
boost::json::object event_page_schema(Schemas& schemas);
boost::json::object socket_request_schema(Schemas& schemas);
boost::json::object socket_reply_schema(Schemas& schemas);

// The parts of the table: one for each section of the document.
using Routes = std::vector<Route>;
Routes daemon_routes();
Routes overlay_routes();
Routes member_routes();
Routes record_routes();
Routes event_routes();
Route batch_route();
Routes client_routes();
Routes state_routes();
Routes service_routes();
Routes local_service_routes();
Routes reader_routes();
Routes status_routes();
Routes session_routes();
Routes group_routes();
Routes job_routes();
Routes answer_routes();
Routes query_routes();
Routes keys_routes();
Routes admission_routes();
Routes rollout_routes();
Routes summary_routes();
Routes login_routes();
Routes token_routes();
Routes lab_routes();

}  // namespace grapevine::api
