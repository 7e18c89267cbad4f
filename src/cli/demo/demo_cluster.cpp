#include "cli/demo/demo_cluster.hpp"

#include <algorithm>
#include <csignal>
#include <cstring>
#include <deque>
#include <fmt/ranges.h>
#include <fstream>

#include "cli/json.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::cli {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t kRunFileBytesMax = 64 * 1024;
constexpr std::size_t kLogTailLines = 5;

/// Our environment must not configure the daemons, and they are not services of systemd. An empty
/// variable counts as not set.
std::vector<std::pair<std::string, std::string>> environment_for_daemons() {
    std::vector<std::pair<std::string, std::string>> environment = {{"NOTIFY_SOCKET", ""},
                                                                    {"RUNTIME_DIRECTORY", ""}};
    for (const auto& [name, value] : daemon::sources_of_process().environment) {
        if (name.starts_with("GRAPEVINE_") && name != "GRAPEVINE_CONFIG")
            environment.emplace_back(name, "");
    }
    return environment;
}

std::string describe(const runtime::ExitStatus& status) {
    if (status.signal_number) {
        return fmt::format("signal {} ({})", *status.signal_number,
                           ::strsignal(*status.signal_number));
    }
    return fmt::format("exit code {}", status.code.value_or(0));
}

}  // namespace

Attempt<std::unique_ptr<DemoCluster>> DemoCluster::make(std::size_t members,
                                                        const std::string& profile) {
    auto folder = GV_TRY(attempt(runtime::TemporaryDirectory::make(kDemoFolderPrefix)));
    std::error_code error;
    const fs::path program = fs::read_symlink("/proc/self/exe", error);
    if (error) {
        return fail(ExitCode::failed,
                    fmt::format("cannot find our own program: {}", error.message()),
                    "is /proc mounted?");
    }
    std::unique_ptr<DemoCluster> cluster(
        new DemoCluster(members, profile, std::move(folder), program));
    for (const Daemon& daemon : cluster->daemons_) {
        GV_TRY_VOID(attempt(runtime::make_private_directory(daemon.folder)));
    }
    return cluster;
}

DemoCluster::DemoCluster(std::size_t members, std::string profile,
                         runtime::TemporaryDirectory folder, fs::path program)
    : folder_(std::move(folder)),
      program_(std::move(program)),
      environment_(environment_for_daemons()),
      profile_(std::move(profile)) {
    daemon::KeyText key;
    key.id = 1;
    runtime::os_random(key.secret);
    key_ = daemon::format_key(key);
    daemons_.resize(members);
    for (std::size_t index = 0; index < daemons_.size(); ++index) {
        daemons_[index].name = fmt::format("d{}", index + 1);
        daemons_[index].folder = folder_.path() / daemons_[index].name;
    }
}

DemoCluster::~DemoCluster() {
    // Long enough to leave cleanly.
    stop_all(std::chrono::seconds(5));
}

Attempt<void> DemoCluster::write_config(std::size_t index) {
    const Daemon& daemon = daemons_[index];
    std::string seeds;
    for (const Daemon& other : daemons_) {
        if (&other == &daemon || other.overlay_address.empty() || !other.should_run) continue;
        seeds += fmt::format("{}\"{}\"", seeds.empty() ? "" : ", ", other.overlay_address);
    }
    const std::string text = fmt::format(
        "name = \"{0}\"\n"
        "state = \"state\"\n"
        "services = \"services.d\"\n"
        "[dns]\n"
        "bind = \"127.0.0.1:0\"\n"
        "[http]\n"
        "bind = \"127.0.0.1:0\"\n"
        "[overlay.{1}]\n"
        "bind = \"{2}\"\n"
        "seeds = [{3}]\n"
        "keys = [\"{4}\"]\n"
        "profile = \"{5}\"\n"
        "labels = {{ rack = \"r{6}\" }}\n",
        daemon.name, kDemoOverlay,
        daemon.overlay_address.empty() ? std::string("127.0.0.1:0") : daemon.overlay_address, seeds,
        key_, profile_, (index % 2) + 1);
    return attempt(runtime::write_file_atomic(daemon.folder / "grapevine.toml", as_bytes(text)));
}

