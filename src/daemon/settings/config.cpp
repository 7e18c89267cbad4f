#include "daemon/settings/config.hpp"

#include <algorithm>
#include <cassert>
#include <filesystem>
#include <fmt/core.h>

#include "api/limits.hpp"
#include "base/endpoint.hpp"
#include "base/nearest.hpp"
#include "base/text.hpp"
#include "daemon/host/location.hpp"
#include "daemon/settings/address_rule.hpp"
#include "daemon/settings/config_file.hpp"
#include "daemon/settings/config_keys.hpp"
#include "daemon/settings/config_listeners.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/gossiperl_settings.hpp"
#include "daemon/settings/invitation.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/files/user_files.hpp"
#include "runtime/limits.hpp"

namespace grapevine::daemon {

namespace {

namespace fs = std::filesystem;

/// 256 overlays with long lists need far less.
constexpr std::size_t kConfigFileBytesMax = 1024 * 1024;

/// The overlay of `grapevine agent --multicast`.
constexpr std::string_view kLanOverlay = "lan";

/// Variables of the command line and the libraries, which the daemon may inherit. They refuse the
/// last one, which is no misspelling of GRAPEVINE_NAME.
constexpr std::array<std::string_view, 9> kCommandLineVariables = {
    "GRAPEVINE_URL",          "GRAPEVINE_TOKEN", "GRAPEVINE_TOKEN_FILE",
    "GRAPEVINE_OVERLAY",      "GRAPEVINE_CA",    "GRAPEVINE_BINARY",
    "GRAPEVINE_SERVICE_HOST", "GRAPEVINE_LISTS", "GRAPEVINE_NAMESPACE"};

std::string variable(const ConfigSources& sources, const std::string& name) {
    const auto found = sources.environment.find(name);
    return found == sources.environment.end() ? std::string() : found->second;
}

/// $XDG_..., or its default below the home folder (XDG Base Directory Specification 0.8).
std::string user_folder(const ConfigSources& sources, const std::string& name,
                        std::string_view below_home) {
    const std::string set = variable(sources, name);
    // The specification says to ignore relative paths in these variables.
    if (set.starts_with('/')) return set + "/grapevine";
    return fmt::format("{}/{}/grapevine", variable(sources, "HOME"), below_home);
}

/// The default of `http.socket`; empty if the path is too long for the kernel.
std::string default_socket(const ConfigSources& sources, const std::string& state_folder) {
    // systemd makes it for the service (RuntimeDirectory=). Unlike the state folder, other users
    // can enter it. Programs that another service starts inherit the variable too.
    const std::string made = variable(sources, "RUNTIME_DIRECTORY");
    const bool is_ours =
        made.starts_with('/') && made.ends_with("/grapevine") && !made.contains(':');
    std::string path = fmt::format("{}/api.sock", is_ours ? made : state_folder);
    return path.size() <= kSocketPathBytesMax ? path : "";
}

/// Collects values from all sources, weakest first, and makes the configuration of them.
class Merger {
public:
    explicit Merger(const ConfigSources& sources) {
        config_.sources = sources;
        // `check` reports an invalid one.
        if (auto invitation = parse_invitation(given("join"))) invitation_ = *std::move(invitation);
    }

    std::expected<Config, std::vector<Refusal>> run(FileContent file) {
        refusals_ = std::move(file.refusals);
        config_.has_file_content = file.has_content;
        for (const OwnKey& own : daemon_keys()) {
            if (own.key.default_text.empty()) continue;
            const std::string text(own.key.default_text);
            const auto value = parse_key_value(
                own.key, own.key.has_many_values() ? split_list(text) : std::vector{text});
            assert(value && "a default of the table must be legal");
            own.set(config_, nullptr, *value);
        }
        for (auto& [name, place] : file.overlays) add_overlay(name, place);
        for (const Assignment& assignment : file.assignments) apply(assignment);
        apply_environment();
        apply_flags();
        complete();
        check();
        if (!refusals_.empty()) return std::unexpected(std::move(refusals_));
        return std::move(config_);
    }

private:
    /// The value of a key in the flags or else in the environment; the file is not asked.
    [[nodiscard]] std::string given(std::string_view name) const {
        std::string value = variable(config_.sources, find_key(name)->environment());
        for (const auto& [flag, text] : config_.sources.flags) {
            if (flag == name) value = text;
        }
        return value;
    }

