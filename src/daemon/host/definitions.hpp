#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "control/control.hpp"
#include "daemon/store_gate.hpp"
#include "overlay/overlay.hpp"

namespace grapevine::daemon {

/// Stores the overlays that were defined over the API, and the keys that were created for overlays
/// without one. The format is the JSON of the API, so that later releases can read it.
class Definitions {
public:
    explicit Definitions(StoreGate& store) : store_(store) {}

    /// Adds the names of overlays that cannot be read to `damaged`.
    Outcome<std::vector<control::OverlaySpec>> load(std::vector<std::string>& damaged);
    Outcome<void> save(const control::OverlaySpec& spec);
    /// Undoes a `save` or a `withdraw`, also a refused one, which a stalled disk may still perform.
    /// It does not wait, and logs a failure. `former` is absent if there was no definition.
    void restore(const std::string& overlay, const std::optional<control::OverlaySpec>& former);
    /// Removes only what `save` has written.
    Outcome<void> withdraw(const std::string& overlay);
    Outcome<void> erase(const std::string& overlay);

    /// The key for an overlay of the configuration file without keys; created at the first call.
    Outcome<std::string> own_key(const std::string& overlay);
    Outcome<bool> has_own_key(const std::string& overlay);
    /// See `has_rotated_ring`.
    Outcome<bool> has_ring(const std::string& overlay);
    /// Whether a table of this overlay needs no keys: it has a ring, or a stored definition.
    Outcome<bool> has_keys(const std::string& overlay);

    /// The overlays that this host has left for good.
    Outcome<std::set<std::string>> retired();
    Outcome<void> set_retired(const std::string& overlay, bool is_retired);

private:
    StoreGate& store_;
};

/// Whether it has the keys of a rotation. Then the overlay needs no configured keys.
bool has_rotated_ring(const storage::OverlayImage& image);

/// `spec` with defaults for what is absent; `host_name` is the default member name.
control::OverlaySpec completed(control::OverlaySpec spec, const std::string& host_name);

/// The settings of the overlay, without those that depend on its `Location`.
/// `spec` has passed `check_overlay_spec` and is complete.
overlay::Settings settings_of(const control::OverlaySpec& spec);

/// The port for old clients of a native overlay: as set, or 1000 above the overlay's own port. 0
/// (selects a free port) if the own port is unknown or the result is above 65535.
std::uint16_t client_port_of(const control::OverlaySpec& spec);

/// The stored state with new random numbers of the operating system.
overlay::Start start_of(storage::OverlayImage image, storage::StateImage state);

/// A key of 32 random bytes with id 1, as text.
std::string fresh_key();

}  // namespace grapevine::daemon
