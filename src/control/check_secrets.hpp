#pragma once

#include <string_view>

#include "control/services.hpp"

// The secrets of a check: the values of its headers, its body, the arguments of its script, and the
// user, password and query of its URL. They never leave the host that runs the check.
namespace grapevine::control {

/// Stands in the place of a secret.
inline constexpr std::string_view kHiddenSecret = "***";

[[nodiscard]] bool has_secrets(const ServiceCheck& check);

/// True for an administrator, and for the caller that has registered it over an API.
[[nodiscard]] bool may_see_secrets(const OwnService& service, const Registrar& caller);

/// Also hides them where the output of their check repeats them word for word, if they have at
/// least four bytes. Other forms, such as a password in hexadecimal digits, are not recognised.
[[nodiscard]] OwnService without_secrets(OwnService service);

}  // namespace grapevine::control