    void refuse(std::string_view place, std::string_view key, const Refusal& refusal) {
        std::string message(place);
        for (const std::string_view part : {key, std::string_view(refusal.message)}) {
            if (!message.empty() && !part.empty()) message += ": ";
            message += part;
        }
        refusals_.push_back({refusal.code, std::move(message), refusal.cure, std::string(key)});
    }

    void warn(std::string_view place, std::string_view key, std::string_view text) {
        config_.warnings.push_back(fmt::format("{}: {}: {}", place, key, text));
    }

    control::OverlaySpec& add_overlay(const std::string& name, const std::string& place) {
        const auto at =
            std::ranges::lower_bound(config_.overlays, name, {}, &control::OverlaySpec::name);
        if (at != config_.overlays.end() && at->name == name) return *at;
        places_[fmt::format("overlay.{}", name)] = place;
        control::OverlaySpec spec;
        spec.name = name;
        return *config_.overlays.insert(at, std::move(spec));
    }

    void apply(const Assignment& assignment) {
        const Key& key = *assignment.key;
        control::OverlaySpec* spec = nullptr;
        std::string shown(key.name);
        if (key.is_of_overlay()) {
            spec = &add_overlay(assignment.overlay, assignment.place);
            shown = fmt::format("overlay.{}.{}", assignment.overlay, key.last_name());
        }
        if (key.name == "overlay.name") return;
        std::vector<std::string> texts = assignment.texts;
        if (key.type == KeyType::path) {
            auto expanded = runtime::expand_path(texts.back(), assignment.folder,
                                                 variable(config_.sources, "HOME"));
            if (!expanded) return refuse(assignment.place, shown, expanded.error());
            texts.back() = *std::move(expanded);
        }
        for (const std::string& text : texts) {
            if (key.type != KeyType::labels || utf8_prefix_bytes(text) == text.size()) continue;
            warn(assignment.place, shown,
                 fmt::format("'{}' is not UTF-8, so lists show another value", printable(text)));
        }
        auto value = parse_key_value(key, texts, assignment.folder);
        if (!value) return refuse(assignment.place, shown, value.error());
        places_[shown] = assignment.place;
        set_key(key, config_, spec, std::move(*value));
    }

    void apply_environment() {
        std::vector<Assignment> all;
        for (const auto& [name, value] : config_.sources.environment) {
            if (!name.starts_with("GRAPEVINE_")) continue;
            const auto key = std::ranges::find(config_keys(), name, &Key::environment);
            if (key == config_keys().end()) {
                warn_of_unknown(name);
            } else if (key->where == Key::Where::only_in_file) {
                config_.warnings.push_back(
                    fmt::format("the environment variable {} is ignored: write {} into the "
                                "configuration file",
                                name, key->last_name()));
            } else if (!value.empty()) {  // Shells and unit files unset variables by an empty text.
                all.push_back({&*key, "", name, {value}, ""});
            }
        }
        apply_all(std::move(all), variable(config_.sources, "GRAPEVINE_OVERLAY_NAME"));
    }

    void apply_flags() {
        std::vector<Assignment> all;
        for (const auto& [name, value] : config_.sources.flags) {
            const Key* key = find_key(name);
            assert(key != nullptr && "flags are made from the table");
            const auto earlier = std::ranges::find(all, key, &Assignment::key);
            // Scripts that know one address give it again to replace it.
            const bool is_replaced = !key->has_many_values() || key->last_name() == "bind";
            if (earlier == all.end() || is_replaced) {
                all.push_back({key, "", key->flag(), {value}, ""});
            } else {
                earlier->texts.push_back(value);
            }
        }
        apply_all(std::move(all), given("overlay.name"));
    }

