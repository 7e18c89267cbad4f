#include "daemon/settings/settings_json.hpp"

#include <algorithm>
#include <array>
#include <boost/json/value.hpp>
#include <concepts>
#include <cstring>
#include <filesystem>
#include <fmt/core.h>
#include <initializer_list>
#include <utility>

#include "api/json/json_value.hpp"
#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/nearest.hpp"
#include "daemon/limits.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/files/user_files.hpp"

namespace grapevine::daemon {
namespace {

namespace json = boost::json;
using api::gossiperl::Login;

constexpr std::string_view kEngine = "gossiperl_statistics_influxdb";
constexpr std::string_view kOptions = "gossiperl_statistics_influxdb_configuration";
/// With longer timeouts the queue overflows.
constexpr std::int64_t kTimeoutMsMax = 60'000;

/// One object of the file, with the place of its keys: "rest_ssl.certfile". Keys that were never
/// asked for are unknown.
class Section {
public:
    Section(const std::string& file, std::string place, const json::object& object)
        : file_(file), place_(std::move(place)), object_(object) {}

    /// Never repeats the value, which may be a secret.
    [[nodiscard]] std::unexpected<Refusal> refuse(std::string_view key,
                                                  std::string_view expected) const {
        const std::string problem = has(key) ? fmt::format("is not {}", expected) : "is missing";
        return grapevine::refuse(Refusal::Code::invalid,
                                 fmt::format("{}: {} {}", file_, place_of(key), problem),
                                 fmt::format("write {}", expected), place_of(key));
    }

    [[nodiscard]] bool has(std::string_view key) const {
        known_.push_back(key);
        return object_.contains(key);
    }

    // `into` stays as it is if the key is absent.
    [[nodiscard]] Outcome<void> read(std::string_view key, std::string& into) const {
        if (!has(key)) return {};
        const json::value& value = object_.at(key);
        const auto* const text = value.if_string();
        if (text == nullptr || text->empty() || text->size() > kOldTextBytesMax) {
            return refuse(key, fmt::format("a string of 1 to {} bytes", kOldTextBytesMax));
        }
        into.assign(text->begin(), text->end());
        return {};
    }
    [[nodiscard]] Outcome<bool> read_truth(std::string_view key) const {
        if (!has(key)) return false;
        const auto* const truth = object_.at(key).if_bool();
        if (truth == nullptr) return refuse(key, "true or false");
        return *truth;
    }
    template <std::integral T>
    [[nodiscard]] Outcome<void> read(std::string_view key, T& into, std::int64_t max) const {
        if (!has(key)) return {};
        const auto* const number = object_.at(key).if_int64();
        if (number == nullptr || *number < 1 || *number > max) {
            return refuse(key, fmt::format("a whole number from 1 to {}", max));
        }
        into = static_cast<T>(*number);
        return {};
    }

    [[nodiscard]] Outcome<std::string> read_needed(std::string_view key) const {
        std::string text;
        if (!has(key)) return refuse(key, "a string");
        GV_TRY_VOID(read(key, text));
        return text;
    }

    [[nodiscard]] Outcome<std::optional<Section>> section(std::string_view key) const {
        if (!has(key)) return std::nullopt;
        const auto* const object = object_.at(key).if_object();
        if (object == nullptr) return refuse(key, "an object");
        return Section(file_, place_of(key), *object);
    }

    /// To be called after all keys were read.
    void warn_of_unknown(std::vector<std::string>& warnings) const {
        for (const auto& pair : object_) {
            const std::string_view key = pair.key();
            if (std::ranges::find(known_, key) != known_.end()) continue;
            if (warnings.size() >= kWarningsMax) return;
            warnings.push_back(fmt::format("{}: {} is unknown and ignored; {}", file_,
                                           place_of(printable(key)), nearest_cure(key, known_)));
        }
    }

    [[nodiscard]] std::string place_of(std::string_view key) const {
        return place_.empty() ? std::string(key) : fmt::format("{}.{}", place_, key);
    }

private:
    /// Users would not read more warnings than this.
    static constexpr std::size_t kWarningsMax = 32;

