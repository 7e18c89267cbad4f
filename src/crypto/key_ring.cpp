#include "crypto/key_ring.hpp"

#include <algorithm>
#include <bitset>
#include <fmt/core.h>
#include <utility>

#include "base/limits.hpp"
#include "base/reader.hpp"
#include "crypto/hash.hpp"

namespace grapevine::crypto {
namespace {

constexpr std::string_view kContext = "grapevine v1";
constexpr std::string_view kAnnouncementContext = "grapevine v1 announcement";
constexpr std::string_view kPairContext = "grapevine v1 pair";
constexpr std::string_view kOpenSecret = "grapevine open overlay";

}  // namespace

std::string_view to_string(Cipher cipher) {
    return cipher == Cipher::aes_256_gcm ? "aes-256-gcm" : "chacha20-poly1305";
}

Result<Cipher> parse_cipher(std::string_view text) {
    for (const Cipher cipher : {Cipher::chacha20_poly1305, Cipher::aes_256_gcm}) {
        if (text == to_string(cipher)) return cipher;
    }
    return std::unexpected(Error{Error::Code::unsupported, "cipher", 0});
}

OverlayKey generate_key(KeyId id, std::span<const std::uint8_t, 32> random) {
    return OverlayKey{id, Secret<32>(random)};
}

std::string to_text(const Secret<32>& secret) {
    return to_base64url(secret.view());
}

Result<Secret<32>> parse_secret(std::string_view text) {
    auto bytes = from_base64url(text);
    if (!bytes) return std::unexpected(Error{bytes.error().code, "key", bytes.error().detail});
    if (bytes->size() != 32) {
        wipe(*bytes);
        const auto code = bytes->size() < 32 ? Error::Code::truncated : Error::Code::malformed;
        return std::unexpected(Error{code, "key", static_cast<std::uint32_t>(text.size())});
    }
    const Secret<32> secret{ByteView(*bytes)};
    wipe(*bytes);
    return secret;
}

Outcome<KeyRing> KeyRing::make(std::string overlay_name, std::vector<OverlayKey> keys,
                               Cipher cipher) {
    using Code = Refusal::Code;
    if (overlay_name.empty()) {
        return refuse(Code::invalid, "the overlay has no name", "give it one", "name");
    }
    if (overlay_name.size() > kOverlayNameBytesMax) {
        return refuse(Code::over_limit,
                      fmt::format("the overlay's name has {} bytes", overlay_name.size()),
                      fmt::format("use at most {}", kOverlayNameBytesMax), "name");
    }
    if (!is_plain(overlay_name)) {
        return refuse(Code::invalid, "the overlay's name has control characters",
                      "use printable characters", "name");
    }
    if (keys.empty()) {
        return refuse(Code::invalid, "the overlay has no key",
                      "make one with `grapevine keys generate`", "keys");
    }
    if (keys.size() > kKeysMax) {
        return refuse(
            Code::over_limit, fmt::format("{} keys are given", keys.size()),
            fmt::format("keep at most {}: remove keys that no member sends with", kKeysMax),
            "keys");
    }
    std::bitset<256> seen;
    for (const OverlayKey& key : keys) {
        if (seen.test(key.id.value())) {
            return refuse(Code::invalid, fmt::format("key id {} is given twice", key.id.value()),
                          "give every key an id of its own", "keys");
        }
        seen.set(key.id.value());
    }
    return KeyRing(std::move(overlay_name), std::move(keys), cipher);
}

std::optional<SubKey> KeyRing::expand(KeyId key, ByteView agreed, ByteView salt,
                                      std::string_view context, ByteView subject) const {
    const auto found = std::ranges::find(keys_, key, &OverlayKey::id);
    if (found == keys_.end()) return std::nullopt;

    Bytes info;
    Writer writer(info);
    writer.bytes(as_bytes(context));
    writer.integer(static_cast<std::uint8_t>(cipher_));
    writer.integer(static_cast<std::uint8_t>(overlay_name_.size()));
    writer.bytes(as_bytes(overlay_name_));
    writer.integer(key.value());
    writer.bytes(subject);

    Secret<64> secret;
    const auto end = std::ranges::copy(found->secret.view(), secret.writable().begin()).out;
    std::ranges::copy(agreed, end);
    SubKey subkey;
    subkey.cipher = cipher_;
    hkdf_sha256(secret.view().first(found->secret.view().size() + agreed.size()), salt, info,
                subkey.secret.writable());
    return subkey;
}

std::optional<SubKey> KeyRing::derive(KeyId key, MemberId sender, Boot boot) const {
    Bytes salt;
    Writer(salt).integer(boot.value());
    Bytes subject;
    Writer(subject).integer(sender.value());
    return expand(key, {}, salt, kContext, subject);
}

std::optional<SubKey> KeyRing::derive_pair(KeyId key, const Secret<32>& agreed, const Life& sender,
                                           const Life& receiver) const {
    Bytes salt;
    Writer salting(salt);
    salting.integer(sender.boot.value());
    salting.integer(receiver.boot.value());
    Bytes subject;
    Writer writer(subject);
    writer.integer(sender.member.value());
    writer.integer(receiver.member.value());
    return expand(key, agreed.view(), salt, kPairContext, subject);
}

std::optional<SubKey> KeyRing::derive_announcement(
    KeyId key, std::span<const std::uint8_t, kAnnouncementSaltBytes> salt) const {
    return expand(key, {}, salt, kAnnouncementContext, {});
}

OverlayKey open_key(std::string_view overlay_name) {
    OverlayKey key;
    hkdf_sha256(as_bytes(kOpenSecret), {}, as_bytes(overlay_name), key.secret.writable());
    return key;
}

}  // namespace grapevine::crypto