    /// `all` are flags or variables. Those of overlays concern `named`, if it is not empty.
    void apply_all(std::vector<Assignment> all, const std::string& named) {
        for (Assignment& next : all) {
            if (next.key->is_of_overlay()) {
                const auto overlay = overlay_of(named, next.place);
                if (!overlay) continue;
                next.overlay = *overlay;
            }
            if (next.key->has_many_values()) next.texts = split_lists(next.texts);
            if (next.key->type == KeyType::labels) check_separators(next);
            apply(next);
        }
    }

    /// "rack=r1 dc=ams" would be one label, and the host would be in no datacenter.
    void check_separators(const Assignment& labels) {
        for (const std::string& label : labels.texts) {
            const std::string_view value =
                trim(std::string_view(label).substr(label.find('=') + 1));
            if (value.find('=', value.find(' ')) == std::string_view::npos) continue;
            refuse(labels.place, "",
                   {Refusal::Code::invalid,
                    fmt::format("'{}' has a blank between two labels", printable(label)),
                    "write a comma, as in rack=r1,dc=ams; if it is one label, write it into the "
                    "configuration file",
                    ""});
        }
    }

    /// The overlay that a flag or variable is about; refuses if it is unclear.
    std::optional<std::string> overlay_of(const std::string& named, std::string_view place) {
        if (!named.empty()) {
            const auto checked = check_overlay_name(named);
            if (checked) return named;
            refuse(place, "overlay.name", checked.error());
            return std::nullopt;
        }
        if (config_.overlays.size() == 1) return config_.overlays.front().name;
        if (config_.overlays.empty() && invitation_) return invitation_->overlay;
        // The damaged invitation would have named it, and `check` reports that alone.
        if (config_.overlays.empty() && !given("join").empty()) return std::nullopt;
        const std::string multicast = as_switch(given("overlay.multicast"));
        if (config_.overlays.empty() && !multicast.empty() && multicast != "off") {
            is_lan_implied_ = true;
            return std::string(kLanOverlay);
        }
        refuse(place, "",
               {Refusal::Code::invalid,
                config_.overlays.empty() ? "there is no overlay to which this could apply"
                                         : "it is unclear to which overlay this applies",
                "name it with --overlay NAME", ""});
        return std::nullopt;
    }

    void warn_of_unknown(std::string_view name) {
        if (std::ranges::find(kCommandLineVariables, name) != kCommandLineVariables.end()) return;
        std::vector<std::string> variables;
        for (const Key& key : config_keys()) {
            if (key.where != Key::Where::only_in_file) variables.push_back(key.environment());
        }
        const std::vector<std::string_view> known(variables.begin(), variables.end());
        // People leave out the table, as in GRAPEVINE_SEEDS.
        const auto in_table = std::ranges::find_if(known, [&](std::string_view each) {
            return each.ends_with(name.substr(name.find('_')));
        });
        const auto nearest = in_table != known.end() ? *in_table : nearest_name(name, known);
        if (!nearest) return;
        config_.warnings.push_back(fmt::format(
            "the environment variable {} is unknown; did you mean {}?", printable(name), *nearest));
    }

