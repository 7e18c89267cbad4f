#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "control/settings.hpp"

// The rules for an `OverlaySpec`. They are the same for files, flags, environment variables,
// invitations and requests.
namespace grapevine::daemon {

/// A key of an overlay. As text: "1:base64url of 32 bytes".
struct KeyText {
    std::uint8_t id = 0;
    std::array<std::uint8_t, 32> secret{};
    friend bool operator==(const KeyText&, const KeyText&) = default;
};

/// Refuses an id above 255, a secret of another length and invalid characters. The refusal never
/// repeats the secret.
Outcome<KeyText> parse_key(std::string_view text);
std::string format_key(const KeyText& key);

/// The public key of an operator: base64url of 32 bytes.
Outcome<std::array<std::uint8_t, 32>> parse_operator(std::string_view text);

/// 1 to 64 of a-z, 0-9, '.', '_' and '-', beginning with a letter or digit.
Outcome<void> check_overlay_name(std::string_view name);

/// Of an overlay of the old REST API. The original accepted any name, and scripts use odd ones.
Outcome<void> check_old_overlay_name(std::string_view name);

/// 1 to 64 of A-Z, a-z, 0-9, '.', '_' and '-', beginning with a letter or digit.
Outcome<void> check_member_name(std::string_view name);

/// "host:port" or "[v6]:port", the port from 1 to 65535; at most 262 bytes.
Outcome<void> check_seed(std::string_view seed);

/// Adds the default port to a name or an IP address that has none. Other texts stay as they are.
[[nodiscard]] std::string with_seed_port(std::string seed);

/// The seeds that a user means by these texts, each with its port. A text may have several, with
/// commas, semicolons or blanks between them, and `udp://` before each. The caller checks them.
[[nodiscard]] std::vector<std::string> seeds_in(const std::vector<std::string>& texts);

Outcome<void> check_labels(const control::Labels& labels);

/// All errors in a specification, in the order of its fields. `Refusal::field` is the field's name
/// ("bind", "keys"). Absent fields are accepted: the caller checks whether one may be absent.
std::vector<Refusal> check_overlay_spec(control::OverlaySpec spec);

/// As JSON for the API; definitions.cpp.
std::string overlay_json(const control::OverlaySpec& spec);

/// Whether it speaks the old protocol.
bool is_gossiperl(const control::OverlaySpec& spec);

/// In place of a key: admits everyone who knows the overlay's name.
inline constexpr std::string_view kOpenKey = "open";

/// Replaces "open" in `keys` by the well-known key of the overlay's name.
void expand_open_key(control::OverlaySpec& spec);

/// Whether one of its keys is the well-known one. `keys` have been expanded.
bool is_open(const control::OverlaySpec& spec);

/// The log message about an open overlay.
std::string open_warning(const std::string& overlay);

/// Whether it is a native overlay that announces itself.
bool has_multicast(const control::OverlaySpec& spec);

/// The refusal of an overlay that announces itself without a key: each host would create its own
/// key, and the hosts could not read each other's messages.
Refusal no_key_for_multicast();

/// Where an overlay listens by default.
inline constexpr std::string_view kDefaultOverlayBind = "0.0.0.0:9471";

/// Sets what is absent to its default; `host_name` is the default member name.
void set_defaults(control::OverlaySpec& spec, const std::string& host_name);

using control::kCipherNames;
using control::kProfileNames;
using control::kProtocolNames;

/// For a whole definition, because a change can name `admission` alone.
Outcome<void> check_has_operator(const control::OverlaySpec& spec);

/// A-Z, a-z and 0-9.
constexpr bool is_alphanumeric(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// At most `bytes_max` bytes of an input, safe to print on a terminal: control characters and bytes
/// above 126 are shown as \xNN.
std::string printable(std::string_view text, std::size_t bytes_max = 64);

}  // namespace grapevine::daemon
