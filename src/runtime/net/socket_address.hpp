#pragma once

#include <array>
#include <netinet/in.h>
#include <optional>
#include <sys/socket.h>

#include "base/endpoint.hpp"

namespace grapevine::runtime {

/// An address in the form of system calls.
struct SocketAddress {
    sockaddr_storage storage{};
    socklen_t length = 0;

    [[nodiscard]] const sockaddr* get() const {
        return reinterpret_cast<const sockaddr*>(&storage);
    }
};

/// AF_INET for an IPv4 endpoint, else AF_INET6.
int family_of(const Endpoint& endpoint);

/// The form for a socket of `family`; mapped IPv4 for an IPv6 socket. Empty if an IPv4 socket
/// should reach an IPv6 address.
std::optional<SocketAddress> to_socket_address(const Endpoint& endpoint, int family);

/// Empty for a family other than IP.
std::optional<Endpoint> from_socket_address(const sockaddr* address, socklen_t length);

/// The address of a bound socket, with the port that 0 became.
std::optional<Endpoint> local_endpoint(int socket);

/// Room for the control message that names the local address of a datagram.
struct PacketInfo {
    alignas(cmsghdr) std::array<std::uint8_t, CMSG_SPACE(sizeof(in6_pktinfo))> bytes;
};

/// Lets the datagram of `header` leave a socket of `family` from this address and interface. The
/// kernel selects what is unspecified or 0. `room` must live until it is sent.
void set_source(msghdr& header, PacketInfo& room, int family, const Endpoint& source,
                std::uint32_t interface_index);

/// The local address at which a datagram was received; unspecified if the socket does not say.
Endpoint destination_of(const msghdr& header);

}  // namespace grapevine::runtime
