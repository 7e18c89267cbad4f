#include "api/json/answer_fields.hpp"

#include <array>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/serializer.hpp>
#include <fmt/format.h>
#include <utility>

#include "api/text.hpp"
#include "base/bytes.hpp"
#include "base/text/has_only.hpp"

namespace grapevine::api {

namespace json = boost::json;

namespace {

/// ASCII that JSON writes as it is.
bool needs_no_escape(std::string_view text) {
    return has_only(text, [](std::uint8_t byte) -> bool {
        return (byte >= 0x20) & (byte < 0x80) & (byte != '"') & (byte != '\\');
    });
}

/// `source` is a text, or points to a value.
void append_serialized(std::string& line, const auto& source) {
    json::serializer serializer;
    serializer.reset(source);
    std::array<char, 2048> room;  // NOLINT(*-member-init): only what was written is read.
    while (!serializer.done()) line += std::string_view(serializer.read(room.data(), room.size()));
}

}  // namespace

void AnswerFields::add_bytes(std::string_view key, std::string_view bytes, const Rules& rules) {
    if (schema_ != nullptr) return schema_->add_bytes(key, simple_schema<std::string>(), rules);
    if (needs_no_escape(bytes) || is_utf8(bytes)) {
        write_text(key, bytes);
    } else {
        write_text(std::string(key) + "_base64", to_base64(as_bytes(bytes)));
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
    if (line_ == nullptr) {
        object_.insert_or_assign(key, std::move(value));
        return;
    }
    if (value.is_string() && needs_no_escape(value.get_string()))
        return write_text(key, value.get_string());
    append_key(key);
    const auto append_number = [this](const fmt::format_int& number) {
        line_->append(number.data(), number.size());
    };
    if (value.is_int64()) return append_number(fmt::format_int(value.get_int64()));
    if (value.is_uint64()) return append_number(fmt::format_int(value.get_uint64()));
    append_serialized(*line_, &std::as_const(value));
}

void AnswerFields::write_text(std::string_view key, std::string_view text) {
    if (line_ == nullptr) return write(key, text_of(text));
    append_key(key);
    if (needs_no_escape(text)) {
        ((*line_ += '"') += text) += '"';
    } else if (is_utf8(text)) {
        append_serialized(*line_, json::string_view(text));
    } else {
        append_serialized(*line_, json::string_view(to_utf8(text)));
    }
}

void AnswerFields::append_key(std::string_view key) {
    if (!line_->ends_with('{')) *line_ += ',';
    ((*line_ += '"') += key) += "\":";
}

json::string AnswerFields::text_of(std::string_view text) {
    if (is_utf8(text)) return json::string(text);
    return json::string(to_utf8(text));
}

}  // namespace grapevine::api
