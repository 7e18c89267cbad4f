#include "control/settings.hpp"

#include <algorithm>
#include <cassert>

#include "base/overloaded.hpp"

namespace grapevine::control {

bool Setting::is_number() const {
    return type == Type::integer || type == Type::size || type == Type::duration;
}

std::string_view Setting::last_name() const {
    return name.substr(name.find('.') + 1);  // The whole name if there is no dot.
}

std::string Setting::flag() const {
    if (!own_flag.empty()) return std::string(own_flag);
    std::string text = "--" + std::string(is_of_overlay() ? last_name() : name);
    std::ranges::replace_if(text, [](char letter) { return letter == '.' || letter == '_'; }, '-');
    return text;
}

std::string Setting::environment() const {
    std::string text = "GRAPEVINE_";
    for (const char letter : name) {
        const bool is_lower = letter >= 'a' && letter <= 'z';
        text += is_lower ? static_cast<char>(letter - 'a' + 'A') : '_';
    }
    return text;
}

std::string Setting::json_name() const {
    return std::string(last_name()) + (type == Type::duration ? "_ms" : "");
}

std::optional<SettingValue> value_of(const Setting& setting, const OverlaySpec& spec) {
    using Value = std::optional<SettingValue>;
    return std::visit(
        Overloaded{
            [](std::monostate) { return Value(); },
            [&](std::optional<bool> OverlaySpec::* field) {
                return spec.*field ? Value(std::string(setting.choices[*(spec.*field) ? 1 : 0]))
                                   : Value();
            },
            [&](auto field) { return spec.*field ? Value(*(spec.*field)) : Value(); },
        },
        setting.field);
}

void set_value(const Setting& setting, OverlaySpec& spec, SettingValue value) {
    std::visit(Overloaded{
                   [](std::monostate) { assert(false && "a setting of an overlay has a field"); },
                   [&](std::optional<bool> OverlaySpec::* field) {
                       spec.*field = std::get<std::string>(value) == setting.choices[1];
                   },
                   [&]<typename T>(std::optional<T> OverlaySpec::* field) {
                       spec.*field = std::get<T>(std::move(value));
                   },
               },
               setting.field);
}

void clear_value(const Setting& setting, OverlaySpec& spec) {
    std::visit(Overloaded{[](std::monostate) {}, [&](auto field) { (spec.*field).reset(); }},
               setting.field);
}

OverlaySpec merged(OverlaySpec base, const OverlaySpec& next) {
    for (const Setting& setting : overlay_settings()) {
        if (auto value = value_of(setting, next)) set_value(setting, base, *std::move(value));
    }
    if (next.gossiperl) base.gossiperl = next.gossiperl;
    return base;
}

}  // namespace grapevine::control
