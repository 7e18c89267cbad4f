#include "control/remit.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "control/member_filter.hpp"

namespace grapevine::control {

namespace {

std::string describe_service_limit(const std::vector<std::string>& services) {
    if (services.empty()) return "this token may change no service";
    return fmt::format("this token may change only the services {}", fmt::join(services, ", "));
}

}  // namespace

Outcome<void> permit_service(const Allowed& services, std::string_view name) {
    const auto fits = [name](const std::string& pattern) { return fits_pattern(name, pattern); };
    if (!services || std::ranges::any_of(*services, fits)) return {};
    return refuse(Refusal::Code::forbidden, describe_service_limit(*services),
                  fmt::format("use a token whose --service includes '{}'", name), "service");
}

Outcome<void> Remit::permit_service(std::string_view name) const {
    GV_TRY_VOID(control::permit_service(services, name));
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
    if (services) {
        return refuse(Refusal::Code::forbidden,
                      "this concerns other hosts, and " + describe_service_limit(*services),
                      "use a token without --service, --key-prefix and --topic");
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
