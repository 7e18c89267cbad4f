#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "control/settings.hpp"

// How the values of the configuration are written: "5m", "16MiB", "127.0.0.1:9470", a=b. Refusals
// contain the problem and the cure; the caller adds the place and the key.
namespace grapevine::daemon {

/// Reads a value of `key`: one text, but any number for lists and labels. Relative paths count from
/// `folder`, or if that is empty from the working directory.
Outcome<control::SettingValue> parse_key_value(const control::Setting& key,
                                               const std::vector<std::string>& texts,
                                               const std::string& folder = {});

/// Whether a value is legal by the row of its key.
Outcome<void> check_key_value(const control::Setting& key, const control::SettingValue& value);

/// "ip:port"
Outcome<void> check_address(const std::string& text);

/// What `http.socket_scopes` can contain.
inline constexpr std::array<std::string_view, 2> kSocketScopes = {"read", "publish"};

/// "1s to 7d"; empty if the value is not a number.
std::string range_of(const control::Setting& key);

/// A number of `key` as in the configuration file: "5m", "16MiB", "7".
std::string number_text(const control::Setting& key, std::int64_t value);

/// Any value as on the command line: "5m", "a:1,b:2", "dc=fra,rack=r1".
std::string value_text(const control::Setting& key, const control::SettingValue& value);

/// `parse_duration` for at most ten years. In milliseconds, rounded up.
Outcome<std::int64_t> parse_duration_ms(std::string_view text);
/// The shortest exact form: 300000 is "5m", 1500 is "1500ms".
std::string format_duration_ms(std::int64_t milliseconds);

/// A whole number, alone in bytes or with B, KiB, MiB or GiB. At most 2^60.
Outcome<std::uint64_t> parse_size(std::string_view text);
/// The shortest exact form: 16777216 is "16MiB".
std::string format_size(std::uint64_t bytes);

/// Decimal digits only, within the bounds.
Outcome<std::int64_t> parse_integer(std::string_view text, std::int64_t min, std::int64_t max);

/// The place of `name` among `choices`; it must be one of them.
std::size_t index_of(std::span<const std::string_view> choices, std::string_view name);

/// "a, b,c" at its commas, without the blanks around the parts. Empty text: no parts. A
/// backslash before a comma keeps the comma in its part.
std::vector<std::string> split_list(std::string_view text);
/// The parts of all values of a flag that is repeated.
std::vector<std::string> split_lists(const std::vector<std::string>& texts);

/// Whether "on" and "off" are values of this key.
bool is_switch(const control::Setting& key);
/// "on" for "true", "off" for "false"; other texts stay as they are.
std::string as_switch(std::string text);

/// An IPv4 or IPv6 address without brackets, with this port; nothing if either is invalid.
std::optional<Endpoint> endpoint_of(const std::string& ip, std::int64_t port);

std::string absolute_path(const std::string& path, const std::string& folder);

}  // namespace grapevine::daemon
