#include <algorithm>
#include <array>
#include <chrono>
#include <fmt/format.h>
#include <optional>
#include <string>
#include <string_view>

#include "base/text.hpp"
#include "cli/commands/dns.hpp"
#include "daemon/host/resolver_link.hpp"
#include "runtime/files/files.hpp"

// Chooses the address of the bridge for systemd-resolved.
namespace grapevine::cli {
namespace {

/// Programs that search the interfaces for the host's address skip a link-local one.
constexpr std::string_view kLinkLocalAddress = "169.254.86.53";
/// From RFC 5737. Consul takes this address for neither private nor public.
constexpr std::string_view kDocumentationAddress = "203.0.113.253";

/// The path of a file that shows that Consul is installed.
std::optional<std::string> find_consul() {
    const auto on_path = output_within({"sh", "-c", "command -v consul"}, std::chrono::seconds(10));
    if (on_path) return safe_text(trim(*on_path));
    // The PATH of sudo can lack /usr/local/bin, and a unit can run Consul from any folder.
    constexpr std::array kSigns{"/usr/local/bin/consul", "/etc/systemd/system/consul.service",
                                "/etc/consul.d"};
    const auto* const found = std::ranges::find_if(kSigns, host_has);
    if (found == kSigns.end()) return std::nullopt;
    return *found;
}

}  // namespace

std::optional<BridgeAddress> bridge_address_in(std::string_view unit) {
    if (!unit.contains(daemon::kResolverBridge)) return std::nullopt;
    return unit.contains(kLinkLocalAddress) ? BridgeAddress::link_local
                                            : BridgeAddress::documentation;
}

BridgeAddress choose_bridge_address() {
    const Bytes unit = runtime::read_file(kResolvedUnit.path, kResolverBytesMax).value_or(Bytes());
    if (const auto installed = bridge_address_in(as_text(unit))) return *installed;
    return find_consul() ? BridgeAddress::documentation : BridgeAddress::link_local;
}

/// The C library sorts a link-local address before the host's own, unless its source address has
/// another scope (RFC 6724, rule 2). The second route sets such a source, and the first makes that
/// source local. The routes precede the address, so that no lookup finds it without them; the
/// kernel appends its own route behind ours. systemd-networkd keeps routes with `proto kernel`.
std::string commands_to_add(BridgeAddress address) {
    if (address == BridgeAddress::documentation) {
        return fmt::format("ExecStart=ip address add {}/32 dev {} scope site",
                           kDocumentationAddress, daemon::kResolverBridge);
    }
    return fmt::format(
        R"(# The routes make the C library sort this address behind those of the host.
ExecStart=ip route add local {source}/32 dev {bridge} table local proto kernel
ExecStart=ip route add local {address}/32 dev {bridge} table local proto kernel src {source}
ExecStart=ip address add {address}/32 dev {bridge} scope site)",
        fmt::arg("address", kLinkLocalAddress), fmt::arg("source", kDocumentationAddress),
        fmt::arg("bridge", daemon::kResolverBridge));
}

std::string address_warning(const ResolverLines& lines) {
    constexpr std::string_view kMove = "run: grapevine dns disable && grapevine dns enable";
    const auto address = bridge_address_in(lines.text);
    if (!address) return {};
    const auto consul = find_consul();
    if (address == BridgeAddress::link_local) {
        if (!consul) return {};
        return fmt::format(
            "warning: Consul is installed ({}), and does not start without bind_addr while {} has "
            "the address {}; set bind_addr, or {}\n",
            *consul, daemon::kResolverBridge, kLinkLocalAddress, kMove);
    }
    const std::string risk = fmt::format(
        "warning: Java programs such as Hazelcast and OpenSearch can announce {}, the address of "
        "{}, which splits their clusters",
        kDocumentationAddress, daemon::kResolverBridge);
    if (!consul) return fmt::format("{}; to move to an address that they skip, {}\n", risk, kMove);
    return fmt::format(
        "{}; set the host's address in their configuration. An address that they skip would keep "
        "Consul ({}) from starting\n",
        risk, *consul);
}

}  // namespace grapevine::cli
