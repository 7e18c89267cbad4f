#pragma once

#include <cstdint>
#include <string_view>

#include "base/error.hpp"
#include "control/overlay_spec.hpp"

// What an instance asks of other hosts when it is not available. It stands in its metadata, which
// every way of registering can set.
namespace grapevine::control {

inline constexpr std::string_view kWhenSilentKey = "grapevine_when_silent";
inline constexpr std::string_view kFailOpenKey = "grapevine_fail_open";
inline constexpr std::string_view kOptionalKey = "grapevine_optional";
inline constexpr std::string_view kRoleCheckKey = "grapevine_role_check";

/// What readers do with an instance whose daemon is silent.
enum class WhenSilent : std::uint8_t {
    ask,     ///< It is in reserve while its port accepts connections.
    prefer,  ///< It counts as available while its port accepts connections.
    keep,    ///< Nobody connects to it. It is used if there is nothing else.
    drop,    ///< Nobody connects to it, and it is not used.
};

struct Wishes {
    WhenSilent when_silent = WhenSilent::ask;
    bool fails_open = false;
    bool is_optional = false;     ///< The loss of its service is never critical.
    bool has_role_check = false;  ///< See `role_check_of`.
    friend bool operator==(const Wishes&, const Wishes&) = default;
};

/// The name of the check that passes only while the instance has the role that callers want, such
/// as that of a primary. Where it fails, the instance is a *standby*. Empty: there is none.
[[nodiscard]] std::string_view role_check_of(const Labels& metadata);

/// Refuses a value that it does not know.
[[nodiscard]] Outcome<Wishes> read_wishes(const Labels& metadata);
/// For what another host has published, perhaps with a later release.
[[nodiscard]] inline Wishes wishes_of(const Labels& metadata) {
    return read_wishes(metadata).value_or(Wishes());
}

}  // namespace grapevine::control
