#pragma once

#include <cstdint>
#include <memory>

#include "runtime/http/transport.hpp"

namespace grapevine::runtime {

enum class TlsRole : std::uint8_t { client, server };

/// A sender renews its key after so many bytes. AES-GCM needs that within 2^24.5 full records, or
/// 362 GiB (RFC 8446, section 5.5).
inline constexpr std::uint64_t kBytesPerTlsKey = std::uint64_t{64} << 30U;

/// A TLS transport for large writes. Asio's own stream passes each record of 16 KiB through two
/// more buffers, a system call and a turn of the loop. This one encrypts all bytes of a write at
/// once and sends them with one call, and a read takes all records that have arrived.
///
/// `shutdown` does not wait for the other side; a read meets its end. Memory: the largest write,
/// and 128 KiB while bytes arrive. For the sources of `runtime` only.
std::unique_ptr<Transport> make_bulk_tls(StreamSocket socket, TlsContext context, TlsRole role,
                                         std::uint64_t bytes_per_key = kBytesPerTlsKey);

}  // namespace grapevine::runtime
