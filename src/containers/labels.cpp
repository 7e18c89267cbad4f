#include "containers/labels.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <utility>

#include "base/nearest.hpp"
#include "base/text.hpp"
#include "containers/limits.hpp"
#include "control/go_duration.hpp"

namespace grapevine::containers {
namespace {

using control::ServiceCheck;
using control::ServiceSpec;

constexpr std::string_view kOwnPrefix = "grapevine.";
constexpr std::string_view kRegistratorPrefix = "SERVICE_";
constexpr const char* kOverlayLabel = "grapevine.overlay";
constexpr std::string_view kMetaPrefix = "meta.";
constexpr std::array<std::string_view, 12> kOwnKeys = {
    "name",  "port",    "tags",   "check",  "check.interval", "check.timeout",
    "needs", "network", "weight", "ignore", "overlay",        "meta.KEY"};

struct Setting {
    std::string label;  ///< As it was written.
    std::string value{};
};
/// By the key of our own label, without prefix and port.
using Settings = std::map<std::string, Setting>;

/// One instance that is to be made.
struct Choice {
    Port port;  ///< Number 0: it has none.
    Settings settings;
};

std::unexpected<Refusal> bad_label(const Setting& setting, std::string message,
                                   std::string_view cure) {
    return refuse(Refusal::Code::invalid, std::move(message), cure, setting.label);
}

std::unexpected<Refusal> network_lost() {
    return refuse(Refusal::Code::unavailable,
                  "the container whose network it shares has ended or restarted",
                  "restart this container while that one runs");
}

bool is_ignored(const Settings& settings) {
    return settings.contains("ignore") && settings.at("ignore").value == "true";
}

/// Separated by commas; `\,` is a comma within a tag, as for Registrator.
void add_tags(std::vector<std::string>& tags, const std::string& text) {
    std::string tag;
    for (const char letter : text + " ,") {
        if (letter != ',') {
            tag += letter;
        } else if (tag.ends_with('\\')) {
            tag.back() = ',';
        } else {
            if (!trim(tag).empty()) tags.emplace_back(trim(tag));
            tag.clear();
        }
    }
}

Outcome<std::uint16_t> number_of(const Setting& setting) {
    if (const auto number = parse_number<std::uint16_t>(setting.value)) return *number;
    return bad_label(setting, fmt::format("\"{}\" is no number up to 65535", setting.value),
                     "write only digits, such as 80");
}

// -- Our own labels --

bool is_unpublished(const Port& port) {
    return port.host_port == 0;
}

bool is_borrowed(const Port& port) {
    return port.is_borrowed;
}

Port port_of(const Container& container, std::uint16_t number) {
    Port found{.number = number};
    for (const Port& port : container.ports) {
        if (port.number == number && found.host_port == 0) found = port;
    }
    return found;
}

bool is_traefik_port(const std::string& label) {
    return label.starts_with("traefik.") && to_lower(label).ends_with(".loadbalancer.server.port");
}

Outcome<Port> chosen_port(const Container& container, const Settings& settings) {
    if (settings.contains("port"))
        return port_of(container, GV_TRY(number_of(settings.at("port"))));
    for (const auto& [label, value] : container.labels) {
        if (is_traefik_port(label)) return port_of(container, GV_TRY(number_of({label, value})));
    }
    if (container.network == Network::lost) return network_lost();
    std::vector<Port> ports = container.ports;
    for (const auto is_unlikely : {is_borrowed, is_unpublished}) {
        if (!std::ranges::all_of(ports, is_unlikely)) std::erase_if(ports, is_unlikely);
    }
    if (ports.empty()) {
        const bool is_direct = container.network == Network::host || settings.contains("network");
        return bad_label(
            {"grapevine.port"},
            "it is missing, and the container neither publishes nor exposes a port",
            fmt::format("{} the port on which it listens, or write grapevine.port=0 if it has none",
                        is_direct ? "give" : "publish"));
    }
    for (const Port& other : ports) {
        if (other.number == ports.front().number) continue;
        return bad_label({"grapevine.port"},
                         fmt::format("it is missing, and the container has the ports {} and {}",
                                     ports.front().number, other.number),
                         "give the port inside the container");
    }
    return ports.front();
}

/// One, or none if the container has no label of ours.
Outcome<std::vector<Choice>> own_choices(const Container& container) {
    Settings settings;
    for (const auto& [label, value] : container.labels) {
        if (!to_lower(label).starts_with(kOwnPrefix)) continue;
        if (!label.starts_with(kOwnPrefix))
            return bad_label({label}, "there is no such label", "write " + to_lower(label));
        const std::string key = label.substr(kOwnPrefix.size());
        const Setting& setting = settings[key] = {label, value};
        const bool is_meta = key.starts_with(kMetaPrefix) && key != kMetaPrefix;
        if (!is_meta && std::ranges::count(kOwnKeys, key) == 0)
            return bad_label(setting, "there is no such label", nearest_cure(key, kOwnKeys));
        if (key == "ignore" && value != "true" && value != "false")
            return bad_label(setting, "it is neither true nor false", "write true or false");
        if (key == "overlay" && value.empty())
            return bad_label(setting, "it is empty", "write the name of an overlay");
    }
    if (is_ignored(settings)) return std::vector<Choice>{{Port(), settings}};
    settings.erase("ignore");
    settings.erase("overlay");
    if (settings.empty()) return std::vector<Choice>();
    if (!settings.contains("name"))
        return bad_label(settings.begin()->second, "it has no service", "add grapevine.name");
    const Port port = GV_TRY(chosen_port(container, settings));
    return std::vector<Choice>{{port, settings}};
}

// -- Those of Registrator --

enum class Source : std::uint8_t { label, variable };

/// By the port in their name; 0: for all ports.
void read_registrator(std::map<std::uint16_t, Settings>& by_port, const TextMap& given,
                      Source source) {
    for (const auto& [label, value] : given) {
        if (!label.starts_with(kRegistratorPrefix) || value.empty()) continue;
        std::string key = to_lower(label.substr(kRegistratorPrefix.size()));
        const auto port = parse_number<std::uint16_t>(key.substr(0, key.find('_')));
        if (port) key.erase(0, key.find('_') + 1);
        Settings& settings = by_port[port.value_or(0)];
        const std::string kind = key.starts_with("check_") ? key.substr(key.find('_') + 1) : "";
        if (key == "name" || key == "tags" || key == "ignore") {
            settings[key] = {label, key == "ignore" ? "true" : value};
        } else if (kind == "interval" || kind == "timeout") {
            settings["check." + kind] = {label, value};
        } else if (kind == "http" || kind == "https") {
            settings["check"] = {label, (kind == "https" ? "https:" : "") + value};
        } else if ((kind == "tcp" || kind == "grpc") && value != "false") {
            settings["check"] = {label, kind};
        } else if (kind == "script" || kind == "cmd" || kind == "ttl") {
            settings["check.refused"] = {label, value};
        } else if (source == Source::label && key != "id" && kind.empty()) {
            // Registrator publishes other variables too, but SERVICE_PASSWORD is a common one.
            settings[std::string(kMetaPrefix) + key] = {label, value};
        }
    }
}

/// As with its flag `-explicit`: each published port that has a name.
std::vector<Choice> registrator_choices(const Container& container) {
    std::map<std::uint16_t, Settings> by_port;
    read_registrator(by_port, container.variables, Source::variable);
    read_registrator(by_port, container.labels, Source::label);
    std::vector<Port> ports = container.ports;
    // Docker does not show the publications of a container that has ended.
    const bool was_published = container.state == State::ended && container.publishes;
    if (container.network != Network::host && !was_published) std::erase_if(ports, is_unpublished);
    std::erase_if(ports, [&](const Port& port) {
        return port.is_borrowed && !by_port.contains(port.number);
    });
    std::vector<Choice> choices;
    for (const Port& port : ports) {
        Settings settings = by_port[port.number];
        Settings common = by_port[0];
        if (ports.size() > 1 && common.contains("name"))
            common.at("name").value += fmt::format("-{}", port.number);
        settings.merge(common);
        if (port.is_udp) {
            settings["tags"].value += " ,udp";
            std::erase_if(settings, [](const auto& one) { return one.first.starts_with("check"); });
        }
        if (settings.contains("name")) choices.push_back({port, std::move(settings)});
    }
    return choices;
}

// -- Instances --

/// Where other hosts reach a port. An empty address is that of the host.
struct Destination {
    std::string address;
    std::uint16_t port = 0;
};

Outcome<Destination> destination_of(const Container& container, const Port& port,
                                    const Settings& settings, const Setting& blamed) {
    if (port.number != 0 && container.network == Network::lost) return network_lost();
    if (port.number != 0 && container.network == Network::none)
        return bad_label(blamed, "the container is in no network", "connect it to one");
    if (const auto network = settings.find("network"); network != settings.end()) {
        std::vector<std::string_view> names;
        for (const auto& [name, address] : container.addresses) {
            if (name == network->second.value) return Destination{address, port.number};
            names.push_back(name);
        }
        return bad_label(
            network->second,
            fmt::format("the container has no address in \"{}\"", network->second.value),
            names.empty() ? "leave this label out" : nearest_cure(network->second.value, names));
    }
    if (container.network == Network::host || port.number == 0) return Destination{"", port.number};
    if (port.host_port != 0 && !is_loopback(port.host_address))
        return Destination{port.host_address, port.host_port};
    // On another host the same private address belongs to another container.
    return bad_label(
        blamed,
        fmt::format("other hosts cannot reach port {} of the container: it is {}", port.number,
                    port.host_port == 0 ? "not published" : "published on loopback only"),
        fmt::format("publish it{0} with -p {1} (Compose: ports: [\"{1}\"]), or name a network that "
                    "they reach in the label grapevine.network",
                    container.network_owner.empty()
                        ? ""
                        : " on the pod or container that owns its network,",
                    port.number));
}

Outcome<ServiceCheck> check_of(const Setting& setting, const ServiceSpec& spec) {
    const std::string& value = setting.value;
    if (spec.port == 0 || spec.id.ends_with(":udp"))
        return bad_label(setting, "there is no TCP port to check", "give one in grapevine.port");
    if (value == "tcp") return ServiceCheck{.type = control::CheckType::tcp};
    if (value == "grpc") return ServiceCheck{.type = control::CheckType::grpc};
    if (value.starts_with('/'))
        return ServiceCheck{.type = control::CheckType::http, .target = value};
    if (value.starts_with("https:/") && !value.starts_with("https://")) {
        const std::string server = control::address_of(
            {.address = spec.address.empty() ? "127.0.0.1" : spec.address, .port = spec.port});
        // No certificate names this address.
        return ServiceCheck{.type = control::CheckType::http,
                            .target = "https://" + server + value.substr(value.find('/')),
                            .is_certificate_ignored = true};
    }
    // Not quoted: a URL can have a password.
    return bad_label(setting, "a check can only ask the port of its container",
                     "write a path such as /health, https:/health, tcp or grpc");
}

Outcome<void> set_check_time(ServiceSpec& spec, const std::string& key, const Setting& setting) {
    const std::uint64_t time_ms = control::parse_go_duration_ms(setting.value).value_or(0);
    if (time_ms == 0) {
        return bad_label(setting, fmt::format("\"{}\" is no duration above zero", setting.value),
                         "write it like 500ms or 10s");
    }
    if (spec.checks.empty()) {
        // For Registrator, one time stands for the checks of all ports.
        if (!setting.label.starts_with(kOwnPrefix)) return {};
        return bad_label(setting, "there is no check", "add the label grapevine.check");
    }
    ServiceCheck& check = spec.checks.front();
    if (key == "check.interval") {
        check.interval_ms = time_ms;
    } else {
        if (check.interval_ms == 0)
            check.interval_ms = std::max(time_ms, control::kCheckIntervalMs);
        check.timeout_ms = std::min(time_ms, check.interval_ms);
    }
    return {};
}

/// By the daemon's rules. It is called after each label, so a refusal is about that label.
Outcome<void> check_after(const Setting& setting, const ServiceSpec& spec) {
    const auto judged = control::completed(spec);
    if (judged) return {};
    const Refusal& why = judged.error();
    return bad_label(setting, fmt::format("{}: {}", why.field, why.message), why.cure);
}

Outcome<void> apply_setting(ServiceSpec& spec, const std::string& key, const Setting& setting) {
    if (key == "name") spec.name = setting.value;
    if (key == "tags") add_tags(spec.tags, setting.value);
    if (key == "weight") spec.weight = GV_TRY(number_of(setting));
    if (key == "needs") spec.needs = GV_TRY(number_of(setting));
    if (key == "check") spec.checks.push_back(GV_TRY(check_of(setting, spec)));
    if (key == "check.refused") {
        return bad_label(setting, "labels cannot ask for checks that run programs or get reports",
                         "use SERVICE_CHECK_HTTP, or the HEALTHCHECK of the container");
    }
    if (key.starts_with("check.")) GV_TRY_VOID(set_check_time(spec, key, setting));
    if (key.starts_with(kMetaPrefix)) {
        const std::string name = key.substr(kMetaPrefix.size());
        if (std::ranges::count(spec.metadata, name, &control::Labels::value_type::first) > 0)
            return bad_label(setting, "this key of the metadata is reserved", "choose another one");
        spec.metadata.emplace_back(name, setting.value);
    }
    return check_after(setting, spec);
}

Outcome<ServiceSpec> instance_of(const Container& container, const Choice& choice,
                                 const std::string& engine) {
    const Settings& settings = choice.settings;
    const Setting& blamed = settings.at(settings.contains("port") ? "port" : "name");
    const Destination to = GV_TRY(destination_of(container, choice.port, settings, blamed));
    ServiceSpec spec{
        .id = fmt::format("{}:{}{}", container.name, choice.port.number,
                          choice.port.is_udp ? ":udp" : ""),
        .name = "unnamed",
        .address = to.address,
        .port = to.port,
        .metadata = {{kContainerKey, container.id.substr(0, kShortIdBytes)}, {kEngineKey, engine}}};
    if (spec.id.size() > kServiceTextBytesMax) {
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("its name and port have more than {} bytes", kServiceTextBytesMax),
            "give the container a shorter name");
    }
    for (const auto& [key, setting] : settings) GV_TRY_VOID(apply_setting(spec, key, setting));
    return spec;
}

/// Labels name a port inside the container, and Traefik connects to the port in the tag.
Outcome<void> add_traefik_tags(ServiceSpec& spec, const Container& container,
                               const Settings& settings) {
    for (const auto& [label, value] : container.labels) {
        if (!label.starts_with("traefik.")) continue;
        const Setting setting{label, value};
        std::string passed = value;
        if (is_traefik_port(label)) {
            const Port port = port_of(container, GV_TRY(number_of(setting)));
            const Destination to = GV_TRY(destination_of(container, port, settings, setting));
            if (to.address != spec.address) {
                return bad_label(setting, "this port has another address than the service",
                                 "publish both on the same address");
            }
            passed = std::to_string(to.port);
        }
        // Compose files write long rules over several lines.
        std::ranges::replace(passed, '\n', ' ');
        spec.tags.push_back(fmt::format("{}={}", label, trim(passed)));
        GV_TRY_VOID(check_after(setting, spec));
    }
    return {};
}

/// A server of staging must not get production's requests because they share an engine.
Outcome<void> check_variable(const Container& container, const std::string& overlay) {
    const auto named = container.variables.find(kOverlayVariable);
    if (overlay.empty() || named == container.variables.end() || named->second.empty() ||
        named->second == overlay || container.labels.contains(kOverlayLabel))
        return {};
    return bad_label(
        {kOverlayLabel},
        fmt::format("it is missing, and the container has {}={}, but would be listed in '{}'",
                    kOverlayVariable, named->second, overlay),
        "add that label, with the overlay in which it is to be listed");
}

}  // namespace

