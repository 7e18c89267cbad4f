#pragma once

#include <cstddef>
#include <string>

#include "control/choice/choice.hpp"
#include "dns/zone.hpp"
#include "xds/messages.hpp"

namespace grapevine::xds {

struct Endpoints {
    Weights weights{};
    std::size_t unfit_count = 0;  ///< Available instances that were left out or changed.
    std::string first_unfit{};    ///< A sentence about the first of them.
};

/// The instances that this host chooses, in a form that every client accepts. A client rejects the
/// whole list for one entry that it does not like, and then fails all calls.
///
/// Instances without an address and a port that a client can connect to are left out before the
/// choice, so that the next tier takes their place. Equal addresses count once, with their greatest
/// weight. The weight 0 counts as 1.
[[nodiscard]] Endpoints endpoints_of(const control::ServiceList& list,
                                     const control::Outlook& outlook, const dns::Subject& subject);

}  // namespace grapevine::xds
