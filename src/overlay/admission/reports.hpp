#pragma once

#include <vector>

#include "admission/orders.hpp"
#include "control/admission.hpp"
#include "control/conditions.hpp"
#include "overlay/overlay.hpp"

// What users see of the admission in an overlay.
namespace grapevine::overlay {

/// These three visit all hosts of the register, and all instances.
[[nodiscard]] control::AdmissionView admission_of(const Overlay& overlay, Instant now);
[[nodiscard]] Outcome<admission::Draft> draft_rulings(const Overlay& overlay, Instant now,
                                                      const control::AdmissionOrder& order);
[[nodiscard]] control::EvictionHolders eviction_holders(const Overlay& overlay, Instant now);

[[nodiscard]] std::vector<control::Condition> admission_conditions(const Overlay& overlay,
                                                                   Instant now);
/// The rulings, and the passes that hosts depend on, whose author is no operator any more.
[[nodiscard]] std::size_t unadopted_count(const Overlay& overlay);

}  // namespace grapevine::overlay
