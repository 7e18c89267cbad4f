#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "control/overlay_spec.hpp"

namespace grapevine::control {

/// The value of a setting. Durations are in milliseconds, sizes in bytes, switches "on" or "off".
using SettingValue = std::variant<std::string, std::int64_t, std::vector<std::string>, Labels>;

/// One setting: its name, its legal values, its documentation and where its value is stored. The
/// configuration file, flags, environment, JSON, OpenAPI document, comparisons and reports loop
/// over these rows. For a new setting add a row, and the code that uses the value.
struct Setting {
    enum class Type : std::uint8_t {
        text,
        path,      ///< Relative to the folder of the file, or to the working directory.
        address,   ///< "ip:port"
        integer,   ///< From `min` to `max`, like sizes and durations.
        size,      ///< "16MiB", in bytes.
        duration,  ///< "5m", in milliseconds.
        choice,    ///< One of `choices`.
        list,      ///< In the file an array of strings; elsewhere with commas, or given repeatedly.
        labels,    ///< In the file a table of strings; elsewhere "key=value", as a list.
    };
    /// When a change takes effect. A reload closes and opens an overlay again for its settings that
    /// are `at_restart`; those of the daemon wait for its next start.
    enum class Change : std::uint8_t { at_restart, at_reload };
    enum class Where : std::uint8_t {
        everywhere,
        not_in_file,
        not_over_api,
        only_in_file,
        not_as_flag,  ///< A secret, which other users would see in the list of processes.
    };
    using Field =
        std::variant<std::monostate, std::optional<std::string> OverlaySpec::*,
                     std::optional<std::int64_t> OverlaySpec::*, std::optional<bool> OverlaySpec::*,
                     std::optional<std::vector<std::string>> OverlaySpec::*,
                     std::optional<Labels> OverlaySpec::*>;

    std::string_view name = {};               ///< "http.bind"; of an overlay: "overlay.bind".
    std::string_view default_text = {};       ///< As in the configuration file; or else:
    std::string_view default_words = "none";  ///< A description of the default.
    std::string_view description = {};
    std::string_view own_flag = {};  ///< If it differs from the one that follows from the name.
    Change change = Change::at_restart;
    Where where = Where::everywhere;
    std::string_view alone = {};  ///< The value of the flag without a value; empty: refused.
    std::uint8_t rollout = 0;     ///< Its number on the wire (FORMAT.md, 7.2); 0: no roll-out.
    bool is_common = false;  ///< It must be equal on all members, so it belongs to the overlay.

    Type type = Type::text;
    /// Of a text its bytes, of a list its entries; `max` 0: another rule limits it.
    std::int64_t min = 0;
    std::int64_t max = 0;
    std::span<const std::string_view> choices = {};
    Field field = {};  ///< Where an OverlaySpec stores the value; empty for other settings.

    [[nodiscard]] bool is_of_overlay() const { return name.starts_with("overlay."); }
    [[nodiscard]] bool is_number() const;
    [[nodiscard]] bool has_many_values() const {
        return type == Type::list || type == Type::labels;
    }
    [[nodiscard]] std::string_view last_name() const;  ///< "bind" of "http.bind".
    [[nodiscard]] std::string flag() const;            ///< "--http-bind"
    [[nodiscard]] std::string environment() const;     ///< "GRAPEVINE_HTTP_BIND"
    [[nodiscard]] std::string json_name() const;       ///< "retention_age_ms"
};

struct Range {
    std::int64_t min = 0;
    std::int64_t max = 0;
};

/// A row of a table of settings; `rest` is what the other parameters do not say.
constexpr Setting row(std::string_view name, Setting::Field field, Setting::Type type, Range range,
                      std::string_view description, Setting rest = {}) {
    rest.name = name;
    rest.field = field;
    rest.type = type;
    rest.min = range.min;
    rest.max = range.max;
    rest.description = description;
    return rest;
}
constexpr Setting row(std::string_view name, Setting::Field field,
                      std::span<const std::string_view> choices, std::string_view description,
                      Setting rest = {}) {
    rest.choices = choices;
    return row(name, field, Setting::Type::choice, {}, description, rest);
}

/// In the order of the documentation.
std::span<const Setting> overlay_settings();

/// The value, or nothing if it is not set.
std::optional<SettingValue> value_of(const Setting& setting, const OverlaySpec& spec);
void set_value(const Setting& setting, OverlaySpec& spec, SettingValue value);
void clear_value(const Setting& setting, OverlaySpec& spec);

/// `base` with the settings that `next` has.
OverlaySpec merged(OverlaySpec base, const OverlaySpec& next);

/// The choices of a `bool`: false, true.
inline constexpr std::array<std::string_view, 2> kSwitch = {"off", "on"};

// In the order of their enumerators or numbers on the wire.
inline constexpr std::array<std::string_view, 2> kProtocolNames = {"grapevine", "gossiperl"};
inline constexpr std::array<std::string_view, 3> kProfileNames = {"fast", "lan", "wan"};
inline constexpr std::array<std::string_view, 2> kCipherNames = {"chacha20-poly1305",
                                                                 "aes-256-gcm"};
inline constexpr std::array<std::string_view, 4> kDetectorNames = {"rings", "swim", "heartbeat",
                                                                   "phi"};
inline constexpr std::array<std::string_view, 2> kAdmissionNames = {"optional", "required"};
inline constexpr std::array<std::string_view, 2> kDisseminations = {"tree", "rumor"};
inline constexpr std::array<std::string_view, 3> kRumorDirections = {"push", "pull", "push-pull"};
/// Of this and the next the first means "true".
inline constexpr std::array<std::string_view, 2> kRumorFeedbacks = {"on", "off"};
inline constexpr std::array<std::string_view, 2> kRumorRemovals = {"counter", "coin"};

}  // namespace grapevine::control
