#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "control/admission.hpp"

namespace grapevine::control {

/// What a request may remove or silence: only what both its token and the role of its host permit.
/// The default permits everything. Each refusal names the one that forbids it.
struct Remit {
    std::vector<std::string> services{};  ///< The token's patterns; none: all.
    OwnRole host{};

    /// The instances and alarms of this service, on any host.
    [[nodiscard]] Outcome<void> permit_service(std::string_view name) const;
    /// Other hosts, and what holds for all members.
    [[nodiscard]] Outcome<void> permit_group() const;
};

}  // namespace grapevine::control
