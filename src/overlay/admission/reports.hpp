#pragma once

#include <vector>

#include "admission/orders.hpp"
#include "control/admission.hpp"
#include "control/conditions.hpp"
#include "overlay/overlay.hpp"

// What users see of the admission in an overlay.
namespace grapevine::overlay {

/// These two visit all members and instances.
[[nodiscard]] control::AdmissionView admission_of(const Overlay& overlay, Instant now);
[[nodiscard]] Outcome<admission::Draft> draft_rulings(const Overlay& overlay, Instant now,
                                                      const control::AdmissionOrder& order);

/// Refuses on an evicted host, whose changes would be acknowledged and reach nobody.
[[nodiscard]] Outcome<void> check_not_evicted(const Overlay& overlay);
/// Why this host is shut out; nothing if it is not.
[[nodiscard]] std::optional<admission::Reason> own_refusal(const Overlay& overlay);
[[nodiscard]] std::vector<control::Condition> admission_conditions(const Overlay& overlay,
                                                                   Instant now);
/// The rulings, and the passes that hosts depend on, whose author is no operator any more.
[[nodiscard]] std::size_t unadopted_count(const admission::Ledger& ledger);

}  // namespace grapevine::overlay
