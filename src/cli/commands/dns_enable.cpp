#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <functional>
#include <sstream>
#include <thread>
#include <unistd.h>

#include "cli/commands/dns.hpp"
#include "cli/daemon_command.hpp"
#include "runtime/clock.hpp"
#include "runtime/files/files.hpp"
#include "runtime/net/interfaces.hpp"
#include "runtime/process/process_output.hpp"

// Sets up the resolver of this host, and undoes that.
namespace grapevine::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kResolverBytesMax = std::size_t{1024} * 1024;
/// For a resolver that has just started, and for the first lists of a host that has just joined.
constexpr Duration kResolverPatience = std::chrono::seconds(10);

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

/// In a new process and through the C library, as the programs of this host do.
bool does_resolve(const std::string& name) {
    return output_within({"getent", "ahosts", name}, std::chrono::seconds(3)).has_value();
}

/// In DNS, punctuation counts as '-'.
std::string as_label(std::string name) {
    std::ranges::replace_if(
        name, [](char c) { return std::isalnum(static_cast<unsigned char>(c)) == 0; }, '-');
    return name;
}

/// The words behind `key`, in all lines that begin with it.
Texts words_behind(const char* file, std::string_view key) {
    const Bytes content = runtime::read_file(file, kResolverBytesMax).value_or(Bytes());
    std::istringstream lines{std::string(as_text(content))};
    Texts found;
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line.substr(0, line.find_first_of("#;")));
        std::string word;
        if (!(words >> word) || word != key) continue;
        while (words >> word) found.push_back(word);
    }
    return found;
}

// -- Which resolver --

using MakeLines = Attempt<ResolverLines> (*)(const NameServer&);

/// The one that the programs of this host ask.
Attempt<MakeLines> find_resolver() {
    const Texts servers = words_behind("/etc/resolv.conf", "nameserver");
    const std::string first = servers.empty() ? "127.0.0.1" : servers.front();
    const bool has_resolved = host_has(kResolvedRuns);
    if (has_resolved &&
        (first == "127.0.0.53" ||
         std::ranges::count(words_behind("/etc/nsswitch.conf", "hosts:"), "resolve") > 0))
        return lines_for_resolved;
    const auto is_active = [](const char* unit) {
        return call_systemctl({"is-active", "--quiet", unit}).has_value();
    };
    const bool has_dnsmasq = host_has(kManagedDnsmasqRuns) || is_active("dnsmasq");
    if (has_dnsmasq || is_active("unbound")) {
        const auto address =
            Endpoint::parse(first.contains(':') ? '[' + first + "]:53" : first + ":53");
        if (address && !runtime::is_address_missing(*address))
            return has_dnsmasq ? lines_for_dnsmasq : lines_for_unbound;
        return fail(ExitCode::failed,
                    fmt::format("{} runs, but the programs of this host ask {}",
                                has_dnsmasq ? "dnsmasq" : "unbound", safe_text(first)),
                    "write 'nameserver 127.0.0.1' as the first server of /etc/resolv.conf, and "
                    "run: grapevine dns enable");
    }
    if (has_resolved) {
        return fail(ExitCode::failed,
                    "systemd-resolved runs, but the programs of this host do not ask it",
                    "run: ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf && "
                    "grapevine dns enable");
    }
    return fail(ExitCode::failed,
                "this host runs no resolver that could pass the names of services to the daemon",
                "install systemd-resolved, dnsmasq or unbound, check that ordinary names still "
                "resolve, and run: grapevine dns enable");
}

// -- Our files --

using ResolverSetup = std::vector<ResolverLines>;

Attempt<ResolverSetup> installed_setup() {
    ResolverSetup found;
    for (const ResolverFile& file : kResolverFiles) {
        if (!host_has(file.path)) continue;
        const Bytes content = GV_TRY(attempt(runtime::read_file(file.path, kResolverBytesMax)));
        found.push_back({std::string(as_text(content)), file});
    }
    return found;
}

/// A restart of NetworkManager would take the network down for a moment.
Attempt<void> let_resolver_read(const ResolverFile& file) {
    const std::string unit(file.unit);
    if (file.unit == kManagedDnsmasqFile.unit) return call_systemctl({"reload", unit});
    // A resolver that was stopped or uninstalled stays so. One that has failed may be our fault.
    if (!call_systemctl({"is-active", "--quiet", unit}) &&
        !call_systemctl({"is-failed", "--quiet", unit}))
        return {};
    // Otherwise a few changes in a row would reach its limit of starts.
    GV_TRY_VOID(call_systemctl({"reset-failed", unit}));
    return call_systemctl({"restart", unit});
}

