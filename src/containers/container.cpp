#include "containers/container.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <utility>

#include "base/json.hpp"
#include "base/text.hpp"

namespace grapevine::containers {
namespace {

/// The lowest is the best. Docker publishes on 0.0.0.0 and on ::, and the two ports can differ.
int rank_of_binding(const std::string& address) {
    if (address.empty() || address == "0.0.0.0") return 0;
    if (address == "::") return 2;
    return is_loopback(address) ? 3 : 1;
}

void bind(Port& port, const boost::json::array& bindings) {
    int best = 4;
    for (const boost::json::value& binding : bindings) {
        const std::string address = string_at(binding, "HostIp");
        const auto number = parse_number<std::uint16_t>(string_at(binding, "HostPort"));
        const int rank = rank_of_binding(address);
        if (number.value_or(0) == 0 || rank >= best) continue;
        best = rank;
        port.host_port = *number;
        port.host_address = rank == 0 || address == "::" ? "" : address;
    }
}

std::vector<Port> read_ports(const boost::json::value& inspected) {
    std::map<std::pair<bool, std::uint16_t>, Port> found;
    for (const auto* table : {&table_at(value_at(inspected, "Config"), "ExposedPorts"),
                              &table_at(value_at(inspected, "NetworkSettings"), "Ports")}) {
        for (const auto& entry : *table) {
            const std::string_view key = entry.key();
            const bool is_udp = key.ends_with("/udp");
            const auto number = parse_number<std::uint16_t>(key.substr(0, key.find('/')));
            if (number.value_or(0) == 0 || (!is_udp && !key.ends_with("/tcp"))) continue;
            Port& port = found[{is_udp, *number}] = {.number = *number, .is_udp = is_udp};
            if (entry.value().is_array()) bind(port, entry.value().get_array());
        }
    }
    std::vector<Port> ports;
    ports.reserve(found.size());
    for (auto& [key, port] : found) ports.push_back(std::move(port));
    return ports;
}

State read_state(const boost::json::value& state) {
    // Not `Running`, which Docker also sets while it waits to restart a container.
    const std::string status = string_at(state, "Status");
    if (status == "paused") return State::paused;
    if (status == "stopping") return State::stopping;
    if (status != "running") return State::ended;
    const std::string health = string_at(value_at(state, "Health"), "Status");
    if (health == "starting") return State::starting;
    return health == "unhealthy" ? State::unhealthy : State::working;
}

/// "2026-12-27T04:59:35.806990931Z", or with "+01:00". Engines write the year 1 for "never".
WallTime read_time(std::string_view text) {
    namespace chrono = std::chrono;
    constexpr std::size_t kFractionAt = 19;
    const std::size_t zone = text.find_first_of("Z+-", kFractionAt);
    if (zone == std::string_view::npos) return {};
    const auto number = [&](std::size_t at, std::size_t size = 2) {
        return parse_number<std::uint16_t>(text.substr(at, size)).value_or(0);
    };
    const int year = number(0, 4);
    const auto date = chrono::year(year) / number(5) / number(8);
    if (!date.ok() || year < 1970 || year > 2200) return {};
    chrono::milliseconds time = chrono::sys_days(date).time_since_epoch() +
                                chrono::hours(number(11)) + chrono::minutes(number(14)) +
                                chrono::seconds(number(17));
    int unit_ms = 100;
    for (std::size_t at = kFractionAt + 1; at < zone; ++at, unit_ms /= 10)
        time += chrono::milliseconds(unit_ms) * number(at, 1);
    if (text.size() == zone + 6) {
        const auto offset = chrono::hours(number(zone + 1)) + chrono::minutes(number(zone + 4));
        time += text[zone] == '+' ? -offset : offset;
    }
    return {time.count()};
}

/// "3", "QUIT", "SIGQUIT" or "SIGRTMIN+3", with the numbers of Linux.
std::optional<int> read_signal(const std::string& text) {
    constexpr std::array<std::string_view, 31> kNames = {
        "hup",  "int",  "quit", "ill",    "trap",   "abrt",  "bus",  "fpe",  "kill", "usr1", "segv",
        "usr2", "pipe", "alrm", "term",   "stkflt", "chld",  "cont", "stop", "tstp", "ttin", "ttou",
        "urg",  "xcpu", "xfsz", "vtalrm", "prof",   "winch", "io",   "pwr",  "sys"};
    std::string name = to_lower(text);
    if (name.starts_with("sig")) name.erase(0, 3);
    if (const auto found = std::ranges::find(kNames, name); found != kNames.end())
        return static_cast<int>(found - kNames.begin()) + 1;
    const auto number = parse_number<std::uint8_t>(name.substr(name.find_first_of("+-") + 1));
    if (name.starts_with("rtmin")) return 34 + number.value_or(0);
    if (name.starts_with("rtmax")) return 64 - number.value_or(0);
    return number;
}

Duration read_stop_timeout(const boost::json::value& config) {
    constexpr std::int64_t kDay = 86'400;
    const std::int64_t seconds = number_at(config, "StopTimeout");  // -1: no limit.
    return std::max<Duration>(kStopTimeoutMin,
                              std::chrono::seconds(seconds < 0 ? kDay : std::min(seconds, kDay)));
}

TextMap read_texts(const boost::json::object& table) {
    TextMap texts;
    for (const auto& entry : table) {
        if (const auto* const text = entry.value().if_string())
            texts.emplace(entry.key(), std::string_view(*text));
    }
    return texts;
}

void read_network(Container& read, const boost::json::value& inspected) {
    const boost::json::value& host = value_at(inspected, "HostConfig");
    const boost::json::value& settings = value_at(inspected, "NetworkSettings");
    for (const auto& network : table_at(settings, "Networks")) {
        std::string address = string_at(network.value(), "IPAddress");
        if (address.empty()) address = string_at(network.value(), "GlobalIPv6Address");
        if (!address.empty()) read.addresses.emplace(network.key(), std::move(address));
    }
    read.publishes = !table_at(host, "PortBindings").empty() || truth_at(host, "PublishAllPorts");
    const std::string mode = string_at(host, "NetworkMode");
    if (mode.starts_with("container:")) read.network_owner = mode.substr(mode.find(':') + 1);
    if (mode == "host") read.network = Network::host;
    // Podman still shows the ports after `network disconnect`. Its rootless modes have other names,
    // and forward ports without an address.
    const bool is_bridged = mode == "bridge" && !string_at(settings, "SandboxKey").empty();
    if ((mode == "none" || is_bridged) && read.addresses.empty()) read.network = Network::none;
}

}  // namespace

bool is_loopback(const std::string& address) {
    return address.starts_with("127.") || address == "::1";
}

Container read_container(const boost::json::value& inspected) {
    const boost::json::value& state = value_at(inspected, "State");
    const boost::json::value& config = value_at(inspected, "Config");
    Container read{.id = string_at(inspected, "Id"),
                   .name = std::string(trim(string_at(inspected, "Name"), "/")),
                   .state = read_state(state),
                   .pid = number_at(state, "Pid"),
                   .created_at = read_time(string_at(inspected, "Created")),
                   .started_at = read_time(string_at(state, "StartedAt")),
                   .finished_at = read_time(string_at(state, "FinishedAt")),
                   .stop_signal = read_signal(string_at(config, "StopSignal")).value_or(kSigterm),
                   .stop_timeout = read_stop_timeout(config),
                   .exit_code = number_at(state, "ExitCode"),
                   .is_out_of_memory = truth_at(state, "OOMKilled"),
                   .removes_itself = truth_at(value_at(inspected, "HostConfig"), "AutoRemove"),
                   .labels = read_texts(table_at(config, "Labels")),
                   .ports = read_ports(inspected)};
    read.run = fmt::format("{} {}", read.pid, string_at(state, "StartedAt"));
    for (const boost::json::value& each : items_at(config, "Env")) {
        const std::string_view line = each.is_string() ? std::string_view(each.get_string()) : "";
        const std::size_t sign = line.find('=');
        const bool is_read =
            line.starts_with("SERVICE_") || line.substr(0, sign) == kOverlayVariable;
        if (is_read && sign != std::string_view::npos)
            read.variables[std::string(line.substr(0, sign))] = line.substr(sign + 1);
    }
    read_network(read, inspected);
    return read;
}

Container in_network_of(const Container& owner, Container container) {
    container.network = owner.network;
    container.addresses = owner.addresses;
    // Each start makes a new network, and the others stay in the old one.
    const bool is_gone = owner.state == State::ended || owner.started_at > container.started_at;
    if (is_gone && owner.network != Network::host) container.network = Network::lost;
    const auto key = [](const Port& port) { return std::pair(port.is_udp, port.number); };
    for (const Port& port : owner.ports) {
        const auto own = std::ranges::find(container.ports, key(port), key);
        if (own != container.ports.end()) {
            *own = port;
        } else {
            container.ports.emplace_back(port).is_borrowed = true;
        }
    }
    std::ranges::sort(container.ports, {}, key);
    return container;
}

Listing read_listing(const boost::json::value& listed) {
    Listing listing;
    if (!listed.is_array()) return listing;
    std::vector<const boost::json::value*> sorted;
    for (const boost::json::value& each : listed.get_array()) sorted.push_back(&each);
    std::ranges::stable_sort(sorted, std::greater(),
                             [](const auto* each) { return number_at(*each, "Created"); });
    for (const boost::json::value* each : sorted) {
        const std::string state = string_at(*each, "State");
        auto& ids = state == "running" || state == "paused" ? listing.running
                    : state == "stopping"                   ? listing.stopping
                                                            : listing.ended;
        ids.push_back(string_at(*each, "Id"));
    }
    return listing;
}

Event read_event(std::string_view line) {
    const boost::json::value event = json_or_null(line);
    const std::string type = string_at(event, "Type");
    const std::string action = string_at(event, "Action");
    const boost::json::value& actor = value_at(event, "Actor");
    const boost::json::value& attributes = value_at(actor, "Attributes");
    if (type == "network" && (action == "connect" || action == "disconnect")) {
        // The actor is the network for Docker, and the container for Podman.
        const std::string named = string_at(attributes, "container");
        return {.container = named.empty() ? string_at(actor, "ID") : named};
    }
    // Each run of a health check makes three events of this kind.
    if (type != "container" || action.starts_with("exec")) return {};
    using enum Event::Kind;
    static const std::map<std::string_view, Event::Kind> kKinds = {
        {"start", start}, {"kill", kill}, {"die", die}, {"stop", stop}, {"restart", restart}};
    return {.container = string_at(actor, "ID"),
            .kind = kKinds.contains(action) ? kKinds.at(action) : other,
            .signal = read_signal(string_at(attributes, "signal")).value_or(0),
            .exit_code = parse_number<std::uint16_t>(string_at(attributes, "exitCode")).value_or(0),
            .at = {std::max<std::int64_t>(number_at(event, "timeNano"), 0) / 1'000'000},
            .attributes = action == "die" ? read_texts(table_at(actor, "Attributes")) : TextMap()};
}

}  // namespace grapevine::containers
