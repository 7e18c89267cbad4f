#include "cli/demo/living_demo.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fmt/core.h>
#include <ostream>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/demo/demo_cluster.hpp"
#include "cli/local_daemon.hpp"

namespace grapevine::cli {
namespace {

/// What these commands set up must outlast a demo.
bool sets_up_host(std::string_view command) {
    constexpr std::array kCommands = {"init", "join", "dns", "render", "service unit"};
    return std::ranges::any_of(kCommands, [&](const char* words) {
        return fmt::format("{} ", command).starts_with(fmt::format("grapevine {} ", words));
    });
}

bool names_daemon(const Connection& connection, const Console& console) {
    constexpr std::array kNames = {"GRAPEVINE_URL",   "GRAPEVINE_TOKEN",  "GRAPEVINE_TOKEN_FILE",
                                   "GRAPEVINE_STATE", "GRAPEVINE_CONFIG", "GRAPEVINE_HTTP_BIND"};
    return !connection.url.empty() || !connection.token.empty() || !connection.token_file.empty() ||
           std::ranges::any_of(kNames,
                               [&](const char* name) { return !console.variable(name).empty(); });
}

/// As `std::filesystem::temp_directory_path`, with the variables of `console`.
std::string temporary_folder_of(const Console& console) {
    for (const char* name : {"TMPDIR", "TMP", "TEMP", "TEMPDIR"}) {
        if (!console.variable(name).empty()) return console.variable(name);
    }
    return "/tmp";
}

/// Every user can make a folder or a link with a demo's name, and would then get our requests.
bool is_own_private_folder(const std::filesystem::path& folder) {
    struct stat status{};
    return ::lstat(folder.c_str(), &status) == 0 && S_ISDIR(status.st_mode) &&
           status.st_uid == ::geteuid() && (status.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/// Empty if none runs, or if the temporary folder cannot be read.
std::filesystem::path newest_living_demo(const Console& console) {
    std::filesystem::path newest;
    auto newest_at = std::filesystem::file_time_type::min();
    std::error_code error;
    for (std::filesystem::directory_iterator entry(temporary_folder_of(console), error), end;
         !error && entry != end; entry.increment(error)) {
        const std::filesystem::path& folder = entry->path();
        if (!folder.filename().string().starts_with(kDemoFolderPrefix)) continue;
        if (!is_own_private_folder(folder)) continue;
        const LocalDaemon first = find_local_daemon(console, folder / kDemoTokenFile);
        // A killed demo leaves its folder behind. Only the socket shows that the daemon still runs.
        if (first.absence || first.socket.empty()) continue;
        std::error_code removed;
        const auto made_at = entry->last_write_time(removed);
        if (removed || made_at < newest_at) continue;
        newest = folder;
        newest_at = made_at;
    }
    return newest;
}

/// A daemon in a container, or one that was started with flags, has no files in the usual places.
bool has_default_listener(const Console& console) {
    bool is_connected = false;
    runtime::HttpClientOptions options;
    options.check_server = [&](const Endpoint&, const Endpoint&) -> Outcome<void> {
        is_connected = true;
        return refuse(Refusal::Code::unavailable, "only the connection was needed", "");
    };
    const std::string url = find_local_daemon(console, {}).url;
    return runtime::HttpClient(options).request("GET", url).has_value() || is_connected;
}

}  // namespace

void use_living_demo(std::string_view command, const Console& console, Connection& connection) {
    if (sets_up_host(command) || connection.retry_seconds > 0) return;
    if (names_daemon(connection, console) || is_daemon_set_up(console)) return;
    const std::filesystem::path demo = newest_living_demo(console);
    if (demo.empty() || has_default_listener(console)) return;
    connection.token_file = (demo / kDemoTokenFile).string();
    console.err << fmt::format("note: using the demo that runs in {}\n", safe_text(demo.string()))
                << std::flush;
}

}  // namespace grapevine::cli
