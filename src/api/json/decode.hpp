#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "api/auth/token_book.hpp"
#include "api/json/body_fields.hpp"
#include "api/limits.hpp"
#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "control/control.hpp"

// Request bodies. `decode<Body>(json)` reads them, strictly: it refuses unknown and duplicate keys,
// wrong types, ill-formed UTF-8, a second document and nesting above `kJsonDepthMax`, each with the
// place ("seeds[3]: expected a string, got a number"). A key needs a value: null is refused.
// The code that uses a value checks what it means.
namespace grapevine::api {

enum class OverlayName : std::uint8_t {
    required,  ///< In a creation.
    optional,  ///< In a change, where the path names the overlay.
};
[[nodiscard]] Outcome<control::OverlaySpec> decode_overlay_spec(std::string_view json,
                                                                OverlayName name);

struct EventBody {
    std::string topic;
    Bytes payload;
    bool is_traced = false;
    std::vector<control::EventId> after{};
};
void add_fields(BodyFields& from, EventBody& event);
/// The fields beside the topic.
void add_content(BodyFields& from, EventBody& event);
/// At most kDependenciesMax ids.
[[nodiscard]] Outcome<std::vector<control::EventId>> read_event_ids(
    const std::vector<std::string>& texts, std::string_view field);

void add_fields(BodyFields& from, control::WorkerSpec& spec);
void add_fields(BodyFields& from, control::JobAnswers& answers);
void add_fields(BodyFields& from, control::JobSelection& jobs);

struct RecordValue {
    std::string value;
};
void add_fields(BodyFields& from, RecordValue& body);
/// {"value": "..."}, or the text itself if it is not JSON; UTF-8.
[[nodiscard]] Outcome<std::string> decode_record_value(std::string_view media_type,
                                                       std::string_view body);

enum class Seeds : std::uint8_t { required, optional };
[[nodiscard]] Outcome<std::vector<std::string>> decode_seeds(std::string_view json, Seeds seeds);

struct TokenBody {
    std::string name;
    std::vector<Scope> scopes;
    std::vector<std::string> overlays{"*"};
    WriteLimits limits{};  ///< As they are named.
};
/// read, publish or admin.
[[nodiscard]] Outcome<Scope> decode_scope(std::string_view name, std::string_view field);

struct SqlBody {
    std::string sql;
    std::vector<control::SqlValue> parameters;
};
[[nodiscard]] Outcome<control::AggregateSpec> decode_aggregate(std::string_view json,
                                                               std::string name);

// Decisions of an operator for a whole overlay. Overlay and name are in the path.
void add_fields(BodyFields& from, control::RotateKeys& body);
void add_fields(BodyFields& from, control::Wipe& body);
void add_fields(BodyFields& from, control::AdoptDecision& body);
void add_fields(BodyFields& from, control::ProposeRollout& body);
void add_fields(BodyFields& from, control::SetSummary& body);

void add_fields(BodyFields& from, control::ServiceSpec& spec);

// -- Messages of a WebSocket --

struct SubscribeMessage {
    std::string id;
    std::vector<std::string> topics;  ///< Absent: all (">"), unless `events` is false.
    bool with_members = false;
    bool with_records = false;
    std::vector<std::string> state_prefixes{};  ///< At most kStreamTopicsMax.
    std::vector<std::string> services{};        ///< Names, or "*"; at most kStreamTopicsMax.
    std::optional<std::string> cursor;
    std::optional<std::string> from;
};
void add_fields(BodyFields& from, SubscribeMessage& message);
struct UnsubscribeMessage {
    std::string id;
};
struct PublishMessage {
    std::string id;
    EventBody event;
};
using SocketMessage = std::variant<SubscribeMessage, UnsubscribeMessage, PublishMessage>;

/// Sets `id_out` as soon as the id was read, so that a refusal of the other keys can name it.
[[nodiscard]] Outcome<SocketMessage> decode_socket_message(std::string_view json,
                                                           std::string& id_out);

// -- Checks that several callers share --

/// A topic or a pattern: 1 to `kTopicBytesMax` bytes, without blanks and control characters.
[[nodiscard]] Outcome<void> check_topic(std::string_view topic, std::string_view field);
/// At most `kStreamTopicsMax` patterns. None means all topics (">"), or with `Events::unwanted` no
/// topics; then there must be none. Refuses what `client::TopicPattern` refuses, with its field.
enum class Events : std::uint8_t { wanted, unwanted };
[[nodiscard]] Outcome<std::vector<std::string>> check_topics(std::vector<std::string> topics,
                                                             Events events, std::string_view field);
/// Refuses a pattern or a list in place of a name: only "*" alone matches other names.
[[nodiscard]] Outcome<void> check_followed_services(const std::vector<std::string>& names,
                                                    std::string_view field);
[[nodiscard]] Outcome<void> check_payload(std::size_t bytes, std::string_view field);

}  // namespace grapevine::api
