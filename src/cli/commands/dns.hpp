#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/endpoint.hpp"
#include "cli/command.hpp"
#include "cli/remote.hpp"

// How the resolver of a host passes our domain to the daemon.
namespace grapevine::cli {

/// Where the daemon answers.
struct NameServer {
    Endpoint address;
    Texts domains;
};

/// A file of ours that a resolver reads.
struct ResolverFile {
    std::string_view path;
    std::string_view unit;  ///< Of systemd. It is restarted after a change.
    bool is_unit = false;   ///< The file is that unit.
};
inline constexpr ResolverFile kResolvedDropIn{"/etc/systemd/resolved.conf.d/grapevine.conf",
                                              "systemd-resolved"};
inline constexpr ResolverFile kResolvedUnit{"/etc/systemd/system/grapevine-dns.service",
                                            "grapevine-dns", true};
inline constexpr ResolverFile kDnsmasqFile{"/etc/dnsmasq.d/grapevine.conf", "dnsmasq"};
inline constexpr ResolverFile kManagedDnsmasqFile{"/etc/NetworkManager/dnsmasq.d/grapevine.conf",
                                                  "NetworkManager"};
inline constexpr ResolverFile kUnboundFile{"/etc/unbound/unbound.conf.d/grapevine.conf", "unbound"};
inline constexpr ResolverFile kOtherUnboundFile{"/etc/unbound/conf.d/grapevine.conf", "unbound"};
/// Delays nss-lookup.target at a boot until our names resolve.
inline constexpr ResolverFile kNamesUnit{"/etc/systemd/system/grapevine-names.service",
                                         "grapevine-names", true};
/// packaging/debian/postrm.sh names them too, because it runs when the program is gone.
inline constexpr std::array kResolverFiles{kResolvedDropIn,     kResolvedUnit, kDnsmasqFile,
                                           kManagedDnsmasqFile, kUnboundFile,  kOtherUnboundFile,
                                           kNamesUnit};
/// Of a resolver's file, and of the output of its tools.
inline constexpr std::size_t kResolverBytesMax = std::size_t{1024} * 1024;

/// A link that leads nowhere. Unlike the files of resolved itself, it is gone after a stop.
inline constexpr const char* kResolvedRuns =
    "/run/systemd/units/invocation:systemd-resolved.service";
inline constexpr const char* kManagedDnsmasqRuns = "/run/NetworkManager/dnsmasq.pid";

struct ResolverLines {
    std::string text;
    ResolverFile file{};  ///< Without a path, a person must add the lines to a file of the host.
};

// -- dns.cpp --

/// What cannot be read counts as absent.
bool host_has(std::string_view path);
Attempt<ResolverLines> lines_for_resolved(const NameServer& server);
Attempt<ResolverLines> lines_for_dnsmasq(const NameServer& server);
Attempt<ResolverLines> lines_for_unbound(const NameServer& server);

// -- dns_address.cpp --

/// The address of the bridge for systemd-resolved. Each one harms some programs, so the host
/// decides (docs/internals/clients.md).
enum class BridgeAddress : std::uint8_t {
    link_local,     ///< Consul takes it for a second private address.
    documentation,  ///< Hazelcast and OpenSearch take it for the host's address.
};

/// Empty for a file that makes no bridge, such as that of dnsmasq.
std::optional<BridgeAddress> bridge_address_in(std::string_view unit);
/// An installed unit keeps its address, because running programs can be bound to it.
BridgeAddress choose_bridge_address();
/// The lines of the unit that give the bridge its address.
std::string commands_to_add(BridgeAddress address);
/// A line that names the programs which `lines` can harm on this host, and the cure. Can be empty.
std::string address_warning(const ResolverLines& lines);

// -- dns_host.cpp --

Outcome<std::string> output_within(const Texts& words, Duration time_max);
Attempt<void> call_systemctl(Texts words);
/// The words behind `key` in /etc/resolv.conf. DHCP can write there, so words that a shell would
/// interpret are left out.
Texts resolv_conf_words(std::string_view key);
using MakeLines = Attempt<ResolverLines> (*)(const NameServer&);
/// The one that /etc/resolv.conf leads to.
Attempt<MakeLines> find_resolver();

// -- dns_enable.cpp --

/// Starts the daemon's listener, sets up the resolver that this host uses, and tests it. After a
/// failure the host is as it was. The answer is that of `grapevine dns enable --json`.
Attempt<json::value> enable_dns(Remote& remote, const Console& console,
                                const Texts& test_names = {});
/// The same, as the last step of a command that has made this host a member.
Attempt<void> enable_dns_too(Remote& remote, const Console& console);
void add_dns_switches(Commands& family);

}  // namespace grapevine::cli
