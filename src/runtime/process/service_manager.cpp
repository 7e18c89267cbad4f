#include "runtime/process/service_manager.hpp"

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <fmt/core.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/text.hpp"
#include "runtime/clock.hpp"

namespace grapevine::runtime {
namespace {

std::optional<long long> number_in_environment(const char* name) {
    const char* text = std::getenv(name);
    return parse_number<long long>(text == nullptr ? "" : text);
}

std::optional<Duration> watchdog_in_environment() {
    const auto allowed = number_in_environment("WATCHDOG_USEC");
    if (!allowed || *allowed <= 0) return std::nullopt;
    // The variable may be for our parent process.
    const auto watched = number_in_environment("WATCHDOG_PID");
    if (watched && *watched != ::getpid()) return std::nullopt;
    return std::chrono::microseconds(*allowed);
}

}  // namespace

ServiceManager ServiceManager::from_environment() {
    const char* address = std::getenv("NOTIFY_SOCKET");
    ServiceManager manager(address == nullptr ? "" : address, watchdog_in_environment());
    ::unsetenv("NOTIFY_SOCKET");
    ::unsetenv("WATCHDOG_USEC");
    ::unsetenv("WATCHDOG_PID");
    return manager;
}

ServiceManager::ServiceManager(std::string_view address, std::optional<Duration> watchdog)
    : address_(address), watchdog_(watchdog) {
    const bool is_usable = (address.starts_with('/') || address.starts_with('@')) &&
                           address.size() < sizeof(sockaddr_un::sun_path);
    if (is_usable) socket_ = FileDescriptor(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
}

void ServiceManager::reloading() {
    send(fmt::format("RELOADING=1\nMONOTONIC_USEC={}", monotonic_microseconds()));
}

void ServiceManager::status(std::string_view text) {
    send(fmt::format("STATUS={}", text.substr(0, text.find('\n'))));
}

std::optional<Duration> ServiceManager::watchdog_interval() const {
    if (!watchdog_) return std::nullopt;
    return *watchdog_ / 2;
}

bool ServiceManager::store_descriptor(std::string_view name, int descriptor) {
    return send(fmt::format("FDSTORE=1\nFDNAME={}", name), descriptor);
}

bool ServiceManager::remove_descriptor(std::string_view name) {
    return send(fmt::format("FDSTOREREMOVE=1\nFDNAME={}", name));
}

bool ServiceManager::send(std::string_view message, std::optional<int> descriptor) {
    if (!socket_.is_open()) return true;
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, address_.data(), address_.size());
    if (address.sun_path[0] == '@') address.sun_path[0] = '\0';
    iovec text{const_cast<char*>(message.data()), message.size()};
    msghdr header{};
    header.msg_name = &address;
    header.msg_namelen = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address_.size());
    header.msg_iov = &text;
    header.msg_iovlen = 1;
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
    if (descriptor) {
        header.msg_control = control.data();
        header.msg_controllen = control.size();
        cmsghdr* const part = CMSG_FIRSTHDR(&header);
        part->cmsg_level = SOL_SOCKET;
        part->cmsg_type = SCM_RIGHTS;
        part->cmsg_len = CMSG_LEN(sizeof(int));
        std::memcpy(CMSG_DATA(part), &*descriptor, sizeof(int));
    }
    const ssize_t sent = ::sendmsg(socket_.value(), &header, MSG_NOSIGNAL | MSG_DONTWAIT);
    return sent >= 0 || errno != EAGAIN;
}

}  // namespace grapevine::runtime
