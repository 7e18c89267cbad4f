#include "cli/render/settings.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fmt/core.h>

#include "base/nearest.hpp"
#include "base/wide.hpp"
#include "daemon/settings/config_values.hpp"
#include "render/limits.hpp"
#include "runtime/files/user_files.hpp"

namespace grapevine::cli {

void Settings::refuse(std::string_view key, std::string_view message, std::string_view cure) {
    if (*failure_) return;
    has_failed_ = true;
    const toml::source_region& source = (has(key) ? table_->get(key) : table_)->source();
    const std::string whole = key.empty() ? place_.substr(0, place_.size() - 1) : place_;
    *failure_ = Refusal{.message = fmt::format("{}:{}: {}{}: {}", source.path ? *source.path : "",
                                               source.begin.line, whole, key, message),
                        .cure = std::string(cure),
                        .field = source.path ? *source.path : ""};
}

void Settings::forbid(std::initializer_list<std::string_view> keys, std::string_view message) {
    for (const std::string_view key : keys) {
        if (!has(key)) continue;
        known_.push_back(key);
        refuse(key, message, "remove it here");
    }
}

void Settings::finish() {
    for (const auto& [key, value] : *table_) {
        if (std::ranges::count(known_, key.str()) > 0) continue;
        // A misspelled key is the likely cause of another error in this table.
        if (has_failed_) failure_->reset();
        return refuse(key, "unknown key", nearest_cure(key, known_));
    }
}

const toml::node* Settings::find(std::string_view key, toml::node_type type,
                                 std::string_view example) {
    known_.push_back(key);
    const toml::node* const node = table_->get(key);
    if (node == nullptr || node->type() == type) return node;
    refuse(key, "has the wrong type", fmt::format("write it like {}{}", key, example));
    return nullptr;
}

void Settings::check_name(std::string_view key, std::string_view name) {
    const auto is_legal = [](unsigned char letter) {
        return std::isalnum(letter) != 0 || letter == '-' || letter == '_';
    };
    if (name.empty() || name.size() > render::kRenderNameBytesMax ||
        !std::ranges::all_of(name, is_legal)) {
        refuse(
            key, "is not a valid name",
            fmt::format("use 1 to {} letters, digits, '-' and '_'", render::kRenderNameBytesMax));
    }
}

void Settings::check_text(std::string_view key, std::string_view text, Words choices) {
    if (text.contains('\0')) refuse(key, "contains a zero byte", "remove it");
    if (choices.empty() || std::ranges::count(choices, text) > 0) return;
    refuse(key, fmt::format("'{}' is not known", text), nearest_cure(text, choices));
}

std::string Settings::text(std::string_view key) {
    const toml::node* const node = find(key, toml::node_type::string, " = \"text\"");
    if (node == nullptr) return {};
    check_text(key, node->as_string()->get(), {});
    return node->as_string()->get();
}

std::string Settings::name(std::string_view key) {
    std::string value = text(key);
    if (has(key)) check_name(key, value);
    return value;
}

std::string Settings::folder() const {
    return std::filesystem::path(*table_->source().path).parent_path();
}

std::string Settings::path(std::string_view key) {
    const std::string value = text(key);
    if (value.empty()) return {};
    const auto expanded = runtime::expand_path(value, folder());
    if (!expanded) refuse(key, expanded.error());
    return (std::filesystem::path(folder()) / (expanded ? *expanded : value)).lexically_normal();
}

std::size_t Settings::choice(std::string_view key, Words choices) {
    const std::string value = text(key);
    if (has(key)) check_text(key, value, choices);
    const auto found = std::ranges::find(choices, value);
    return found == choices.end() ? 0 : found - choices.begin();
}

render::Texts Settings::texts(std::string_view key, Words choices) {
    const toml::node* const node = find(key, toml::node_type::array, R"( = ["one", "two"])");
    if (node == nullptr) return {};
    const toml::array& list = *node->as_array();
    if (!list.is_homogeneous(toml::node_type::string) || list.size() > render::kSettingEntriesMax) {
        refuse(key, fmt::format("is not a list of 1 to {} texts", render::kSettingEntriesMax),
               "put each entry between quotes, or leave the key out");
        return {};
    }
    render::Texts values;
    for (const toml::node& entry : list) {
        values.push_back(entry.as_string()->get());
        check_text(key, values.back(), choices);
    }
    return values;
}

bool Settings::flag(std::string_view key) {
    const toml::node* const node = find(key, toml::node_type::boolean, " = true");
    return node != nullptr && node->as_boolean()->get();
}

std::size_t Settings::number(std::string_view key, std::size_t preset) {
    const toml::node* const node = find(key, toml::node_type::integer, " = 3");
    if (node == nullptr) return preset;
    const auto value = clamped_size(node->as_integer()->get());
    if (value <= render::kKeysReadMax) return value;
    refuse(key, "is out of range", fmt::format("give 0 to {}", render::kKeysReadMax));
    return preset;
}

Duration Settings::duration(std::string_view key, Duration preset) {
    const toml::node* const node = find(key, toml::node_type::string, " = \"5s\"");
    if (node == nullptr) return preset;
    const auto read = daemon::parse_duration_ms(node->as_string()->get());
    if (!read) refuse(key, read.error());
    const Duration value = std::chrono::milliseconds(read.value_or(0));
    if (value > std::chrono::days(1)) refuse(key, "is too long", "give at most 1d");
    return value;
}

std::vector<Settings> Settings::tables(std::string_view key, std::size_t count_max) {
    const toml::node* const node = find(key, toml::node_type::table, ".NAME = { ... }");
    if (node == nullptr) return {};
    std::vector<Settings> all;
    for (const auto& [name, value] : *node->as_table()) {
        if (!value.is_table()) {
            refuse(key, "needs a name", fmt::format("write [{}{}.NAME]", place_, key));
            return {};
        }
        Settings& inner = all.emplace_back(*value.as_table(), *failure_);
        inner.title_ = name.str();
        inner.place_ = fmt::format("{}{}.{}.", place_, key, name.str());
        inner.check_name("", name);
    }
    if (all.size() > count_max) {
        refuse(key, "has too many entries", fmt::format("at most {} are possible here", count_max));
    }
    return all;
}

}  // namespace grapevine::cli
