#pragma once

#include <vector>

#include "service/selector.hpp"

namespace grapevine::service {

/// The daemons to which this host says hello in this second.
///
/// A machine behind a broken link is taken for off, and only the return of its daemon ends that.
/// The members try their dead in turn, which can take many seconds after the repair. So a host
/// tries those itself whose instances it may need: of a service that is read here, and has no
/// available instance or one that must be probed. It tries at most kHellosPerSecondMax, in turn.
[[nodiscard]] std::vector<Endpoint> off_hosts_to_greet(Instant now, const Catalogue& catalogue,
                                                       const Selector& selector);

}  // namespace grapevine::service