    /// Adds the defaults that depend on other values.
    void complete() {
        const ConfigSources& sources = config_.sources;
        if (config_.name.empty() && !places_.contains("name")) config_.name = sources.host_name;
        if (config_.state_folder.empty()) config_.state_folder = default_state_folder(sources);
        if (config_.http.token_file.empty()) {
            config_.http.token_file = default_token_file(config_.state_folder);
        }
        HttpConfig& http = config_.http;
        const bool is_socket_named = places_.contains("http.socket");
        if (!is_socket_named) http.socket = default_socket(sources, config_.state_folder);
        http.is_socket_required = is_socket_named || !http.socket_group.empty();
        for (std::string& name : http.host_names) name = to_lower(name);
        for (control::OverlaySpec& spec : config_.overlays) {
            // Flags beside --join define the overlay of the invitation, which supplies the other
            // settings.
            if (invitation_ && spec.name == invitation_->overlay && !spec.keys) {
                spec = control::merged(to_spec(*invitation_), spec);
            }
            if (invitation_ && spec.name == invitation_->overlay && !invitation_->ticket.empty()) {
                spec.ticket = invitation_->ticket;
                if (!spec.operators) spec.operators = invitation_->operators;
            }
            if (is_lan_implied_ && spec.name == kLanOverlay && !spec.keys && !is_gossiperl(spec)) {
                spec.keys = {std::string(kOpenKey)};
            }
            if (!spec.keys && !is_gossiperl(spec)) config_.additions[spec.name] = spec;
            const bool is_named = spec.member_name || places_.contains("name");
            if (!spec.bind && !is_gossiperl(spec))
                spec.bind = default_bind(spec, config_.sources.interfaces, kDefaultOverlayPort);
            set_defaults(spec, config_.name);
            if (is_gossiperl(spec)) {
                complete_gossiperl(spec);
                // The start completes it: see name_suffix.hpp.
                if (!is_named && spec.gossiperl) spec.gossiperl->member_name.reset();
                continue;
            }
            control::Labels& own = *spec.labels;
            for (const auto& label : config_.labels) {
                const auto same =
                    std::ranges::find(own, label.first, &control::Labels::value_type::first);
                if (same == own.end()) own.push_back(label);
            }
            std::ranges::sort(own);
        }
    }

    void complete_gossiperl(control::OverlaySpec& spec) {
        if (auto settings = gossiperl_settings_of(spec)) {
            spec.gossiperl = std::move(*settings);
        } else {
            const std::string key = fmt::format("overlay.{}.{}", spec.name, settings.error().field);
            refuse(place_of(key), key, settings.error());
        }
    }

    /// Where a key got its value, or else where its overlay was defined.
    [[nodiscard]] std::string place_of(const std::string& key) const {
        const auto found = places_.find(key);
        if (found != places_.end()) return found->second;
        const std::size_t dot = key.rfind('.');
        return dot == std::string::npos ? "" : place_of(key.substr(0, dot));
    }

    void check() {
        if (auto checked = check_member_name(config_.name); !checked) {
            if (!places_.contains("name")) {
                checked.error().cure =
                    "the host name is not a valid member name: set one with --name";
            }
            refuse(place_of("name"), "name", checked.error());
        }
        check_http();
        for (const Refusal& refusal : check_listeners(config_)) {
            refuse(place_of(refusal.field), refusal.field, refusal);
        }
        if (config_.overlays.size() > kOverlaysMax) {
            refuse("", "overlay",
                   {Refusal::Code::over_limit,
                    fmt::format("{} overlays, more than {}", config_.overlays.size(), kOverlaysMax),
                    "run a second daemon", ""});
        }
        for (control::OverlaySpec& spec : config_.overlays) check_overlay(spec);
        check_ports();
        if (config_.join_token) {
            const auto parsed = parse_invitation(*config_.join_token);
            if (!parsed) refuse(place_of("join"), "join", parsed.error());
        }
    }

    void check_http() {
        const HttpConfig& http = config_.http;
        if (http.tls_certificate.empty() != http.tls_key.empty()) {
            std::string given = "http.tls_certificate";
            std::string missing = "http.tls_key";
            if (http.tls_certificate.empty()) std::swap(given, missing);
            refuse(place_of(given), given,
                   {Refusal::Code::invalid, fmt::format("is set without {}", missing),
                    fmt::format("set {} too, or neither", missing), ""});
        }
        if (http.bind.empty()) {
            refuse(place_of("http.bind"), "http.bind",
                   {Refusal::Code::invalid, "is empty", "write an address such as 127.0.0.1:9470",
                    ""});
        }
        for (const std::string& address : http.bind) {
            if (const auto checked = check_address(address); !checked) {
                refuse(place_of("http.bind"), "http.bind", checked.error());
            } else if (!Endpoint::parse(address)->is_loopback() && http.tls_certificate.empty()) {
                config_.warnings.push_back(
                    fmt::format("http.bind {} is open to the network without TLS: tokens are sent "
                                "unencrypted; set http.tls_certificate and http.tls_key, or bind "
                                "to loopback",
                                address));
            }
        }
        check_socket();
        for (const std::string& name : http.host_names) {
            const bool is_name = !name.empty() && name.find_first_of("/:@ ") == std::string::npos;
            if (is_name || (name.starts_with('[') && name.ends_with(']'))) continue;
            refuse(place_of("http.host_names"), "http.host_names",
                   {Refusal::Code::invalid, fmt::format("'{}' is not a host name", printable(name)),
                    "write the name without scheme and port, such as gossip.example.com", ""});
        }
    }

