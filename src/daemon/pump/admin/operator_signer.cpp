#include "daemon/pump/admin/operator_signer.hpp"

#include <algorithm>

#include "base/reader.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {
namespace {

Refusal not_signed(std::string field, std::string message) {
    return {Refusal::Code::invalid, std::move(message),
            "ask without signatures first, and sign what the answer names", std::move(field)};
}

}  // namespace

Outcome<OperatorSigner> OperatorSigner::from(const control::OperatorWord& word) {
    OperatorSigner signer;
    signer.public_key_ = GV_TRY(parse_operator(word.public_key));
    for (const std::string& text : word.signatures) {
        const auto bytes = from_base64url(text);
        crypto::Signature signature{};
        if (!bytes || bytes->size() != signature.size()) {
            return std::unexpected(not_signed("signatures", "has one that is not 64 bytes"));
        }
        std::ranges::copy(*bytes, signature.begin());
        signer.signatures_.push_back(signature);
    }
    if (word.draft.empty()) {
        runtime::os_random(signer.random_);
        signer.at_ = runtime::wall_now();
        return signer;
    }
    const auto draft = from_base64url(word.draft);
    if (!draft || draft->size() != signer.random_.size() + sizeof(std::int64_t)) {
        return std::unexpected(not_signed("draft", "was not made by this daemon"));
    }
    Reader reader(*draft);
    std::ranges::copy(*reader.bytes(signer.random_.size(), "draft"), signer.random_.begin());
    signer.at_ = WallTime{static_cast<std::int64_t>(*reader.integer<std::uint64_t>("draft"))};
    return signer;
}

crypto::Signature OperatorSigner::sign(ByteView message) const {
    for (const crypto::Signature& signature : signatures_) {
        if (crypto::verify(public_key_, message, signature)) return signature;
    }
    if (!missing_) missing_.emplace(message.begin(), message.end());
    return {};
}

control::ToSign OperatorSigner::to_sign() const {
    Bytes draft;
    Writer writer(draft);
    writer.bytes(random_);
    writer.integer(static_cast<std::uint64_t>(at_.unix_ms));
    return {to_base64url(draft), to_base64url(*missing_)};
}

}  // namespace grapevine::daemon
