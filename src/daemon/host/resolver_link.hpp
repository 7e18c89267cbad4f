#pragma once

#include <string_view>

// The interfaces that `grapevine dns enable` makes for systemd-resolved
// (docs/internals/clients.md). They lead to no other host.
namespace grapevine::daemon {

/// A veth, which gives the bridge a carrier.
inline constexpr std::string_view kResolverPort = "grapevine-dns";
/// The bridge of that veth, which has the address. Installed units contain this name.
inline constexpr std::string_view kResolverBridge = "br-grapevinedns";

}  // namespace grapevine::daemon
