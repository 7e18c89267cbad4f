#include <algorithm>
#include <array>
#include <cerrno>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "base/overloaded.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/config_keys.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "daemon/settings/protocol_settings.hpp"

// Descriptions of a configuration: for `agent --check` and reloads.
namespace grapevine::daemon {

namespace {

/// A TOML basic string.
std::string toml_quoted(std::string_view text) {
    std::string result = "\"";
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (c == '"' || c == '\\') {
            result += '\\';
            result += c;
        } else if (byte < 0x20 || byte == 0x7f) {
            result += fmt::format("\\u{:04x}", byte);
        } else {
            result += c;
        }
    }
    return result + '"';
}

/// As a line of the configuration file.
std::string describe_value(const Key& key, const std::optional<KeyValue>& value) {
    constexpr std::array<std::string_view, 5> kSecrets = {"overlay.ticket", "overlay.client_key",
                                                          "overlay.symmetric_key", "overlay.secret",
                                                          "http.client_token"};
    if (!value || (key.name == "http.client_token" && value == KeyValue(""))) return "";
    if (std::ranges::find(kSecrets, key.name) != kSecrets.end()) {
        return fmt::format("# {}: not shown\n", key.last_name());
    }
    const std::string text =
        std::visit(Overloaded{
                       [&](const std::string& written) {
                           // Without a value, this key has a default.
                           const bool is_shown = !written.empty() || key.name == "http.socket";
                           return is_shown ? toml_quoted(written) : "";
                       },
                       [&](const std::vector<std::string>& list) {
                           if (key.name == "http.bind" && list.size() == 1)
                               return toml_quoted(list.front());
                           return fmt::format(
                               "[{}]", fmt::join(list | std::views::transform(toml_quoted), ", "));
                       },
                       [](const control::Labels& labels) {
                           if (labels.empty()) return std::string();
                           const auto entry = [](const auto& label) {
                               return toml_quoted(label.first) + " = " + toml_quoted(label.second);
                           };
                           return fmt::format(
                               "{{ {} }}", fmt::join(labels | std::views::transform(entry), ", "));
                       },
                       [&](std::int64_t number) {
                           const std::string written = number_text(key, number);
                           return key.type == KeyType::integer ? written : toml_quoted(written);
                       },
                   },
                   *value);
    return text.empty() ? "" : fmt::format("{} = {}\n", key.last_name(), text);
}

std::string describe_keys(const std::optional<std::vector<std::string>>& keys) {
    if (!keys) return "# keys: those in the state folder, or else made at the first start\n";
    std::string ids;
    for (const std::string& key : *keys) ids += fmt::format(" {}", key.substr(0, key.find(':')));
    return fmt::format("# keys:{} (secrets not shown)\n", ids);
}

std::string describe_overlay(Config& config, control::OverlaySpec spec) {
    std::string text =
        fmt::format("\n[overlay.{}]\n",
                    spec.name.find('.') == std::string::npos ? spec.name : toml_quoted(spec.name));
    if (is_gossiperl(spec)) {
        const bool has_group = spec.gossiperl->multicast.has_value();
        spec.multicast = has_group ? std::optional(spec.gossiperl->multicast->ip) : std::nullopt;
        spec.member_name = spec.gossiperl->member_name;
        spec.is_local_delivery = spec.gossiperl->is_local_delivery;
        for (const OwnKey& own : gossiperl_keys()) {
            if (own.key.name == "overlay.multicast_ttl" && !has_group) continue;
            text += describe_value(own.key, own.value(config, &spec));
        }
    } else {
        text += config.refused_without_ring.contains(spec.name)
                    ? "# keys: those in the state folder\n"
                    : describe_keys(std::exchange(spec.keys, std::nullopt));
        if (config.seeds_commands.contains(spec.name))
            text += describe_value(seeds_command_key().key, config.seeds_commands.at(spec.name));
        if (config.replaced_overlays.contains(spec.name))
            text += describe_value(replaces_key().key, config.replaced_overlays.at(spec.name));
        spec.protocol.reset();
        spec.detector = detector_of(spec);
        spec.dissemination = dissemination_of(spec);
    }
    for (const Key& key : control::overlay_settings()) {
        text += describe_value(key, control::value_of(key, spec));
    }
    return text;
}

}  // namespace

ConfigSources sources_of_process() {
    ConfigSources sources;
    for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        const std::size_t equals = text.find('=');
        if (equals == std::string_view::npos) continue;
        sources.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
    }
    sources.is_root = ::geteuid() == 0;
    sources.may_have_state = [](const std::string& folder) {
        return ::access((folder + "/state.db").c_str(), F_OK) == 0 || errno != ENOENT;
    };
    char name[256] = {};
    if (::gethostname(name, sizeof name - 1) == 0) sources.host_name = name;
    return sources;
}

std::vector<std::string> keys_needing_restart(Config running, Config next) {
    std::vector<std::string> keys;
    for (const OwnKey& own : daemon_keys()) {
        if (own.key.change == Key::Change::at_reload) continue;
        if (own.value(running) != own.value(next)) keys.emplace_back(own.key.name);
    }
    return keys;
}

std::string describe_config(Config config) {
    std::string text;
    if (!config.config_file.empty()) text += fmt::format("# from {}\n", config.config_file);
    std::string_view table;
    for (const OwnKey& own : daemon_keys()) {
        if (own.key.where == Key::Where::not_in_file) continue;
        const std::string line = describe_value(own.key, own.value(config));
        if (!line.empty() && table_of(own.key.name) != table) {
            table = table_of(own.key.name);
            text += fmt::format("\n[{}]\n", table);
        }
        text += line;
    }
    for (const control::OverlaySpec& spec : config.overlays) text += describe_overlay(config, spec);
    return text;
}

}  // namespace grapevine::daemon
