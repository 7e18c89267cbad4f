#pragma once

#include <cstddef>

#include "client/limits.hpp"
#include "wire/gossiperl/messages.hpp"

namespace grapevine::client {

/// The size of the datagram that carries a letter to a client. One of the client libraries reads
/// into a buffer of `kOldClientDatagramBytesMax` bytes and treats longer datagrams as damaged.
std::size_t datagram_bytes(const wire::gossiperl::Letter& letter);

}  // namespace grapevine::client
