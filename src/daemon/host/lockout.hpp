#pragma once

#include "control/overlay_spec.hpp"
#include "daemon/store_gate.hpp"

namespace grapevine::daemon {

/// Refuses a definition with which the members would refuse this host, although they admit it by
/// what `store` holds: one without operators, or with another name. `spec` is complete.
[[nodiscard]] Outcome<void> check_stays_admitted(StoreGate& store,
                                                 const control::OverlaySpec& spec);

/// Refuses a definition without keys if the host has been in a group, and `store` has no keys of
/// it. The daemon would make a new key, with which the host is alone.
[[nodiscard]] Outcome<void> check_keeps_key(StoreGate& store, const control::OverlaySpec& spec);

}  // namespace grapevine::daemon
