#include "daemon/pump/interfaces.hpp"

#include <ifaddrs.h>
#include <memory>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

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

}  // namespace grapevine::daemon
