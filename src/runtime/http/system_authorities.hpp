#pragma once

#include "base/error.hpp"

struct ssl_ctx_st;

namespace grapevine::runtime {

/// Makes a context of OpenSSL trust the certificate authorities of this host, or those in
/// SSL_CERT_FILE and SSL_CERT_DIR. Parsing them takes about 100 ms, so all contexts share them.
/// They are read again when that file or one of those folders has changed. Any thread.
Outcome<void> trust_system_authorities(ssl_ctx_st* context);

}  // namespace grapevine::runtime
