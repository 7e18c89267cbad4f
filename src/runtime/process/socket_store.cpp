#include "runtime/process/socket_store.hpp"

#include <cassert>
#include <cstdlib>
#include <fcntl.h>
#include <map>
#include <sstream>
#include <sys/socket.h>
#include <sys/stat.h>

#include "runtime/net/socket_address.hpp"

namespace grapevine::runtime {
namespace {

constexpr const char* kStoredSocketPrefix = "grapevine-socket-";

/// The same in each process that has the socket.
std::string stored_name_of(int socket) {
    struct stat facts{};
    const int result = ::fstat(socket, &facts);
    assert(result == 0 && "the socket is open");
    return kStoredSocketPrefix + std::to_string(facts.st_ino);
}

}  // namespace

SocketStore::SocketStore(ServiceManager& manager) : manager_(manager) {
    const char* const receiver = std::getenv("LISTEN_PID");
    const char* const text = std::getenv("LISTEN_FDNAMES");
    const bool is_for_us = receiver != nullptr && receiver == std::to_string(::getpid());
    std::istringstream names(is_for_us && text != nullptr ? text : "");
    int socket = STDERR_FILENO + 1;
    for (std::string name; std::getline(names, name, ':'); ++socket) {
        if (!name.starts_with(kStoredSocketPrefix)) continue;
        held_.insert(name);
        if (::fcntl(socket, F_SETFD, FD_CLOEXEC) == 0) inherited_.emplace_back(socket);
    }
    for (const char* name : {"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"}) ::unsetenv(name);
}

FileDescriptor SocketStore::take(int type, const Endpoint& address) {
    for (FileDescriptor& socket : inherited_) {
        int its_type = 0;
        socklen_t length = sizeof its_type;
        if (::getsockopt(socket.value(), SOL_SOCKET, SO_TYPE, &its_type, &length) == 0 &&
            its_type == type && local_endpoint(socket.value()) == address)
            return std::move(socket);
    }
    return {};
}

void SocketStore::keep_only(std::span<const int> sockets) {
    inherited_.clear();
    if (!manager_.is_listening()) return;
    std::map<std::string, int> wanted;
    for (const int socket : sockets) wanted.emplace(stored_name_of(socket), socket);
    for (const std::string& name : std::set(held_)) {
        if (wanted.contains(name)) continue;
        if (!manager_.remove_descriptor(name)) return;  // A full store would drop the new ones.
        held_.erase(name);
    }
    for (const auto& [name, socket] : wanted) {
        if (!held_.contains(name) && manager_.store_descriptor(name, socket)) held_.insert(name);
    }
}

}  // namespace grapevine::runtime
