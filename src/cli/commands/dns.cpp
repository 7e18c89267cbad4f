#include "cli/commands/dns.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sstream>
#include <unistd.h>

#include "cli/command.hpp"
#include "cli/remote.hpp"
#include "daemon/host/resolver_link.hpp"
#include "daemon/pump/interfaces.hpp"
#include "daemon/settings/config.hpp"
#include "runtime/files/files.hpp"

namespace grapevine::cli {
namespace {

constexpr std::size_t kDnsSetupReadBytes = 1024 * 1024;

// -- systemd-resolved --

/// The servers or domains that resolved has, apart from ours.
struct ResolvedList {
    bool is_global = false;
    bool is_on_link = false;
};

bool is_our_link(std::string_view description) {
    return description.contains(daemon::kResolverBridge);
}

/// Reads lines such as "Global: 192.0.2.1" and "Link 2 (eth0): 192.0.2.2", which can be continued.
Attempt<ResolvedList> ask_resolved(const std::string& subject, const Texts& ours) {
    const auto result = output_within({"resolvectl", subject}, std::chrono::seconds(10));
    if (!result) {
        return fail(
            ExitCode::failed,
            fmt::format("cannot ask systemd-resolved for its settings: {}", result.error().message),
            "resolvectl needs D-Bus, so run: systemctl start dbus && systemctl restart "
            "systemd-resolved && grapevine dns enable");
    }
    ResolvedList list;
    std::istringstream words(*result);
    std::string owner;
    for (std::string word; words >> word;) {
        if (word == "Global:") {
            owner = word;
        } else if (word == "Link" || word == "Delegate") {
            std::getline(words, owner, ':');
        } else if (std::ranges::count(ours, word) == 0 && !is_our_link(owner)) {
            (owner == "Global:" ? list.is_global : list.is_on_link) = true;
        }
    }
    return list;
}

ResolverLines drop_in_for_resolved(const NameServer& server) {
    std::string text = fmt::format(
        "# systemd-resolved: {}\n{}"
        "# Then: systemctl restart systemd-resolved\n"
        "# Only for a host whose other name servers belong to its interfaces, as with DHCP.\n"
        "[Resolve]\nDNS={}\n",
        kResolvedDropIn.path,
        host_has("/etc/systemd/resolved.conf.d")
            ? ""
            : "# First: mkdir -p /etc/systemd/resolved.conf.d\n",
        to_string(server.address));
    for (const std::string& domain : server.domains) text += fmt::format("Domains=~{}\n", domain);
    return {text, kResolvedDropIn};
}

/// resolved uses an interface only if it has a carrier, and an address whose scope is wider than
/// the link. It also answers the host's own name with all such addresses, the widest scope first.
/// So ours has the scope site, and the interfaces get no IPv6 address. `hostname -I` lists by
/// the index, on older kernels by its lowest byte, so a high one puts ours behind later interfaces.
std::string unit_for_resolved(const NameServer& server) {
    return fmt::format(
        R"(# systemd-resolved: {path}
# Then: {first}systemctl daemon-reload && systemctl enable {unit} && systemctl restart {unit}
# DNS= in resolved.conf would send other names to the daemon too, so it gets an interface.
[Unit]
Description=Let systemd-resolved ask Grapevine
After=systemd-resolved.service
PartOf=systemd-resolved.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'ip link add name {bridge} index 32767 multicast off type bridge || \
    ip link add name {bridge} multicast off type bridge'
ExecStart=ip link add name {port} master {bridge} type veth peer name {port}0
ExecStart=sh -ec 'for link in {port}0 {port} {bridge}; do \
    ip link set dev $$link addrgenmode none || true; ip link set dev $$link up; done'
{add_address}
ExecStart=resolvectl default-route {bridge} no
ExecStart=resolvectl dnssec {bridge} no
ExecStart=resolvectl dnsovertls {bridge} no
ExecStart=resolvectl domain {bridge} ~{domains}
ExecStart=resolvectl dns {bridge} {server}
ExecStopPost=-ip link delete dev {port}
ExecStopPost=-ip link delete dev {bridge}

[Install]
WantedBy=systemd-resolved.service
)",
        fmt::arg("path", kResolvedUnit.path), fmt::arg("unit", kResolvedUnit.unit),
        fmt::arg("bridge", daemon::kResolverBridge), fmt::arg("port", daemon::kResolverPort),
        fmt::arg("add_address", commands_to_add(choose_bridge_address())),
        fmt::arg("server", to_string(server.address)),
        fmt::arg("domains", fmt::join(server.domains, " ~")),
        fmt::arg("first", host_has(kResolvedDropIn.path)
                              ? fmt::format("rm {} && systemctl restart systemd-resolved && ",
                                            kResolvedDropIn.path)
                              : ""));
}

/// Root tries it in a network of its own, which changes nothing on the host.
bool can_make_interface() {
    if (host_has(fmt::format("/sys/class/net/{}", daemon::kResolverBridge))) return true;
    const Texts trial = ::geteuid() == 0 ? Texts{"unshare", "--net", "sh", "-c",
                                                 "ip link add type veth && ip link add type bridge"}
                                         : Texts{"ip", "-Version"};
    return output_within(trial, std::chrono::seconds(10)).has_value();
}

}  // namespace