Attempt<void> install_lines(const ResolverLines& lines) {
    constexpr unsigned kReadable = 0644;
    const fs::path path(lines.file.path);
    std::error_code error;  // Writing the file reports it.
    if (fs::create_directory(path.parent_path(), error))
        fs::permissions(path.parent_path(), fs::perms{0755}, error);
    GV_TRY_VOID(attempt(runtime::write_file_atomic(path, as_bytes(lines.text), kReadable)));
    if (!lines.file.is_unit) return let_resolver_read(lines.file);
    const std::string unit(lines.file.unit);
    GV_TRY_VOID(call_systemctl({"daemon-reload"}));
    GV_TRY_VOID(call_systemctl({"enable", unit}));
    return call_systemctl({"restart", unit});
}

Attempt<void> remove_lines(const ResolverFile& file) {
    if (!host_has(file.path)) return {};
    if (file.is_unit) GV_TRY_VOID(call_systemctl({"disable", "--now", std::string(file.unit)}));
    std::error_code error;
    if (fs::remove(file.path, error); error) {
        return fail(ExitCode::failed,
                    fmt::format("cannot remove {}: {}", file.path, error.message()),
                    "remove it, and restart the resolver");
    }
    return file.is_unit ? call_systemctl({"daemon-reload"}) : let_resolver_read(file);
}

Attempt<void> replace_setup(const ResolverSetup& present, const ResolverSetup& next) {
    for (const ResolverLines& lines : present) GV_TRY_VOID(remove_lines(lines.file));
    for (const ResolverLines& lines : next) GV_TRY_VOID(install_lines(lines));
    return {};
}

Attempt<void> check_is_root() {
    if (::geteuid() == 0) return {};
    return fail(ExitCode::failed, "only root can change the resolver of this host",
                "run the command with sudo");
}

// -- Enabling --

class DnsEnabling {
public:
    DnsEnabling(Remote& remote, const Console& console) : remote_(remote), console_(console) {}

    Attempt<json::value> run(const Texts& test_names) {
        GV_TRY_VOID(check_is_root());
        const MakeLines make_lines = GV_TRY(find_resolver());
        GV_TRY_VOID(choose_ordinary_name(test_names));
        const bool was_listening = !text_at(GV_TRY(remote_.get("/v1/info")), "dns_address").empty();
        GV_TRY(remote_.send_bytes("PUT", "/v1/dns"));
        auto is_changed = set_up(make_lines);
        if (!is_changed) {
            if (!was_listening) note_undoing(remote_.remove("/v1/dns"));
            is_changed.error().message +=
                undone_ ? "; nothing has changed"
                        : "; and that could not be undone: " + undone_.error().message;
            return std::unexpected(is_changed.error());
        }
        if (*is_changed && ordinary_names_.empty()) {
            console_.err << "warning: no ordinary name was tested, because example.com did not "
                            "resolve before; check one of yours\n";
        }
        return json::value{{"is_changed", *is_changed || !was_listening},
                           {"domain", server_.domains.front()},
                           {"address", to_string(server_.address)},
                           {"tested", tested_}};
    }

private:
    /// One that resolves before our change.
    Attempt<void> choose_ordinary_name(const Texts& given) {
        Texts names = given;
        if (given.empty()) {
            names = words_behind("/etc/resolv.conf", "search");
            names.insert(names.begin(), "example.com");
            std::erase(names, ".");
        }
        const auto found = std::ranges::find_if(names, does_resolve);
        if (found != names.end()) ordinary_names_ = {*found};
        if (found != names.end() || given.empty()) return {};
        return fail(ExitCode::failed,
                    fmt::format("{} does not resolve now", safe_text(given.front())),
                    "give --test-name a name that does");
    }

    /// Whether a file was changed.
    Attempt<bool> set_up(MakeLines make_lines) {
        const json::value info = GV_TRY(remote_.get("/v1/info"));
        server_.address = Endpoint::parse(text_at(info, "dns_address")).value_or(Endpoint());
        for (const json::value& domain : items_at(info, "dns_domains"))
            server_.domains.push_back(safe_text(text_of(domain)));
        if (server_.domains.empty())
            return fail(ExitCode::failed, "the daemon does not serve DNS", "see: grapevine status");
        GV_TRY_VOID(choose_own_names());
        const ResolverSetup present = GV_TRY(installed_setup());
        if (!present.empty() &&
            std::ranges::all_of(own_names_, std::bind_front(&DnsEnabling::test_one_of, this)))
            return false;
        tested_.clear();
        const ResolverSetup next{GV_TRY(make_lines(server_))};
        if (next.front().file.path.empty()) {
            return fail(ExitCode::failed,
                        "the resolver of this host has no folder for further files",
                        "set dns.bind, and add the lines of 'grapevine dns setup' to its file");
        }
        if (next.front().file.is_unit && !output_within({"ip", "-Version"}, kResolverPatience)) {
            return fail(ExitCode::failed, "the setup for this host needs the program ip",
                        "install iproute2, and run: grapevine dns enable");
        }
        Attempt<void> done = replace_setup(present, next);
        if (done) done = test();
        if (done) return true;
        note_undoing(replace_setup(next, present));
        return std::unexpected(done.error());
    }

