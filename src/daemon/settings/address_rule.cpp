#include "daemon/settings/address_rule.hpp"

#include <fmt/core.h>
#include <optional>

#include "base/error.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"

namespace grapevine::daemon {

bool has_named_scope(std::string_view host) {
    const std::size_t percent = host.find('%');
    if (percent == std::string_view::npos || !host.ends_with(']')) return false;
    const auto address = Endpoint::parse(fmt::format("{}]:0", host.substr(0, percent)));
    // Interfaces have names of the same characters as members.
    return address && needs_scope(*address) &&
           check_member_name(host.substr(percent + 1, host.size() - percent - 2));
}

Outcome<AddressRule> AddressRule::parse(std::string_view text, std::uint16_t default_port) {
    if (const auto address = Endpoint::parse(text)) {
        return AddressRule{Kind::address, ip_to_string(*address), {*address}, address->port};
    }
    const std::size_t colon = text.rfind(':');
    const auto port =
        parse_integer(colon == std::string_view::npos ? "" : text.substr(colon + 1), 0, 65'535);
    AddressRule rule{Kind::name,
                     std::string(port ? text.substr(0, colon) : text),
                     {},
                     port ? static_cast<std::uint16_t>(*port) : default_port};
    if (const auto subnet = Subnet::parse(rule.host)) {
        rule.kind = Kind::network;
        rule.subnet = *subnet;
        return rule;
    }
    if (const std::string seed = rule.host + ":1"; check_seed(seed) && !Endpoint::parse(seed))
        return rule;
    return refuse(
        Refusal::Code::invalid, fmt::format("'{}' is not an address with a port", printable(text)),
        "write one such as 192.0.2.7:9471 or [2001:db8::7]:9471, or an interface, network "
        "or host name, such as eth1:9471 or 10.0.0.0/8:9471");
}

}  // namespace grapevine::daemon
