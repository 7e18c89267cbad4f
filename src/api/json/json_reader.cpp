#include "api/json/json_reader.hpp"

#include <algorithm>
#include <boost/json/value.hpp>
#include <fmt/core.h>

#include "api/json/json_value.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"

namespace grapevine::api {
namespace {

namespace json = boost::json;

std::string_view kind_name(const json::value& value) {
    switch (value.kind()) {
        case json::kind::null:
            return "null";
        case json::kind::bool_:
            return "true or false";
        case json::kind::int64:
        case json::kind::uint64:
        case json::kind::double_:
            return "a number";
        case json::kind::string:
            return "a string";
        case json::kind::array:
            return "an array";
        case json::kind::object:
            return "an object";
    }
    return "something else";
}

std::unexpected<Refusal> wrong_type(std::string_view field, std::string_view expected,
                                    const json::value& value) {
    return refuse(Refusal::Code::invalid,
                  fmt::format("expected {}, got {}", expected, kind_name(value)),
                  fmt::format("give {}, or leave the key out", expected), field);
}

std::unexpected<Refusal> too_many(std::string_view field, std::size_t count,
                                  std::size_t count_max) {
    return refuse(Refusal::Code::over_limit, fmt::format("has {} entries", count),
                  fmt::format("give at most {}", count_max), field);
}

std::string string_of(const json::value& value) {
    return {value.get_string().data(), value.get_string().size()};
}

std::optional<control::SqlValue> sql_value_of(const json::value& value) {
    if (value.is_string()) return string_of(value);
    if (value.is_bool()) return std::int64_t{value.get_bool()};
    if (value.is_int64()) return value.get_int64();
    if (value.is_number()) return value.to_number<double>();
    if (value.is_null()) return std::monostate();
    return std::nullopt;
}

}  // namespace

std::unexpected<Refusal> missing(std::string_view key, std::string_view example) {
    return refuse(Refusal::Code::invalid, "the key is missing",
                  fmt::format("give it, as in \"{}\": {}", key, example), key);
}

Outcome<JsonReader> JsonReader::parse(std::string_view text,
                                      std::span<const std::string_view> known) {
    json::value value = GV_TRY(parse_json(text));
    if (!value.is_object()) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("expected an object, got {}", kind_name(value)),
                      "send a JSON object: {\"" + std::string(known.front()) + "\": ...}");
    }
    GV_TRY_VOID(check_keys(value.get_object(), known));
    return JsonReader(std::move(value.get_object()));
}

Outcome<void> JsonReader::check_keys(const json::object& object,
                                     std::span<const std::string_view> known) {
    for (const auto& [key, unused] : object) {
        const std::string_view name(key.data(), key.size());
        if (std::ranges::find(known, name) != known.end()) continue;
        return refuse(Refusal::Code::invalid, "unknown key", nearest_cure(name, known), name);
    }
    return {};
}

Outcome<std::optional<std::string_view>> JsonReader::view(std::string_view key) const {
    const json::value* const value = find(key);
    if (value == nullptr) return std::nullopt;
    if (!value->is_string()) return wrong_type(key, "a string", *value);
    return std::string_view(value->get_string().data(), value->get_string().size());
}

Outcome<std::optional<std::string>> JsonReader::text(std::string_view key) const {
    const auto found = GV_TRY(view(key));
    return found ? std::optional(std::string(*found)) : std::nullopt;
}

Outcome<std::optional<bool>> JsonReader::truth(std::string_view key) const {
    const json::value* const value = find(key);
    if (value == nullptr) return std::nullopt;
    if (!value->is_bool()) return wrong_type(key, "true or false", *value);
    return value->get_bool();
}

Outcome<std::optional<std::uint64_t>> JsonReader::whole(std::string_view key, std::uint64_t maximum,
                                                        std::uint64_t minimum) const {
    const json::value* const value = find(key);
    if (value == nullptr) return std::nullopt;
    if (!value->is_number()) return wrong_type(key, "a whole number", *value);
    boost::system::error_code error;
    const auto number = value->to_number<std::uint64_t>(error);
    if (!error && number >= minimum && number <= maximum) return number;
    return refuse(Refusal::Code::invalid, "not a whole number in the range of this key",
                  fmt::format("give a whole number from {} to {}", minimum, maximum), key);
}

Outcome<std::optional<double>> JsonReader::number(std::string_view key, double minimum,
                                                  double maximum) const {
    const json::value* const value = find(key);
    if (value == nullptr) return std::nullopt;
    if (!value->is_number()) return wrong_type(key, "a number", *value);
    const double number = value->to_number<double>();
    if (number >= minimum && number <= maximum) return number;
    return refuse(Refusal::Code::invalid, fmt::format("{} is out of range", number),
                  fmt::format("give a number from {} to {}", minimum, maximum), key);
}

