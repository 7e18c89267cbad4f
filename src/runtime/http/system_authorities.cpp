#include "runtime/http/system_authorities.hpp"

#include <cstdlib>
#include <fcntl.h>
#include <fmt/core.h>
#include <memory>
#include <mutex>
#include <openssl/ssl.h>
#include <ranges>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <utility>

#include "runtime/clock.hpp"
#include "runtime/files/file_descriptor.hpp"

namespace grapevine::runtime {
namespace {

/// A folder does not show that one of its files was overwritten, and OpenSSL does not report that
/// it has failed to read one. Nothing special in this value.
constexpr Duration kAuthoritiesLifetime = std::chrono::minutes(5);

using AuthorityStore = std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)>;

struct SharedAuthorities {
    std::mutex mutex;
    AuthorityStore store{nullptr, X509_STORE_free};
    std::string stamp;
    SteadyClock clock;
    Instant expires_at{};
};

/// It opens the file, so that the end of a shortage of descriptors is a change too.
std::string change_stamp_of(const std::string& path) {
    const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    struct stat state{};
    if (!file.is_open() || ::fstat(file.value(), &state) != 0) return "unreadable;";
    return fmt::format("{} {} {} {}.{};", state.st_dev, state.st_ino, state.st_size,
                       state.st_ctim.tv_sec, state.st_ctim.tv_nsec);
}

std::string stamp_of_authorities() {
    const char* const file = std::getenv(X509_get_default_cert_file_env());
    const char* const given = std::getenv(X509_get_default_cert_dir_env());
    const std::string_view folders = given != nullptr ? given : X509_get_default_cert_dir();
    std::string stamp = change_stamp_of(file != nullptr ? file : X509_get_default_cert_file());
    for (const auto folder : std::views::split(folders, ':'))
        stamp += change_stamp_of(std::string(folder.begin(), folder.end()));
    return stamp;
}

}  // namespace

Outcome<void> trust_system_authorities(ssl_ctx_st* context) {
    // Never destroyed: OpenSSL may have ended before.
    static SharedAuthorities& shared = *new SharedAuthorities;
    const std::scoped_lock lock(shared.mutex);
    std::string stamp = stamp_of_authorities();
    if (stamp != shared.stamp || shared.clock.now() >= shared.expires_at) {
        AuthorityStore store(X509_STORE_new(), X509_STORE_free);
        if (!store || X509_STORE_set_default_paths(store.get()) != 1)
            return refuse(Refusal::Code::internal,
                          "OpenSSL cannot load the authorities of this host");
        shared.store = std::move(store);
        shared.stamp = std::move(stamp);
        shared.expires_at = shared.clock.now() + kAuthoritiesLifetime;
    }
    SSL_CTX_set1_cert_store(context, shared.store.get());
    return {};
}

}  // namespace grapevine::runtime
