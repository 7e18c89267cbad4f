#include "crypto/aead.hpp"

#include <algorithm>
#include <array>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/params.h>

#include "crypto/sodium.hpp"

namespace grapevine::crypto {
namespace {

constexpr std::size_t kNonceBytes = 12;
/// From this size on, OpenSSL's ChaCha20-Poly1305 is faster than libsodium's, if it runs often.
constexpr std::size_t kLongTextBytes = 768;
/// Long texts must lead short ones by so many. A quiet daemon thus never loads OpenSSL's ciphers.
constexpr int kLongTextLead = 256;

std::array<std::uint8_t, kNonceBytes> nonce_of(std::uint64_t counter) {
    std::array<std::uint8_t, kNonceBytes> nonce{};
    for (std::size_t index = 0; index < 8; ++index) {
        nonce[4 + index] = static_cast<std::uint8_t>(counter >> (56 - 8 * index));
    }
    return nonce;
}

int as_int(std::size_t size) {
    assert(size <= static_cast<std::size_t>(std::numeric_limits<int>::max()));
    return static_cast<int>(size);
}

/// Fetched once, because a lookup by name takes locks and as long as sealing a datagram.
const EVP_CIPHER* aes_gcm() {
    static const EVP_CIPHER* const kAes = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
    assert(kAes != nullptr);
    return kAes;
}

/// Null if OpenSSL is configured without it.
const EVP_CIPHER* openssl_chacha() {
    static const EVP_CIPHER* const kChaCha = [] {
        const EVP_CIPHER* const cipher = EVP_CIPHER_fetch(nullptr, "ChaCha20-Poly1305", nullptr);
        ERR_clear_error();
        return cipher;
    }();
    return kChaCha;
}

void seal_with_chacha(const SubKey& key, std::uint64_t counter, ByteView associated, ByteView plain,
                      std::uint8_t* out) {
    const int result = crypto_aead_chacha20poly1305_ietf_encrypt(
        out, nullptr, plain.data(), plain.size(), associated.data(), associated.size(), nullptr,
        nonce_of(counter).data(), key.secret.view().data());
    assert(result == 0);
}

bool open_with_chacha(const SubKey& key, std::uint64_t counter, ByteView associated,
                      ByteView sealed, std::uint8_t* out) {
    return crypto_aead_chacha20poly1305_ietf_decrypt(
               out, nullptr, nullptr, sealed.data(), sealed.size(), associated.data(),
               associated.size(), nonce_of(counter).data(), key.secret.view().data()) == 0;
}

}  // namespace

/// An OpenSSL context for one direction, and its current key.
class Aead::Direction {
public:
    enum class Way : int { open = 0, seal = 1 };

    explicit Direction(Way way) : way_(way), context_(EVP_CIPHER_CTX_new()) {
        assert(context_ != nullptr);
    }
    ~Direction() { EVP_CIPHER_CTX_free(context_); }
    Direction(const Direction&) = delete;
    Direction& operator=(const Direction&) = delete;

    /// Counts the next text, and returns whether it is for this context instead of libsodium.
    bool select(Cipher cipher, std::size_t text_bytes) {
        if (cipher == Cipher::aes_256_gcm) return true;
        if (text_bytes == 0) return false;  // A pair tag, which may come with each long text.
        const bool is_long = text_bytes >= kLongTextBytes;
        long_lead_ = std::clamp(long_lead_ + (is_long ? 1 : -1), 0, 2 * kLongTextLead);
        return is_long && long_lead_ > kLongTextLead && openssl_chacha() != nullptr;
    }

    /// `out` has room for `plain` and the tag.
    void seal(const SubKey& key, std::uint64_t counter, ByteView associated, ByteView plain,
              std::uint8_t* out) {
        begin(key, counter, associated);
        const bool done =
            finish(plain, out) && EVP_CIPHER_CTX_ctrl(context_, EVP_CTRL_AEAD_GET_TAG, kTagBytes,
                                                      out + plain.size()) == 1;
        assert(done);
    }

