#include "daemon/settings/config_values.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cctype>
#include <charconv>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/error.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "base/text/duration.hpp"
#include "daemon/settings/address_rule.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {

namespace {

using control::SettingValue;
using Type = control::Setting::Type;

struct Unit {
    std::string_view name;
    std::uint64_t factor;
};
// Largest first: formatting uses the first that divides the value.
constexpr std::array<Unit, 5> kDurationUnits = {
    {{"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000}, {"s", 1000}, {"ms", 1}}};
constexpr std::array<Unit, 5> kSizeUnits = {
    {{"GiB", 1ULL << 30U}, {"MiB", 1ULL << 20U}, {"KiB", 1ULL << 10U}, {"B", 1}, {"", 1}}};

constexpr Duration kDurationMax = std::chrono::days(3650);
constexpr std::uint64_t kSizeMax = 1ULL << 60U;

Outcome<std::uint64_t> parse_quantity(std::string_view text, std::span<const Unit> units,
                                      std::uint64_t max, std::string_view what,
                                      std::string_view cure) {
    std::uint64_t count = 0;
    const char* const last = text.data() + text.size();
    const auto [end, error] = std::from_chars(text.data(), last, count, 10);
    const std::string_view unit_name(end, static_cast<std::size_t>(last - end));
    const auto unit = std::ranges::find(units, unit_name, &Unit::name);
    std::string problem;
    if (error == std::errc::invalid_argument) {
        problem = fmt::format("is not a {}", what);
    } else if (unit == units.end()) {
        problem = unit_name.empty()
                      ? "has no unit"
                      : fmt::format("has the unknown unit '{}'", printable(unit_name));
    } else if (error != std::errc() || count > max / unit->factor) {
        problem = "is too large";
    } else {
        return count * unit->factor;
    }
    return refuse(Refusal::Code::invalid, fmt::format("'{}' {}", printable(text), problem),
                  std::string(cure));
}

std::string format_quantity(std::uint64_t value, std::span<const Unit> units) {
    for (const Unit& unit : units) {
        if (value != 0 && value % unit.factor != 0) continue;
        return fmt::format("{}{}", value / unit.factor, unit.name);
    }
    return fmt::format("{}", value);
}

/// "rack=r1": split at the first '='.
Outcome<std::pair<std::string, std::string>> parse_label(std::string_view text) {
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' is not a label: it has no '='", printable(text)),
                      R"(write KEY=VALUE, such as rack=r1; commas separate labels, )"
                      R"(so write one in a value as in 'roles=web\,db')");
    }
    return std::pair(std::string(trim(text.substr(0, equals))),
                     std::string(trim(text.substr(equals + 1))));
}

}  // namespace

Outcome<std::int64_t> parse_duration_ms(std::string_view text) {
    const auto duration = parse_duration(text);
    if (duration && *duration <= kDurationMax) {
        return std::chrono::ceil<std::chrono::milliseconds>(*duration).count();
    }
    const std::string_view problem = duration                     ? "is too large"
                                     : parse_number<double>(text) ? "has no unit"
                                                                  : "is not a duration";
    return refuse(Refusal::Code::invalid, fmt::format("'{}' {}", printable(text), problem),
                  "write a number and ms, s, m, h or d, such as 30s or 5m");
}

std::string format_duration_ms(std::int64_t milliseconds) {
    if (milliseconds == 0) return "0s";
    return format_quantity(static_cast<std::uint64_t>(milliseconds), kDurationUnits);
}

Outcome<std::uint64_t> parse_size(std::string_view text) {
    return parse_quantity(
        text, kSizeUnits, kSizeMax, "size",
        "write a whole number of bytes, or one with KiB, MiB or GiB, such as 16MiB");
}

std::string format_size(std::uint64_t bytes) {
    if (bytes == 0) return "0B";
    return format_quantity(bytes, kSizeUnits);
}

Outcome<std::int64_t> parse_integer(std::string_view text, std::int64_t min, std::int64_t max) {
    std::int64_t value = 0;
    const char* const last = text.data() + text.size();
    const auto [end, error] = std::from_chars(text.data(), last, value, 10);
    const bool is_number = error != std::errc::invalid_argument && end == last;
    if (is_number && error == std::errc() && value >= min && value <= max) return value;
    return refuse(
        Refusal::Code::invalid,
        fmt::format(fmt::runtime(is_number ? "{} is out of range" : "'{}' is not a whole number"),
                    printable(text)),
        fmt::format("write a whole number from {} to {}", min, max));
}

std::size_t index_of(std::span<const std::string_view> choices, std::string_view name) {
    const auto found = std::ranges::find(choices, name);
    assert(found != choices.end() && "checked");
    return static_cast<std::size_t>(found - choices.begin());
}

std::vector<std::string> split_list(std::string_view text) {
    if (trim(text, kBlanksAndLineEnds).empty()) return {};
    std::vector<std::string> parts(1);
    for (const char letter : text) {
        if (letter != ',') {
            parts.back() += letter;
        } else if (parts.back().ends_with('\\')) {
            parts.back().back() = ',';
        } else {
            parts.emplace_back();
        }
    }
    for (std::string& part : parts) part = std::string(trim(part, kBlanksAndLineEnds));
    return parts;
}

std::vector<std::string> split_lists(const std::vector<std::string>& texts) {
    std::vector<std::string> parts;
    for (const std::string& text : texts) {
        for (std::string& part : split_list(text)) parts.push_back(std::move(part));
    }
    return parts;
}

bool is_switch(const control::Setting& key) {
    return key.alone == "on" || std::ranges::count(key.choices, "on") > 0;
}

std::string as_switch(std::string text) {
    if (text == "true") return "on";
    if (text == "false") return "off";
    return text;
}

std::string value_text(const control::Setting& key, const SettingValue& value) {
    if (const auto* const text = std::get_if<std::string>(&value)) return *text;
    if (const auto* const number = std::get_if<std::int64_t>(&value))
        return number_text(key, *number);
    if (const auto* const list = std::get_if<std::vector<std::string>>(&value))
        return fmt::format("{}", fmt::join(*list, ","));
    std::string text;
    for (const auto& [name, label] : std::get<control::Labels>(value))
        text += fmt::format("{}{}={}", text.empty() ? "" : ",", name, label);
    return text;
}

std::string number_text(const control::Setting& key, std::int64_t value) {
    if (key.type == Type::duration) return format_duration_ms(value);
    if (key.type == Type::size) return format_size(static_cast<std::uint64_t>(value));
    return fmt::format("{}", value);
}

Outcome<void> check_address(const std::string& text) {
    if (Endpoint::parse(text)) return {};
    const std::size_t colon = text.find(':');
    if (colon != std::string::npos && std::isalpha(static_cast<unsigned char>(text[0])) != 0 &&
        parse_number<std::uint16_t>(text.substr(colon + 1))) {
        return refuse(
            Refusal::Code::invalid,
            fmt::format("'{}' is a name, and not an IP address", printable(text.substr(0, colon))),
            fmt::format("write its address, such as 127.0.0.1{0} or [::1]{0}", text.substr(colon)));
    }
    return refuse(Refusal::Code::invalid,
                  fmt::format("'{}' is not an address with a port", printable(text)),
                  "write one such as 127.0.0.1:9471 or [::]:9471; port 0 selects one");
}

Outcome<void> check_key_value(const control::Setting& key, const SettingValue& value) {
    const auto within = [](auto amount, std::int64_t min, std::int64_t max) {
        return std::cmp_greater_equal(amount, min) && std::cmp_less_equal(amount, max);
    };
    if (const auto* labels = std::get_if<control::Labels>(&value)) return check_labels(*labels);
    if (const auto* number = std::get_if<std::int64_t>(&value)) {
        if (within(*number, key.min, key.max)) return {};
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} is out of range", number_text(key, *number)),
                      fmt::format("write a value from {}", range_of(key)));
    }
    if (const auto* list = std::get_if<std::vector<std::string>>(&value)) {
        if (within(list->size(), 0, key.max)) return {};
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} entries, more than {}", list->size(), key.max),
                      fmt::format("write at most {}", key.max));
    }
    const std::string& text = std::get<std::string>(value);
    if (key.type == Type::choice && std::ranges::find(key.choices, text) == key.choices.end()) {
        return refuse(Refusal::Code::invalid, fmt::format("'{}' is not known", printable(text)),
                      nearest_cure(text, key.choices));
    }
    if (key.type == Type::address && !key.is_of_overlay()) return check_address(text);
    if (key.type == Type::address) GV_TRY_VOID(AddressRule::parse(text, 0));
    if (key.type == Type::text && key.max != 0 && !within(text.size(), key.min, key.max)) {
        return refuse(Refusal::Code::over_limit, fmt::format("has {} bytes", text.size()),
                      fmt::format("write {} to {} bytes", key.min, key.max));
    }
    return {};
}