Outcome<std::vector<ServiceSpec>> instances_of(const Container& container,
                                               const std::string& engine,
                                               const std::string& overlay) {
    const auto meant = container.labels.find(kOverlayLabel);
    if (!overlay.empty() && meant != container.labels.end() && !meant->second.empty() &&
        meant->second != overlay)
        return refuse(Refusal::Code::not_found,
                      fmt::format("it is for the overlay '{}'", meant->second));
    // It has the labels of its service, but runs another command.
    const auto one_off = container.labels.find("com.docker.compose.oneoff");
    if (one_off != container.labels.end() && one_off->second == "True" && !container.publishes)
        return refuse(Refusal::Code::not_found, "'compose run' has started it, without ports");
    std::vector<Choice> choices = GV_TRY(own_choices(container));
    if (choices.empty()) choices = registrator_choices(container);
    const char* const reason =
        choices.empty() ? "no label grapevine.name, nor SERVICE_NAME and a published port"
                        : "it asks to be ignored";
    std::erase_if(choices, [](const Choice& choice) { return is_ignored(choice.settings); });
    if (choices.empty()) return refuse(Refusal::Code::not_found, reason);
    GV_TRY_VOID(check_variable(container, overlay));
    if (choices.size() > kContainerInstancesMax) {
        return bad_label(choices.back().settings.at("name"),
                         fmt::format("the container has {} ports to list", choices.size()),
                         fmt::format("name at most {}", kContainerInstancesMax));
    }
    std::vector<ServiceSpec> specs;
    specs.reserve(choices.size());
    for (const Choice& choice : choices)
        specs.push_back(GV_TRY(instance_of(container, choice, engine)));
    // Only one instance gets them: Traefik drops a router that two services define differently.
    GV_TRY_VOID(add_traefik_tags(specs.front(), container, choices.front().settings));
    return specs;
}

}  // namespace grapevine::containers