    /// `out` has room for the plaintext and one more byte.
    bool open(const SubKey& key, std::uint64_t counter, ByteView associated, ByteView sealed,
              std::uint8_t* out) {
        std::array<std::uint8_t, kTagBytes> tag{};
        std::ranges::copy(sealed.last(kTagBytes), tag.begin());
        // Set the tag together with the nonce: a separate call (EVP_CIPHER_CTX_ctrl) takes a fifth
        // of the time for a small datagram.
        const std::array<OSSL_PARAM, 2> parameters = {
            OSSL_PARAM_construct_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, tag.data(), tag.size()),
            OSSL_PARAM_construct_end()};
        begin(key, counter, associated, parameters.data());
        if (finish(sealed.first(sealed.size() - kTagBytes), out)) return true;
        ERR_clear_error();
        return false;
    }

private:
    /// Prepares the context for one message. `parameters` are only for this message.
    void begin(const SubKey& key, std::uint64_t counter, ByteView associated,
               const OSSL_PARAM* parameters = nullptr) {
        const auto nonce = nonce_of(counter);
        const bool is_same = key_ && *key_ == key;
        // To set the cipher again takes as long as decrypting.
        const EVP_CIPHER* cipher = nullptr;
        if (!key_ || key_->cipher != key.cipher)
            cipher = key.cipher == Cipher::aes_256_gcm ? aes_gcm() : openssl_chacha();
        const std::uint8_t* const secret = is_same ? nullptr : key.secret.view().data();
        const int ready = EVP_CipherInit_ex2(context_, cipher, secret, nonce.data(),
                                             static_cast<int>(way_), parameters);
        assert(ready == 1);
        if (!is_same) key_ = key;
        int size = 0;
        const int taken = EVP_CipherUpdate(context_, nullptr, &size, associated.data(),
                                           as_int(associated.size()));
        assert(taken == 1);
    }

    bool finish(ByteView text, std::uint8_t* out) {
        int size = 0;
        if (!text.empty() &&
            EVP_CipherUpdate(context_, out, &size, text.data(), as_int(text.size())) != 1)
            return false;
        int rest = 0;
        return EVP_CipherFinal_ex(context_, out + size, &rest) == 1 &&
               size + rest == as_int(text.size());
    }

    Way way_;
    EVP_CIPHER_CTX* context_;
    std::optional<SubKey> key_;
    int long_lead_ = 0;
};

Aead::Aead()
    : sealing_(std::make_unique<Direction>(Direction::Way::seal)),
      opening_(std::make_unique<Direction>(Direction::Way::open)) {
    use_sodium();
}
Aead::~Aead() = default;
Aead::Aead(Aead&&) noexcept = default;
Aead& Aead::operator=(Aead&&) noexcept = default;

void Aead::seal(const SubKey& key, std::uint64_t counter, ByteView associated, ByteView plain,
                Bytes& out) {
    const std::size_t start = out.size();
    out.resize(start + plain.size() + kTagBytes);
    if (sealing_->select(key.cipher, plain.size()))
        return sealing_->seal(key, counter, associated, plain, out.data() + start);
    seal_with_chacha(key, counter, associated, plain, out.data() + start);
}

Result<void> Aead::open(const SubKey& key, std::uint64_t counter, ByteView associated,
                        ByteView sealed, Bytes& out) {
    if (sealed.size() < kTagBytes) {
        return std::unexpected(Error{Error::Code::truncated, "datagram.tag", 0});
    }
    const std::size_t start = out.size();
    const std::size_t size = sealed.size() - kTagBytes;
    out.resize(start + size + 1);  // OpenSSL needs a valid address for the end.
    const bool is_authentic =
        opening_->select(key.cipher, size)
            ? opening_->open(key, counter, associated, sealed, out.data() + start)
            : open_with_chacha(key, counter, associated, sealed, out.data() + start);
    if (!is_authentic) {
        // The decrypted bytes must not be used.
        wipe(std::span(out).subspan(start));
        out.resize(start);
        return std::unexpected(Error{Error::Code::unauthenticated, "datagram", 0});
    }
    out.resize(start + size);
    return {};
}

}  // namespace grapevine::crypto
