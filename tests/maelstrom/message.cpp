#include "maelstrom/message.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/system/error_code.hpp>
#include <utility>

#include "maelstrom/limits.hpp"

namespace grapevine::maelstrom {
namespace {

namespace json = boost::json;

/// Null if there is no such field.
const json::value& value_at(const json::object& object, std::string_view key) {
    static const json::value kNothing;
    const json::value* value = object.if_contains(key);
    return value == nullptr ? kNothing : *value;
}

bool is_id(const json::value& value) {
    return value.is_int64() || value.is_null();
}

}  // namespace

std::optional<Message> parse_message(std::string_view line) {
    if (line.size() > kMaelstromLineBytesMax) return std::nullopt;
    boost::system::error_code error;
    json::value document = json::parse({line.data(), line.size()}, error);
    if (error || !document.is_object()) return std::nullopt;
    json::object& top = document.get_object();
    const json::value& source = value_at(top, "src");
    const json::value& target = value_at(top, "dest");
    if (!source.is_string() || !target.is_string() || !value_at(top, "body").is_object()) {
        return std::nullopt;
    }
    json::object& body = top.at("body").get_object();
    const json::value& type = value_at(body, "type");
    const json::value& id = value_at(body, "msg_id");
    const json::value& answered = value_at(body, "in_reply_to");
    if (!type.is_string() || !is_id(id) || !is_id(answered)) return std::nullopt;

    Message message{.source = std::string(source.get_string()),
                    .target = std::string(target.get_string()),
                    .type = std::string(type.get_string()),
                    .is_answer = !answered.is_null()};
    if (id.is_int64()) message.id = id.get_int64();
    message.body = std::move(body);
    return message;
}

std::string print_message(std::string_view source, std::string_view target,
                          const json::object& body) {
    return json::serialize(json::object{{"src", source}, {"dest", target}, {"body", body}});
}

}  // namespace grapevine::maelstrom
