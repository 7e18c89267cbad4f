#pragma once

#include <cstdint>
#include <string>
#include <sys/socket.h>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "runtime/limits.hpp"

namespace grapevine::runtime {

/// A multicast group (RFC 1112, RFC 4291 section 2.7) that a socket sends to and receives from, and
/// its interfaces.
struct MulticastGroup {
    /// An IPv4 or IPv6 multicast address. Its port is ignored: a socket receives at its own port,
    /// and each datagram names its destination.
    Endpoint address;

    /// The interface with this address, which is also the source address of datagrams to the group.
    /// Unspecified, with an index of 0: all running multicast interfaces with an address of the
    /// family, up to kMulticastInterfacesMax; loopback only if there is no other.
    Endpoint interface_address{};
    std::uint32_t interface_index = 0;

    /// The number of routers that a datagram may pass, plus one. 1: it stays on its link.
    int hops = 1;
};

/// The membership of a UDP socket in a group. For the sources of this folder only.
///
/// The kernel always gets the number of the interface. Without it, the kernel uses the route to the
/// group, and refuses if there is none, as on a network without a default router.
class GroupMembership {
public:
    /// `socket` is bound, and stays open while this is used.
    GroupMembership(int socket, MulticastGroup group) : socket_(socket), group_(group) {}

    /// Sets the options for sending to the group, and joins it. Refuses like `rejoin`.
    Outcome<void> join();

    /// Joins on new interfaces and leaves on removed ones. invalid: the configured interface does
    /// not exist; unavailable: it is down, or there is none at all. Existing memberships stay.
    Outcome<void> rejoin();

    [[nodiscard]] bool is_group(const Endpoint& endpoint) const {
        return endpoint.ip == group_.address.ip;
    }
    /// In rising order; at most kMulticastInterfacesMax.
    [[nodiscard]] const std::vector<std::uint32_t>& interfaces() const { return interfaces_; }
    /// The address from which datagrams to the group are sent; unspecified: any.
    [[nodiscard]] const Endpoint& source() const { return group_.interface_address; }

private:
    [[nodiscard]] Outcome<std::vector<std::uint32_t>> wanted() const;
    /// MCAST_JOIN_GROUP or MCAST_LEAVE_GROUP. Returns 0 or an errno.
    [[nodiscard]] int change(std::uint32_t interface_index, int option) const;

    int socket_;
    MulticastGroup group_;
    std::vector<std::uint32_t> interfaces_;
};

/// 224.0.0.0/4 or ff00::/8.
bool is_multicast(const Endpoint& endpoint);

/// Refused (invalid) unless `group` is a multicast address of the family of `bind`.
Outcome<void> check_group(const Endpoint& group, const Endpoint& bind);

}  // namespace grapevine::runtime