    void check_socket() {
        const HttpConfig& http = config_.http;
        if (http.socket.size() > kSocketPathBytesMax) {
            refuse(place_of("http.socket"), "http.socket",
                   {Refusal::Code::over_limit, fmt::format("has {} bytes", http.socket.size()),
                    fmt::format("write a path of at most {} bytes, such as /run/grapevine/api.sock",
                                kSocketPathBytesMax),
                    ""});
        }
        if (!http.socket_group.empty() && http.socket.empty()) {
            refuse(place_of("http.socket_group"), "http.socket_group",
                   {Refusal::Code::invalid, "is set without http.socket",
                    "set http.socket to a path such as /run/grapevine/api.sock", ""});
        }
        for (const std::string& scope : http.socket_scopes) {
            if (std::ranges::find(kSocketScopes, scope) != kSocketScopes.end()) continue;
            refuse(place_of("http.socket_scopes"), "http.socket_scopes",
                   {Refusal::Code::invalid, fmt::format("'{}' is not possible", printable(scope)),
                    "write read, publish, or both; to do more, use a token", ""});
        }
    }

    void refuse_without_ring(const std::string& overlay, std::string_view place,
                             const Refusal& refusal) {
        refuse(place, "overlay." + overlay, refusal);
        leave_to_state_folder(overlay);
    }

    /// The last refusal counts only if the state folder does not have this overlay.
    void leave_to_state_folder(const std::string& overlay) {
        const auto may_have_state = config_.sources.may_have_state;
        if (may_have_state == nullptr || !may_have_state(config_.state_folder)) return;
        config_.refused_without_ring[overlay] = std::move(refusals_.back());
        refusals_.pop_back();
    }

    void check_overlay(control::OverlaySpec& spec) {
        const std::string prefix = fmt::format("overlay.{}", spec.name);
        for (const Refusal& refusal : check_overlay_spec(spec)) {
            const std::string key = fmt::format("{}.{}", prefix, refusal.field);
            // An invalid name of the host is reported where it was given.
            if (refusal.field == "member_name" && !places_.contains(key)) continue;
            refuse(place_of(key), key, refusal);
        }
        check_seeds_command(spec, prefix + ".seeds_command");
        check_replaces(spec, prefix + ".replaces");
        if (const auto named = check_has_operator(spec); !named && !is_gossiperl(spec)) {
            const std::string place = place_of(prefix + (spec.ticket ? ".ticket" : ".admission"));
            if (spec.keys) refuse(place, prefix, named.error());
            if (!spec.keys) refuse_without_ring(spec.name, place, named.error());
        }
        const bool has_seeds = !is_gossiperl(spec) &&
                               (!spec.seeds->empty() || config_.seeds_commands.contains(spec.name));
        if (has_seeds && !spec.keys) {
            refuse_without_ring(
                spec.name, place_of(prefix + ".seeds"),
                {.message = "has seeds but no keys: the members would not accept this host",
                 .cure = "copy the keys of a member, or use an invitation: grapevine agent "
                         "--join INVITATION"});
        } else if (has_multicast(spec) && !spec.keys) {
            const std::string place = place_of(prefix + ".multicast");
            Refusal refusal = no_key_for_multicast();
            if (*spec.multicast == "on" && place.contains(':')) {  // A line of the file.
                refusal.cure =
                    R"(beside multicast = "on", write the same keys on every host (grapevine keys )"
                    R"(generate makes one), or keys = ["open"] to admit everyone on this network)";
            }
            refuse_without_ring(spec.name, place, refusal);
        }
        expand_open_key(spec);
        if (is_open(spec)) config_.warnings.push_back(open_warning(spec.name));
    }

