#pragma once

#include "base/error.hpp"
#include "control/services.hpp"

namespace grapevine::daemon {

/// Refuses the checks that this caller of an API may not ask for: programs, and other hosts than
/// this one. `spec` is complete.
[[nodiscard]] Outcome<void> check_rights(const control::ServiceSpec& spec,
                                         const control::Registrar& by);

}  // namespace grapevine::daemon
