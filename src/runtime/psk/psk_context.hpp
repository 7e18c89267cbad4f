#pragma once

#include <optional>

#include "runtime/http/transport.hpp"
#include "runtime/psk/psk_stream.hpp"

// TLS 1.3 without certificates, authenticated by shared keys. For the sources of this folder only.
namespace grapevine::runtime {

/// Only TLS 1.3, with an ephemeral key exchange in addition to the shared key, so that a stolen key
/// opens no earlier connection. No certificates, tickets or early data. The key of a client is
/// erased with the context.
Outcome<TlsContext> make_psk_server_tls(const std::string& overlay, FindPsk find);
Outcome<TlsContext> make_psk_client_tls(const std::string& overlay, const PskKey& key);

/// The key that authenticated a connection, after its handshake; empty if there is none. Then the
/// connection must be closed.
std::optional<KeyId> psk_key_of(Transport& transport);
/// The holder that the client of such a server has named.
std::string psk_holder_of(Transport& transport);

}  // namespace grapevine::runtime
