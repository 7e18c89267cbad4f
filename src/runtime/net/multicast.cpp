#include "runtime/net/multicast.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fmt/core.h>
#include <net/if.h>
#include <netinet/in.h>
#include <optional>

#include "runtime/limits.hpp"
#include "runtime/net/interfaces.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

Refusal no_interface(std::string message) {
    return {Refusal::Code::invalid, std::move(message), "`ip address` shows the existing ones", ""};
}

bool has_address(const Interface& interface, const Endpoint& address) {
    return std::ranges::any_of(interface.addresses,
                               [&](const Subnet& own) { return own.address.ip == address.ip; });
}

Outcome<std::vector<std::uint32_t>> named(const std::vector<Interface>& interfaces,
                                          const MulticastGroup& group) {
    const auto found = std::ranges::find_if(interfaces, [&](const Interface& interface) {
        return group.interface_index != 0 ? interface.index == group.interface_index
                                          : has_address(interface, group.interface_address);
    });
    if (found == interfaces.end()) {
        const char* const family = group.address.is_v4() ? "IPv4" : "IPv6";
        return std::unexpected(no_interface(
            group.interface_index != 0
                ? fmt::format("this host has no interface number {} with an {} address",
                              group.interface_index, family)
                : fmt::format("no interface of this host has the address {}",
                              ip_to_string(group.interface_address))));
    }
    if (!found->is_up) {
        return refuse(Refusal::Code::unavailable,
                      fmt::format("the interface {} is down", found->name),
                      fmt::format("bring it up: ip link set {} up", found->name));
    }
    return std::vector<std::uint32_t>{found->index};
}

Refusal refuse_join(const Endpoint& group, std::uint32_t index, int error_number) {
    char name[IF_NAMESIZE] = "?";
    ::if_indextoname(index, name);
    return system_refusal(
        fmt::format("cannot join the group {} on {}", ip_to_string(group), name), error_number,
        error_number == ENOBUFS ? "raise net.ipv4.igmp_max_memberships, or leave other groups"
                                : "");
}

bool set_group_option(int socket, int level, int option, int value) {
    return ::setsockopt(socket, level, option, &value, sizeof value) == 0;
}

}  // namespace

bool is_multicast(const Endpoint& endpoint) {
    return endpoint.is_v4() ? endpoint.ip[12] >= 224 && endpoint.ip[12] <= 239
                            : endpoint.ip[0] == 0xff;
}

Outcome<void> check_group(const Endpoint& group, const Endpoint& bind) {
    const std::string text = ip_to_string(group);
    if (!is_multicast(group)) {
        return refuse(Refusal::Code::invalid, fmt::format("{} is not a multicast group", text),
                      "choose one from 239.0.0.0 to 239.255.255.255, or one of ff12::/16");
    }
    if (group.is_v4() == bind.is_v4()) return {};
    return refuse(Refusal::Code::invalid,
                  fmt::format("the group {} is {} and {} is not", text,
                              group.is_v4() ? "IPv4" : "IPv6", ip_to_string(bind)),
                  group.is_v4() ? "bind to an IPv4 address, such as 0.0.0.0"
                                : "bind to an IPv6 address, such as [::]");
}

Outcome<std::vector<std::uint32_t>> GroupMembership::wanted() const {
    const bool is_v4 = group_.address.is_v4();
    auto interfaces = GV_TRY(list_interfaces());
    std::erase_if(interfaces, [is_v4](const Interface& interface) {
        return std::ranges::none_of(interface.addresses, [is_v4](const Subnet& own) {
            return own.address.is_v4() == is_v4;
        });
    });
    const bool is_named = group_.interface_index != 0 || !group_.interface_address.is_unspecified();
    if (is_named) return named(interfaces, group_);

    std::vector<std::uint32_t> found;
    for (const Interface& interface : interfaces) {
        if (found.size() == kMulticastInterfacesMax) break;
        if (interface.is_up && interface.can_multicast && !interface.is_loopback) {
            found.push_back(interface.index);
        }
    }
    if (!found.empty()) return found;
    // Without a network, the programs of this host can still find each other.
    for (const Interface& interface : interfaces) {
        if (interface.is_up && interface.is_loopback) found.push_back(interface.index);
    }
    if (!found.empty()) return found;
    return refuse(Refusal::Code::unavailable,
                  fmt::format("no interface of this host is up and has an {} address",
                              is_v4 ? "IPv4" : "IPv6"),
                  is_v4 ? "connect it to a network: ip link, ip address"
                        : "connect it to a network, or switch IPv6 on: sysctl "
                          "net.ipv6.conf.all.disable_ipv6=0");
}

// With the options of each family: qemu's user emulation does not know MCAST_JOIN_GROUP.
int GroupMembership::change(std::uint32_t interface_index, int option) const {
    const bool is_join = option == MCAST_JOIN_GROUP;
    const auto set = [this](int level, int name, const auto& request) {
        return ::setsockopt(socket_, level, name, &request, sizeof request) == 0 ? 0 : errno;
    };
    if (group_.address.is_v4()) {
        // qemu's user emulation reads the index as a long. The kernel ignores the added bytes.
        struct alignas(long) : ip_mreqn {
        } request{};
        std::memcpy(&request.imr_multiaddr, &group_.address.ip[12], sizeof(in_addr));
        request.imr_ifindex = static_cast<int>(interface_index);
        return set(IPPROTO_IP, is_join ? IP_ADD_MEMBERSHIP : IP_DROP_MEMBERSHIP, request);
    }
    ipv6_mreq request{};
    std::memcpy(&request.ipv6mr_multiaddr, group_.address.ip.data(), sizeof(in6_addr));
    request.ipv6mr_interface = interface_index;
    return set(IPPROTO_IPV6, is_join ? IPV6_JOIN_GROUP : IPV6_LEAVE_GROUP, request);
}

Outcome<void> GroupMembership::join() {
    if (group_.address.is_v4()) {
        set_group_option(socket_, IPPROTO_IP, IP_MULTICAST_TTL, group_.hops);
        set_group_option(socket_, IPPROTO_IP, IP_MULTICAST_LOOP, 1);
        // Otherwise it would receive every group that any program of this host has joined.
        set_group_option(socket_, IPPROTO_IP, IP_MULTICAST_ALL, 0);
    } else {
        set_group_option(socket_, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, group_.hops);
        set_group_option(socket_, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, 1);
        set_group_option(socket_, IPPROTO_IPV6, IPV6_MULTICAST_ALL, 0);
    }
    return rejoin();
}

Outcome<void> GroupMembership::rejoin() {
    const auto now = GV_TRY(wanted());
    for (const std::uint32_t index : interfaces_) {
        if (std::ranges::find(now, index) != now.end()) continue;
        // The kernel has already left if the interface does not exist any more.
        (void)change(index, MCAST_LEAVE_GROUP);
    }
    std::vector<std::uint32_t> joined;
    std::optional<Refusal> refusal;
    for (const std::uint32_t index : now) {
        // Also on known interfaces: a new interface may have the same number.
        const int error_number = change(index, MCAST_JOIN_GROUP);
        if (error_number == 0 || error_number == EADDRINUSE) {
            joined.push_back(index);
        } else if (!refusal) {
            refusal = refuse_join(group_.address, index, error_number);
        }
    }
    interfaces_ = std::move(joined);
    if (interfaces_.empty() && refusal) return std::unexpected(std::move(*refusal));
    return {};
}

}  // namespace grapevine::runtime
