#pragma once

#include <string>

#include "keeper/keeper.hpp"
#include "protocol/node.hpp"
#include "service/catalogue.hpp"

namespace grapevine::sim {

/// The slow twin of service::Catalogue. It computes every list from the members and the shared map
/// of `node` alone, with no index and no memory, and names the first answer of `catalogue` that
/// differs. Empty: all are equal.
///
/// Two things need a memory, so the twin only checks that they are plausible: whether a host that
/// has gone is still in its grace, and how a host went that is no member.
[[nodiscard]] std::string difference_to_twin(const protocol::Node& node, Instant now,
                                             const service::Catalogue& catalogue);

/// The slow twin of status::Census. It derives the problems and the tallies from every host and
/// instance of `registry`, and says what differs from those of `watch`. Empty: all are equal.
[[nodiscard]] std::string difference_to_plain_status(Instant now, const service::Registry& registry,
                                                     const status::Watch& watch);

}  // namespace grapevine::sim
