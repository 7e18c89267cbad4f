#include "cli/local_daemon.hpp"

#include <cerrno>
#include <fmt/core.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/endpoint.hpp"
#include "cli/json.hpp"
#include "daemon/settings/config.hpp"
#include "runtime/files/files.hpp"
#include "runtime/net/stale_socket.hpp"

namespace grapevine::cli {
namespace {

constexpr const char* kDefaultAddress = "127.0.0.1:9470";
/// Where the systemd unit puts the socket; other users cannot read the state folder.
constexpr const char* kSystemSocket = "/run/grapevine/api.sock";
constexpr std::size_t kRunJsonBytesMax = 64 * 1024;

std::string url_of_bind(const std::string& bind, bool has_tls) {
    Endpoint address = Endpoint::parse(bind).value_or(Endpoint{});
    if (address.is_unspecified()) address = Endpoint::v4(127, 0, 0, 1, address.port);
    return fmt::format("{}://{}", has_tls ? "https" : "http",
                       address.port == 0 ? kDefaultAddress : to_string(address));
}

bool is_denied(const std::string& file) {
    return ::access(file.c_str(), R_OK) != 0 && errno == EACCES;
}

std::string access_cure(const std::string& token_file) {
    std::string cure = fmt::format("you may not read {}: run it with sudo", token_file);
    struct stat status{};
    const bool has_group = ::stat(kSystemSocket, &status) == 0 && (status.st_mode & S_IWGRP) != 0;
    if (const group* const allowed = has_group ? ::getgrgid(status.st_gid) : nullptr) {
        cure += fmt::format(", or join the group {0} (sudo usermod -aG {0} $USER) and log in again",
                            allowed->gr_name);
    }
    return cure;
}

daemon::ConfigSources of_system(daemon::ConfigSources sources) {
    sources.is_root = true;
    return sources;
}

bool is_same_path(const std::filesystem::path& one, const std::filesystem::path& other) {
    std::error_code error;
    return one == other || std::filesystem::equivalent(one, other, error);
}

/// What this user's variables and configuration say about the daemon.
struct Configured {
    std::string folder;  ///< Empty if it is unknown.
    std::string url;
    std::string token_file;
    std::string named_by{};  ///< Empty: the user has named no daemon.
    bool is_url_named = false;
};

Configured read_configured(const Console& console, const daemon::ConfigSources& sources) {
    const std::string state = console.variable("GRAPEVINE_STATE");
    const std::string file = console.variable("GRAPEVINE_CONFIG");
    Configured own{daemon::default_state_folder(sources), url_of_bind(kDefaultAddress, false), ""};
    if (!state.empty()) {
        own.named_by = "GRAPEVINE_STATE";
        own.folder = console.path(state).value_or(state);
    } else if (!file.empty() && !is_same_path(file, daemon::default_config_file(sources)) &&
               !is_same_path(file, daemon::default_config_file(of_system(sources)))) {
        own.named_by = "GRAPEVINE_CONFIG";
        own.folder.clear();
    }
    if (!own.folder.empty()) own.token_file = daemon::default_token_file(own.folder);
    // A daemon runs on when its configuration has become invalid, and must still be found.
    if (const auto config = daemon::load_config(sources)) {
        const std::string& bind = config->http.bind.front();
        own.folder = config->state_folder;
        own.token_file = config->http.token_file;
        // Any daemon may listen on the default address.
        own.is_url_named = state.empty() && url_of_bind(bind, false) != own.url;
        own.url = url_of_bind(bind, !config->http.tls_certificate.empty());
    }
    return own;
}

/// Takes the addresses from the run.json in `folder`. False if it cannot be read.
bool read_run_file(const std::string& folder, LocalDaemon& found) {
    if (folder.empty()) return false;
    const auto content = runtime::read_file(folder + "/run.json", kRunJsonBytesMax);
    if (!content) return false;
    const json::value run = json_or_null(as_text(*content));
    found.folder = folder;
    found.url = url_of_bind(text_at(run, "http"), truth_at(run, "tls"));
    const std::string socket = text_at(run, "socket");
    if (::access(socket.c_str(), W_OK) == 0) found.socket = socket;
    return true;
}

LocalDaemon find_named_daemon(const Configured& named, const std::string& system_folder) {
    LocalDaemon found{named.url, "", named.token_file, ""};
    if (is_denied(found.token_file)) found.access_cure = access_cure(found.token_file);
    // A killed daemon leaves its run.json behind, and another one may have its port now.
    const bool may_run = read_run_file(named.folder, found)
                             ? !runtime::is_stale_socket(found.socket)
                             : named.is_url_named;
    if (may_run) return found;
    if (named.folder.empty()) {
        found.absence = {
            ExitCode::unreachable,
            "the file of GRAPEVINE_CONFIG is missing or invalid, so its daemon is unknown",
            "see why with 'grapevine agent --check', or name the daemon with GRAPEVINE_STATE"};
    } else if (!is_denied(named.folder + "/run.json")) {
        found.absence = {ExitCode::unreachable,
                         fmt::format("no daemon runs in {}, the state folder of {}", named.folder,
                                     named.named_by),
                         "start that daemon, or name another one"};
    } else if (is_same_path(named.folder, system_folder)) {
        if (::access(kSystemSocket, W_OK) == 0) found.socket = kSystemSocket;
    } else {
        found.absence = {ExitCode::unreachable,
                         fmt::format("you may not read {}, the state folder of {}", named.folder,
                                     named.named_by),
                         "run it with sudo, or give the daemon's address with --url"};
    }
    return found;
}

}  // namespace

LocalDaemon find_local_daemon(const Console& console, const std::filesystem::path& beside) {
    daemon::ConfigSources sources = daemon::sources_of_process();
    sources.environment = console.environment;
    const Configured own = read_configured(console, sources);
    const std::string system_folder = daemon::default_state_folder(of_system(sources));
    LocalDaemon found{own.url, "", own.token_file, ""};
    if (!beside.empty()) {
        const std::string folder = beside.has_parent_path() ? beside.parent_path().string() : ".";
        const auto has = [&](const char* file) {
            return ::access((folder + file).c_str(), F_OK) == 0;
        };
        if (has("/run.json") || has("/state.db")) {
            const std::string token_file =
                folder == own.folder ? own.token_file : daemon::default_token_file(folder);
            return find_named_daemon({folder, own.url, token_file, beside.string()}, system_folder);
        }
    }
    if (!own.named_by.empty()) return find_named_daemon(own, system_folder);

    if (!read_run_file(own.folder, found)) {
        const bool is_read = read_run_file(system_folder, found);
        if (!is_read && ::access(kSystemSocket, W_OK) == 0) found.socket = kSystemSocket;
        // The token of an earlier daemon of this user opens nothing at the daemon of the system.
        if ((is_read || ::access(kSystemSocket, F_OK) == 0) && own.folder != system_folder) {
            found.token_file = daemon::default_token_file(system_folder);
        }
    }
    for (const std::string& file : {found.token_file, daemon::default_token_file(system_folder)}) {
        if (found.access_cure.empty() && is_denied(file)) found.access_cure = access_cure(file);
    }
    return found;
}

bool is_daemon_set_up(const Console& console) {
    // A folder that we may not enter can hold the file.
    const auto may_exist = [](const std::string& file) {
        return ::access(file.c_str(), F_OK) == 0 || errno == EACCES;
    };
    const auto has_files = [&](const daemon::ConfigSources& owner) {
        return may_exist(daemon::default_config_file(owner)) ||
               may_exist(daemon::default_state_folder(owner) + "/state.db");
    };
    daemon::ConfigSources sources = daemon::sources_of_process();
    sources.environment = console.environment;
    return has_files(sources) || has_files(of_system(sources)) || may_exist(kSystemSocket);
}

}  // namespace grapevine::cli
