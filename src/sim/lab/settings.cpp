#include "sim/lab/settings.hpp"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <fmt/core.h>
#include <utility>

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "base/text/percent.hpp"
#include "sim/limits.hpp"

namespace grapevine::sim::lab {
namespace {

using Type = Setting::Type;

/// Room for all settings of one experiment as text: a dozen, each at most 40 bytes.
constexpr std::size_t kSettingsBytesMax = 1024;

using Pairs = std::vector<std::pair<std::string, std::string>>;

Pairs pairs_of(std::string_view link) {
    if (const std::size_t mark = link.find_last_of("?#"); mark != std::string_view::npos) {
        link.remove_prefix(mark + 1);
    }
    Pairs pairs;
    while (!link.empty()) {
        std::string_view value = take_part(link, '&');
        if (value.empty()) continue;
        const std::string_view key = take_part(value, '=');
        pairs.emplace_back(percent_decoded(key), percent_decoded(value));
    }
    return pairs;
}

/// The position of `wanted` in `names`.
Outcome<std::size_t> find_name(const std::vector<std::string_view>& names, std::string_view wanted,
                               std::string_view field, std::string message) {
    const auto found = std::ranges::find(names, wanted);
    if (found != names.end()) return static_cast<std::size_t>(found - names.begin());
    return refuse(Refusal::Code::invalid, std::move(message), nearest_cure(wanted, names), field);
}

Outcome<Kind> kind_of(const Pairs& pairs) {
    const auto given =
        std::ranges::find(pairs, "experiment", &std::pair<std::string, std::string>::first);
    if (given == pairs.end()) {
        return refuse(Refusal::Code::invalid, "the link names no experiment",
                      "begin it with experiment=rumor", "experiment");
    }
    const std::string_view name = given->second;
    std::vector<std::string_view> names;
    for (const Experiment& experiment : catalogue()) names.push_back(experiment.name);
    return static_cast<Kind>(
        GV_TRY(find_name(names, name, "experiment",
                         fmt::format("there is no experiment \"{}\"", name.substr(0, 40)))));
}

Outcome<double> parse_value_of(const Setting& setting, std::string_view text) {
    const double value = parse_number<double>(text).value_or(NAN);
    const bool is_number = std::isfinite(value);
    const bool is_whole = setting.type != Type::integer || value == std::floor(value);
    if (is_number && is_whole && value >= setting.minimum && value <= setting.maximum) {
        return value + 0.0;  // Never a negative zero, because equal settings have equal texts.
    }
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} cannot be \"{}\"", setting.name, text.substr(0, 40)),
                  fmt::format("give a {} from {} to {}",
                              setting.type == Type::integer ? "whole number" : "number",
                              number_text(setting.minimum), number_text(setting.maximum)),
                  setting.name);
}

Outcome<double> parse_value(const Setting& setting, std::string_view text) {
    if (setting.type == Type::integer || setting.type == Type::number) {
        return parse_value_of(setting, text);
    }
    if (setting.type == Type::boolean) {
        if (text == "true") return 1;
        if (text == "false") return 0;
        return refuse(Refusal::Code::invalid,
                      fmt::format("\"{}\" is neither true nor false", text.substr(0, 40)),
                      "give true or false", setting.name);
    }
    std::vector<std::string_view> values;
    for (const Choice& choice : setting.choices) values.push_back(choice.value);
    return static_cast<double>(
        GV_TRY(find_name(values, text, setting.name,
                         fmt::format("{} cannot be \"{}\"", setting.name, text.substr(0, 40)))));
}

}  // namespace

std::string number_text(double value) {
    const bool is_whole = value == std::floor(value) && std::abs(value) <= kWholeMax;
    return is_whole ? fmt::format("{}", static_cast<std::int64_t>(value))
                    : fmt::format("{}", value);
}

Settings::Settings(Kind kind) : kind_(kind) {
    for (const Setting& setting : experiment().settings) values_.push_back(setting.fallback);
}

