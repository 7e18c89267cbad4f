#pragma once

#include <optional>
#include <sys/types.h>

#include "base/endpoint.hpp"

namespace grapevine::runtime {

/// The user whose program is at the other end of our TCP connection from `client` to `server`, from
/// the data of the kernel: the program that accepted the connection, or else the one that listens
/// there. Takes some microseconds, however many connections there are. Empty if the server is on
/// another host, if there is no such program in our network namespace (a firewall may forward
/// connections to a container), and if the kernel does not support such questions (sock_diag(7)).
[[nodiscard]] std::optional<uid_t> server_owner(const Endpoint& server, const Endpoint& client);

/// Whether a program in our network namespace listens there with TCP, from the same data. Empty if
/// the kernel cannot be asked, as when this process has no free descriptor.
[[nodiscard]] std::optional<bool> is_listening(const Endpoint& server);

}  // namespace grapevine::runtime