bool host_has(std::string_view path) {
    std::error_code unreadable;
    return std::filesystem::exists(std::filesystem::symlink_status(path, unreadable));
}

/// The drop-in is the last resort. resolved sends every question to a global server, so lookups
/// that find nothing wait for a daemon that hangs. It also takes all global servers for equal, and
/// ours would displace those of /etc/resolv.conf and FallbackDNS=.
Attempt<ResolverLines> lines_for_resolved(const NameServer& server) {
    if (!host_has(kResolvedRuns)) return drop_in_for_resolved(server);
    Texts routed;
    for (const std::string& domain : server.domains) routed.push_back('~' + domain);
    const std::string address =
        server.address.port == 53 ? ip_to_string(server.address) : to_string(server.address);
    const ResolvedList servers = GV_TRY(ask_resolved("dns", {address}));
    const ResolvedList domains = GV_TRY(ask_resolved("domain", routed));
    if (servers.is_on_link && !servers.is_global && !domains.is_global && !can_make_interface()) {
        return drop_in_for_resolved(server);
    }
    if (!servers.is_on_link && !servers.is_global) {
        const auto used =
            runtime::read_file("/run/systemd/resolve/resolv.conf", kDnsSetupReadBytes);
        const bool has_ours =
            host_has(kResolvedDropIn.path) || host_has("/sys/class/net/grapevine-dns");
        if (used && as_text(*used).contains("\nnameserver ") && !has_ours) {
            return fail(ExitCode::failed,
                        "systemd-resolved has only its fallback servers, and would drop them for "
                        "the daemon",
                        "name them with DNS= in /etc/systemd/resolved.conf, restart "
                        "systemd-resolved, and run this again");
        }
    }
    return ResolverLines{unit_for_resolved(server), kResolvedUnit};
}

// -- The others --

Attempt<ResolverLines> lines_for_dnsmasq(const NameServer& server) {
    ResolverFile file = kDnsmasqFile;
    if (host_has(kManagedDnsmasqRuns)) {
        file = kManagedDnsmasqFile;
    } else if (host_has("/etc/dnsmasq.conf") && !host_has("/etc/dnsmasq.d")) {
        file.path = {};
    }
    std::string text =
        fmt::format("# dnsmasq: {}\n# Then: systemctl restart {}\n",
                    file.path.empty() ? "the end of /etc/dnsmasq.conf" : file.path, file.unit);
    for (const std::string& domain : server.domains) {
        text += fmt::format("server=/{0}/{1}#{2}\nrebind-domain-ok=/{0}/\n", domain,
                            ip_to_string(server.address), server.address.port);
    }
    return ResolverLines{text, file};
}

Attempt<ResolverLines> lines_for_unbound(const NameServer& server) {
    ResolverFile file = kUnboundFile;
    if (!host_has("/etc/unbound/unbound.conf.d") && host_has("/etc/unbound/unbound.conf")) {
        file = host_has("/etc/unbound/conf.d") ? kOtherUnboundFile : ResolverFile();
    }
    std::string text =
        fmt::format(R"(# unbound: {}
# Then: systemctl restart unbound
server:
    do-not-query-localhost: no
    # Otherwise unbound avoids a daemon that was stopped for up to 15 more minutes.
    infra-host-ttl: 2
)",
                    file.path.empty() ? "the end of /etc/unbound/unbound.conf" : file.path);
    // The local zone opens a domain below one that unbound answers itself, such as home.arpa.
    for (const std::string& domain : server.domains) {
        text += fmt::format(R"(server:
    domain-insecure: "{0}"
    private-domain: "{0}"
    local-zone: "{0}." transparent
stub-zone:
    name: "{0}"
    stub-addr: {1}@{2}
    stub-no-cache: yes
)",
                            domain, ip_to_string(server.address), server.address.port);
    }
    return ResolverLines{text, file};
}

