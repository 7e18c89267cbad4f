#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sstream>

#include "cli/commands/dns.hpp"
#include "runtime/files/files.hpp"
#include "runtime/net/interfaces.hpp"
#include "runtime/process/process_output.hpp"

// Finds the resolver that the programs of this host ask, or the commands that give it one.
namespace grapevine::cli {
namespace {

constexpr const char* kResolvConf = "/etc/resolv.conf";

bool is_server_on_this_host(const std::string& server) {
    const auto address =
        Endpoint::parse(server.contains(':') ? '[' + server + "]:53" : server + ":53");
    return address && (address->is_loopback() || !runtime::is_address_missing(*address));
}

/// The other servers stay in the file, because dnsmasq reads them there.
std::string commands_to_ask_loopback() {
    return fmt::format(
        "sed -i --follow-symlinks '1i nameserver 127.0.0.1' /etc/resolv.conf && {}grapevine dns "
        "enable",
        host_has("/etc/dhcp/dhclient.conf")
            ? "echo 'prepend domain-name-servers 127.0.0.1;' >> /etc/dhcp/dhclient.conf && "
            : "");
}

/// The link alone is not enough. Without its stub, resolved writes other servers into that file.
/// And it forgets the servers that it has read from the file which the link replaces.
std::string commands_to_ask_resolved() {
    std::string lines = "'[Resolve]' DNSStubListener=yes";
    std::error_code absent;
    if (!std::filesystem::equivalent(kResolvConf, "/run/systemd/resolve/resolv.conf", absent)) {
        for (const std::string& server : resolv_conf_words("nameserver")) lines += " DNS=" + server;
        for (const char* key : {"domain", "search"}) {
            for (const std::string& domain : resolv_conf_words(key)) lines += " Domains=" + domain;
        }
    }
    return fmt::format(
        "mkdir -p {0} && printf '%s\\n' {1} >> {0}/use-stub.conf && ln -sf "
        "/run/systemd/resolve/stub-resolv.conf /etc/resolv.conf && systemctl restart "
        "systemd-resolved && grapevine dns enable",
        "/etc/systemd/resolved.conf.d", lines);
}

/// Of the three resolvers, only dnsmasq keeps using the servers that the host has.
std::string advice_without_resolver() {
    const char* install = "install dnsmasq, and run:";
    if (host_has("/usr/bin/dnf")) install = "run: dnf install -y dnsmasq &&";
    if (host_has("/usr/bin/apt-get")) install = "run: apt-get install -y dnsmasq &&";
    return fmt::format("{} systemctl enable --now dnsmasq && {}", install,
                       commands_to_ask_loopback());
}

}  // namespace

Outcome<std::string> output_within(const Texts& words, Duration time_max) {
    const std::atomic<bool> is_cancelled = false;
    return runtime::output_of(words, time_max, kResolverBytesMax, is_cancelled);
}

Attempt<void> call_systemctl(Texts words) {
    words.insert(words.begin(), "systemctl");
    const auto done = output_within(words, std::chrono::minutes(2));
    if (done) return {};
    return fail(ExitCode::failed,
                fmt::format("'{}' has failed: {}", fmt::join(words, " "), done.error().message),
                "the journal says why: journalctl -n 50");
}

Texts resolv_conf_words(std::string_view key) {
    const auto is_plain = [](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
               std::string_view(".:-_%").contains(c);
    };
    const Bytes content = runtime::read_file(kResolvConf, kResolverBytesMax).value_or(Bytes());
    std::istringstream lines{std::string(as_text(content))};
    Texts found;
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line.substr(0, line.find_first_of("#;")));
        std::string word;
        if (!(words >> word) || word != key) continue;
        while (words >> word) {
            if (word != "." && std::ranges::all_of(word, is_plain)) found.push_back(word);
        }
    }
    return found;
}

Attempt<MakeLines> find_resolver() {
    const Texts servers = resolv_conf_words("nameserver");
    const std::string first = servers.empty() ? "127.0.0.1" : servers.front();
    const bool is_local = is_server_on_this_host(first);
    if (is_local && !std::ranges::all_of(servers, is_server_on_this_host) &&
        std::ranges::count(resolv_conf_words("options"), "rotate") > 0) {
        return fail(ExitCode::failed,
                    "programs ask the servers of /etc/resolv.conf in turn, and those on other "
                    "hosts do not know the names of services",
                    "remove the option 'rotate' from that file, and run: grapevine dns enable");
    }
    const bool has_resolved = host_has(kResolvedRuns);
    if (has_resolved && first == "127.0.0.53") return lines_for_resolved;
    const auto is_active = [](const char* unit) {
        return call_systemctl({"is-active", "--quiet", unit}).has_value();
    };
    const auto bypassed = [&](const char* resolver, const std::string& cure) {
        return fail(
            ExitCode::failed,
            fmt::format("{} runs, but programs that read /etc/resolv.conf ask {}", resolver, first),
            cure);
    };
    if (host_has(kManagedDnsmasqRuns) || is_active("dnsmasq")) {
        if (is_local) return lines_for_dnsmasq;
        if (!has_resolved) return bypassed("dnsmasq", "run: " + commands_to_ask_loopback());
    } else if (is_active("unbound")) {
        if (is_local) return lines_for_unbound;
        if (!has_resolved) {
            return bypassed("unbound", "check that unbound resolves your other names, and run: " +
                                           commands_to_ask_loopback());
        }
    }
    if (!has_resolved) {
        return fail(
            ExitCode::failed,
            "this host runs no resolver that could pass the names of services to the daemon",
            advice_without_resolver());
    }
    if (is_local && !servers.empty()) return lines_for_resolved;  // DNSStubListenerExtra=
    return bypassed("systemd-resolved", "run: " + commands_to_ask_resolved());
}

}  // namespace grapevine::cli
