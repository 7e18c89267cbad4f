#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/error.hpp"
#include "base/subnet.hpp"
#include "control/overlay_spec.hpp"
#include "runtime/net/interfaces.hpp"

// What `bind` and `advertise` of a native overlay mean on this host now. No system calls.
namespace grapevine::daemon {

struct Location {
    Endpoint bind;
    /// To announce, best first: 1 to kMemberAddressesMax. Port 0 stands for the bound one.
    std::vector<Endpoint> addresses;
    std::vector<Subnet> subnets;  ///< All addresses of this host.
    bool is_offline = false;      ///< `addresses` is loopback only because there is no other.
};

struct Surroundings {
    std::vector<runtime::Interface> interfaces;
    /// The resolver's results for `names_to_resolve`.
    std::map<std::string, Outcome<std::vector<Endpoint>>> names{};
    /// Where the overlay runs. It stays there as long as `bind` allows that.
    Endpoint bound{};
};

/// The host names in `bind` and `advertise`. `spec` is checked and complete, here and below.
std::vector<std::string> names_to_resolve(const control::OverlaySpec& spec,
                                          const std::vector<runtime::Interface>& interfaces);

/// Whether an overlay without `bind` should take both families: this host has an address of
/// IPv6, and either none of IPv4 or a seed of IPv6.
bool needs_ipv6(const std::vector<std::string>& seeds,
                const std::vector<runtime::Interface>& interfaces);

/// The `bind` of a native overlay that has none, whether it is configured or created at run time.
/// This `spec` need not be checked or complete.
std::string default_bind(const control::OverlaySpec& spec,
                         const std::vector<runtime::Interface>& interfaces, std::uint16_t port);

/// Refused (unavailable) if `bind`, or all of `advertise`, stand for no address at present.
Outcome<Location> find_location(const control::OverlaySpec& spec, const Surroundings& around);

}  // namespace grapevine::daemon