Outcome<SettingValue> parse_key_value(const control::Setting& key,
                                      const std::vector<std::string>& texts,
                                      const std::string& folder) {
    if (key.type == Type::list) {
        // `check_overlay_spec` checks those of overlays.
        if (!key.is_of_overlay()) GV_TRY_VOID(check_key_value(key, texts));
        return SettingValue(texts);
    }
    const std::string text = texts.empty() ? "" : texts.back();
    SettingValue value = is_switch(key) ? as_switch(text) : text;
    if (key.type == Type::labels) {
        control::Labels& labels = value.emplace<control::Labels>();
        for (const std::string& label : texts) labels.push_back(GV_TRY(parse_label(label)));
    }
    if (key.type == Type::integer) value = GV_TRY(parse_integer(text, key.min, key.max));
    if (key.type == Type::size) value = static_cast<std::int64_t>(GV_TRY(parse_size(text)));
    if (key.type == Type::duration) value = GV_TRY(parse_duration_ms(text));
    if (key.type == Type::path) {
        if (text.empty() && key.name == "http.socket") return value;  // No socket.
        if (text.empty())
            return refuse(Refusal::Code::invalid, "is empty", "write a path, or remove the key");
        value = absolute_path(text, folder);
    }
    GV_TRY_VOID(check_key_value(key, value));
    return value;
}

std::string range_of(const control::Setting& key) {
    if (!key.is_number()) return "";
    return fmt::format("{} to {}", number_text(key, key.min), number_text(key, key.max));
}

std::optional<Endpoint> endpoint_of(const std::string& ip, std::int64_t port) {
    const bool is_v6 = ip.find(':') != std::string::npos;
    const auto parsed =
        Endpoint::parse(fmt::format(fmt::runtime(is_v6 ? "[{}]:{}" : "{}:{}"), ip, port));
    return parsed ? std::optional(*parsed) : std::nullopt;
}

std::string absolute_path(const std::string& path, const std::string& folder) {
    std::error_code error;
    std::filesystem::path result(path);
    if (result.is_relative() && !folder.empty()) result = folder / result;
    const auto absolute = std::filesystem::absolute(result, error);
    return (error ? result : absolute).lexically_normal().string();
}

}  // namespace grapevine::daemon
