#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace grapevine::control {

/// Of one request: a rotation and a roll-out have three notices each.
inline constexpr std::size_t kOperatorSignaturesMax = 3;

/// The operator who decides something for a whole overlay. The secret key is not sent: the operator
/// sends the public key, receives what to sign (`ToSign`), and repeats the request with one more
/// signature, until none is missing.
struct OperatorWord {
    std::string public_key;               ///< base64url of 32 bytes.
    std::string draft;                    ///< As received in `ToSign`; empty: the first time.
    std::vector<std::string> signatures;  ///< base64url of 64 bytes each.

    [[nodiscard]] bool is_given() const { return !public_key.empty(); }
};

/// Instead of what was asked for: nothing has changed, and the operator has to sign this first.
struct ToSign {
    std::string draft;  ///< What was chosen for the notice: time and random numbers.
    std::string bytes;  ///< base64url of the signed part of a notice (FORMAT.md, 7.2).
};

}  // namespace grapevine::control
