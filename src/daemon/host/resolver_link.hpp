#pragma once

#include <string_view>

// The interfaces that `grapevine dns enable` makes for systemd-resolved
// (docs/internals/clients.md). They lead to no other host.
namespace grapevine::daemon {

/// A veth. Up to 0.6.0 it had the address 169.254.86.53 itself, and there was no bridge.
inline constexpr std::string_view kResolverPort = "grapevine-dns";
/// The bridge of that veth, which has the address. Its name has the form of Docker's networks, so
/// that a daemon up to 0.6.0 does not advertise the address after a downgrade.
inline constexpr std::string_view kResolverBridge = "br-grapevinedns";

}  // namespace grapevine::daemon
