#include "runtime/net/stale_socket.hpp"

#include <cerrno>
#include <sys/socket.h>
#include <sys/un.h>

#include "runtime/files/file_descriptor.hpp"

namespace grapevine::runtime {

bool is_stale_socket(const std::string& path) {
    sockaddr_un address{};
    if (path.empty() || path.size() >= sizeof address.sun_path) return false;
    address.sun_family = AF_UNIX;
    path.copy(&address.sun_path[0], path.size());
    // Without blocking: a process with a full backlog is alive too.
    const FileDescriptor probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    return ::connect(probe.value(), reinterpret_cast<const sockaddr*>(&address), sizeof address) !=
               0 &&
           errno == ECONNREFUSED;
}

}  // namespace grapevine::runtime
