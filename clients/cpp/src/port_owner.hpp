#pragma once

#include <sys/types.h>

namespace grapevine::detail {

/// Throws Unavailable if the TCP socket is connected to a program of this host that belongs neither
/// to the daemon's user, nor to root, nor to us. Anybody can take the port of a crashed daemon.
void check_port_owner(int socket, uid_t daemon_user);

}  // namespace grapevine::detail
