#include "service/own_ports.hpp"

#include <algorithm>
#include <array>
#include <fmt/core.h>
#include <span>
#include <utility>

#include "base/subnet.hpp"
#include "control/limits.hpp"
#include "service/offer/times.hpp"

namespace grapevine::service {

std::vector<std::string> OwnPorts::tick(Instant now, std::vector<Instance> instances,
                                        const Kernel& kernel) {
    std::map<std::uint32_t, Port> before = std::exchange(ports_, {});
    std::multimap<Instant, Port*> due;
    for (Instance& instance : instances) {
        auto known = before.extract(instance.number);
        if (known && known.mapped().instance.address == instance.address &&
            known.mapped().instance.port == instance.port)
            ports_.insert(std::move(known));
        Port& port = ports_[instance.number];
        port.instance = std::move(instance);
        if (port.instance.is_excused) {
            port.loopback.clear();
            port.is_confirmed = false;
            if (port.is_tcp || port.instance.is_published_as_tcp) continue;
        }
        if (now >= port.due) due.emplace(port.due, &port);
    }
    std::vector<std::string> listening;
    for (std::size_t looks = 0; const auto& [since, port] : due) {
        if (++looks > kListenerLooksPerTickMax) break;
        port->due = now + kListenerPause;
        if (look(*port, kernel)) listening.push_back(port->instance.id);
    }
    return listening;
}

bool OwnPorts::look(Port& port, const Kernel& kernel) {
    // Debian gives the second address to the name of the host.
    constexpr std::array kLoopbacks = {"127.0.0.1", "127.0.1.1", "::1"};
    const Instance& instance = port.instance;
    const bool was_on_loopback = !std::exchange(port.loopback, {}).empty();
    port.is_confirmed = false;
    const auto offered = parse_address(instance.address);
    if (!offered) return false;
    const auto listens_at = [&](const std::string& address) {
        return kernel.is_listening(address, instance.port);
    };
    const bool is_open = listens_at(instance.address);
    if (is_open && port.is_tcp) return true;
    const std::span loopbacks(kLoopbacks);
    const auto loopback = is_open ? loopbacks.end() : std::ranges::find_if(loopbacks, listens_at);
    if (!is_open && (loopback == loopbacks.end() || offered->is_loopback())) return false;
    // The listeners of this host say nothing about the same port at the address of a container.
    if (instance.has_own_address && !kernel.is_this_host(instance.address)) return false;
    port.is_tcp = true;
    if (is_open || listens_at("0.0.0.0") || listens_at("::")) return is_open;
    port.loopback = *loopback;
    port.is_confirmed = was_on_loopback;
    return false;
}

std::vector<std::uint32_t> OwnPorts::tcp_numbers() const {
    std::vector<std::uint32_t> numbers;
    for (const auto& [number, port] : ports_) {
        if (port.is_tcp && !port.instance.is_published_as_tcp) numbers.push_back(number);
    }
    return numbers;
}

void OwnPorts::add_conditions(const std::string& overlay,
                              std::vector<control::Condition>& found) const {
    for (const auto& [number, port] : ports_) {
        if (!port.is_confirmed) continue;
        const Instance& instance = port.instance;
        found.push_back(
            {control::ConditionKind::service_on_loopback,
             {overlay, instance.id},
             fmt::format("its program listens on port {} only at {}, but callers get {}",
                         instance.port, port.loopback, instance.address),
             fmt::format("let the program listen at {}, or at all addresses ({})", instance.address,
                         instance.address.contains(':') ? "::" : "0.0.0.0")});
    }
}

}  // namespace grapevine::service
