#include "daemon/operator_key.hpp"

#include <algorithm>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/reader.hpp"
#include "base/text.hpp"
#include "crypto/identity.hpp"
#include "crypto/key_ring.hpp"
#include "runtime/os_random.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"
#include "wire/native/codec.hpp"

namespace grapevine::daemon {
namespace {

OperatorKey key_of(const crypto::Secret<32>& seed) {
    const auto identity = crypto::Identity::from_seed(seed.bytes());
    return {crypto::to_text(seed), to_base64url(identity.public_key())};
}

Outcome<crypto::Secret<32>> parse_seed(std::string_view text) {
    if (const auto seed = crypto::parse_secret(text)) return *seed;
    return refuse(Refusal::Code::invalid, "this is not an operator key",
                  "give a file that `grapevine operator new` has written");
}

/// Epoch and body in the signed part of a notice (FORMAT.md, 7.2).
Result<wire::Notice> read_signed_part(ByteView bytes) {
    Reader reader(bytes);
    wire::Notice notice;
    GV_TRY_VOID(reader.integer<std::uint8_t>("tag"));
    GV_TRY_VOID(reader.sized_bytes(kOverlayNameBytesMax, "overlay"));
    GV_TRY_VOID(reader.integer<std::uint8_t>("kind"));
    GV_TRY_VOID(reader.sized_bytes(kNoticeNameBytesMax, "name"));
    notice.epoch = GV_TRY(reader.varint("epoch"));
    GV_TRY_VOID(reader.bytes(notice.author.size(), "author"));
    const ByteView body = GV_TRY(reader.sized_bytes(kNoticeBodyBytesMax, "body"));
    notice.body.assign(body.begin(), body.end());
    return notice;
}

}  // namespace

OperatorKey make_operator_key() {
    crypto::Secret<32> seed;
    runtime::os_random(seed.writable());
    return key_of(seed);
}

Outcome<OperatorKey> read_operator_key(std::string_view text) {
    return key_of(GV_TRY(parse_seed(trim(text, kBlanksAndLineEnds))));
}

Outcome<crypto::Identity> signer_of(const std::string& secret) {
    return crypto::Identity::from_seed(GV_TRY(parse_seed(secret)).bytes());
}

Outcome<std::string> sign_decision(const OperatorKey& key, const Decision& decision,
                                   std::string_view to_sign) {
    const crypto::Identity signer = GV_TRY(signer_of(key.secret));
    const Bytes bytes = from_base64url(to_sign).value_or(Bytes());
    if (auto notice = read_signed_part(bytes)) {
        wire::Notice expected = *std::move(notice);
        expected.kind = static_cast<std::uint8_t>(decision.kind);
        expected.name = decision.name;
        expected.author = signer.public_key();
        if (wire::native::encode_notice_signed_part(decision.overlay, expected) == bytes) {
            return to_base64url(signer.sign(bytes));
        }
    }
    return refuse(Refusal::Code::forbidden, "the daemon asks for a signature of another decision",
                  "it may be compromised: use the daemon of another member", "to_sign");
}

}  // namespace grapevine::daemon
