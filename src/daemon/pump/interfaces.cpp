#include "daemon/pump/interfaces.hpp"

#include <fmt/core.h>
#include <fstream>
#include <ifaddrs.h>
#include <memory>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "runtime/net/interfaces.hpp"
#include "runtime/net/socket_address.hpp"

namespace grapevine::daemon {
namespace {

struct Address {
    std::string interface;
    Endpoint endpoint;
};

/// By getifaddrs, which names aliases such as eth0:1 as the settings of gossiperl do.
std::vector<Address> all_addresses() {
    std::vector<Address> found;
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) return found;
    const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> guard(list, &::freeifaddrs);
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (entry->ifa_addr == nullptr || (entry->ifa_flags & IFF_UP) == 0) continue;
        const auto address = runtime::from_socket_address(entry->ifa_addr, sizeof(sockaddr_in6));
        if (address) found.push_back({entry->ifa_name, {address->ip}});
    }
    return found;
}

}  // namespace

std::vector<Endpoint> interface_addresses() {
    std::vector<Endpoint> endpoints;
    for (const Address& address : all_addresses()) endpoints.push_back(address.endpoint);
    return endpoints;
}

std::optional<Endpoint> first_address_of(const std::string& interface) {
    for (const Address& address : all_addresses()) {
        if (address.interface == interface) return address.endpoint;
    }
    return std::nullopt;
}

std::vector<Subnet> own_networks() {
    std::vector<Subnet> networks;
    // Without the list, every address must count as a neighbour.
    const auto interfaces = runtime::list_interfaces();
    if (!interfaces) return {{Endpoint::v4(0, 0, 0, 0, 0), 0}, {Endpoint(), 0}};
    for (const runtime::Interface& each : *interfaces) {
        if (each.is_loopback || each.kind == "wireguard" || each.kind == "tun") continue;
        networks.insert(networks.end(), each.addresses.begin(), each.addresses.end());
    }
    return networks;
}

std::size_t neighbours_max(const Endpoint& address) {
    std::size_t size = 0;
    std::ifstream(fmt::format("/proc/sys/net/{}/neigh/default/gc_thresh3",
                              address.is_v4() ? "ipv4" : "ipv6")) >>
        size;
    return size == 0 ? kNeighboursDefault : size;
}

}  // namespace grapevine::daemon
