#include "runtime/psk/psk_context.hpp"

#include <boost/asio/ssl/context.hpp>
#include <cassert>
#include <fmt/core.h>
#include <openssl/crypto.h>
#include <openssl/ssl.h>
#include <sys/auxv.h>

#include "base/limits.hpp"
#include "base/text.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace asio = boost::asio;

namespace {

bool has_aes_instructions() {
#if defined(__x86_64__) || defined(__i386__)
    return __builtin_cpu_supports("aes");
#elif defined(__aarch64__)
    return (::getauxval(AT_HWCAP) & HWCAP_AES) != 0;
#else
    return false;
#endif
}

constexpr const char* kServerCiphers =
    "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384";

/// A shared key belongs to the hash of its cipher, so the ciphers of one offer have the same hash.
const char* offer_of(PskCiphers ciphers) {
    if (ciphers == PskCiphers::aes_256) return "TLS_AES_256_GCM_SHA384";
    return ciphers == PskCiphers::fastest && has_aes_instructions()
               ? "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256"
               : "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256";
}

/// The identity of a key for OpenSSL: its id as two hexadecimal digits, the name of the overlay,
/// and perhaps a blank and its holder.
std::string identity_of(const PskKey& key, std::string_view overlay) {
    return fmt::format("{:02x}{}{}{}", key.id.value(), overlay, key.holder.empty() ? "" : " ",
                       key.holder);
}

struct PskContext {
    explicit PskContext(asio::ssl::context::method method) : context(method) {}
    ~PskContext() { OPENSSL_cleanse(own.secret.data(), own.secret.size()); }
    PskContext(const PskContext&) = delete;
    PskContext& operator=(const PskContext&) = delete;

    asio::ssl::context context;
    std::string overlay;
    FindPsk find;  ///< Of a server.
    PskKey own;    ///< Of a client.
    std::string own_identity;
};

/// The slot for the PskContext in a context.
int context_slot() {
    static const int slot = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
    return slot;
}
/// That for the PskKey which a client has named, without its secret. The connection owns it.
int connection_slot() {
    const auto release = [](void*, void* key, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<PskKey*>(key);
    };
    static const int slot = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, release);
    return slot;
}
PskKey* named_key(SSL* connection) {
    return static_cast<PskKey*>(SSL_get_ex_data(connection, connection_slot()));
}

PskContext& keys_of(SSL* connection) {
    void* const keys = SSL_CTX_get_ex_data(SSL_get_SSL_CTX(connection), context_slot());
    assert(keys != nullptr);
    return *static_cast<PskContext*>(keys);
}

/// A key in the form that OpenSSL needs; null without memory. The caller owns it.
SSL_SESSION* make_session(const SSL_CIPHER* cipher, const PskSecret& secret) {
    SSL_SESSION* session = SSL_SESSION_new();
    if (session != nullptr && cipher != nullptr &&
        SSL_SESSION_set1_master_key(session, secret.data(), secret.size()) == 1 &&
        SSL_SESSION_set_cipher(session, cipher) == 1 &&
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1) {
        return session;
    }
    SSL_SESSION_free(session);
    return nullptr;
}

int find_key(SSL* connection, const unsigned char* identity, std::size_t length,
             SSL_SESSION** session) {
    *session = nullptr;
    const std::string_view wanted(reinterpret_cast<const char*>(identity), length);
    const PskContext& keys = keys_of(connection);
    PskKey key{KeyId(parse_number<std::uint8_t>(wanted.substr(0, 2), 16).value_or(0))};
    key.holder = wanted.substr(std::min(wanted.size(), identity_of(key, keys.overlay).size() + 1));
    auto secret =
        identity_of(key, keys.overlay) == wanted ? keys.find(key.id, key.holder) : std::nullopt;
    // No session and no error: the handshake continues without a key, and fails because there is no
    // certificate either.
    if (!secret) return 1;
    *session = make_session(SSL_get_pending_cipher(connection), *secret);
    OPENSSL_cleanse(secret->data(), secret->size());
    const std::unique_ptr<PskKey> former(named_key(connection));
    SSL_set_ex_data(connection, connection_slot(), new PskKey(std::move(key)));
    return *session != nullptr ? 1 : 0;
}

int offer_key(SSL* connection, const EVP_MD* /*hash*/, const unsigned char** identity,
              std::size_t* length, SSL_SESSION** session) {
    const PskContext& keys = keys_of(connection);
    *session = make_session(sk_SSL_CIPHER_value(SSL_get_ciphers(connection), 0), keys.own.secret);
    if (*session == nullptr) return 0;
    *identity = reinterpret_cast<const unsigned char*>(keys.own_identity.data());
    *length = keys.own_identity.size();
    return 1;
}

Outcome<std::shared_ptr<PskContext>> make_context(asio::ssl::context::method method,
                                                  const std::string& overlay, const char* ciphers) {
    assert(overlay.size() <= kOverlayNameBytesMax);
    auto made = std::make_shared<PskContext>(method);
    made->overlay = overlay;
    SSL_CTX* native = made->context.native_handle();
    const bool is_set = SSL_CTX_set_min_proto_version(native, TLS1_3_VERSION) == 1 &&
                        SSL_CTX_set_ciphersuites(native, ciphers) == 1 &&
                        SSL_CTX_set_num_tickets(native, 0) == 1 &&
                        SSL_CTX_set_ex_data(native, context_slot(), made.get()) == 1;
    if (!is_set) {
        return refuse(Refusal::Code::internal, "OpenSSL cannot speak TLS 1.3 with a shared key");
    }
    SSL_CTX_set_options(native, SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_session_cache_mode(native, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(native, SSL_MODE_RELEASE_BUFFERS);
    return made;
}

TlsContext shared(std::shared_ptr<PskContext> made) {
    asio::ssl::context* const context = &made->context;
    return {std::move(made), context};
}

}  // namespace

Outcome<TlsContext> make_psk_server_tls(const std::string& overlay, FindPsk find) {
    auto made = GV_TRY(make_context(asio::ssl::context::tls_server, overlay, kServerCiphers));
    // Otherwise the order of the client decides.
    if (!has_aes_instructions())
        SSL_CTX_set_options(made->context.native_handle(), SSL_OP_CIPHER_SERVER_PREFERENCE);
    made->find = std::move(find);
    SSL_CTX_set_psk_find_session_callback(made->context.native_handle(), find_key);
    return shared(std::move(made));
}

Outcome<TlsContext> make_psk_client_tls(const std::string& overlay, const PskKey& key) {
    auto made =
        GV_TRY(make_context(asio::ssl::context::tls_client, overlay, offer_of(key.ciphers)));
    made->own = key;
    made->own_identity = identity_of(key, overlay);
    // A server that answers with a certificate instead of the key is never trusted.
    made->context.set_verify_mode(asio::ssl::verify_peer);
    SSL_CTX_set_psk_use_session_callback(made->context.native_handle(), offer_key);
    return shared(std::move(made));
}

std::string psk_holder_of(Transport& transport) {
    const PskKey* const key = named_key(transport.native_tls());
    return key != nullptr ? key->holder : std::string();
}

std::optional<KeyId> psk_key_of(Transport& transport) {
    SSL* const connection = transport.native_tls();
    assert(connection != nullptr);
    if (SSL_session_reused(connection) != 1) return std::nullopt;
    const PskContext& keys = keys_of(connection);
    if (!keys.find) return keys.own.id;
    const PskKey* const key = named_key(connection);
    if (key == nullptr || !keys.find(key->id, key->holder)) return std::nullopt;
    return key->id;
}

}  // namespace grapevine::runtime
