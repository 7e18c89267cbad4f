#include "api/json/schema.hpp"

#include <boost/json/parse.hpp>
#include <cmath>

namespace grapevine::api {

namespace json = boost::json;

namespace {

/// Whole numbers without a fraction: 64 instead of 6.4E1.
json::value number_of(double number) {
    if (number != std::floor(number)) return number;
    return static_cast<std::int64_t>(number);
}

void add_limits(json::object& schema, const Rules& rules) {
    const std::string type(schema.at("type").is_string() ? schema.at("type").as_string() : "");
    const bool is_number = type == "integer" || type == "number";
    const std::string suffix = is_number          ? "imum"
                               : type == "array"  ? "Items"
                               : type == "object" ? "Properties"
                                                  : "Length";
    const bool has_max = rules.max != 0 && !rules.is_max_unstated;
    if (rules.min != 0 || (is_number && has_max)) schema["min" + suffix] = number_of(rules.min);
    if (has_max) schema["max" + suffix] = number_of(rules.max);
}

json::object with_rules(json::object schema, const Rules& rules) {
    const bool is_list = schema.contains("items");
    if (!rules.schema.empty()) {
        json::object reference = reference_to(rules.schema);
        schema = is_list ? list_schema(std::move(reference)) : std::move(reference);
    }
    if (!rules.one_of.empty()) {
        json::object& one = is_list ? schema["items"].as_object() : schema;
        one["enum"] = json::array(rules.one_of.begin(), rules.one_of.end());
    }
    if (schema.contains("type")) add_limits(schema, rules);
    if (!rules.pattern.empty()) schema["pattern"] = rules.pattern;
    if (!rules.about.empty()) schema["description"] = rules.about;
    if (!rules.example.empty()) schema["examples"] = json::array{json::parse(rules.example)};
    if (!rules.default_json.empty()) schema["default"] = json::parse(rules.default_json);
    return schema;
}

}  // namespace

json::object Schemas::add(std::string_view name, json::object schema) {
    schemas_[name] = std::move(schema);
    return reference_to(name);
}

json::object reference_to(std::string_view name) {
    return {{"$ref", "#/components/schemas/" + std::string(name)}};
}

json::object or_null(json::object schema) {
    if (schema.contains("type") && !schema.contains("items")) {
        schema["type"] = json::array{schema["type"], "null"};
        return schema;
    }
    return {{"oneOf", json::array{std::move(schema), json::object{{"type", "null"}}}}};
}

void ObjectSchema::name(std::string_view name, std::string_view about) {
    if (!name_.empty()) return;
    name_ = name;
    about_ = about;
}

void ObjectSchema::add(std::string_view key, json::object type, const Rules& rules,
                       Presence presence) {
    properties_[key] = with_rules(std::move(type), rules);
    if (presence == Presence::required) required_.emplace_back(key);
}

void ObjectSchema::add_bytes(std::string_view key, json::object type, const Rules& rules) {
    add(key, std::move(type), rules, Presence::optional);
    properties_[std::string(key) + "_base64"] = {{"type", "string"}, {"contentEncoding", "base64"}};
}

json::object ObjectSchema::finish() {
    json::object schema{{"type", "object"}, {"additionalProperties", false}};
    if (!required_.empty()) schema["required"] = std::move(required_);
    if (!about_.empty()) schema["description"] = about_;
    schema["properties"] = std::move(properties_);
    return name_.empty() ? std::move(schema) : schemas_.add(name_, std::move(schema));
}

}  // namespace grapevine::api
