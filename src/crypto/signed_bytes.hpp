#pragma once

#include <optional>
#include <string_view>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "crypto/identity.hpp"

// Bytes of one member that others store and pass on. They contain the key of their author, so that
// a reader needs no more than its id.
namespace grapevine::crypto {

/// What such a signature covers, for formats that keep it in a field of their own.
Bytes signed_text(std::string_view place, ByteView content);

/// `place`: where the bytes belong, such as an overlay and a key. Elsewhere the signature is
/// invalid. Adds 96 bytes. Costs 40 us.
Bytes sign_bytes(const Signer& author, std::string_view place, ByteView content);

/// The content, as a view into `bytes`; nothing if `author` has not signed it for this place. Costs
/// 100 us.
std::optional<ByteView> open_signed(MemberId author, std::string_view place, ByteView bytes);

/// The content, for a caller that has another proof of it. Empty if `bytes` is too short.
ByteView unverified_content(ByteView bytes);

}  // namespace grapevine::crypto
