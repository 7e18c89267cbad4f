#include <filesystem>

#include "cli/command.hpp"
#include "daemon/pump/interfaces.hpp"
#include "daemon/settings/config.hpp"
#include "runtime/files/files.hpp"

// How the resolver of a host passes our domain to the daemon.
namespace grapevine::cli {
namespace {

/// Where the daemon answers.
struct NameServer {
    Endpoint address;
    Texts domains;
};

std::string lines_for_resolved(const NameServer& server) {
    std::string text = fmt::format(
        "# systemd-resolved: /etc/systemd/resolved.conf.d/grapevine.conf\n"
        "# Then: systemctl restart systemd-resolved\n"
        "# It mixes all servers of DNS=, so configure the others for their interface instead.\n"
        "[Resolve]\nDNS={}\n",
        to_string(server.address));
    for (const std::string& domain : server.domains) text += fmt::format("Domains=~{}\n", domain);
    return text;
}

std::string lines_for_dnsmasq(const NameServer& server) {
    std::string text =
        "# dnsmasq: /etc/dnsmasq.d/grapevine.conf\n# Then: systemctl restart dnsmasq\n";
    for (const std::string& domain : server.domains) {
        text += fmt::format("server=/{0}/{1}#{2}\nrebind-domain-ok=/{0}/\n", domain,
                            ip_to_string(server.address), server.address.port);
    }
    return text;
}

std::string lines_for_unbound(const NameServer& server) {
    std::string text =
        "# unbound: /etc/unbound/unbound.conf.d/grapevine.conf\n# Then: systemctl restart "
        "unbound\n";
    for (const std::string& domain : server.domains) {
        text += fmt::format(R"(server:
    do-not-query-localhost: no
    domain-insecure: "{0}"
    private-domain: "{0}"
stub-zone:
    name: "{0}"
    stub-addr: {1}@{2}
)",
                            domain, ip_to_string(server.address), server.address.port);
    }
    return text;
}

/// Containers cannot reach the loopback of their host, and need a server for all names on port 53.
std::string lines_for_docker(const NameServer& /*server*/) {
    const Endpoint usual = Endpoint::v4(172, 17, 0, 1, 0);
    return fmt::format(
        R"(# Docker: let the resolver of this host also listen on the bridge. Add to its file:
#   systemd-resolved   DNSStubListenerExtra={0}
#   dnsmasq            listen-address=127.0.0.1,{0}
#   unbound            server: interface: 127.0.0.1 interface: {0}
#                              access-control: {0}/16 allow
# Add this key to /etc/docker/daemon.json. Then: systemctl restart docker
{{"dns": ["{0}"]}}
)",
        ip_to_string(daemon::first_address_of("docker0").value_or(usual)));
}

struct KnownResolver {
    std::string_view name;
    const char* sign;  ///< Exists on a host that has it.
    std::string (*lines)(const NameServer&);
};
constexpr KnownResolver kKnownResolvers[] = {
    {"systemd-resolved", "/run/systemd/resolve", lines_for_resolved},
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
            std::error_code unreadable;  // Counts as absent.
            const bool is_wanted = resolver->empty()
                                       ? std::filesystem::exists(known.sign, unreadable)
                                       : known.name == *resolver;
            if (is_wanted) parts.push_back(known.lines(server));
        }
        if (parts.empty()) {
            console.err << "This host has none of these resolvers, and /etc/resolv.conf cannot "
                           "pass on one domain. Install one of them.\n";
            for (const KnownResolver& known : kKnownResolvers) parts.push_back(known.lines(server));
        }
        for (const std::string& part : parts)
            console.out << (&part == &parts.front() ? "" : "\n") << part;
        return {};
    }

private:
    Attempt<NameServer> find_server() const {
        constexpr std::size_t kRunFileBytes = 1024 * 1024;
        daemon::ConfigSources sources = daemon::sources_of_process();
        sources.environment = console.environment;
        const std::string folder = state->empty() ? daemon::default_state_folder(sources) : *state;
        const auto content = runtime::read_file(folder + "/run.json", kRunFileBytes);
        if (!content) {
            return fail(
                ExitCode::unreachable, "no running daemon found: " + content.error().message,
                "start it, run this as root or as its user, or name its folder with --state");
        }
        const json::value facts = json_or_null(as_text(*content));
        const auto address = Endpoint::parse(text_at(facts, "dns"));
        if (!address) {
            return fail(ExitCode::failed, "the daemon does not serve DNS",
                        "set dns.bind = \"127.0.0.1:8600\", and restart it");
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
    family.add<DnsSetup>("setup", "Print the lines that make this host's resolver ask the daemon.",
                         R"(Examples:
  grapevine dns setup
  grapevine dns setup dnsmasq > /etc/dnsmasq.d/grapevine.conf)");
}

}  // namespace grapevine::cli
