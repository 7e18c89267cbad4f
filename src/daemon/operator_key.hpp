#pragma once

#include <string>
#include <string_view>

#include "base/error.hpp"
#include "control/keys.hpp"
#include "crypto/identity.hpp"

namespace grapevine::daemon {

/// The key pair of an operator, who decides for whole overlays, as base64url.
struct OperatorKey {
    std::string secret;  ///< The seed of an Ed25519 key.
    std::string public_key;
};

/// From 32 random bytes of the operating system.
OperatorKey make_operator_key();

/// The key pair of this secret half; white space around it is ignored. Refuses anything else.
Outcome<OperatorKey> read_operator_key(std::string_view text);

/// The identity that signs with this secret half. Refuses anything else.
Outcome<crypto::Identity> signer_of(const std::string& secret);

/// A decision that an operator can sign.
struct Decision {
    using Kind = control::DecisionKind;
    std::string overlay;
    Kind kind = Kind::rotation;
    std::string name{};  ///< Of the data that is wiped, or of the statement.
};

/// Signs the notice that a daemon has prepared for this decision; both are base64url. Forbidden if
/// the notice contains another decision: the daemon may be compromised.
Outcome<std::string> sign_decision(const OperatorKey& key, const Decision& decision,
                                   std::string_view to_sign);

}  // namespace grapevine::daemon
