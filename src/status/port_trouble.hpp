#pragma once

#include <algorithm>
#include <string>

#include "status/picture.hpp"

namespace grapevine::status {

/// The service of which this condition of `host` says that callers cannot reach a port. Empty for
/// other conditions.
[[nodiscard]] inline std::string unreachable_service(const HostView& host,
                                                     const control::Condition& condition) {
    if (condition.kind == control::ConditionKind::port_unreachable) return condition.subject;
    if (condition.kind != control::ConditionKind::service_on_loopback) return {};
    const auto instance = std::ranges::find(host.instances, condition.subject, &InstanceView::id);
    return instance == host.instances.end() ? std::string() : instance->service;
}

}  // namespace grapevine::status
