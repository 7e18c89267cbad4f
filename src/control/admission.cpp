#include "control/admission.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <span>

#include "control/member_filter.hpp"

namespace grapevine::control {

bool Role::permits_service(std::string_view service) const {
    return std::ranges::any_of(
        services, [&](const std::string& pattern) { return fits_pattern(service, pattern); });
}

bool Role::is_unlimited() const {
    return keys.empty() && std::ranges::count(services, "*") > 0;
}

Outcome<void> Role::check_service(std::string_view service) const {
    if (permits_service(service)) return {};
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("this host has the role '{}', which may not publish '{}'", name, service),
        "an operator can widen the role with 'grapevine admission role', or give the host "
        "another one with 'grapevine admit'",
        "name");
}

Outcome<void> Role::check_key(std::string_view key) const {
    const auto is_prefix = [&](std::string_view prefix) { return key.starts_with(prefix); };
    // Renderers on all hosts take turns through their keys.
    if (keys.empty() || is_prefix("render/") || is_prefix(".grapevine/") ||
        std::ranges::any_of(keys, is_prefix))
        return {};
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("this host has the role '{}', which changes only keys that begin with {}", name,
                    fmt::join(keys, ", ")),
        "use another host, or let an operator widen the role: grapevine admission role", "key");
}

std::string some_of(const std::vector<std::string>& names) {
    const std::size_t shown = std::min<std::size_t>(names.size(), 5);
    return fmt::format(
        "{}{}", fmt::join(std::span(names).first(shown), ", "),
        shown < names.size() ? fmt::format(" and {} more", names.size() - shown) : "");
}

}  // namespace grapevine::control
