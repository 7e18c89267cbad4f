#include "port_owner.hpp"

#include <array>
#include <cstring>
#include <grapevine/values.hpp>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

namespace grapevine::detail {
namespace {

/// An address of IPv6. One of IPv4 is mapped.
using Words = std::array<std::uint32_t, 4>;

Words mapped(std::uint32_t address) {
    return {0, 0, htonl(0xffff), address};
}

/// The kernel prints each word in the byte order of the host.
Words read_words(const char* hex) {
    Words w{};
    return sscanf(hex, "%8x%8x%8x%8x", &w[0], &w[1], &w[2], &w[3]) == 1 ? mapped(w[0]) : w;
}

[[noreturn]] void cannot_check() {
    throw Unavailable("cannot check who owns its port: " + std::generic_category().message(errno));
}

union SocketEnd {
    sockaddr_in6 v6;
    sockaddr_in v4;
    sockaddr any;

    unsigned port() const { return ntohs(v4.sin_port); }  // Both families have it in this place.
    Words words() const {
        Words all = mapped(v4.sin_addr.s_addr);
        if (any.sa_family == AF_INET6) std::memcpy(all.data(), &v6.sin6_addr, sizeof all);
        return all;
    }
};

bool is_of_this_host(SocketEnd end) {
    end.v4.sin_port = 0;
    const int probe = ::socket(end.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) cannot_check();
    const bool is_local = bind(probe, &end.any, sizeof end) == 0 || errno != EADDRNOTAVAIL;
    ::close(probe);
    return is_local;
}

}  // namespace

void check_port_owner(int socket, uid_t daemon_user) {
    SocketEnd own{}, peer{};
    socklen_t size = sizeof own;
    if (getsockname(socket, &own.any, &size) || getpeername(socket, &peer.any, &size))
        cannot_check();
    if (!is_of_this_host(peer)) return;
    for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
        const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path, "re"), fclose);
        if (!file && errno == ENOENT) continue;
        if (!file) cannot_check();
        for (char line[512], hex[33]; fgets(line, sizeof line, file.get());) {
            unsigned port = 0, remote_port = 0, state = 0, user = 0;
            const int count = sscanf(line, "%*s %32[^:]:%x %*[^:]:%x %x %*s %*s %*s %u", hex, &port,
                                     &remote_port, &state, &user);
            if (count != 5 || port != peer.port()) continue;
            // The other end of our connection counts too, because its listener may have closed.
            if (state != TCP_LISTEN && remote_port != own.port()) continue;
            const Words address = read_words(hex);
            if (address != peer.words() && address != Words{} && address != mapped(0)) continue;
            if (user == daemon_user || user == 0 || user == geteuid()) continue;
            throw Unavailable("port " + std::to_string(port) + " belongs to user " +
                              std::to_string(user) + " and the daemon to user " +
                              std::to_string(daemon_user) +
                              ", so the token was not sent; end that program and start the daemon");
        }
        if (ferror(file.get())) cannot_check();
    }
}

}  // namespace grapevine::detail
