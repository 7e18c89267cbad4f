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

}  // namespace

LocalDaemon find_local_daemon(const Console& console, const std::filesystem::path& beside) {
    daemon::ConfigSources sources = daemon::sources_of_process();
    sources.environment = console.environment;
    std::string own_folder = daemon::default_state_folder(sources);
    LocalDaemon found{url_of_bind(kDefaultAddress, false), "",
                      daemon::default_token_file(own_folder), ""};
    // A daemon runs on when its configuration has become invalid, and must still be found.
    if (const auto config = daemon::load_config(sources)) {
        own_folder = config->state_folder;
        found.url = url_of_bind(config->http.bind.front(), !config->http.tls_certificate.empty());
        found.token_file = config->http.token_file;
    }
    sources.is_root = true;
    const std::string system_folder = daemon::default_state_folder(sources);
    std::string socket = kSystemSocket;
    bool is_running = false;
    for (const std::string& folder :
         {beside.empty() ? own_folder : beside.parent_path().string(), own_folder, system_folder}) {
        const auto content =
            runtime::read_file(std::filesystem::path(folder) / "run.json", kRunJsonBytesMax);
        if (!content) continue;
        const json::value run = json_or_null(as_text(*content));
        found.url = url_of_bind(text_at(run, "http"), truth_at(run, "tls"));
        socket = text_at(run, "socket");
        if (folder != own_folder) found.token_file = daemon::default_token_file(folder);
        is_running = true;
        break;
    }
    if (::access(socket.c_str(), W_OK) == 0) found.socket = socket;
    // The token of an earlier daemon of this user opens nothing at the daemon of the system.
    if (!is_running && ::access(kSystemSocket, F_OK) == 0 && own_folder != system_folder) {
        found.token_file = daemon::default_token_file(system_folder);
    }
    for (const std::string& file : {found.token_file, daemon::default_token_file(system_folder)}) {
        if (found.access_cure.empty() && is_denied(file)) found.access_cure = access_cure(file);
    }
    return found;
}

}  // namespace grapevine::cli
