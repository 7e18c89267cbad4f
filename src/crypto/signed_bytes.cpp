#include "crypto/signed_bytes.hpp"

#include <algorithm>

#include "base/reader.hpp"

namespace grapevine::crypto {

Bytes signed_text(std::string_view place, ByteView content) {
    Bytes text;
    Writer writer(text);
    writer.bytes(as_bytes("grapevine v1 signed"));
    writer.sized_text(place);
    writer.bytes(content);
    return text;
}

Bytes sign_bytes(const Signer& author, std::string_view place, ByteView content) {
    const Signature signature = author.sign(signed_text(place, content));
    Bytes bytes;
    Writer writer(bytes);
    writer.bytes(author.public_key());
    writer.bytes(signature);
    writer.bytes(content);
    return bytes;
}

std::optional<ByteView> open_signed(MemberId author, std::string_view place, ByteView bytes) {
    PublicKey key{};
    Signature signature{};
    if (bytes.size() < key.size() + signature.size()) return std::nullopt;
    std::ranges::copy(bytes.first(key.size()), key.begin());
    std::ranges::copy(bytes.subspan(key.size(), signature.size()), signature.begin());
    const ByteView content = bytes.subspan(key.size() + signature.size());
    if (member_id_of(key) != author) return std::nullopt;
    if (!verify(key, signed_text(place, content), signature)) return std::nullopt;
    return content;
}

ByteView unverified_content(ByteView bytes) {
    return bytes.subspan(std::min(bytes.size(), sizeof(PublicKey) + sizeof(Signature)));
}

}  // namespace grapevine::crypto
