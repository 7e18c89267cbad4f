#pragma once

#include <vector>

#include "base/endpoint.hpp"
#include "base/subnet.hpp"

namespace grapevine::overlay {

/// Where to look for a member that announces `addresses`, seen from a host with the addresses
/// `own`. First those in one of our networks, then the others, last those that this host has too
/// (docker0, the NAT of virtual machines); otherwise in the order of the member. A link-local
/// address is listed for each of our links. At most kRoutesMax; empty only if `addresses` is.
std::vector<Endpoint> routes_to(const std::vector<Endpoint>& addresses,
                                const std::vector<Subnet>& own);

/// Whether `endpoint` is one of `addresses`. Scopes are ignored: each host has its own numbers.
bool is_among(const std::vector<Endpoint>& addresses, const Endpoint& endpoint);

}  // namespace grapevine::overlay
