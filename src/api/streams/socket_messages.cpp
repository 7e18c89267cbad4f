#include <algorithm>
#include <boost/json/parse.hpp>
#include <fmt/core.h>

#include "api/json/decode.hpp"
#include "api/json/encode.hpp"
#include "api/limits.hpp"
#include "api/routes.hpp"
#include "api/text.hpp"
#include "client/topic_pattern.hpp"

// The messages of a WebSocket, in both directions.
namespace grapevine::api {

namespace json = boost::json;

void add_fields(BodyFields& from, SubscribeMessage& message) {
    bool has_events = true;
    from.add_optional("topics", message.topics, {.max = kStreamTopicsMax});
    from.add_optional("members", message.with_members);
    from.add_optional("records", message.with_records);
    from.add_optional(
        "state", message.state_prefixes,
        {.about = "Prefixes of keys of the key-value store.", .max = kStreamTopicsMax});
    from.add_optional("services", message.services,
                      {.about = "Names of services; * for all.", .max = kStreamTopicsMax});
    from.check(check_followed_services(message.services, "services"));
    from.add_optional("events", has_events);
    from.add_optional("cursor", message.cursor);
    from.add_optional("from", message.from, {.one_of = {"oldest", "now"}});
    const Events events = has_events ? Events::wanted : Events::unwanted;
    from.set(message.topics, check_topics(message.topics, events, "topics"));
}

namespace {

struct SocketType {
    std::string type;
};
void add_fields(BodyFields& from, SocketType& body) {
    from.add("type", body.type,
             {.one_of = {"subscribe", "unsubscribe", "publish"}, .example = R"("subscribe")"});
}

/// All keys of all types, for the schema and the refusal of unknown keys.
struct SocketRequest {
    SocketType type;
    std::string id;
    SubscribeMessage subscribe;
    EventBody publish;
};
void add_fields(BodyFields& from, SocketRequest& request) {
    from.name("SocketRequest", "A message from the client of a WebSocket.");
    add_fields(from, request.type);
    from.add_optional("id", request.id,
                      {.about = "Chosen by the client. Names the request or the subscription.",
                       .max = kSocketIdBytesMax});
    add_fields(from, request.subscribe);
    from.add_optional("topic", request.publish.topic);
    add_content(from, request.publish);
}

/// Refuses the keys of another type of message.
template <typename Other>
Outcome<void> check_without(const JsonReader& reader, std::string_view type) {
    for (const std::string_view key : keys_of<Other>()) {
        if (!reader.has(key)) continue;
        return refuse(Refusal::Code::invalid, fmt::format("does not belong in a {} message", type),
                      "leave it out", key);
    }
    return {};
}

/// So that a client with several open requests knows which one has the typo.
std::string id_of_refused(std::string_view text) {
    boost::system::error_code failure;
    const json::value message = json::parse(text, failure);
    const json::value* const id = message.find_pointer("/id", failure);
    const bool is_id =
        id != nullptr && id->is_string() && id->get_string().size() <= kSocketIdBytesMax;
    return is_id ? std::string(id->get_string()) : "";
}

/// Every message of the daemon other than a StreamItem.
struct SocketReply {
    std::string_view type;
    std::optional<std::string_view> id{};
    std::optional<std::string_view> cursor{};
    const control::PublishReceipt* receipt = nullptr;
    std::optional<std::string_view> problem{};  ///< As JSON.
};
void add_fields(AnswerFields& to, const SocketReply& reply) {
    const bool is_published = reply.receipt != nullptr;
    const control::PublishReceipt none;
    const control::PublishReceipt& receipt = is_published ? *reply.receipt : none;
    to.name("SocketReply", "A message from the daemon other than a StreamItem.");
    to.add("type", reply.type,
           {.one_of = {"subscribed", "unsubscribed", "published", "error", "heartbeat"}});
    to.add_optional("id", reply.id);
    to.add_optional("cursor", reply.cursor);
    to.add_if(is_published, "publisher", receipt.publisher);
    to.add_if(is_published, "epoch", receipt.epoch);
    to.add_if(is_published, "sequence", receipt.sequence);
    to.add_optional("channel", receipt.channel);
    to.add_if(is_published, "event_id", control::EventIdText(receipt).view());
    to.add_json("problem", reply.problem, {.schema = "Problem"});
}

}  // namespace

Outcome<std::vector<std::string>> check_topics(std::vector<std::string> topics, Events events,
                                               std::string_view field) {
    if (events == Events::unwanted) {
        if (topics.empty()) return topics;
        return refuse(Refusal::Code::invalid, "topics are given, but events are not wanted",
                      "leave out the topics, or events", field);
    }
    if (topics.empty()) return std::vector<std::string>{">"};
    if (topics.size() > kStreamTopicsMax) {
        return refuse(Refusal::Code::over_limit, fmt::format("has {} patterns", topics.size()),
                      fmt::format("give at most {}, or a wider one", kStreamTopicsMax), field);
    }
    for (const std::string& topic : topics) {
        GV_TRY_VOID(check_topic(topic, field));
        GV_TRY_VOID(client::TopicPattern::parse(topic));
    }
    return topics;
}

Outcome<void> check_followed_services(const std::vector<std::string>& names,
                                      std::string_view field) {
    for (const std::string& name : names) {
        if (name == "*" || name.find_first_of("*>,") == std::string::npos) continue;
        return refuse(Refusal::Code::invalid,
                      fmt::format("no service can have the name \"{}\"", name),
                      "give each name in full and by itself, or * for all services", field);
    }
    return {};
}

Outcome<SocketMessage> decode_socket_message(std::string_view json, std::string& id_out) {
    const auto parsed = JsonReader::parse(json, keys_of<SocketRequest>());
    if (!parsed) {
        id_out = id_of_refused(json);
        return std::unexpected(parsed.error());
    }
    const JsonReader& reader = *parsed;
    const std::string id = GV_TRY(reader.text("id")).value_or("");
    GV_TRY_VOID(check_size("id", id.size(), kSocketIdBytesMax));
    id_out = id;
    const std::string type = GV_TRY(decode<SocketType>(reader)).type;
    if (type == "subscribe") {
        GV_TRY_VOID(check_without<EventBody>(reader, type));
        SubscribeMessage message = GV_TRY(decode<SubscribeMessage>(reader));
        message.id = id;
        return message;
    }
    GV_TRY_VOID(check_without<SubscribeMessage>(reader, type));
    if (type == "publish") return PublishMessage{id, GV_TRY(decode<EventBody>(reader))};
    GV_TRY_VOID(check_without<EventBody>(reader, type));
    return UnsubscribeMessage{id};
}

std::string encode_heartbeat() {
    return encode(SocketReply{"heartbeat"});
}

std::string encode_subscribed(std::string_view id, std::string_view cursor) {
    return encode(SocketReply{.type = "subscribed", .id = id, .cursor = cursor});
}

std::string encode_unsubscribed(std::string_view id) {
    return encode(SocketReply{.type = "unsubscribed", .id = id});
}

std::string encode_published(std::string_view id, const control::PublishReceipt& receipt) {
    std::string text;
    text.reserve(160 + id.size());  // The other fields at their usual lengths.
    AnswerFields fields(text += '{');
    add_fields(fields, SocketReply{.type = "published", .id = id, .receipt = &receipt});
    text += '}';
    return text;
}

std::string encode_error(std::string_view id, std::string_view problem) {
    return encode(SocketReply{.type = "error", .id = id, .problem = problem});
}

json::object socket_request_schema(Schemas& schemas) {
    return schema_of_body<SocketRequest>(schemas);
}

json::object socket_reply_schema(Schemas& schemas) {
    return schema_of_answer<SocketReply>(schemas);
}

}  // namespace grapevine::api
