#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "control/overlay_spec.hpp"
#include "wire/messages.hpp"

// The settings that must be equal on all members (control::Setting::is_common). Invitations carry
// them, and an operator changes them for all members by a notice (FORMAT.md, 7.2).
namespace grapevine::daemon {

/// By name, written as on the command line. An empty value stands for the default.
using CommonSettings = std::map<std::string, std::string>;
using SettingPairs = std::vector<std::pair<std::string, std::string>>;

/// Whether one of these changes by a notice of common settings, and not by a roll-out.
[[nodiscard]] bool has_common_setting(const SettingPairs& settings);

/// Those that `spec` sets, apart from the detector, which has its own field in an invitation.
[[nodiscard]] CommonSettings common_settings_of(const control::OverlaySpec& spec);

/// `held` with these changes. Refuses (invalid) a bad value, and a setting that is rolled out.
[[nodiscard]] Outcome<CommonSettings> changed_common_settings(CommonSettings held,
                                                              const SettingPairs& changes);

/// Leaves out settings and values that only a later release knows.
[[nodiscard]] control::OverlaySpec with_common_settings(control::OverlaySpec spec,
                                                        const CommonSettings& settings);

/// Those that differ from their defaults and have an effect, as "ring_pause=5s zone_label=dc".
/// Members compare it, so it must stay the same in later releases. `spec` is complete.
[[nodiscard]] std::string describe_common_settings(const control::OverlaySpec& spec);

[[nodiscard]] Bytes encode_common_settings(const CommonSettings& settings);
[[nodiscard]] Result<CommonSettings> decode_common_settings(ByteView bytes);
/// Empty if the notice is of another kind, or of an unknown form.
[[nodiscard]] CommonSettings common_settings_in(const wire::Notice& notice);

}  // namespace grapevine::daemon
