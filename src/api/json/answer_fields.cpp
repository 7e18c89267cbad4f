#include "api/json/answer_fields.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "api/text.hpp"
#include "base/bytes.hpp"

namespace grapevine::api {

namespace json = boost::json;

void AnswerFields::add_bytes(std::string_view key, std::string_view bytes, const Rules& rules) {
    if (schema_ != nullptr) return schema_->add_bytes(key, simple_schema<std::string>(), rules);
    if (is_utf8(bytes)) {
        write(key, json::string(bytes));
    } else {
        write(std::string(key) + "_base64", json::string(to_base64(as_bytes(bytes))));
    }
}

void AnswerFields::add_bytes_or_null(std::string_view key, const std::optional<std::string>& bytes,
                                     const Rules& rules) {
    if (schema_ != nullptr) {
        schema_->add_bytes(key, or_null(simple_schema<std::string>()), rules);
    } else if (bytes) {
        add_bytes(key, *bytes);
    } else {
        write(key, nullptr);
    }
}

void AnswerFields::add_json(std::string_view key, std::optional<std::string_view> text,
                            const Rules& rules) {
    if (schema_ != nullptr) {
        schema_->add(key, {{"type", "object"}}, rules, ObjectSchema::Presence::optional);
    } else if (text) {
        write(key, json::parse(*text));
    }
}

void AnswerFields::add_constant(std::string_view key, const json::value& value,
                                const Rules& rules) {
    if (schema_ == nullptr) return write(key, value);
    json::object schema{{"const", value}};
    if (value.is_null()) schema = {{"type", "null"}};
    schema_->add(key, std::move(schema), rules, ObjectSchema::Presence::required);
}

std::string AnswerFields::text() const {
    return json::serialize(object_);
}

json::object schema_from(Schemas& schemas, void (*add)(AnswerFields&)) {
    ObjectSchema schema(schemas);
    AnswerFields fields(schema);
    add(fields);
    return schema.finish();
}

void AnswerFields::write(std::string_view key, json::value value) {
    object_.insert_or_assign(key, std::move(value));
}

json::string AnswerFields::text_of(std::string_view text) {
    if (is_utf8(text)) return json::string(text);
    return json::string(to_utf8(text));
}

}  // namespace grapevine::api
