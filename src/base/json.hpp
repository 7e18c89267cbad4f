#pragma once

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/bytes.hpp"

// Reads JSON without trusting its shape: a field that is missing or has another type is empty or
// zero. For responses of daemons, and for values that any member can write. Requests
// of users need errors instead, and are read by api/json.
//
// A module that includes this file links Boost::json; `base` itself does not.
namespace grapevine {

/// Null if `text` is not JSON.
inline boost::json::value json_or_null(std::string_view text) {
    std::error_code error;
    return boost::json::parse(text, error);
}

/// Null if there is no such field.
inline const boost::json::value& value_at(const boost::json::value& object, std::string_view key) {
    static const boost::json::value kNull;
    const auto* const found = object.is_object() ? object.get_object().if_contains(key) : nullptr;
    return found != nullptr ? *found : kNull;
}

inline std::string string_at(const boost::json::value& object, std::string_view key) {
    const auto* const text = value_at(object, key).if_string();
    return text != nullptr ? std::string(text->data(), text->size()) : std::string();
}

/// A string, or the bytes that the API gives as "KEY_base64" because they are not UTF-8.
inline std::string bytes_at(const boost::json::value& object, std::string_view key) {
    if (value_at(object, key).is_string()) return string_at(object, key);
    const auto bytes = from_base64(string_at(object, std::string(key) + "_base64"));
    return bytes ? std::string(as_text(*bytes)) : std::string();
}

inline double real_of(const boost::json::value& value) {
    return value.is_number() ? value.to_number<double>() : 0;
}

/// Drops a fraction. Zero if the number does not fit.
inline std::int64_t integer_of(const boost::json::value& value) {
    if (value.is_int64()) return value.get_int64();
    if (value.is_uint64()) {
        return std::in_range<std::int64_t>(value.get_uint64())
                   ? static_cast<std::int64_t>(value.get_uint64())
                   : 0;
    }
    const double real = real_of(value);
    return real > -0x1p63 && real < 0x1p63 ? static_cast<std::int64_t>(real) : 0;
}

inline double real_at(const boost::json::value& object, std::string_view key) {
    return real_of(value_at(object, key));
}

inline std::int64_t number_at(const boost::json::value& object, std::string_view key) {
    return integer_of(value_at(object, key));
}

inline bool truth_at(const boost::json::value& object, std::string_view key) {
    const bool* const truth = value_at(object, key).if_bool();
    return truth != nullptr && *truth;
}

inline const boost::json::array& items_at(const boost::json::value& object, std::string_view key) {
    static const boost::json::array kEmpty;
    const auto* const items = value_at(object, key).if_array();
    return items != nullptr ? *items : kEmpty;
}

inline const boost::json::object& table_at(const boost::json::value& object, std::string_view key) {
    static const boost::json::object kEmpty;
    const auto* const table = value_at(object, key).if_object();
    return table != nullptr ? *table : kEmpty;
}

}  // namespace grapevine
