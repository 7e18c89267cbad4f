#include "runtime/net/socket_address.hpp"

#include <cstddef>
#include <cstring>

namespace grapevine::runtime {

int family_of(const Endpoint& endpoint) {
    return endpoint.is_v4() ? AF_INET : AF_INET6;
}

std::optional<SocketAddress> to_socket_address(const Endpoint& endpoint, int family) {
    SocketAddress address;
    if (family == AF_INET) {
        if (!endpoint.is_v4()) return std::nullopt;
        sockaddr_in v4{};
        v4.sin_family = AF_INET;
        v4.sin_port = htons(endpoint.port);
        std::memcpy(&v4.sin_addr, endpoint.ip.data() + 12, 4);
        std::memcpy(&address.storage, &v4, sizeof v4);
        address.length = sizeof v4;
        return address;
    }
    sockaddr_in6 v6{};
    v6.sin6_family = AF_INET6;
    v6.sin6_port = htons(endpoint.port);
    v6.sin6_scope_id = endpoint.scope;
    std::memcpy(&v6.sin6_addr, endpoint.ip.data(), 16);
    std::memcpy(&address.storage, &v6, sizeof v6);
    address.length = sizeof v6;
    return address;
}

std::optional<Endpoint> from_socket_address(const sockaddr* address, socklen_t length) {
    if (length >= sizeof(sockaddr_in) && address->sa_family == AF_INET) {
        sockaddr_in v4{};
        std::memcpy(&v4, address, sizeof v4);
        std::uint8_t parts[4];
        std::memcpy(parts, &v4.sin_addr, 4);
        return Endpoint::v4(parts[0], parts[1], parts[2], parts[3], ntohs(v4.sin_port));
    }
    if (length >= sizeof(sockaddr_in6) && address->sa_family == AF_INET6) {
        sockaddr_in6 v6{};
        std::memcpy(&v6, address, sizeof v6);
        Endpoint endpoint;
        std::memcpy(endpoint.ip.data(), &v6.sin6_addr, 16);
        endpoint.port = ntohs(v6.sin6_port);
        endpoint.scope = v6.sin6_scope_id;
        return endpoint;
    }
    return std::nullopt;
}

std::optional<Endpoint> local_endpoint(int socket) {
    SocketAddress address;
    address.length = sizeof address.storage;
    auto* raw = reinterpret_cast<sockaddr*>(&address.storage);
    if (::getsockname(socket, raw, &address.length) != 0) return std::nullopt;
    return from_socket_address(raw, address.length);
}

void set_source(msghdr& header, PacketInfo& room, int family, const Endpoint& source,
                std::uint32_t interface_index) {
    room.bytes.fill(0);
    header.msg_control = room.bytes.data();
    header.msg_controllen = room.bytes.size();
    const auto put = [&header](int level, int type, const auto& info) {
        cmsghdr* const part = CMSG_FIRSTHDR(&header);
        part->cmsg_level = level;
        part->cmsg_type = type;
        part->cmsg_len = CMSG_LEN(sizeof info);
        std::memcpy(CMSG_DATA(part), &info, sizeof info);
        header.msg_controllen = CMSG_SPACE(sizeof info);
    };
    if (family == AF_INET) {
        in_pktinfo info{};
        info.ipi_ifindex = static_cast<int>(interface_index);
        if (!source.is_unspecified()) std::memcpy(&info.ipi_spec_dst, source.ip.data() + 12, 4);
        put(IPPROTO_IP, IP_PKTINFO, info);
    } else {
        in6_pktinfo info{};
        info.ipi6_ifindex = interface_index;
        if (!source.is_unspecified()) std::memcpy(&info.ipi6_addr, source.ip.data(), 16);
        put(IPPROTO_IPV6, IPV6_PKTINFO, info);
    }
}

Endpoint destination_of(const msghdr& header) {
    Endpoint local;
    const cmsghdr* const part = CMSG_FIRSTHDR(&header);
    if (part == nullptr) return local;
    if (part->cmsg_level == IPPROTO_IP && part->cmsg_type == IP_PKTINFO) {
        const unsigned char* const ip = CMSG_DATA(part) + offsetof(in_pktinfo, ipi_spec_dst);
        local = Endpoint::v4(ip[0], ip[1], ip[2], ip[3], 0);
    } else if (part->cmsg_level == IPPROTO_IPV6 && part->cmsg_type == IPV6_PKTINFO) {
        std::memcpy(local.ip.data(), CMSG_DATA(part) + offsetof(in6_pktinfo, ipi6_addr), 16);
    }
    return local;
}

}  // namespace grapevine::runtime