Attempt<runtime::ChildProcess> DemoCluster::spawn(std::size_t index,
                                                  std::vector<std::string> arguments) const {
    const fs::path& folder = daemons_[index].folder;
    arguments.insert(arguments.begin(), program_.string());
    auto environment = environment_;
    environment.emplace_back("GRAPEVINE_CONFIG", (folder / "grapevine.toml").string());
    const auto log = runtime::OutputTarget::to_file(folder / "log");
    return attempt(runtime::ChildProcess::spawn({.arguments = std::move(arguments),
                                                 .environment = std::move(environment),
                                                 .standard_output = log,
                                                 .standard_error = log,
                                                 .group = runtime::ProcessOptions::Group::own}));
}

Attempt<void> DemoCluster::start(std::size_t index) {
    Daemon& daemon = daemons_[index];
    GV_TRY_VOID(write_config(index));
    // Of an earlier run: its addresses are wrong now.
    std::error_code error;
    fs::remove(daemon.folder / "state" / "run.json", error);
    daemon.process = GV_TRY(spawn(index, {"agent"}));
    daemon.should_run = true;
    return {};
}

Attempt<bool> DemoCluster::is_ready(std::size_t index) {
    GV_TRY_VOID(check());
    Daemon& daemon = daemons_[index];
    const auto content = runtime::read_file(daemon.folder / "state" / "run.json", kRunFileBytesMax);
    if (!content) return false;
    const json::value document = json_or_null(as_text(*content));
    const std::string http = text_at(document, "http");
    const std::string overlay = text_at(value_at(document, "overlays"), kDemoOverlay);
    const auto dns = Endpoint::parse(text_at(document, "dns"));
    if (!dns || http.empty() || overlay.empty()) {
        return fail(ExitCode::failed,
                    fmt::format("{} wrote a run.json without addresses", daemon.name));
    }
    daemon.overlay_address = overlay;
    daemon.dns = *dns;
    const std::lock_guard lock(mutex_);
    daemon.url = http.starts_with("http") ? http : fmt::format("http://{}", http);
    return true;
}

void DemoCluster::freeze(std::size_t index) {
    daemons_[index].process->signal(SIGSTOP);
}

void DemoCluster::kill(std::size_t index) {
    Daemon& daemon = daemons_[index];
    daemon.should_run = false;
    {
        const std::lock_guard lock(mutex_);
        daemon.url.clear();
    }
    daemon.process.reset();
}

Attempt<void> DemoCluster::check() {
    for (std::size_t index = 0; index < daemons_.size(); ++index) {
        Daemon& daemon = daemons_[index];
        if (!daemon.should_run || !daemon.process) continue;
        const auto end = daemon.process->wait_for(Duration::zero());
        if (!end) continue;
        return fail(
            ExitCode::failed,
            fmt::format("daemon {} ended unexpectedly with {}", daemon.name, describe(*end)),
            fmt::format("the end of its log: {}", log_tail(index)));
    }
    return {};
}

void DemoCluster::stop_all(Duration patience) {
    for (Daemon& daemon : daemons_) {
        daemon.should_run = false;
        if (!daemon.process) continue;
        daemon.process->signal(SIGTERM);
        daemon.process->signal(SIGCONT);
    }
    const runtime::SteadyClock clock;
    const Instant until = clock.now() + patience;
    for (Daemon& daemon : daemons_) {
        if (!daemon.process) continue;
        const Duration left = std::max(until - clock.now(), Duration::zero());
        if (daemon.process->wait_for(left)) continue;
        daemon.process->signal(SIGKILL);
        daemon.process->wait();
    }
}

std::optional<Connection> DemoCluster::connection(std::size_t index) const {
    const std::lock_guard lock(mutex_);
    const Daemon& daemon = daemons_[index];
    if (daemon.url.empty()) return std::nullopt;
    Connection connection;
    connection.url = daemon.url;
    connection.token_file = (daemon.folder / "state" / "token").string();
    connection.overlay = kDemoOverlay;
    return connection;
}

std::string DemoCluster::log_tail(std::size_t index) const {
    std::ifstream file(daemons_[index].folder / "log");
    std::deque<std::string> lines;
    for (std::string line; std::getline(file, line);) {
        lines.push_back(line);
        if (lines.size() > kLogTailLines) lines.pop_front();
    }
    return lines.empty() ? std::string("none") : fmt::format("{}", fmt::join(lines, " | "));
}

}  // namespace grapevine::cli