    const std::string& file_;
    std::string place_;
    const json::object& object_;
    mutable std::vector<std::string_view> known_;
};

Outcome<void> read_bind(const Section& top, SettingsJson& settings) {
    std::string ip;
    GV_TRY_VOID(top.read("rest_ip", ip));
    if (!ip.empty()) {
        const auto endpoint = endpoint_of(ip, settings.rest_bind.port);
        if (!endpoint) return top.refuse("rest_ip", "an IP address");
        settings.rest_bind = *endpoint;
    }
    GV_TRY_VOID(top.read("rest_port", settings.rest_bind.port, 65'535));
    std::int64_t acceptors = 0;
    GV_TRY_VOID(top.read("rest_num_acceptors", acceptors, 1'000'000));
    if (acceptors != 0) {
        settings.warnings.push_back(settings.file + ": rest_num_acceptors has no effect here");
    }
    return {};
}

/// Also true if we may not look, so that reading it reports that.
bool may_exist(const std::filesystem::path& path) {
    std::error_code in_the_type;
    return std::filesystem::status(path, in_the_type).type() !=
           std::filesystem::file_type::not_found;
}

Outcome<void> read_tls(const Section& top, const std::filesystem::path& priv,
                       SettingsJson& settings) {
    const auto section = GV_TRY(top.section("rest_ssl"));
    if (!section) return {};
    const auto folder = std::filesystem::path(settings.file).parent_path();
    const auto path_at = [&](std::string_view key) -> Outcome<std::string> {
        const std::string written = GV_TRY(section->read_needed(key));
        const auto expanded = runtime::expand_path(written, folder);
        if (expanded) {
            const auto beside = folder / *expanded;
            const bool is_in_priv = !priv.empty() && may_exist(priv / written) &&
                                    (settings.file == kDefaultSettingsJson || !may_exist(beside));
            return (is_in_priv ? priv / written : beside).lexically_normal().string();
        }
        return refuse(Refusal::Code::invalid,
                      fmt::format("{}: {}: {}", settings.file, section->place_of(key),
                                  expanded.error().message),
                      expanded.error().cure);
    };
    std::string certificate = GV_TRY(path_at("certfile"));
    std::string key = GV_TRY(path_at("keyfile"));
    std::string authorities;
    if (section->has("cacertfile")) authorities = GV_TRY(path_at("cacertfile"));
    section->warn_of_unknown(settings.warnings);
    // The server works without the chain.
    if (!authorities.empty() && !may_exist(authorities)) {
        settings.warnings.push_back(
            fmt::format("{}: rest_ssl.cacertfile: {} does not exist, so no chain is sent",
                        settings.file, std::exchange(authorities, {})));
    }
    settings.rest_tls = {std::move(certificate), std::move(key), std::move(authorities)};
    return {};
}

Outcome<std::optional<Login>> read_login(const Section& top, std::string_view key,
                                         std::vector<std::string>& warnings) {
    const auto section = GV_TRY(top.section(key));
    if (!section) return std::nullopt;
    Login login;
    login.username = GV_TRY(section->read_needed("username"));
    login.password = GV_TRY(section->read_needed("password"));
    section->warn_of_unknown(warnings);
    // HTTP's Basic scheme ends the name at the first colon: this login could never succeed.
    if (login.username.find(':') != std::string::npos) {
        return section->refuse("username", "a name without a colon");
    }
    return login;
}

Outcome<InfluxSettings> read_influx(const Section& options) {
    InfluxSettings influx;
    std::string version = "0.8";
    std::string protocol = "http";
    for (const auto& [key, into] : std::initializer_list<std::pair<std::string_view, std::string*>>{
             {"api_version", &version},
             {"protocol", &protocol},
             {"host", &influx.host},
             {"username", &influx.username},
             {"password", &influx.password},
             {"database", &influx.database},
             {"org", &influx.org},
             {"bucket", &influx.bucket},
             {"token", &influx.token}}) {
        GV_TRY_VOID(options.read(key, *into));
    }
    constexpr std::array<std::string_view, 3> kVersions = {"0.8", "1", "2"};
    const auto dialect = std::ranges::find(kVersions, version);
    if (dialect == kVersions.end()) {
        return options.refuse("api_version", "\"0.8\", \"1\" or \"2\"");
    }
    influx.dialect = static_cast<InfluxSettings::Dialect>(dialect - kVersions.begin());
    if (protocol != "http" && protocol != "https") {
        return options.refuse("protocol", "\"http\" or \"https\"");
    }
    influx.is_https = protocol == "https";
    const bool is_host = std::ranges::all_of(influx.host, [](char letter) {
        return is_alphanumeric(letter) || std::string_view(".-_:%").contains(letter);
    });
    if (!is_host) return options.refuse("host", "a host name or an IP address");
    GV_TRY_VOID(options.read("port", influx.port, 65'535));
    // "infinite" was the original's default.
    std::string endless;
    const bool is_endless = options.read("timeout", endless) && endless.starts_with("infinit");
    std::int64_t timeout_ms = influx.timeout / std::chrono::milliseconds(1);
    if (!is_endless) GV_TRY_VOID(options.read("timeout", timeout_ms, kTimeoutMsMax));
    influx.timeout = std::chrono::milliseconds(timeout_ms);
    if (influx.dialect != InfluxSettings::Dialect::v2) return influx;
    for (const std::string_view key : {"bucket", "org", "token"}) {
        GV_TRY_VOID(options.read_needed(key));
    }
    const bool is_header = std::ranges::all_of(
        influx.token, [](char letter) { return letter > ' ' && letter <= '~'; });
    if (!is_header) return options.refuse("token", "a token of printable characters");
    return influx;
}

Outcome<void> read_statistics(const Section& top, SettingsJson& settings) {
    if (top.has("statictics_backend") && top.has("statistics_backend")) {
        return top.refuse("statistics_backend", "the only one of its two spellings");
    }
    const std::string_view name =
        top.has("statictics_backend") ? "statictics_backend" : "statistics_backend";
    const auto section = GV_TRY(top.section(name));
    if (!section) return {};
    const bool is_enabled = GV_TRY(section->read_truth("enabled"));
    std::string engine;
    GV_TRY_VOID(section->read("engine", engine));
    const auto own = GV_TRY(section->section(kEngine));
    const auto shipped = GV_TRY(section->section(kOptions));
    const json::object none;
    const Section absent(settings.file, section->place_of(kOptions), none);
    const Section& options = own ? *own : shipped ? *shipped : absent;
    // Checked even if nothing is enabled.
    InfluxSettings influx = GV_TRY(read_influx(options));
    section->warn_of_unknown(settings.warnings);
    options.warn_of_unknown(settings.warnings);
    if (own && shipped) {
        settings.warnings.push_back(fmt::format("{}: {} is not read, because {} exists too",
                                                settings.file, section->place_of(kOptions),
                                                section->place_of(kEngine)));
    }
    if (!is_enabled) return {};
    if (engine == kEngine) {
        settings.influx = std::move(influx);
    } else {
        settings.warnings.push_back(fmt::format(
            "{}: statistics are not written: the engine is not {}", settings.file, kEngine));
    }
    return {};
}

Outcome<json::value> parse(std::string_view text, const std::string& file) {
    auto value = api::parse_json(text);
    if (!value) {
        // The original removed all line feeds first, so that strings could contain them.
        std::string line(text);
        std::erase(line, '\n');
        auto joined = api::parse_json(line);
        if (joined) value = std::move(joined);
    }
    if (!value) {
        return refuse(Refusal::Code::invalid, fmt::format("{}: {}", file, value.error().message),
                      "write one object of JSON (RFC 8259) in UTF-8",
                      printable(value.error().field));
    }
    if (!value->is_object()) {
        return refuse(Refusal::Code::invalid, fmt::format("{}: is not an object", file),
                      "write one object of JSON: {\"rest_port\": 8080}");
    }
    return value;
}

}  // namespace

Outcome<SettingsJson> read_settings_text(std::string_view text, const std::string& file,
                                         const std::string& priv) {
    const json::value value = GV_TRY(parse(text, file));
    SettingsJson settings;
    settings.file = file;
    const Section top(settings.file, "", value.get_object());
    GV_TRY_VOID(read_bind(top, settings));
    GV_TRY_VOID(read_tls(top, priv, settings));
    settings.credentials.rest_user = GV_TRY(read_login(top, "rest_user", settings.warnings));
    settings.credentials.superuser = GV_TRY(read_login(top, "superuser", settings.warnings));
    GV_TRY_VOID(read_statistics(top, settings));
    top.warn_of_unknown(settings.warnings);
    return settings;
}

Outcome<std::optional<SettingsJson>> read_settings(const std::vector<std::string>& files,
                                                   const std::string& priv) {
    for (const std::string& file : files) {
        const auto content = runtime::read_text_file(file, kSettingsJsonBytesMax);
        if (!content && content.error().code == Refusal::Code::not_found) continue;
        if (!content) return std::unexpected(content.error());
        return GV_TRY(read_settings_text(*content, file, priv));
    }
    return std::nullopt;
}

std::string find_priv_folder(std::string_view package) {
    std::string highest;
    std::error_code absent;  // Then the daemon reports that it has found no settings.
    std::filesystem::directory_iterator at(std::filesystem::path(package) / "lib", absent);
    for (; at != std::filesystem::directory_iterator(); at.increment(absent)) {
        const std::string priv = at->path() / "priv";
        if (!at->path().filename().string().starts_with("gossiperl-") || !may_exist(priv)) continue;
        if (::strverscmp(priv.c_str(), highest.c_str()) > 0) highest = priv;
    }
    return highest;
}

Outcome<std::optional<SettingsJson>> read_configured_settings(const std::string& named) {
    const std::string priv = find_priv_folder(kOldPackageFolder);
    if (named.empty()) {
        std::vector<std::string> files = {std::string(kDefaultSettingsJson)};
        if (!priv.empty()) files.push_back(priv + "/settings.json");
        return read_settings(files, priv);
    }
    auto settings = GV_TRY(read_settings({named}, priv));
    if (settings) return settings;
    return refuse(Refusal::Code::not_found, named + " does not exist",
                  "name the settings.json of the original, or leave it out", "gossiperl.settings");
}

}  // namespace grapevine::daemon