    /// Those of a few services that work, and last that of this host, which always exists. One of
    /// them must resolve: a service can have no instance for this host, whatever the resolver does.
    Attempt<void> choose_own_names() {
        constexpr std::size_t kServicesMax = 2;
        const json::value overlays = GV_TRY(remote_.get("/v1/overlays"));
        for (const json::value& overlay : items_at(overlays, "overlays")) {
            const std::string name = text_at(overlay, "name");
            if (text_at(overlay, "state") != "running" ||
                text_at(overlay, "protocol") == "gossiperl")
                continue;
            const json::value status =
                remote_.get("/v1/overlays/" + percent_encoded(name) + "/status")
                    .value_or(json::value());
            Texts names;
            for (const json::value& service : items_at(status, "services")) {
                if (number_at(service, "available") > 0 && names.size() < kServicesMax)
                    names.push_back(as_label(text_at(service, "name")) + ".service");
            }
            names.push_back(fmt::format("{}.node.{}", as_label(text_at(overlay, "member_name")),
                                        as_label(name)));
            for (const std::string& domain : server_.domains) {
                for (std::string& each : own_names_.emplace_back(names)) each += '.' + domain;
            }
            return {};
        }
        return fail(ExitCode::failed, "this host is in no overlay, so no name can be tested",
                    "run 'grapevine init NAME --dns' or 'grapevine join INVITATION --dns'");
    }

    /// Adds the first one that resolves to `tested_`.
    bool test_one_of(const Texts& names) {
        const auto found = std::ranges::find_if(names, does_resolve);
        if (found != names.end()) tested_.emplace_back(*found);
        return found != names.end();
    }

    Attempt<void> test() {
        const runtime::SteadyClock clock;
        std::vector<Texts> all = own_names_;
        all.push_back(ordinary_names_);
        for (const Texts& names : all) {
            const Instant end = clock.now() + kResolverPatience;
            while (!names.empty() && !test_one_of(names)) {
                if (clock.now() >= end) {
                    return fail(ExitCode::failed,
                                fmt::format("with the new setup, {} does not resolve",
                                            safe_text(names.back())),
                                "see the resolver's log, and the lines of 'grapevine dns setup'");
                }
                std::this_thread::sleep_for(std::chrono::milliseconds(200));
            }
        }
        return {};
    }

    void note_undoing(Attempt<void> undone) {
        if (undone_) undone_ = std::move(undone);
    }

    Remote& remote_;
    const Console& console_;
    NameServer server_;
    std::vector<Texts> own_names_;  ///< For each domain.
    Texts ordinary_names_;          ///< One; or none, if none resolved before.
    json::array tested_;
    Attempt<void> undone_;  ///< The first step back that failed.
};

std::string enabled_text(const json::value& answer, const Paint& /*paint*/) {
    return fmt::format(
        "programs of this host find NAME.service.{}; to undo: grapevine dns disable\n",
        text_at(answer, "domain"));
}

struct DnsEnable : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    ListOption test_names{this, "--test-name NAME",
                          "An ordinary name that must still resolve. Default: example.com.",
                          NotEmpty{}};

    Attempt<void> run() override {
        return print(GV_TRY(enable_dns(remote, console, *test_names)), enabled_text);
    }
};

struct DnsDisable : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    Attempt<void> run() override {
        GV_TRY_VOID(check_is_root());
        // First, because it must also work when the daemon is gone.
        GV_TRY_VOID(replace_setup(GV_TRY(installed_setup()), {}));
        auto stopped = remote.remove("/v1/dns");
        if (!stopped)
            stopped.error().message.insert(0, "the resolver asks the daemon no more, but ");
        return stopped;
    }
};

}  // namespace

Attempt<json::value> enable_dns(Remote& remote, const Console& console, const Texts& test_names) {
    return DnsEnabling(remote, console).run(test_names);
}

Attempt<void> enable_dns_too(Remote& remote, const Console& console) {
    auto enabled = enable_dns(remote, console);
    if (!enabled) {
        enabled.error().message.insert(0, "this host is a member, but DNS is not set up: ");
        return std::unexpected(enabled.error());
    }
    console.err << enabled_text(*enabled, console.out_paint());
    return {};
}

void add_dns_switches(Commands& family) {
    family.add<DnsEnable>("enable", "Let the programs of this host find services by name.",
                          R"(Examples:
  sudo grapevine dns enable

It starts the daemon's DNS server, and sets up systemd-resolved, dnsmasq or unbound. It then tests a
name of the overlay and an ordinary name, and undoes its change if one of them does not resolve.)");
    family.add<DnsDisable>("disable", "Undo 'enable'.", R"(Examples:
  sudo grapevine dns disable)");
}

}  // namespace grapevine::cli
