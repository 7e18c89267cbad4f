#pragma once

#include <cstdint>

namespace grapevine::runtime {

/// How a connection of TCP begins. `half` is for a probe of a port: the last ACK is held back, and
/// closing the socket sends a reset in its place, as HAProxy does. So the server's `accept` never
/// returns, and MySQL does not count an aborted login, of which 100 lock a host out.
enum class Handshake : std::uint8_t { whole, half };

}  // namespace grapevine::runtime
