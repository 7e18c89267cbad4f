#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "crypto/secret.hpp"

namespace grapevine::crypto {

/// A member's key pair for one start: X25519 (RFC 7748). It is never stored, so that recorded
/// datagrams cannot be opened after the process ends: forward secrecy per boot.
///
/// The caller provides the random seed, which is the private half. Wiped on destruction.
class BootKey {
public:
    using Public = std::array<std::uint8_t, 32>;

    static BootKey from_seed(std::span<const std::uint8_t, 32> seed);

    [[nodiscard]] const Public& public_half() const { return public_half_; }

    /// The shared secret of the two owners of the private halves. Nothing if `other` is of small
    /// order, because then the secret is public. About 40 us.
    [[nodiscard]] std::optional<Secret<32>> agree(const Public& other) const;

private:
    BootKey() = default;

    Public public_half_{};
    Secret<32> private_half_;
};

}  // namespace grapevine::crypto
