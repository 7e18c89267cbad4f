#include "render/values.hpp"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "base/checksum.hpp"

namespace grapevine::render {

const json::value& field(const json::value& object, std::string_view key) {
    static const json::value kNull;
    const json::value* found = object.is_object() ? object.get_object().if_contains(key) : nullptr;
    return found != nullptr ? *found : kNull;
}

std::string text_in(const json::value& object, std::string_view key) {
    const json::string* text = field(object, key).if_string();
    return text != nullptr ? std::string(text->data(), text->size()) : std::string();
}

std::string bytes_in(const json::value& object, std::string_view key) {
    if (field(object, key).is_string()) return text_in(object, key);
    const auto bytes = from_base64(text_in(object, std::string(key) + "_base64"));
    return bytes ? std::string(as_text(*bytes)) : std::string();
}

std::int64_t number_in(const json::value& object, std::string_view key) {
    json::error_code error;
    const auto number = field(object, key).to_number<std::int64_t>(error);
    return error ? 0 : number;
}

const json::array& list_in(const json::value& object, std::string_view key) {
    static const json::array kEmpty;
    const json::array* list = field(object, key).if_array();
    return list != nullptr ? *list : kEmpty;
}

const json::object& table_in(const json::value& object, std::string_view key) {
    static const json::object kEmpty;
    const json::object* table = field(object, key).if_object();
    return table != nullptr ? *table : kEmpty;
}

json::value from_json(std::string_view text) {
    json::error_code error;
    return json::parse(text, error);
}

std::string to_json(const json::value& value) {
    return json::serialize(value);
}

bool has(const Texts& texts, std::string_view text) {
    return std::find(texts.begin(), texts.end(), text) != texts.end();
}

std::uint64_t hash_of(std::string_view text) {
    return mix64(fnv1a(as_bytes(text)));
}

}  // namespace grapevine::render
