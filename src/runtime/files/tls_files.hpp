#pragma once

#include <filesystem>

#include "base/error.hpp"

namespace grapevine::runtime {

/// Refuses a file of certificates or of a key that cannot be read, or is not PEM, such as one in
/// DER or UTF-16. OpenSSL only says "no start line" for these.
Outcome<void> check_pem_file(const std::filesystem::path& file);

/// Loads the files as an HTTP server does, and starts nothing.
Outcome<void> check_tls_files(const std::filesystem::path& certificate,
                              const std::filesystem::path& key,
                              const std::filesystem::path& authorities = {});

}  // namespace grapevine::runtime