namespace {

/// Containers cannot reach the loopback of their host, and need a server for all names on port 53.
Attempt<ResolverLines> lines_for_docker(const NameServer& /*server*/) {
    const Endpoint usual = Endpoint::v4(172, 17, 0, 1, 0);
    return ResolverLines{fmt::format(
        R"(# Docker: let the resolver of this host also listen on the bridge. Add to its file:
#   systemd-resolved   DNSStubListenerExtra={0}
#   dnsmasq            listen-address=127.0.0.1,{0}
#   unbound            server: interface: 127.0.0.1 interface: {0}
#                              ip-freebind: yes
#                              access-control: {0}/16 allow
#                              access-control: 172.16.0.0/12 allow
# For systemd-resolved, that file is /etc/systemd/resolved.conf.d/docker.conf, below [Resolve].
# For dnsmasq, replace bind-interfaces with bind-dynamic: it can start before the bridge exists.
# Containers of Compose have networks of their own. For unbound, allow those outside of that range.
# Add this key to /etc/docker/daemon.json. Then: systemctl restart docker
{{"dns": ["{0}"]}}
)",
        ip_to_string(daemon::first_address_of("docker0").value_or(usual)))};
}

struct KnownResolver {
    std::string_view name;
    const char* sign;  ///< Exists on a host that has it.
    Attempt<ResolverLines> (*lines)(const NameServer&);
};
constexpr KnownResolver kKnownResolvers[] = {
    {"systemd-resolved", kResolvedRuns, lines_for_resolved},
    {"dnsmasq", "/etc/dnsmasq.conf", lines_for_dnsmasq},
    {"unbound", "/etc/unbound/unbound.conf", lines_for_unbound},
    {"docker", "/sys/class/net/docker0", lines_for_docker},
};

struct DnsSetup : Command {
    using Command::Command;

    TextOption resolver{this, "resolver RESOLVER", "Default: those that this host has.",
                        Choices{"systemd-resolved", "dnsmasq", "unbound", "docker"}};
    TextOption state{this, "--state PATH",
                     "The state folder of the daemon, if it is not the default."};

    Attempt<void> run() override {
        const NameServer server = GV_TRY(find_server());
        Texts parts;
        for (const KnownResolver& known : kKnownResolvers) {
            const bool is_wanted =
                resolver->empty() ? host_has(known.sign) : known.name == *resolver;
            if (!is_wanted) continue;
            const ResolverLines lines = GV_TRY(known.lines(server));
            console.err << address_warning(lines);
            parts.push_back(lines.text);
        }
        if (parts.empty()) {
            console.err << "This host has none of these resolvers, and /etc/resolv.conf cannot "
                           "pass on one domain. 'grapevine dns enable' says how to install one.\n";
            for (const KnownResolver& known : kKnownResolvers)
                parts.push_back(GV_TRY(known.lines(server)).text);
        }
        for (const std::string& part : parts)
            console.out << (&part == &parts.front() ? "" : "\n") << part;
        return {};
    }

private:
    /// An object with the fields of run.json. The members of the daemon's group may not read that
    /// file, but may ask the daemon.
    Attempt<json::value> find_facts() const {
        std::string folder = *state;
        if (folder.empty() && console.variable("GRAPEVINE_URL").empty()) {
            const std::string token_file =
                GV_TRY(console.path(console.variable("GRAPEVINE_TOKEN_FILE")));
            folder = find_local_daemon(console, token_file).folder;
        }
        if (folder.empty()) return ask_for_facts();
        const auto content = runtime::read_file(folder + "/run.json", kDnsSetupReadBytes);
        if (content) return json_or_null(as_text(*content));
        if (content.error().code == Refusal::Code::forbidden) {
            return fail(ExitCode::failed, content.error().message,
                        "run this as root or as the daemon's user, or without --state");
        }
        return fail(ExitCode::unreachable, "no running daemon found: " + content.error().message,
                    "start it, or name its folder with --state");
    }

    Attempt<json::value> ask_for_facts() const {
        const Connection connection;
        const json::value info = GV_TRY(Remote(connection, console).get("/v1/info"));
        return json::value{{"dns", text_at(info, "dns_address")},
                           {"dns_domains", items_at(info, "dns_domains")}};
    }

    Attempt<NameServer> find_server() const {
        const json::value facts = GV_TRY(find_facts());
        const auto address = Endpoint::parse(text_at(facts, "dns"));
        if (!address) {
            return fail(
                ExitCode::failed, "the daemon does not serve DNS",
                "run 'grapevine dns enable'; or set dns.bind = \"127.0.0.1:8600\", and restart it");
        }
        NameServer server{*address, {}};
        for (const json::value& domain : items_at(facts, "dns_domains"))
            server.domains.push_back(safe_text(text_of(domain)));
        return server;
    }
};

}  // namespace

void add_dns(Commands& commands) {
    Commands family = commands.add_family("dns", "Names of services and members.");
    add_dns_switches(family);
    family.add<DnsSetup>("setup", "Only print the lines that make a resolver ask the daemon.",
                         R"(Examples:
  grapevine dns setup
  grapevine dns setup dnsmasq > /etc/dnsmasq.d/grapevine.conf)");
}

}  // namespace grapevine::cli