Outcome<Settings> Settings::parse_link(std::string_view link) {
    if (link.size() > kLabLinkBytesMax) {
        return refuse(Refusal::Code::over_limit, fmt::format("the link has {} bytes", link.size()),
                      fmt::format("at most {}", kLabLinkBytesMax), "link");
    }
    const Pairs pairs = pairs_of(link);
    Settings settings(GV_TRY(kind_of(pairs)));
    std::vector<std::string_view> seen;
    for (const auto& [key, value] : pairs) {
        if (std::ranges::find(seen, key) != seen.end()) {
            return refuse(Refusal::Code::invalid, fmt::format("{} is given twice", key),
                          "give it once", key);
        }
        seen.push_back(key);
        if (key == "experiment") continue;
        if (key != "actions") {
            GV_TRY_VOID(settings.set(key, value));
            continue;
        }
        std::string_view rest = value;
        while (!rest.empty()) {
            GV_TRY_VOID(settings.add(GV_TRY(parse_timed_action(take_part(rest, ';')))));
        }
    }
    return settings;
}

std::string Settings::to_link() const {
    std::string link = fmt::format("experiment={}", experiment().name);
    for (std::size_t index = 0; index < values_.size(); ++index) {
        link += fmt::format("&{}={}", experiment().settings[index].name, text(index));
    }
    for (std::size_t index = 0; index < actions_.size(); ++index) {
        link += (index == 0 ? "&actions=" : ";") + to_string(actions_[index]);
    }
    return link;
}

std::size_t Settings::index_of(std::string_view name) const {
    const auto settings = experiment().settings;
    const auto found = std::ranges::find(settings, name, &Setting::name);
    assert(found != settings.end() && "the experiment has this setting");
    return static_cast<std::size_t>(found - settings.begin());
}

double Settings::number(std::string_view name) const {
    return values_[index_of(name)];
}

std::size_t Settings::whole(std::string_view name) const {
    const double value = number(name);
    assert(value >= 0 && value == std::floor(value));
    return static_cast<std::size_t>(value);
}

std::string_view Settings::choice(std::string_view name) const {
    const std::size_t index = index_of(name);
    assert(experiment().settings[index].type == Type::choice);
    return experiment().settings[index].choices[static_cast<std::size_t>(values_[index])].value;
}

Duration Settings::duration(std::string_view name) const {
    return std::chrono::duration_cast<Duration>(
        std::chrono::duration<double, std::milli>(number(name)));
}

std::string Settings::text(std::size_t index) const {
    const Setting& setting = experiment().settings[index];
    if (setting.type == Type::boolean) return values_[index] != 0 ? "true" : "false";
    if (setting.type != Type::choice) return number_text(values_[index]);
    return std::string(setting.choices[static_cast<std::size_t>(values_[index])].value);
}

Outcome<void> Settings::set(std::string_view name, std::string_view text) {
    std::vector<std::string_view> names;
    for (const Setting& setting : experiment().settings) names.push_back(setting.name);
    names.emplace_back("actions");
    const std::size_t index = GV_TRY(
        find_name(names, name, name.substr(0, 40),
                  fmt::format("{} has no setting \"{}\"", experiment().name, name.substr(0, 40))));
    values_[index] = GV_TRY(parse_value(experiment().settings[index], text));
    return {};
}

Outcome<void> Settings::add(TimedAction timed) {
    const std::size_t bytes = to_string(timed).size() + 1;
    if (actions_.size() >= kLabActionsMax ||
        action_bytes_ + bytes > kLabLinkBytesMax - kSettingsBytesMax) {
        return refuse(Refusal::Code::over_limit, "the run has too many actions for one link",
                      fmt::format("at most {} are possible; start a new run", kLabActionsMax),
                      "actions");
    }
    const std::string_view name = name_of(timed.action.what);
    GV_TRY_VOID(find_name({experiment().actions.begin(), experiment().actions.end()}, name,
                          "action",
                          fmt::format("{} has no action \"{}\"", experiment().name, name)));
    const auto behind = std::ranges::upper_bound(actions_, timed.at_ms, {}, &TimedAction::at_ms);
    actions_.insert(behind, std::move(timed));
    action_bytes_ += bytes;
    return {};
}

}  // namespace grapevine::sim::lab
