#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/subnet.hpp"

// The addresses of this host, as the operating system reports them.
namespace grapevine::daemon {

/// Of every interface that is up, loopback included; without ports.
std::vector<Endpoint> interface_addresses();

/// The first address of the interface with this name, without a port; nothing if it has none.
std::optional<Endpoint> first_address_of(const std::string& interface);

/// The networks whose addresses need an entry in the kernel's table of neighbours.
std::vector<Subnet> own_networks();

/// The default size of that table on Linux.
inline constexpr std::size_t kNeighboursDefault = 1024;
/// Its size for the addresses of this family. A container cannot read it, and gets the default.
std::size_t neighbours_max(const Endpoint& address);

}  // namespace grapevine::daemon
