#include "runtime/net/server_owner.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <expected>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "runtime/files/file_descriptor.hpp"

namespace grapevine::runtime {
namespace {

struct Question {
    nlmsghdr head{};
    inet_diag_req_v2 body{};
};
struct Answer {
    nlmsghdr head{};
    inet_diag_msg body{};
};
static_assert(sizeof(nlmsghdr) + sizeof(int) + sizeof(Question) >= sizeof(Answer));

void put_address(const Endpoint& endpoint, __be32* address) {
    const std::size_t skipped = endpoint.is_v4() ? 12 : 0;
    std::memcpy(address, endpoint.ip.data() + skipped, endpoint.ip.size() - skipped);
}

/// The owner of the socket at `server` that is connected to `client`; without `client`, of the one
/// that listens there. Otherwise an errno, which is ENOENT if there is no such socket.
std::expected<uid_t, int> ask(int kernel, const Endpoint& server,
                              const std::optional<Endpoint>& client) {
    Question question;
    question.head.nlmsg_len = sizeof question;
    question.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
    question.head.nlmsg_flags = NLM_F_REQUEST;
    question.body.sdiag_family = server.is_v4() ? AF_INET : AF_INET6;
    question.body.sdiag_protocol = IPPROTO_TCP;
    question.body.idiag_states = ~0U;
    question.body.id.idiag_cookie[0] = INET_DIAG_NOCOOKIE;
    question.body.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    question.body.id.idiag_sport = htons(server.port);
    put_address(server, question.body.id.idiag_src);
    if (client) {
        question.body.id.idiag_dport = htons(client->port);
        put_address(*client, question.body.id.idiag_dst);
    }
    if (::send(kernel, &question, sizeof question, 0) != sizeof question)
        return std::unexpected(EIO);
    alignas(Answer) std::array<char, 4096> bytes{};
    const ssize_t size = ::recv(kernel, bytes.data(), bytes.size(), 0);
    // An error repeats the question, so it is no shorter than an answer.
    if (size < static_cast<ssize_t>(sizeof(Answer))) return std::unexpected(EIO);
    Answer answer;
    std::memcpy(&answer, bytes.data(), sizeof answer);
    if (answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY) {
        int negated = 0;
        std::memcpy(&negated, bytes.data() + sizeof answer.head, sizeof negated);
        return std::unexpected(answer.head.nlmsg_type == NLMSG_ERROR ? -negated : EIO);
    }
    return answer.body.idiag_uid;
}

}  // namespace

std::optional<uid_t> server_owner(const Endpoint& server, const Endpoint& client) {
    const bool is_here = server.is_loopback() || server.ip == client.ip;
    if (!is_here) return std::nullopt;
    const FileDescriptor kernel(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
    if (!kernel.is_open()) return std::nullopt;
    const auto owner = ask(kernel.value(), server, client);
    // A connection that was not accepted yet belongs to 0.
    if (owner && *owner != 0) return *owner;
    if (const auto listener = ask(kernel.value(), server, std::nullopt)) return *listener;
    return owner ? std::optional(*owner) : std::nullopt;
}

std::optional<bool> is_listening(const Endpoint& server) {
    const FileDescriptor kernel(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
    if (!kernel.is_open()) return std::nullopt;
    const auto owner = ask(kernel.value(), server, std::nullopt);
    if (!owner && owner.error() != ENOENT) return std::nullopt;
    return owner.has_value();
}

}  // namespace grapevine::runtime
