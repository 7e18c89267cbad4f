#include "daemon/settings/config_listeners.hpp"

#include <fmt/core.h>

#include "base/error.hpp"
#include "base/subnet.hpp"
#include "base/text.hpp"
#include "daemon/settings/config_values.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "dns/limits.hpp"
#include "dns/message.hpp"

namespace grapevine::daemon {
namespace {

Outcome<void> check_served_overlay(const Config& config, const std::vector<std::string>& bind,
                                   const std::string& overlay) {
    if (!overlay.empty()) return check_overlay_name(overlay);
    if (bind.empty() || config.overlays.size() <= 1) return {};
    return refuse(Refusal::Code::invalid, "is not set, and there are several overlays",
                  fmt::format("name one of them, such as \"{}\"", config.overlays.front().name));
}

Outcome<void> check_consul_address(Config& config, const std::string& address) {
    GV_TRY_VOID(check_address(address));
    if (Endpoint::parse(address)->is_loopback()) return {};
    config.warnings.push_back(
        fmt::format("consul.bind {} is open to the network: tokens are sent unencrypted; bind to "
                    "loopback, or to a bridge of this host's containers",
                    address));
    return {};
}

/// For the tables `dns` and `xds`, whose clients have no tokens.
Outcome<void> check_tokenless_address(Config& config, std::string_view table,
                                      const std::vector<std::string>& networks,
                                      const std::string& address) {
    GV_TRY_VOID(check_address(address));
    const Endpoint endpoint = *Endpoint::parse(address);
    const bool is_dns = table == "dns";
    if (endpoint.is_unspecified()) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("{} is a wildcard, and {} listens on named addresses only",
                                  address, is_dns ? "DNS" : "xDS"),
                      fmt::format("list the addresses of this host, such as {}",
                                  is_dns ? "127.0.0.1:8600" : kUsualXdsAddress));
    }
    if (endpoint.is_loopback() || !networks.empty()) return {};
    config.warnings.push_back(fmt::format(
        "{0}.bind {1} refuses other hosts; name their networks in {0}.networks", table, address));
    return {};
}

Outcome<void> check_domain(const std::string& domain) {
    if (domain.size() > kDnsDomainBytesMax) {
        return refuse(Refusal::Code::over_limit, fmt::format("has {} bytes", domain.size()),
                      fmt::format("write at most {}", kDnsDomainBytesMax));
    }
    if (dns::parse_name(domain)) return {};
    return refuse(Refusal::Code::invalid, fmt::format("'{}' is not a domain", printable(domain)),
                  "write letters, digits and '-' between dots, such as grapevine.internal");
}

Outcome<void> check_network(const std::string& network) {
    if (Subnet::parse(network)) return {};
    return refuse(Refusal::Code::invalid, fmt::format("'{}' is not a network", printable(network)),
                  "write an address and a number of bits, such as 10.0.0.0/8 or fd00::/8");
}

/// Brings it into the form in which browsers send it (RFC 6454, section 6.2).
Outcome<void> normalize_origin(std::string& origin) {
    std::string text = to_lower(origin);
    if (text.ends_with('/')) text.pop_back();
    const bool is_secure = text.starts_with("https://");
    if (text.ends_with(is_secure ? ":443" : ":80")) text.resize(text.rfind(':'));
    const std::string_view scheme = is_secure ? "https://" : "http://";
    constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz0123456789-_.:[]";
    if (!text.starts_with(scheme) || text == scheme ||
        text.find_first_not_of(kLetters, scheme.size()) != text.npos) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("'{}' is not an origin", printable(origin)),
                      "write scheme, host and port without a path or wildcard, such as "
                      "https://app.example.com or http://localhost:5173");
    }
    origin = std::move(text);
    return {};
}

}  // namespace

std::vector<Refusal> check_listeners(Config& config) {
    std::vector<Refusal> refusals;
    const auto note = [&](std::string_view key, const Outcome<void>& checked) {
        if (!checked) refusals.emplace_back(checked.error()).field = key;
    };
    for (std::string& origin : config.http.origins) note("http.origins", normalize_origin(origin));
    const ConsulConfig& consul = config.consul;
    for (const auto& address : consul.bind)
        note("consul.bind", check_consul_address(config, address));
    note("consul.overlay", check_served_overlay(config, consul.bind, consul.overlay));
    const DnsConfig& dns = config.dns;
    for (const auto& address : dns.bind)
        note("dns.bind", check_tokenless_address(config, "dns", dns.networks, address));
    note("dns.overlay", check_served_overlay(config, dns.bind, dns.overlay));
    note("dns.domain", check_domain(dns.domain));
    if (!dns.second_domain.empty()) note("dns.second_domain", check_domain(dns.second_domain));
    for (const auto& network : dns.networks) note("dns.networks", check_network(network));
    const XdsConfig& xds = config.xds;
    for (const auto& address : xds.bind)
        note("xds.bind", check_tokenless_address(config, "xds", xds.networks, address));
    note("xds.overlay", check_served_overlay(config, xds.bind, xds.overlay));
    for (const auto& network : xds.networks) note("xds.networks", check_network(network));
    for (const auto& network : config.check_networks)
        note("check_networks", check_network(network));
    return refusals;
}

}  // namespace grapevine::daemon