    void check_seeds_command(const control::OverlaySpec& spec, const std::string& key) {
        const auto command = config_.seeds_commands.find(spec.name);
        if (command == config_.seeds_commands.end()) return;
        const std::vector<std::string>& words = command->second;
        if (is_gossiperl(spec)) {
            refuse(place_of(key), key,
                   {.message = "does not exist in the gossiperl protocol", .cure = "use seeds"});
        } else if (words.empty() || words.front().empty()) {
            refuse(place_of(key), key,
                   {.message = "names no program", .cure = "name one, or remove the key"});
        } else if (words.size() == 1 && words.front().contains(' ')) {
            refuse(place_of(key), key,
                   {.message = "has blanks in its only word, and no shell splits it",
                    .cure = R"(write each argument by itself, or begin with "sh", "-c")"});
        } else if (const auto checked = check_key_value(seeds_command_key().key, words); !checked) {
            refuse(place_of(key), key, checked.error());
        }
    }

    void check_replaces(const control::OverlaySpec& spec, const std::string& key) {
        const auto& pairs = config_.replaced_overlays;
        const auto pair = pairs.find(spec.name);
        if (pair == pairs.end()) return;
        const auto is_same = [&](const auto& other) { return other.second == pair->second; };
        const auto old =
            std::ranges::find(config_.overlays, pair->second, &control::OverlaySpec::name);
        if (!spec.client_key || is_gossiperl(spec)) {
            refuse(place_of(key), key,
                   {.message = "is for a native overlay that serves old clients",
                    .cure = "add client_key to that overlay, and write it there"});
        } else if (old != config_.overlays.end() && !is_gossiperl(*old)) {
            refuse(place_of(key), key,
                   {.message = "names a native overlay",
                    .cure = "name an overlay of the gossiperl protocol"});
        } else if (std::ranges::any_of(pairs.begin(), pair, is_same)) {
            refuse(place_of(key), key,
                   {.message = "names an overlay that another one replaces",
                    .cure = "keep one of the two"});
        } else if (const auto checked = check_old_overlay_name(pair->second); !checked) {
            refuse(place_of(key), key, checked.error());
        }
    }

    /// Two overlays cannot have the same port on the same address, or on all addresses.
    void check_ports() {
        std::vector<std::pair<Endpoint, std::string>> taken;
        for (const control::OverlaySpec& spec : config_.overlays) {
            const auto bind = Endpoint::parse(*spec.bind);
            if (!bind || bind->port == 0) continue;
            const auto other = std::ranges::find_if(
                taken, [&](const auto& earlier) { return clash(*bind, earlier.first); });
            if (other != taken.end()) {
                const std::string key = fmt::format("overlay.{}.bind", spec.name);
                const Refusal refusal{
                    Refusal::Code::conflict,
                    fmt::format("overlay {} already uses port {}", other->second, bind->port),
                    "give every overlay its own port", ""};
                const std::string& open =
                    may_have_stored_bind(spec.name) ? spec.name : other->second;
                refuse(place_of(key), key, refusal);
                if (may_have_stored_bind(open)) leave_to_state_folder(open);
            }
            taken.emplace_back(*bind, spec.name);
        }
    }

    [[nodiscard]] bool may_have_stored_bind(const std::string& overlay) const {
        const auto found = config_.additions.find(overlay);
        return found != config_.additions.end() && !found->second.bind;
    }

    static bool clash(const Endpoint& left, const Endpoint& right) {
        const auto covers = [](const Endpoint& wide, const Endpoint& narrow) {
            return wide.is_unspecified() && (!wide.is_v4() || narrow.is_v4());
        };
        return left.port == right.port &&
               (left == right || covers(left, right) || covers(right, left));
    }

