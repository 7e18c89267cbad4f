#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "control/settings.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/config_values.hpp"

// All keys of the configuration: the settings of overlays (control/overlay_settings.cpp), those of
// the daemon and of the old protocol. The file, the flags, the environment, `--check`, reloads, the
// help and docs/reference/configuration.md loop over them.
namespace grapevine::daemon {

using Key = control::Setting;
using KeyType = control::Setting::Type;
using KeyValue = control::SettingValue;

/// A key whose value is not stored in an `OverlaySpec` itself, and where it is stored.
struct OwnKey {
    using Place =
        std::variant<std::monostate, std::string*, std::optional<std::string>*, std::int64_t*,
                     std::uint32_t*, bool*, std::vector<std::string>*, control::Labels*>;
    /// `spec` is the overlay concerned; null for keys that do not begin with "overlay.".
    using Locate = Place (*)(Config& config, control::OverlaySpec* spec);

    Key key;
    Locate locate = nullptr;

    /// Nothing if it is not set, or not stored at all.
    [[nodiscard]] std::optional<KeyValue> value(Config& config,
                                                control::OverlaySpec* spec = nullptr) const;
    void set(Config& config, control::OverlaySpec* spec, KeyValue value) const;
};

/// All keys, in the order of the documentation.
std::span<const Key> config_keys();
/// Those of the daemon and of the old protocol.
std::span<const OwnKey> daemon_keys();
std::span<const OwnKey> gossiperl_keys();
const OwnKey& seeds_command_key();
const OwnKey& replaces_key();

/// Null if there is no key with this name.
const Key* find_key(std::string_view name);

/// Stores a value of the key's type.
void set_key(const Key& key, Config& config, control::OverlaySpec* spec, KeyValue value);

/// "http" of "http.bind"; empty for the top level.
std::string_view table_of(std::string_view key_name);

/// The keys of a table in the file, by their last names; of the top level ("") also the tables.
std::vector<std::string_view> names_in_table(std::string_view table);

}  // namespace grapevine::daemon
