#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "control/rollout.hpp"
#include "overlay/admin/live_settings.hpp"
#include "overlay/admin/rollout.hpp"

// The settings of a roll-out as text, by the rules of the configuration file.
namespace grapevine::daemon {

/// The order for a request; the caller adds its salt. Refused (invalid, over_limit): a setting that
/// cannot be rolled out, a value that is invalid in the configuration file, and a share or interval
/// out of range. So nothing invalid is ever signed.
Outcome<overlay::RolloutOrder> rollout_order(const control::ProposeRollout& wanted);

/// The value of a setting as in the configuration file; of an unknown one its number.
std::string live_value_text(std::uint8_t id, std::uint64_t value);
/// Its name; of an unknown one "setting 13".
std::string live_setting_name(std::uint8_t id);

/// All settings that are named before or after.
std::vector<control::RolloutView::Setting> rollout_settings(const overlay::RolloutPlan& plan);

}  // namespace grapevine::daemon
