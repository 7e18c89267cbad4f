#include "runtime/files/tls_files.hpp"

#include <fmt/core.h>

#include "runtime/files/files.hpp"
#include "runtime/http/transport.hpp"

namespace grapevine::runtime {

Outcome<void> check_pem_file(const std::filesystem::path& file) {
    constexpr std::size_t kReadBytes = std::size_t{64} * 1024;  // OpenSSL judges longer ones alone.
    const auto content = read_file(file, kReadBytes);
    if (!content && content.error().code == Refusal::Code::over_limit) return {};
    if (!content) return std::unexpected(content.error());
    if (as_text(*content).contains("-----BEGIN ")) return {};
    return refuse(Refusal::Code::invalid,
                  fmt::format("{} is not PEM: it has no line -----BEGIN", file.string()),
                  "name a file in the format PEM; if this is one, save it as UTF-8");
}

Outcome<void> check_tls_files(const std::filesystem::path& certificate,
                              const std::filesystem::path& key,
                              const std::filesystem::path& authorities) {
    const auto loaded = make_server_tls({certificate, key, authorities});
    if (loaded) return {};
    GV_TRY_VOID(check_pem_file(certificate));
    GV_TRY_VOID(check_pem_file(key));
    return std::unexpected(loaded.error());
}

}  // namespace grapevine::runtime
