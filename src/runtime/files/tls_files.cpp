#include "runtime/files/tls_files.hpp"

#include "runtime/files/user_files.hpp"
#include "runtime/http/transport.hpp"

namespace grapevine::runtime {

Outcome<void> check_pem_file(const std::filesystem::path& file) {
    constexpr std::size_t kReadBytes = std::size_t{64} * 1024;  // OpenSSL judges longer ones alone.
    const auto text = read_text_file(file, kReadBytes, Encoding::like_ascii);
    if (text || text.error().code == Refusal::Code::over_limit) return {};
    return std::unexpected(text.error());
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