    Config config_;
    std::optional<Invitation> invitation_;  ///< Of --join.
    bool is_lan_implied_ = false;           ///< --multicast alone, without any overlay.
    std::vector<Refusal> refusals_;
    std::map<std::string, std::string> places_;  ///< Where each key got its value.
};

/// The file to read; nothing when none is asked for and the default one does not exist.
Outcome<std::optional<std::string>> file_to_read(const ConfigSources& sources) {
    const std::string named = sources.config_file.value_or(variable(sources, "GRAPEVINE_CONFIG"));
    if (sources.config_file || !named.empty()) {
        return absolute_path(GV_TRY(runtime::expand_path(named, {}, variable(sources, "HOME"))),
                             {});
    }
    std::string usual = default_config_file(sources);
    std::error_code error;
    if (fs::exists(usual, error)) return usual;
    // A folder without permission to read is an error to report, not a missing file.
    if (error && error != std::errc::no_such_file_or_directory) return usual;
    return std::nullopt;
}

void warn_of_readable_secrets(Config& config) {
    const bool has_keys =
        std::ranges::any_of(config.overlays, [](const control::OverlaySpec& spec) {
            return spec.keys || spec.client_key || spec.gossiperl;
        });
    std::error_code error;
    const fs::file_status file = fs::status(config.config_file, error);
    const bool is_open = (file.permissions() & fs::perms::others_read) != fs::perms::none;
    // The advice would do harm for /dev/null.
    const bool has_token = !config.http.client_token.empty() &&
                           variable(config.sources, "GRAPEVINE_HTTP_CLIENT_TOKEN").empty();
    if (!fs::is_regular_file(file) || !(has_keys || has_token) || !is_open) return;
    config.warnings.push_back(
        fmt::format("{} may contain {}, and every user of this host can read it; chmod 600 {}",
                    config.config_file, has_keys ? "overlay keys" : "a token", config.config_file));
}

}  // namespace

std::string default_config_file(const ConfigSources& sources) {
    if (sources.is_root) return "/etc/grapevine/grapevine.toml";
    return user_folder(sources, "XDG_CONFIG_HOME", ".config") + "/grapevine.toml";
}

std::string default_state_folder(const ConfigSources& sources) {
    if (sources.is_root) return "/var/lib/grapevine";
    return user_folder(sources, "XDG_STATE_HOME", ".local/state");
}

std::string default_token_file(std::string_view state_folder) {
    return fmt::format("{}/token", state_folder);
}

namespace {

std::expected<Config, std::vector<Refusal>> with_services_folder(
    const ConfigSources& sources, std::expected<Config, std::vector<Refusal>> config) {
    if (!config) return config;
    if (config->services_folder.empty()) {
        const fs::path usual = default_config_file(sources);
        config->services_folder = (usual.parent_path() / "services.d").string();
    }
    return config;
}

}  // namespace

std::expected<Config, std::vector<Refusal>> load_config(const ConfigSources& sources) {
    const auto refused = [](Refusal refusal) {
        refusal.field = "config";
        return std::unexpected(std::vector{std::move(refusal)});
    };
    const auto found = file_to_read(sources);
    if (!found) return refused(found.error());
    const std::optional<std::string>& file = *found;
    if (!file) return with_services_folder(sources, Merger(sources).run(FileContent{}));
    const auto content = runtime::read_text_file(*file, kConfigFileBytesMax);
    if (!content) return refused(content.error());
    auto config = load_config_text(sources, *content, *file);
    if (config) {
        config->config_file = *file;
        warn_of_readable_secrets(*config);
    }
    return with_services_folder(sources, std::move(config));
}

std::expected<Config, std::vector<Refusal>> load_config_text(const ConfigSources& sources,
                                                             std::string_view text,
                                                             std::string_view place) {
    return Merger(sources).run(read_config_text(text, place));
}

}  // namespace grapevine::daemon
