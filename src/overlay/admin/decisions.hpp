#pragma once

#include <vector>

#include "control/conditions.hpp"
#include "control/keys.hpp"
#include "overlay/overlay.hpp"

// What users see of the notices that a member holds.
namespace grapevine::overlay {

/// Notices of the kinds that this release knows.
[[nodiscard]] std::vector<control::DecisionView> decisions_of(const Overlay& overlay);

/// Where the configured keys and operators disagree with what the overlay has decided.
[[nodiscard]] std::vector<control::Condition> decision_conditions(const Overlay& overlay);

/// At least as many living members share other common settings as share ours. Members that tell
/// none are not counted.
[[nodiscard]] std::optional<control::Condition> settings_condition(const Overlay& overlay);

/// Other members obey a decision whose signer is no operator here.
[[nodiscard]] std::optional<control::Condition> refusal_condition(Instant now,
                                                                  const Overlay& overlay);

}  // namespace grapevine::overlay
