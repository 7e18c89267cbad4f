#include "control/remit.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "control/member_filter.hpp"

namespace grapevine::control {

Outcome<void> Remit::permit_service(std::string_view name) const {
    const auto fits = [name](const std::string& pattern) { return fits_pattern(name, pattern); };
    if (!services.empty() && std::ranges::none_of(services, fits)) {
        return refuse(
            Refusal::Code::forbidden,
            fmt::format("this token may change only the services {}", fmt::join(services, ", ")),
            fmt::format("use one that includes '{}'", name));
    }
    if (host.refusal) return std::unexpected(*host.refusal);
    const Role* const role = host.binding();
    if (role == nullptr || role->permits_service(name)) return {};
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("this host has the role '{}', which does not include the service '{}'",
                    role->name, name),
        "run the command on a host whose role includes it");
}

Outcome<void> Remit::permit_group() const {
    if (!services.empty()) {
        return refuse(
            Refusal::Code::forbidden,
            fmt::format("this concerns other hosts, and this token may change only the services {}",
                        fmt::join(services, ", ")),
            "use one that is not limited to some services");
    }
    if (host.refusal) return std::unexpected(*host.refusal);
    const Role* const role = host.binding();
    if (role == nullptr || role->is_unlimited()) return {};
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("this concerns other hosts, and this host has the limited role '{}'",
                    role->name),
        "run the command on a host with the role 'any', which 'grapevine admission' lists");
}

}  // namespace grapevine::control
