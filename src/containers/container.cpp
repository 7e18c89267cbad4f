#include "containers/container.hpp"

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
    if (status != "running") return State::ended;
    const std::string health = string_at(value_at(state, "Health"), "Status");
    if (health == "starting") return State::starting;
    return health == "unhealthy" ? State::unhealthy : State::working;
}

}  // namespace

bool is_loopback(const std::string& address) {
    return address.starts_with("127.") || address == "::1";
}

Container read_container(const boost::json::value& inspected) {
    const boost::json::value& state = value_at(inspected, "State");
    const boost::json::value& config = value_at(inspected, "Config");
    Container read{
        .id = string_at(inspected, "Id"),
        .name = std::string(trim(string_at(inspected, "Name"), "/")),
        .state = read_state(state),
        .pid = number_at(state, "Pid"),
        .exit_code = number_at(state, "ExitCode"),
        .is_out_of_memory = truth_at(state, "OOMKilled"),
        .is_on_host_network = string_at(value_at(inspected, "HostConfig"), "NetworkMode") == "host",
        .ports = read_ports(inspected)};
    read.run = fmt::format("{} {}", read.pid, string_at(state, "StartedAt"));
    for (const auto& label : table_at(config, "Labels")) {
        if (const auto* const text = label.value().if_string())
            read.labels.emplace(label.key(), std::string_view(*text));
    }
    for (const boost::json::value& each : items_at(config, "Env")) {
        const std::string_view line = each.is_string() ? std::string_view(each.get_string()) : "";
        const std::size_t sign = line.find('=');
        if (line.starts_with("SERVICE_") && sign != std::string_view::npos)
            read.variables[std::string(line.substr(0, sign))] = line.substr(sign + 1);
    }
    for (const auto& network : table_at(value_at(inspected, "NetworkSettings"), "Networks")) {
        std::string address = string_at(network.value(), "IPAddress");
        if (address.empty()) address = string_at(network.value(), "GlobalIPv6Address");
        if (!address.empty()) read.addresses.emplace(network.key(), std::move(address));
    }
    return read;
}

std::vector<std::string> running_ids(const boost::json::value& listed) {
    std::vector<std::string> ids;
    if (!listed.is_array()) return ids;
    for (const boost::json::value& each : listed.get_array()) {
        const std::string state = string_at(each, "State");
        if (state == "running" || state == "paused") ids.push_back(string_at(each, "Id"));
    }
    return ids;
}

}  // namespace grapevine::containers
