#pragma once

#include <string>
#include <string_view>

#include "base/error.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/store_gate.hpp"

namespace grapevine::daemon {

/// The overlay of DNS and of Consul's API if the configuration names none: the one that was the
/// only overlay last. The choice is stored, so it stays when further overlays are created and the
/// daemon is restarted.
class DefaultOverlay {
public:
    /// Both outlive it. Reads the stored choice.
    DefaultOverlay(StoreGate& store, const OverlayTable& overlays);

    /// Call it when overlays may have come or gone.
    void follow();
    /// `table`: of the configuration, for the cure.
    [[nodiscard]] Outcome<std::string> name(std::string_view table) const;

private:
    StoreGate& store_;
    const OverlayTable& overlays_;
    std::string chosen_;
};

}  // namespace grapevine::daemon
