#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/error.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/store_gate.hpp"

namespace grapevine::daemon {

/// Which overlay the daemon had first, as its only native one. An overlay that was added beside it
/// never takes its place, so removing production's to join it again hands nothing to staging.
struct FirstOverlay {
    std::string name;             ///< Empty: unknown.
    std::set<std::string> added;  ///< The other overlays, if `name` is known.
    /// Whether service files are known to mean this overlay. A state folder can have a name alone.
    bool has_files = false;
    friend bool operator==(const FirstOverlay&, const FirstOverlay&) = default;

    [[nodiscard]] static Outcome<FirstOverlay> load(StoreGate& store);
    /// The choice once the daemon has these native overlays.
    [[nodiscard]] FirstOverlay with(const std::set<std::string>& overlays) const;
    /// The overlay of service files that name none. The daemon may no longer have it.
    [[nodiscard]] std::optional<std::string> of_files() const;
};

/// The overlay of DNS, xDS, Consul's API and service files that name none. The choice is stored, so
/// it stays when further overlays are created and the daemon is restarted.
class DefaultOverlay {
public:
    /// Both outlive it. Reads the stored choice.
    DefaultOverlay(StoreGate& store, const OverlayTable& overlays);

    /// Call it with all native overlays, when some may have come or gone.
    void follow(const std::set<std::string>& overlays);
    /// For a listener. `table`: of the configuration, for the cure.
    [[nodiscard]] Outcome<std::string> name(std::string_view table) const;
    [[nodiscard]] const FirstOverlay& first() const { return first_; }

private:
    StoreGate& store_;
    const OverlayTable& overlays_;
    FirstOverlay first_;
};

}  // namespace grapevine::daemon
