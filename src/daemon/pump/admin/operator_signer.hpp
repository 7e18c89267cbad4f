#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "control/control.hpp"
#include "crypto/identity.hpp"

namespace grapevine::daemon {

/// Signs notices with the signatures that a remote operator has sent. A notice that is not signed
/// yet gets a signature of zeros, which no member accepts, and `answer` sends it to the operator.
///
/// The same request gives the same notices until all are signed, because their random values and
/// their time come from the draft. If the overlay has changed meanwhile, the operator must sign
/// again.
class OperatorSigner final : public crypto::Signer {
public:
    /// Refuses an invalid key, draft or signature.
    static Outcome<OperatorSigner> from(const control::OperatorWord& word);

    [[nodiscard]] const crypto::PublicKey& public_key() const override { return public_key_; }
    [[nodiscard]] crypto::Signature sign(ByteView message) const override;

    /// The source of the random values in the notice.
    [[nodiscard]] const std::array<std::uint8_t, 32>& random() const { return random_; }
    /// The time of the first request.
    [[nodiscard]] WallTime at() const { return at_; }

    /// The answer when `refusal` prevented the change. The cause may be a missing signature.
    template <typename T>
    [[nodiscard]] Outcome<control::Decided<T>> answer(const Refusal& refusal) const {
        if (missing_) return control::Decided<T>(to_sign());
        return std::unexpected(refusal);
    }

private:
    OperatorSigner() = default;
    [[nodiscard]] control::ToSign to_sign() const;

    crypto::PublicKey public_key_{};
    std::vector<crypto::Signature> signatures_;
    std::array<std::uint8_t, 32> random_{};
    WallTime at_;
    /// The first unsigned notice only: later ones may depend on its signature.
    mutable std::optional<Bytes> missing_;
};

}  // namespace grapevine::daemon
