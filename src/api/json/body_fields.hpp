#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/json/json_reader.hpp"
#include "api/json/schema.hpp"
#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/size.hpp"
#include "control/operator.hpp"

namespace grapevine::api {

template <typename Body>
[[nodiscard]] std::span<const std::string_view> keys_of();
template <typename Body>
[[nodiscard]] Outcome<Body> decode(const JsonReader& reader);
template <typename Body>
boost::json::object schema_of_body(Schemas& schemas);

/// Reads the fields of a request body, or describes them in its schema. Each type of body has one
/// function for both:
///
///     void add_fields(BodyFields& from, control::Wipe& wipe) {
///         from.name("WipeOrder");
///         from.add("part", wipe.part, {.example = R"("records")"});
///         from.add_operator(wipe.by);
///     }
///
/// The first refusal ends the reading. Numbers, lists and choices are checked against the `Rules`;
/// the size of a text is not, because the code that uses the text checks it.
class BodyFields {
public:
    /// Only collects the names of the fields.
    BodyFields() = default;
    explicit BodyFields(const JsonReader& reader) : reader_(&reader) {}
    explicit BodyFields(ObjectSchema& schema) : schema_(&schema) {}

    void name(std::string_view name, std::string_view about = {}) {
        if (schema_ != nullptr) schema_->name(name, about);
    }

    /// A field that must be there. A missing text is refused, a missing list stays empty.
    template <typename T>
    void add(std::string_view key, T& value, const Rules& rules = kNoRules) {
        if constexpr (std::same_as<T, std::string>) {
            if (reader_ != nullptr && !reader_->has(key)) check(missing(key, rules.example));
        }
        take(key, value, rules, ObjectSchema::Presence::required);
    }
    /// A field that can be missing: `value` then stays as it is.
    template <typename T>
    void add_optional(std::string_view key, T& value, const Rules& rules = kNoRules) {
        take(key, value, rules, ObjectSchema::Presence::optional);
    }
    /// A list of objects that can be missing; at most `rules.max`.
    template <typename T>
    void add_objects(std::string_view key, std::vector<T>& values, const Rules& rules) {
        if (schema_ != nullptr) {
            schema_->add(key, list_schema(schema_of_body<T>(schema_->schemas())), rules,
                         ObjectSchema::Presence::optional);
        } else if (reader_ == nullptr) {
            keys_.emplace_back(key);
        } else if (outcome_) {
            set(values, objects<T>(key, static_cast<std::size_t>(rules.max)));
        }
    }
    /// Text under `key`, or base64 under `key`_base64; at most `rules.max` bytes.
    void add_bytes(std::string_view key, Bytes& value, const Rules& rules);
    /// The same. Returns whether the body has one of the two.
    bool add_optional_bytes(std::string_view key, Bytes& value, const Rules& rules);

    enum class Operator : std::uint8_t { required, optional };
    /// The operator who decides this, and the operator's signatures.
    void add_operator(control::OperatorWord& word, Operator presence = Operator::required);

    /// Takes a value that was made from what was read, or its refusal.
    template <typename T>
    void set(T& value, Outcome<T> made) {
        if (!made) return refuse(made.error());
        value = *std::move(made);
    }
    void check(const Outcome<void>& checked) {
        if (!checked) refuse(checked.error());
    }

    /// The first refusal, if there was one.
    [[nodiscard]] const Outcome<void>& outcome() const { return outcome_; }
    [[nodiscard]] const std::vector<std::string>& keys() const { return keys_; }

private:
    void refuse(const Refusal& refusal) {
        if (reader_ != nullptr && outcome_) outcome_ = std::unexpected(refusal);
    }

    template <typename T>
    using Inner = typename std::conditional_t<kIsOptional<T>, T, std::optional<T>>::value_type;

    template <typename T>
    void take(std::string_view key, T& value, const Rules& rules, ObjectSchema::Presence presence) {
        if (schema_ != nullptr) {
            schema_->add(key, simple_schema<Inner<T>>(), rules, presence);
        } else if (reader_ == nullptr) {
            keys_.emplace_back(key);
        } else if (outcome_) {
            auto found = read<Inner<T>>(key, rules);
            if (!found) return refuse(found.error());
            if (*found) value = static_cast<Inner<T>>(**std::move(found));
        }
    }
    template <typename T>
    [[nodiscard]] auto read(std::string_view key, const Rules& rules) const {
        const auto max = static_cast<std::uint64_t>(rules.max);
        if constexpr (std::same_as<T, std::string>) {
            return text(key, rules);
        } else if constexpr (std::same_as<T, bool>) {
            return reader_->truth(key);
        } else if constexpr (std::integral<T>) {
            return whole(key, rules);
        } else if constexpr (std::floating_point<T>) {
            return reader_->number(key, rules.min, rules.max);
        } else if constexpr (kIsMap<T>) {
            return reader_->labels(key, to_size(max));
        } else if constexpr (std::same_as<T, std::vector<control::SqlValue>>) {
            return reader_->values(key, to_size(max));
        } else if constexpr (std::same_as<T, std::vector<std::uint64_t>>) {
            return reader_->wholes(key, to_size(max), max);
        } else {
            return texts(key, rules);
        }
    }
    template <typename T>
    [[nodiscard]] Outcome<std::vector<T>> objects(std::string_view key, std::size_t max) const {
        std::vector<T> values;
        for (const JsonReader& reader : GV_TRY(reader_->objects(key, max, keys_of<T>()))) {
            auto value = decode<T>(reader);
            if (!value) return std::unexpected(inside(key, values.size(), value.error()));
            values.push_back(*std::move(value));
        }
        return values;
    }
    /// The refusal with the place of the object in its field.
    static Refusal inside(std::string_view key, std::size_t index, Refusal refusal);
    [[nodiscard]] Outcome<std::optional<std::string>> text(std::string_view key,
                                                           const Rules& rules) const;
    [[nodiscard]] Outcome<std::optional<std::uint64_t>> whole(std::string_view key,
                                                              const Rules& rules) const;
    [[nodiscard]] Outcome<std::optional<std::vector<std::string>>> texts(std::string_view key,
                                                                         const Rules& rules) const;

    const JsonReader* reader_ = nullptr;
    ObjectSchema* schema_ = nullptr;
    std::vector<std::string> keys_;
    Outcome<void> outcome_;
};

/// The keys that a body of this type can have.
template <typename Body>
[[nodiscard]] std::span<const std::string_view> keys_of() {
    static const std::vector<std::string> keys = [] {
        BodyFields fields;
        Body body;
        add_fields(fields, body);
        return fields.keys();
    }();
    static const std::vector<std::string_view> views(keys.begin(), keys.end());
    return views;
}

/// Reads the keys of `Body`. Others are not looked at.
template <typename Body>
[[nodiscard]] Outcome<Body> decode(const JsonReader& reader) {
    BodyFields fields(reader);
    Body body;
    add_fields(fields, body);
    GV_TRY_VOID(fields.outcome());
    return body;
}

/// Reads a whole document, and refuses other keys.
template <typename Body>
[[nodiscard]] Outcome<Body> decode(std::string_view json) {
    return decode<Body>(GV_TRY(JsonReader::parse(json, keys_of<Body>())));
}

/// The schema of the fields that `add` adds.
boost::json::object schema_from(Schemas& schemas, void (*add)(BodyFields&));

template <typename Body>
boost::json::object schema_of_body(Schemas& schemas) {
    return schema_from(schemas, [](BodyFields& from) {
        Body body;
        add_fields(from, body);
    });
}

}  // namespace grapevine::api
