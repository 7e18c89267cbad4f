#pragma once

#include "control/overlay_spec.hpp"
#include "daemon/store_gate.hpp"

namespace grapevine::daemon {

/// Refuses a definition with which the members would refuse this host, although they admit it by
/// what `store` holds: one without operators, or with another name. `spec` is complete.
[[nodiscard]] Outcome<void> check_stays_admitted(StoreGate& store,
                                                 const control::OverlaySpec& spec);

}  // namespace grapevine::daemon
