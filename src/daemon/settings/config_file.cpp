#include "daemon/settings/config_file.hpp"

#include <array>
#include <filesystem>
#include <fmt/core.h>
#include <optional>
#include <toml++/toml.h>

#include "base/nearest.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/foreign/agent_keys.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "toml/parse.hpp"

namespace grapevine::daemon {

namespace {

/// In the order of `toml::node_type`.
constexpr std::array<std::string_view, 10> kKinds = {"nothing",       "a table",
                                                     "an array",      "a string",
                                                     "a number",      "a number with a fraction",
                                                     "true or false", "a date",
                                                     "a time",        "a date and time"};

std::string_view kind_of(const toml::node& node) {
    return kKinds.at(static_cast<std::size_t>(node.type()));
}

/// How to write a value of this key.
std::string form_of(const Key& key) {
    if (key.name == "overlay.seeds_command") return R"(write seeds_command = ["cat", "seeds.txt"])";
    std::string value;
    if (!key.default_text.empty()) {
        value = key.default_text.substr(0, key.default_text.find(','));
    } else if (!key.choices.empty()) {
        value = key.choices.front();
    } else if (key.is_number()) {
        value = number_text(key, key.max);
    } else {
        value = key.type == KeyType::path        ? "/path"
                : key.type == KeyType::address   ? "0.0.0.0:8080"
                : key.name == "overlay.keys"     ? "1:SECRET"
                : key.name == "http.host_names"  ? "gossip.example.com"
                : key.name == "http.origins"     ? "https://app.example.com"
                : key.name.ends_with("networks") ? "10.0.0.0/8"
                : key.type == KeyType::list      ? "192.0.2.7:9471"
                                                 : "web-1";
    }
    const char* const form = key.type == KeyType::integer  ? "write {} = {}"
                             : key.type == KeyType::list   ? "write {} = [\"{}\"]"
                             : key.type == KeyType::labels ? "write {} = {{ rack = \"{}\" }}"
                                                           : "write {} = \"{}\"";
    return fmt::format(fmt::runtime(form), key.last_name(), value);
}

/// The texts of a value of this key; nothing if the file has a value of another type.
std::optional<std::vector<std::string>> texts_of(const toml::node& value, const Key& key) {
    const KeyType type = key.type;
    std::vector<std::string> texts;
    if (type == KeyType::list && value.is_array()) {
        for (const toml::node& item : *value.as_array()) {
            if (!item.is_string()) return std::nullopt;
            texts.push_back(item.as_string()->get());
        }
        return texts;
    }
    if (type == KeyType::labels && value.is_table()) {
        for (const auto& [name, item] : *value.as_table()) {
            if (!item.is_string()) return std::nullopt;
            texts.push_back(fmt::format("{}={}", name.str(), item.as_string()->get()));
        }
        return texts;
    }
    if (is_switch(key) && value.is_boolean())
        return {{std::string(value.as_boolean()->get() ? "on" : "off")}};
    const bool can_be_number = type == KeyType::integer || type == KeyType::size;
    if (can_be_number && value.is_integer()) return {{std::to_string(value.as_integer()->get())}};
    // Most hosts have one address, and write it without brackets.
    const bool can_be_text =
        key.last_name() == "bind" ||
        (type != KeyType::integer && type != KeyType::list && type != KeyType::labels);
    if (can_be_text && value.is_string()) return {{value.as_string()->get()}};
    return std::nullopt;
}

class FileReader {
public:
    explicit FileReader(std::string_view place)
        : place_(place), folder_(std::filesystem::path(place).parent_path().string()) {}

    FileContent read(std::string_view text) {
        const auto root = parse_toml(text, place_);
        if (root) {
            read_root(*root);
            return std::move(content_);
        }
        content_.refusals = refusals_of_agent_file(text, place_);
        if (!content_.refusals.empty()) return std::move(content_);
        const TomlFault& fault = root.error();
        content_.refusals.push_back(
            {.message = fmt::format("{}:{}:{}: this is not TOML: {}", place_, fault.line,
                                    fault.column, printable(fault.message, 200)),
             .cure = fault.cure});
        return std::move(content_);
    }

private:
    [[nodiscard]] std::string at(const toml::source_region& region) const {
        return fmt::format("{}:{}:{}", place_, region.begin.line, region.begin.column);
    }

