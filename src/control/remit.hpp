#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "control/admission.hpp"
#include "control/allowed.hpp"

namespace grapevine::control {

/// What a request may remove or silence: only what both its token and the role of its host permit.
/// The default permits everything. Each refusal names the one that forbids it.
struct Remit {
    Allowed services{};  ///< The token's patterns.
    OwnRole host{};

    /// The instances and alarms of this service, on any host.
    [[nodiscard]] Outcome<void> permit_service(std::string_view name) const;
    /// Other hosts, and what holds for all members.
    [[nodiscard]] Outcome<void> permit_group() const;
};

/// Refuses a service that the patterns of a token do not include.
[[nodiscard]] Outcome<void> permit_service(const Allowed& services, std::string_view name);

}  // namespace grapevine::control
