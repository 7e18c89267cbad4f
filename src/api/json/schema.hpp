#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "control/sql.hpp"

// Schemas of the OpenAPI document. They come from the functions that also write answers
// (answer_fields.hpp) and read request bodies (body_fields.hpp).
namespace grapevine::api {

/// The values that a field can have.
struct Choices : std::span<const std::string_view> {
    using std::span<const std::string_view>::span;
    constexpr Choices(std::span<const std::string_view> values)
        : std::span<const std::string_view>(values) {}
    /// Valid until the end of the full expression.
    constexpr Choices(std::initializer_list<std::string_view> list)
        : std::span<const std::string_view>(std::data(list), list.size()) {}
};

/// What the type of a field does not say.
struct Rules {
    std::string_view about = {};
    Choices one_of = {};  ///< Of a list: the values of its entries.
    /// The range of a number, or the size of a text, list or object. A maximum of 0: no limit.
    double min = 0;
    double max = 0;
    std::string_view example = {};       ///< As JSON.
    std::string_view pattern = {};       ///< Of a text.
    std::string_view default_json = {};  ///< Of a field that can be left out.
    std::string_view schema = {};  ///< The named schema for the value of the field, or for entries.
    /// The maximum is checked, but is not in the schema, because it was not in that of a release.
    bool is_max_unstated = false;
    /// The daemon checks the range of a number and the choices, not the API.
    bool is_checked_later = false;
};

inline constexpr Rules kNoRules{};

/// The schemas by name: components.schemas of the document.
class Schemas {
public:
    /// Returns a reference to the schema.
    boost::json::object add(std::string_view name, boost::json::object schema);
    [[nodiscard]] const boost::json::object& all() const { return schemas_; }

private:
    boost::json::object schemas_;
};

/// {"$ref": "#/components/schemas/NAME"}
boost::json::object reference_to(std::string_view name);

/// What allows null too.
boost::json::object or_null(boost::json::object schema);

/// The schema of one JSON object while its fields are added.
class ObjectSchema {
public:
    enum class Presence : std::uint8_t { required, optional };

    explicit ObjectSchema(Schemas& schemas) : schemas_(schemas) {}

    /// Only the first call counts: an object can include all fields of another one.
    void name(std::string_view name, std::string_view about);
    void add(std::string_view key, boost::json::object type, const Rules& rules, Presence presence);
    /// `key` for text, `key`_base64 for other bytes.
    void add_bytes(std::string_view key, boost::json::object type, const Rules& rules);

    /// The schema, or a reference to it if it has a name.
    [[nodiscard]] boost::json::object finish();
    [[nodiscard]] Schemas& schemas() { return schemas_; }

private:
    Schemas& schemas_;
    std::string name_;
    std::string about_;
    boost::json::object properties_;
    boost::json::array required_;
};

// -- The schemas of simple types --

template <typename T>
concept Text = std::convertible_to<const T&, std::string_view>;

/// A typed value of a view that answers show as a string.
template <typename T>
concept Formatted = std::is_enum_v<T> || std::same_as<T, MemberId> || std::same_as<T, Stamp> ||
                    std::same_as<T, Endpoint>;

template <typename T>
inline constexpr bool kIsOptional = false;
template <typename T>
inline constexpr bool kIsOptional<std::optional<T>> = true;

template <typename T>
inline constexpr bool kIsList = false;
template <typename T>
inline constexpr bool kIsList<std::vector<T>> = true;

/// Pairs of a name and a value: an object in JSON.
template <typename T>
inline constexpr bool kIsMap = false;
template <typename T>
    requires std::integral<T> || std::same_as<T, std::string>
inline constexpr bool kIsMap<std::vector<std::pair<std::string, T>>> = true;

/// Two numbers: a list of two.
template <typename T>
inline constexpr bool kIsPair = false;
template <std::integral T>
inline constexpr bool kIsPair<std::pair<T, T>> = true;

inline boost::json::object list_schema(boost::json::object items) {
    return {{"type", "array"}, {"items", std::move(items)}};
}

/// Of a text, number, truth value or SQL value; or of a list or map of these.
template <typename T>
boost::json::object simple_schema() {
    if constexpr (kIsMap<T>) {
        using Value = typename T::value_type::second_type;
        return {{"type", "object"}, {"additionalProperties", simple_schema<Value>()}};
    } else if constexpr (kIsList<T>) {
        return list_schema(simple_schema<typename T::value_type>());
    } else if constexpr (std::same_as<T, control::SqlValue>) {
        return {{"type", {"string", "number", "boolean", "null"}}};
    } else {
        return {{"type", std::same_as<T, bool>    ? "boolean"
                         : std::integral<T>       ? "integer"
                         : std::floating_point<T> ? "number"
                                                  : "string"}};
    }
}

}  // namespace grapevine::api