    void refuse(const toml::source_region& region, std::string_view shown_name, std::string what,
                std::string cure) {
        content_.refusals.push_back(Refusal{Refusal::Code::invalid,
                                            fmt::format("{}: {}: {}", at(region), shown_name, what),
                                            std::move(cure), std::string(shown_name)});
    }

    void read_root(const toml::table& root) {
        content_.has_content = !root.empty();
        for (const auto& [name, value] : root) {
            const bool is_section =
                find_key(name.str()) == nullptr && !names_in_table(name.str()).empty();
            if (!is_section) {
                read_key(name, value, "", "");
            } else if (name.str() == "overlay") {
                const toml::table* overlays = table_in(value, value.source(), name, "overlay.NAME");
                if (overlays != nullptr) read_overlays(*overlays);
            } else if (const auto* keys = table_in(value, value.source(), name, name)) {
                for (const auto& [key, node] : *keys) read_key(key, node, name, "");
            }
        }
    }

    void read_overlays(const toml::table& overlays) {
        for (const auto& [name, value] : overlays) {
            const std::string shown = fmt::format("overlay.{}", printable(name.str()));
            const toml::table* keys = table_in(value, name.source(), shown, "overlay.NAME");
            if (keys == nullptr) continue;
            if (const auto checked = check_overlay_name(name.str()); !checked) {
                refuse(name.source(), shown, checked.error().message, checked.error().cure);
                continue;
            }
            content_.overlays.emplace_back(name.str(), at(name.source()));
            for (const auto& [key, node] : *keys) {
                read_key(key, node, "overlay", std::string(name.str()));
            }
        }
    }

    /// Null after a refusal.
    const toml::table* table_in(const toml::node& value, const toml::source_region& region,
                                std::string_view shown, std::string_view header) {
        if (value.is_table()) return value.as_table();
        refuse(region, shown, fmt::format("is {}, not a table", kind_of(value)),
               fmt::format("write [{}] on a line of its own, and its keys below", header));
        return nullptr;
    }

    /// `table` is the part of the key's name before the dot; `overlay` is empty for other tables.
    void read_key(const toml::key& name, const toml::node& value, std::string_view table,
                  const std::string& overlay) {
        const std::string prefix = table.empty() ? "" : fmt::format("{}.", table);
        const std::string shown =
            prefix + (overlay.empty() ? "" : overlay + ".") + printable(name.str());
        const Key* key = find_key(prefix + std::string(name.str()));
        if (key != nullptr && key->where != Key::Where::not_in_file) {
            return read_value(*key, value, shown, overlay);
        }
        const auto cure = cure_for_agent_key(name.str());
        if (cure && (table.empty() || table == "overlay"))
            return refuse(name.source(), shown, std::string(kIsAgentKey), std::string(*cure));
        if (const Key* top = find_key(name.str());
            top != nullptr && top->where != Key::Where::not_in_file) {
            return refuse(name.source(), shown, "is not a key of this table",
                          "if you mean that of the daemon, move it above the first table");
        }
        refuse(name.source(), shown, "is not a key that exists",
               nearest_cure(name.str(), names_in_table(table)));
    }

    void read_value(const Key& key, const toml::node& value, const std::string& shown,
                    const std::string& overlay) {
        if (key.type == KeyType::labels && value.is_table()) {
            for (const auto& [name, item] : *value.as_table()) {
                if (!name.str().contains('=')) continue;
                return refuse(name.source(), shown,
                              fmt::format("the label's key '{}' has a '='", printable(name.str())),
                              "only a value may have one; write labels = { rack = \"r1\" }");
            }
        }
        if (auto texts = texts_of(value, key)) {
            content_.assignments.push_back(
                {&key, overlay, at(value.source()), *std::move(texts), folder_});
            return;
        }
        const bool has_wrong_items = (value.is_array() && key.type == KeyType::list) ||
                                     (value.is_table() && key.type == KeyType::labels);
        refuse(value.source(), shown,
               fmt::format(
                   "is {}{}", kind_of(value),
                   has_wrong_items ? " of something other than strings" : ", which it cannot be"),
               form_of(key));
    }

    std::string place_;
    std::string folder_;
    FileContent content_;
};

}  // namespace

FileContent read_config_text(std::string_view text, std::string_view place) {
    return FileReader(place).read(text);
}

}  // namespace grapevine::daemon
