#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/overlay_spec.hpp"
#include "control/views.hpp"
#include "daemon/settings/common_settings.hpp"
#include "daemon/settings/config.hpp"

namespace grapevine::daemon {

/// All sources of the settings of one overlay, weakest first. It has a stored definition, a table,
/// or both. A table with keys hides the stored definition, and one without keys adds to it.
struct OverlayLayers {
    std::string host_name{};
    control::Labels host_labels{};
    std::optional<control::OverlaySpec> stored{};  ///< By creating, joining or changing it.
    std::optional<control::OverlaySpec> table{};   ///< Of the file, the flags and the environment.
    CommonSettings decided{};                      ///< By an operator, for all members.
    /// In use while no layer has keys: those that this daemon has made, or has got at run time.
    std::optional<std::vector<std::string>> own_keys{};
    /// In use while no layer has `bind`: the default that the configuration has for this host.
    std::optional<std::string> fallback_bind{};

    /// Replaces the layers that come from the configuration.
    void configure(const Config& config, const std::string& overlay);

    [[nodiscard]] bool uses_stored() const;
    /// The layer that has the keys, and that changes at run time.
    [[nodiscard]] control::OverlaySpec& base();
    /// The settings that count; complete.
    [[nodiscard]] control::OverlaySpec spec() const;
    /// Those that do not have their default.
    [[nodiscard]] std::vector<control::SettingView> sources() const;

    /// Refuses (conflict) a table that would add another cipher, which `spec` ignores.
    [[nodiscard]] Outcome<void> check() const;
    /// Refuses (conflict) a change of the stored definition that a stronger layer would hide.
    [[nodiscard]] Outcome<void> check_change(const control::OverlaySpec& change) const;
};

}  // namespace grapevine::daemon
