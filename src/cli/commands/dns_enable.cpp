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

// Sets up the resolver of this host, and undoes that.
namespace grapevine::cli {
namespace {

namespace fs = std::filesystem;

/// For a resolver that has just started, and for the first lists of a host that has just joined.
constexpr Duration kResolverPatience = std::chrono::seconds(10);

/// The C library follows /etc/nsswitch.conf. Programs with a resolver of their own, such as those
/// with c-ares or musl, read only /etc/resolv.conf.
enum class LookupWay : std::uint8_t { resolv_conf, library };
constexpr std::array kLookupWays{LookupWay::resolv_conf, LookupWay::library};

/// One of the names must resolve.
struct NameTest {
    Texts names;
    LookupWay way;
};

/// In a new process, which reads those files again.
bool does_resolve(LookupWay way, const std::string& name) {
    const Texts words = way == LookupWay::library ? Texts{"getent", "ahosts", name}
                                                  : Texts{"getent", "-s", "dns", "ahosts", name};
    return output_within(words, std::chrono::seconds(3)).has_value();
}

/// In DNS, punctuation counts as '-'.
std::string as_label(std::string name) {
    std::ranges::replace_if(
        name, [](char c) { return std::isalnum(static_cast<unsigned char>(c)) == 0; }, '-');
    return name;
}

// -- Our files --

using ResolverSetup = std::vector<ResolverLines>;

/// The name of an address resolves as soon as the lists of its overlay have settled, whatever the
/// host is called by then.
///
/// The daemon starts after network-online.target, so the 15 seconds must begin there. With After=
/// on that target, a unit between nss-lookup.target and it would close a cycle, and systemd would
/// drop a job. So the unit waits only while that target is pending and another job is running.
ResolverLines unit_that_awaits_names(const Texts& overlays, const std::string& domain) {
    Texts names;
    for (const std::string& overlay : overlays) {
        names.push_back(
            fmt::format("c0000201.addr.{}{}.", overlays.size() == 1 ? "" : overlay + '.', domain));
    }
    return {fmt::format(R"(# Written by `grapevine dns enable`.
[Unit]
Description=Wait until the names of Grapevine resolve
# Not after the daemon: that can wait for a VPN, which waits for nss-lookup.target.
After=network.target grapevine-dns.service
Before=nss-lookup.target
Wants=nss-lookup.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=-sh -c 'while systemctl list-jobs --no-legend network-online.target | grep -q waiting && \
    systemctl list-jobs --no-legend | grep -v grapevine-names | grep -q running; do sleep 0.5; done'
ExecStart=-timeout 15 sh -c 'until timeout 2 getent hosts {}; do sleep 0.2; done'
StandardOutput=null

[Install]
WantedBy=grapevine.service
)",
                        fmt::join(names, " ")),
            kNamesUnit};
}

const ResolverLines* lines_in(const ResolverSetup& setup, const ResolverFile& file) {
    const auto found = std::ranges::find(
        setup, file.path, [](const ResolverLines& lines) { return lines.file.path; });
    return found == setup.end() ? nullptr : &*found;
}

bool is_part_of(const ResolverSetup& setup, const ResolverLines& lines) {
    const ResolverLines* const found = lines_in(setup, lines.file);
    return found != nullptr && found->text == lines.text;
}

bool has_added_settings(const ResolverLines& drop_in) {
    std::istringstream lines(drop_in.text);
    for (std::string line; std::getline(lines, line);) {
        if (line.contains('=') && !line.starts_with('#') && !line.starts_with("DNS=") &&
            !line.starts_with("Domains=~"))
            return true;
    }
    return false;
}

/// For a setup that works. Its file stays if possible, because it can have lines for Docker.
ResolverLines updated_lines(const ResolverSetup& present, const ResolverLines& fresh) {
    const ResolverLines* old = lines_in(present, fresh.file);
    if (old != nullptr) return *old;
    if (fresh.file.path != kResolvedUnit.path) return fresh;
    old = lines_in(present, kResolvedDropIn);
    return old != nullptr && has_added_settings(*old) ? *old : fresh;
}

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
    if (lines.file.path == kNamesUnit.path) return {};  // It is for the next boot.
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
    for (const ResolverLines& lines : present) {
        if (lines_in(next, lines.file) == nullptr) GV_TRY_VOID(remove_lines(lines.file));
    }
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
        if (*is_changed && ordinary_tests_.empty()) {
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
            names = resolv_conf_words("search");
            names.insert(names.begin(), "example.com");
        }
        const auto found =
            std::ranges::find_if(names, std::bind_front(does_resolve, LookupWay::library));
        if (found != names.end()) {
            if (does_resolve(LookupWay::resolv_conf, *found))
                ordinary_tests_.push_back({{*found}, LookupWay::resolv_conf});
            ordinary_tests_.push_back({{*found}, LookupWay::library});
        }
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
        const Texts overlays = GV_TRY(choose_own_names());
        ResolverSetup present = GV_TRY(installed_setup());
        const bool does_work =
            !present.empty() &&
            std::ranges::all_of(own_tests_, std::bind_front(&DnsEnabling::passes, this));
        ResolverLines lines = GV_TRY(make_lines(server_));
        if (does_work) lines = updated_lines(present, lines);
        GV_TRY_VOID(check_lines(lines));
        ResolverSetup next{lines, unit_that_awaits_names(overlays, server_.domains.front())};
        if (does_work) {
            const ResolverSetup before = present;
            std::erase_if(present, std::bind_front(is_part_of, next));
            std::erase_if(next, std::bind_front(is_part_of, before));
            if (present.empty() && next.empty()) return false;
        }
        tested_.clear();
        Attempt<void> done = replace_setup(present, next);
        if (done) done = test(own_tests_);
        if (done) done = test(ordinary_tests_);
        if (done) return true;
        note_undoing(replace_setup(next, present));
        return std::unexpected(done.error());
    }

    Attempt<void> check_lines(const ResolverLines& lines) const {
        if (lines.file.path.empty()) {
            return fail(ExitCode::failed,
                        "the resolver of this host has no folder for further files",
                        "set dns.bind, and add the lines of 'grapevine dns setup' to its file");
        }
        if (lines.file.is_unit && !output_within({"ip", "-Version"}, kResolverPatience)) {
            return fail(ExitCode::failed, "the setup for this host needs the program ip",
                        "install iproute2, and run: grapevine dns enable");
        }
        if (lines.file.path == kResolvedDropIn.path) {
            console_.err << fmt::format(
                "warning: if the daemon hangs, ordinary lookups can wait for it; to avoid that, "
                "{}, and run: grapevine dns enable\n",
                has_added_settings(lines)
                    ? fmt::format("move your own lines out of {}", lines.file.path)
                    : "install iproute2 and allow veth and bridge interfaces");
        }
        console_.err << address_warning(lines);
        return {};
    }

    /// Those of a few services that work, and last that of this host, which always exists. One of
    /// them must resolve: a service can have no instance for this host, whatever the resolver does.
    /// Returns the overlays that have names.
    Attempt<Texts> choose_own_names() {
        constexpr std::size_t kServicesMax = 2;
        const json::value overlays = GV_TRY(remote_.get("/v1/overlays"));
        Texts running;
        for (const json::value& overlay : items_at(overlays, "overlays")) {
            const std::string name = text_at(overlay, "name");
            if (text_at(overlay, "state") != "running" ||
                text_at(overlay, "protocol") == "gossiperl")
                continue;
            running.push_back(name);
            if (running.size() > 1) continue;
            const json::value status =
                remote_.get("/v1/overlays/" + percent_encoded(name) + "/status")
                    .value_or(json::value());
            Texts names;
            for (const json::value& service : items_at(status, "services")) {
                if (number_at(service, "available") > 0 && names.size() < kServicesMax)
                    names.push_back(as_label(text_at(service, "name")) + ".service");
            }
            names.push_back(
                fmt::format("{}.node.{}", as_label(text_at(overlay, "member_name")), name));
            for (const std::string& domain : server_.domains) {
                Texts whole = names;
                for (std::string& each : whole) each += '.' + domain;
                for (const LookupWay way : kLookupWays) own_tests_.push_back({whole, way});
            }
        }
        if (!running.empty()) return running;
        return fail(ExitCode::failed, "this host is in no overlay, so no name can be tested",
                    "run 'grapevine init NAME --dns' or 'grapevine join INVITATION --dns'");
    }

    /// Adds the first one that resolves to `tested_`.
    bool passes(const NameTest& wanted) {
        const auto found =
            std::ranges::find_if(wanted.names, std::bind_front(does_resolve, wanted.way));
        if (found == wanted.names.end()) return false;
        if (wanted.way == LookupWay::library) tested_.emplace_back(*found);
        return true;
    }

    Attempt<void> test(const std::vector<NameTest>& all) {
        const runtime::SteadyClock clock;
        for (const NameTest& each : all) {
            const Instant end = clock.now() + kResolverPatience;
            while (!passes(each)) {
                if (clock.now() >= end) {
                    const bool is_library = each.way == LookupWay::library;
                    return fail(
                        ExitCode::failed,
                        fmt::format("with the new setup, {} does not resolve through {}",
                                    safe_text(each.names.back()),
                                    is_library ? "the C library" : "/etc/resolv.conf"),
                        is_library
                            ? "in the line 'hosts:' of /etc/nsswitch.conf, write 'dns' right after "
                              "'files'"
                            : "see the resolver's log, and the lines of 'grapevine dns setup'");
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
    std::vector<NameTest> own_tests_;       ///< For each domain and way.
    std::vector<NameTest> ordinary_tests_;  ///< For each way that worked before.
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
name of the overlay and an ordinary name, and undoes its change if one of them does not resolve.
At a boot, units such as nginx then wait for the network, and up to 15 seconds for these names.)");
    family.add<DnsDisable>("disable", "Undo 'enable'.", R"(Examples:
  sudo grapevine dns disable)");
}

}  // namespace grapevine::cli
