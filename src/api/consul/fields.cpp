#include "api/consul/fields.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>

#include "base/nearest.hpp"
#include "base/text.hpp"
#include "control/go_duration.hpp"

namespace grapevine::api::consul {
namespace {

std::string plain_name(std::string_view name) {
    std::string text = to_lower(name);
    std::erase(text, '_');
    return text;
}

}  // namespace

bool is_absent(const json::value& value) {
    if (const json::object* const object = value.if_object()) {
        // An empty object inside asks for something with its defaults: {"SidecarService": {}}.
        return std::ranges::all_of(*object, [](const auto& field) {
            return !field.value().is_object() && is_absent(field.value());
        });
    }
    if (value.is_array()) return value.get_array().empty();
    if (value.is_string()) return value.get_string().empty();
    if (value.is_bool()) return !value.get_bool();
    return value.is_null() || value.to_number<double>() == 0;
}

Fields::Fields(const json::value* value, std::string_view name) {
    if (value == nullptr || !expect(value->is_object(), name, "an object")) return;
    for (const json::key_value_pair& field : value->get_object()) {
        // An object can be metadata, whose empty values count.
        if (!field.value().is_object() && is_absent(field.value())) continue;
        if (unread_.emplace(plain_name(field.key()), &field).second) continue;
        note(refuse(Refusal::Code::invalid, "is given twice", "give it once", field.key()).error());
    }
}

const json::value* Fields::take(std::string_view name) {
    known_.push_back(name);
    const auto field = unread_.extract(plain_name(name));
    return field ? &field.mapped()->value() : nullptr;
}

bool Fields::truth(std::string_view name) {
    const json::value* const value = take(name);
    return value != nullptr && expect(value->is_bool(), name, "true or false");
}

std::uint64_t Fields::number(std::string_view name, std::uint64_t otherwise) {
    const json::value* const value = take(name);
    return value == nullptr ? otherwise : number_of(*value, name);
}

std::uint16_t Fields::short_number(std::string_view name) {
    const std::uint64_t value = number(name, 0);
    return expect(value <= UINT16_MAX, name, "at most 65535") ? static_cast<std::uint16_t>(value)
                                                              : std::uint16_t{0};
}

std::uint64_t Fields::duration_ms(std::string_view name) {
    const json::value* const value = take(name);
    if (value == nullptr) return 0;
    if (!value->is_string()) return (number_of(*value, name) + 999'999) / 1'000'000;
    if (const auto parsed = control::parse_go_duration_ms(value->get_string())) return *parsed;
    // Clients look for Go's words.
    note(refuse(Refusal::Code::invalid, "invalid duration", "write it like \"10s\"", name).error());
    return 0;
}

std::vector<std::string> Fields::texts(std::string_view name) {
    const json::value* const value = take(name);
    if (value == nullptr || !expect(value->is_array(), name, "a list")) return {};
    std::vector<std::string> all;
    for (const json::value& each : value->get_array()) all.push_back(text_of(&each, name));
    return all;
}

std::vector<const json::value*> Fields::objects(std::initializer_list<std::string_view> names) {
    std::vector<const json::value*> all;
    for (const std::string_view name : names) {
        const json::value* const value = take(name);
        if (value == nullptr) continue;
        if (!value->is_array()) {
            all.push_back(value);
            continue;
        }
        for (const json::value& each : value->get_array()) all.push_back(&each);
    }
    std::erase_if(all, [](const json::value* each) { return is_absent(*each); });
    return all;
}

control::Labels Fields::labels(std::string_view name) {
    const json::value* const value = take(name);
    if (value == nullptr || !expect(value->is_object(), name, "an object")) return {};
    std::map<std::string, std::string> sorted;
    for (const auto& field : value->get_object()) {
        std::string& text = sorted[std::string(field.key())];
        if (!field.value().is_array()) {
            text = text_of(&field.value(), name);
            continue;
        }
        for (const json::value& part : field.value().get_array())
            text.append(text.empty() ? "" : ", ").append(text_of(&part, name));
    }
    return {sorted.begin(), sorted.end()};
}

void Fields::forbid(std::initializer_list<std::string_view> names, std::string_view why) {
    for (const std::string_view name : names) {
        const auto field = unread_.extract(plain_name(name));
        if (field && !is_absent(field.mapped()->value()))
            note(unsupported(fmt::format("the field {}", name), why).error());
    }
}

void Fields::take_tenancy() {
    for (const std::string_view name : {"Namespace", "Partition"}) {
        const std::string value = text(name);
        expect(value.empty() || value == "default", name, "\"default\"");
    }
}

Attempt<void> Fields::end() const {
    if (failure_) return std::unexpected(*failure_);
    for (const auto& [name, field] : unread_) {
        if (is_absent(field->value())) continue;
        const auto similar = std::ranges::find_if(known_, [&](std::string_view known) {
            const std::string plain = plain_name(known);
            return nearest_name(name, std::array{std::string_view(plain)}).has_value();
        });
        return refuse(
            Refusal::Code::invalid, "unknown field",
            nearest_cure(similar != known_.end() ? *similar : std::string_view(field->key()),
                         known_),
            field->key());
    }
    return {};
}

std::string Fields::text_of(const json::value* value, std::string_view name) {
    if (value == nullptr || value->is_null() || !expect(value->is_string(), name, "a text"))
        return {};
    return std::string(value->get_string());
}

std::uint64_t Fields::number_of(const json::value& value, std::string_view name) {
    const bool is_whole = value.is_int64() && value.get_int64() > 0;
    return expect(is_whole, name, "a positive whole number")
               ? static_cast<std::uint64_t>(value.get_int64())
               : 0;
}

bool Fields::expect(bool holds, std::string_view name, std::string_view form) {
    if (!holds) {
        note(refuse(Refusal::Code::invalid, "has an invalid value", fmt::format("give {}", form),
                    name)
                 .error());
    }
    return holds;
}

void Fields::note(const Failure& failure) {
    if (!failure_) failure_ = failure;
}

}  // namespace grapevine::api::consul
