#include "runtime/net/interfaces.hpp"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <cstring>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>

#include "base/bytes.hpp"
#include "runtime/files/file_descriptor.hpp"
#include "runtime/net/socket_address.hpp"
#include "runtime/system_refusal.hpp"

// By rtnetlink(7), because getifaddrs knows neither the kind of an interface nor its ports.
namespace grapevine::runtime {
namespace {

/// The kernel sends the parts of a list in datagrams of at most this size.
constexpr std::size_t kNetlinkBytes = 32 * 1024;

/// The struct at the start of `bytes`, with zeros for what is missing.
template <typename T>
T struct_at(ByteView bytes) {
    T value{};
    if (!bytes.empty()) std::memcpy(&value, bytes.data(), std::min(sizeof value, bytes.size()));
    return value;
}

ByteView after_aligned(ByteView bytes, std::size_t length) {
    return bytes.subspan(std::min<std::size_t>(NLMSG_ALIGN(length), bytes.size()));
}

/// Empty if there is none of this type.
ByteView find_attribute(ByteView attributes, int type) {
    for (;;) {
        const auto head = struct_at<rtattr>(attributes);
        if (head.rta_len < sizeof head || head.rta_len > attributes.size()) return {};
        if ((head.rta_type & NLA_TYPE_MASK) == type)
            return attributes.first(head.rta_len).subspan(sizeof head);
        attributes = after_aligned(attributes, head.rta_len);
    }
}

std::string attribute_text(ByteView value) {
    return {value.begin(), std::ranges::find(value, 0)};
}

/// Calls `take` with the head and the attributes of each entry of a list of the kernel.
template <typename Head>
Outcome<void> read_netlink_list(std::uint16_t type, auto take) {
    const auto failed = [](int error_number) {
        return std::unexpected(
            system_refusal("cannot list the interfaces of this host", error_number));
    };
    const FileDescriptor socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
    struct {
        nlmsghdr message;
        Head head;
    } const request{{sizeof request, type, NLM_F_REQUEST | NLM_F_DUMP, 0, 0}, {}};
    if (!socket.is_open() || ::send(socket.value(), &request, sizeof request, 0) < 0)
        return failed(errno);
    for (Bytes buffer(kNetlinkBytes);;) {
        const ssize_t count = ::recv(socket.value(), buffer.data(), buffer.size(), 0);
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return failed(errno);
        for (ByteView rest(buffer.data(), static_cast<std::size_t>(count)); !rest.empty();) {
            const auto message = struct_at<nlmsghdr>(rest);
            if (message.nlmsg_len < sizeof message || message.nlmsg_len > rest.size())
                return failed(EBADMSG);
            const ByteView body = rest.first(message.nlmsg_len).subspan(sizeof message);
            if (message.nlmsg_type == NLMSG_DONE) return {};
            if (message.nlmsg_type == NLMSG_ERROR) return failed(-struct_at<int>(body));
            take(struct_at<Head>(body), after_aligned(body, sizeof(Head)));
            rest = after_aligned(rest, message.nlmsg_len);
        }
    }
}

}  // namespace

Outcome<std::vector<Interface>> list_interfaces() {
    std::vector<Interface> interfaces;
    const auto take_link = [&](const ifinfomsg& link, ByteView attributes) {
        interfaces.push_back({
            .index = static_cast<std::uint32_t>(link.ifi_index),
            .name = attribute_text(find_attribute(attributes, IFLA_IFNAME)),
            .kind = attribute_text(
                find_attribute(find_attribute(attributes, IFLA_LINKINFO), IFLA_INFO_KIND)),
            .master = struct_at<std::uint32_t>(find_attribute(attributes, IFLA_MASTER)),
            .is_up = (link.ifi_flags & IFF_UP) != 0,
            .has_carrier = struct_at<std::uint8_t>(find_attribute(attributes, IFLA_CARRIER)) != 0,
            .is_loopback = (link.ifi_flags & IFF_LOOPBACK) != 0,
            .can_multicast = (link.ifi_flags & IFF_MULTICAST) != 0,
        });
    };
    const auto take_address = [&](const ifaddrmsg& head, ByteView attributes) {
        const auto owner = std::ranges::find(interfaces, head.ifa_index, &Interface::index);
        if (owner == interfaces.end() || (head.ifa_flags & IFA_F_DADFAILED) != 0) return;
        // On a point-to-point link IFA_ADDRESS is the other end.
        ByteView ip = find_attribute(attributes, IFA_LOCAL);
        if (ip.empty()) ip = find_attribute(attributes, IFA_ADDRESS);
        if (head.ifa_family == AF_INET && ip.size() == 4) {
            owner->addresses.push_back({Endpoint::v4(ip[0], ip[1], ip[2], ip[3], 0),
                                        Subnet::kMappedBits + head.ifa_prefixlen});
        } else if (head.ifa_family == AF_INET6) {
            Endpoint address{struct_at<decltype(Endpoint::ip)>(ip)};
            if (needs_scope(address)) address.scope = owner->index;
            owner->addresses.push_back({address, head.ifa_prefixlen});
            if ((head.ifa_flags & (IFA_F_TEMPORARY | IFA_F_DEPRECATED)) != 0)
                owner->passing.push_back(address);
        }
    };
    GV_TRY_VOID(read_netlink_list<ifinfomsg>(RTM_GETLINK, take_link));
    GV_TRY_VOID(read_netlink_list<ifaddrmsg>(RTM_GETADDR, take_address));
    std::ranges::sort(interfaces, {}, &Interface::index);
    return interfaces;
}

struct InterfaceWatch::State : std::enable_shared_from_this<State> {
    State(Loop& loop, int socket, std::move_only_function<void()> on_change_in)
        : descriptor(loop.context(), socket), on_change(std::move(on_change_in)) {}

    void close() {
        boost::system::error_code ignored;
        descriptor.close(ignored);
    }

    void wait() {
        const auto read = [self = shared_from_this()](boost::system::error_code failure) {
            if (failure || !self->descriptor.is_open()) return;
            // The owner lists all interfaces again, so neither content nor lost messages matter.
            char byte = 0;
            while (::recv(self->descriptor.native_handle(), &byte, 1, MSG_DONTWAIT) >= 0 ||
                   errno == ENOBUFS) {
            }
            self->wait();
            self->on_change();
        };
        descriptor.async_wait(boost::asio::posix::stream_descriptor::wait_read, read);
    }

    boost::asio::posix::stream_descriptor descriptor;
    std::move_only_function<void()> on_change;
};

Outcome<InterfaceWatch> InterfaceWatch::open(Loop& loop,
                                             std::move_only_function<void()> on_change) {
    FileDescriptor socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
    const sockaddr_nl groups{AF_NETLINK, 0, 0,
                             RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR};
    if (!socket.is_open() ||
        ::bind(socket.value(), reinterpret_cast<const sockaddr*>(&groups), sizeof groups) != 0) {
        return std::unexpected(system_refusal("cannot watch the interfaces of this host", errno));
    }
    auto state = std::make_shared<State>(loop, socket.release(), std::move(on_change));
    state->wait();
    return InterfaceWatch(own(std::move(state)));
}

bool is_address_missing(const Endpoint& address) {
    const int family = address.is_v4() ? AF_INET : AF_INET6;
    const FileDescriptor socket(::socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    const auto any_port = to_socket_address({address.ip, 0, address.scope}, family);
    return any_port && ::bind(socket.value(), any_port->get(), any_port->length) != 0 &&
           errno == EADDRNOTAVAIL;
}

}  // namespace grapevine::runtime
