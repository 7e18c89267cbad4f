#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <string_view>
#include <type_traits>

#include "api/json/schema.hpp"
#include "control/members.hpp"
#include "control/state.hpp"

namespace grapevine::api {

/// Writes the fields of one object of an answer, or describes them in its schema. Each type that
/// answers contain has one function for both:
///
///     void add_fields(AnswerFields& to, const control::WipeView& wipe) {
///         to.name("Wipe");
///         to.add("part", wipe.part);
///         to.add("before_ms", wipe.before_ms, {"Older data was removed; since 1970."});
///     }
///
/// A schema is described with a value that was made by default.
class AnswerFields {
public:
    AnswerFields() = default;
    explicit AnswerFields(ObjectSchema& schema) : schema_(&schema) {}
    /// Appends each field to `line` at once, so texts and numbers need no memory of their own. The
    /// caller writes the braces, and adds no key twice.
    explicit AnswerFields(std::string& line) : line_(&line) {}

    /// Names the schema. Without a name it stands inside the schemas that use it.
    void name(std::string_view name, std::string_view about = {}) {
        if (schema_ != nullptr) schema_->name(name, about);
    }

    /// A field that is always there; null for a std::optional without a value.
    template <typename T>
    void add(std::string_view key, const T& value, const Rules& rules = kNoRules) {
        if (schema_ == nullptr) return put(key, value);
        add_to_schema<T>(key, rules);
    }
    /// A field that is always there, but written by other code.
    template <typename T>
    void add_to_schema(std::string_view key, const Rules& rules = kNoRules) {
        if (schema_ == nullptr) return;
        schema_->add(key, schema_of<T>(schema_->schemas()), rules,
                     ObjectSchema::Presence::required);
    }
    /// A field that is left out unless `is_there`.
    template <typename T>
    void add_if(bool is_there, std::string_view key, const T& value,
                const Rules& rules = kNoRules) {
        if (schema_ != nullptr) {
            schema_->add(key, schema_of<T>(schema_->schemas()), rules,
                         ObjectSchema::Presence::optional);
        } else if (is_there) {
            put(key, value);
        }
    }
    /// A field that is left out when it is empty, false or 0.
    template <typename T>
    void add_optional(std::string_view key, const T& value, const Rules& rules = kNoRules) {
        add_if(value != T(), key, value, rules);
    }
    /// A field that is left out when there is no value.
    template <typename T>
    void add_optional(std::string_view key, const std::optional<T>& value,
                      const Rules& rules = kNoRules) {
        if (schema_ != nullptr) return add_if(false, key, T(), rules);
        if (value) put(key, *value);
    }

    /// Text under `key`, or base64 under `key`_base64 if the bytes are not UTF-8.
    void add_bytes(std::string_view key, std::string_view bytes, const Rules& rules = kNoRules);
    void add_bytes_if(bool is_there, std::string_view key, std::string_view bytes) {
        if (schema_ != nullptr || is_there) add_bytes(key, bytes);
    }
    /// Null under `key` when there is no value.
    void add_bytes_or_null(std::string_view key, const std::optional<std::string>& bytes,
                           const Rules& rules);
    /// A complete JSON text.
    void add_json(std::string_view key, std::optional<std::string_view> text, const Rules& rules);
    void add_constant(std::string_view key, const boost::json::value& value,
                      const Rules& rules = kNoRules);

    [[nodiscard]] boost::json::object take() { return std::move(object_); }
    /// The object as one line of JSON.
    [[nodiscard]] std::string text() const;

private:
    template <typename T>
    void put(std::string_view key, const T& value) {
        if constexpr (Text<T>) {
            write_text(key, value);
        } else {
            write(key, value_of(value));
        }
    }
    void write(std::string_view key, boost::json::value value);
    void write_text(std::string_view key, std::string_view text);
    void append_key(std::string_view key);
    /// Valid UTF-8, whatever other members have in their names and records.
    static boost::json::string text_of(std::string_view text);

    template <typename T>
    static boost::json::value value_of(const T& value) {
        if constexpr (Text<T>) {
            return text_of(value);
        } else if constexpr (std::is_same_v<T, MemberId>) {
            return text_of(control::id_text(value));
        } else if constexpr (std::is_same_v<T, Stamp>) {
            return text_of(control::version_text(value));
        } else if constexpr (Formatted<T>) {
            return text_of(to_string(value));
        } else if constexpr (std::is_arithmetic_v<T>) {
            return value;
        } else if constexpr (kIsOptional<T>) {
            return value ? value_of(*value) : boost::json::value(nullptr);
        } else if constexpr (kIsPair<T>) {
            return boost::json::array{value.first, value.second};
        } else if constexpr (kIsMap<T>) {
            boost::json::object object;
            object.reserve(value.size());
            for (const auto& [key, entry] : value) object[text_of(key)] = value_of(entry);
            return object;
        } else if constexpr (kIsList<T>) {
            boost::json::array array;
            array.reserve(value.size());
            for (const auto& entry : value) array.push_back(value_of(entry));
            return array;
        } else {
            AnswerFields fields;
            add_fields(fields, value);
            return fields.take();
        }
    }

    template <typename T>
    static boost::json::object schema_of(Schemas& schemas);

    ObjectSchema* schema_ = nullptr;
    std::string* line_ = nullptr;
    boost::json::object object_;
};

/// An answer as one line of JSON. `parts` are what its `add_fields` takes.
template <typename... Parts>
[[nodiscard]] std::string encode(const Parts&... parts) {
    AnswerFields fields;
    add_fields(fields, parts...);
    return fields.text();
}

/// The same, but quicker, for an entry of a long list. Its `add_fields` must add no key twice.
template <typename Entry>
[[nodiscard]] std::string encode_entry(const Entry& entry) {
    std::string line = "{";
    AnswerFields fields(line);
    add_fields(fields, entry);
    return line += '}';
}

/// The schema of the fields that `add` adds.
boost::json::object schema_from(Schemas& schemas, void (*add)(AnswerFields&));

/// The schema of what `encode` makes of such parts.
template <typename... Parts>
boost::json::object schema_of_answer(Schemas& schemas) {
    return schema_from(schemas, [](AnswerFields& to) { add_fields(to, Parts()...); });
}

template <typename T>
boost::json::object AnswerFields::schema_of(Schemas& schemas) {
    if constexpr (Text<T> || Formatted<T> || std::is_arithmetic_v<T> || kIsMap<T>) {
        return simple_schema<T>();
    } else if constexpr (kIsOptional<T>) {
        return or_null(schema_of<typename T::value_type>(schemas));
    } else if constexpr (std::same_as<T, control::SqlValue>) {
        return reference_to("SqlValue");
    } else if constexpr (kIsPair<T>) {
        boost::json::object schema = list_schema(simple_schema<typename T::first_type>());
        schema["minItems"] = schema["maxItems"] = 2;
        return schema;
    } else if constexpr (kIsList<T>) {
        return list_schema(schema_of<typename T::value_type>(schemas));
    } else {
        return schema_of_answer<T>(schemas);
    }
}

}  // namespace grapevine::api