template <typename Entry, typename Read>
Outcome<std::optional<std::vector<Entry>>> JsonReader::list(std::string_view key,
                                                            std::size_t count_max,
                                                            std::string_view expected,
                                                            Read read) const {
    const json::value* const value = find(key);
    if (value == nullptr) return std::nullopt;
    if (!value->is_array()) {
        return wrong_type(key, fmt::format("an array of {}s", expected), *value);
    }
    const json::array& array = value->get_array();
    if (array.size() > count_max) return too_many(key, array.size(), count_max);
    std::vector<Entry> entries;
    for (const json::value& item : array) {
        std::optional<Entry> entry = read(item);
        if (!entry) {
            return wrong_type(fmt::format("{}[{}]", key, entries.size()),
                              fmt::format("a {}", expected), item);
        }
        entries.push_back(*std::move(entry));
    }
    return entries;
}

Outcome<std::optional<std::vector<std::string>>> JsonReader::texts(std::string_view key,
                                                                   std::size_t count_max) const {
    return list<std::string>(key, count_max, "string", [](const json::value& item) {
        return item.is_string() ? std::optional(string_of(item)) : std::nullopt;
    });
}

Outcome<std::optional<std::vector<control::SqlValue>>> JsonReader::values(
    std::string_view key, std::size_t count_max) const {
    return list<control::SqlValue>(key, count_max, "SQL value", sql_value_of);
}

Outcome<std::optional<std::vector<std::uint64_t>>> JsonReader::wholes(std::string_view key,
                                                                      std::size_t count_max,
                                                                      std::uint64_t maximum) const {
    const std::string expected = fmt::format("whole number up to {}", maximum);
    return list<std::uint64_t>(key, count_max, expected, [maximum](const json::value& item) {
        boost::system::error_code error;
        const auto number = item.to_number<std::uint64_t>(error);
        return !error && number <= maximum ? std::optional(number) : std::nullopt;
    });
}

Outcome<std::optional<control::Labels>> JsonReader::labels(std::string_view key,
                                                           std::size_t count_max) const {
    const json::value* const value = find(key);
    if (value == nullptr) return std::nullopt;
    if (!value->is_object()) return wrong_type(key, "an object of strings", *value);
    const json::object& object = value->get_object();
    if (object.size() > count_max) return too_many(key, object.size(), count_max);
    control::Labels labels;
    for (const auto& [name, label] : object) {
        const std::string_view label_key(name.data(), name.size());
        if (!label.is_string()) {
            return wrong_type(fmt::format("{}.{}", key, label_key), "a string", label);
        }
        labels.emplace_back(label_key, string_of(label));
    }
    std::ranges::sort(labels);
    return labels;
}

Outcome<std::vector<JsonReader>> JsonReader::objects(
    std::string_view key, std::size_t count_max, std::span<const std::string_view> known) const {
    const auto found = GV_TRY(list<json::object>(key, count_max, "object", [](const auto& item) {
        return item.is_object() ? std::optional(item.get_object()) : std::nullopt;
    }));
    std::vector<JsonReader> readers;
    for (const json::object& object : found.value_or(std::vector<json::object>())) {
        if (auto checked = check_keys(object, known); !checked) {
            Refusal refusal = checked.error();
            refusal.field = fmt::format("{}[{}].{}", key, readers.size(), refusal.field);
            return std::unexpected(std::move(refusal));
        }
        readers.push_back(JsonReader(object));
    }
    return readers;
}

Outcome<std::optional<Bytes>> JsonReader::bytes(std::string_view key, std::size_t bytes_max) const {
    const std::string encoded_key = std::string(key) + "_base64";
    const auto encoded = GV_TRY(view(encoded_key));
    const auto plain = GV_TRY(view(key));
    if (!plain && !encoded) return std::nullopt;
    if (plain && encoded) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("both {} and {} are given", key, encoded_key), "give one of them",
                      key);
    }
    const std::string field = plain ? std::string(key) : encoded_key;
    const ByteView raw = as_bytes(plain.value_or(""));
    auto bytes = plain ? Result<Bytes>(Bytes(raw.begin(), raw.end())) : from_base64(*encoded);
    if (!bytes) {
        return refuse(Refusal::Code::invalid, "not valid base64",
                      "use the alphabet of RFC 4648 section 4, with padding", field);
    }
    GV_TRY_VOID(check_size(field, bytes->size(), bytes_max));
    return *std::move(bytes);
}

}  // namespace grapevine::api
