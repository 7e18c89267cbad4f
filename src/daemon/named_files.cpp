#include "daemon/named_files.hpp"

#include <filesystem>
#include <fmt/core.h>
#include <string>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/settings/settings_json.hpp"
#include "daemon/token_store.hpp"
#include "runtime/files/tls_files.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::daemon {
namespace {

/// `none` if we may not look at it; who checks may have fewer rights than the daemon.
std::filesystem::file_type type_of_file(const std::filesystem::path& path) {
    std::error_code in_the_type;
    return std::filesystem::status(path, in_the_type).type();
}

bool is_missing_file(const std::filesystem::path& path) {
    return type_of_file(path) == std::filesystem::file_type::not_found;
}

bool is_pipe(const std::filesystem::path& path) {
    return type_of_file(path) == std::filesystem::file_type::fifo;
}

Outcome<void> check_certificate(const std::string& certificate, const std::string& key,
                                const std::string& authorities = "") {
    if (certificate.empty() || is_pipe(certificate) || is_pipe(key) || is_pipe(authorities))
        return {};
    return runtime::check_tls_files(certificate, key, authorities);
}

Outcome<void> check_old_settings(const GossiperlConfig& config) {
    if (!config.is_rest_on || is_pipe(config.settings_file)) return {};
    const auto settings = GV_TRY(read_configured_settings(config.settings_file));
    if (!settings || !settings->rest_tls) return {};
    return check_certificate(settings->rest_tls->certificate_file, settings->rest_tls->key_file,
                             settings->rest_tls->authorities_file);
}

/// The start makes the folder and its missing parents.
Outcome<void> check_state_path(std::filesystem::path path) {
    using std::filesystem::file_type;
    const std::string state = path;
    while (is_missing_file(path) && path.has_relative_path()) path = path.parent_path();
    const file_type type = type_of_file(path);
    if (type == file_type::directory || type == file_type::none) return {};
    return refuse(Refusal::Code::conflict,
                  fmt::format("cannot use {}: {} is not a folder", state, path.string()),
                  "choose another path, or move that file away", "state");
}

/// The socket would be refused in such a folder, but only after root has written files there that
/// their owner cannot read.
Outcome<void> check_state_owner(const Config& config) {
    const std::filesystem::path state = config.state_folder;
    struct stat folder{};
    if (::geteuid() != 0 || !config.http.is_socket_required ||
        std::filesystem::path(config.http.socket).parent_path() != state ||
        ::stat(state.c_str(), &folder) != 0 || folder.st_uid == 0)
        return {};
    const std::string owner = runtime::name_of_user(folder.st_uid);
    std::string cure = fmt::format("run the daemon as the user {}", owner);
    if (state == "/var/lib/grapevine" && !is_missing_file("/run/systemd/system")) {
        cure = "run: systemctl start grapevine";
    } else if (state == "/var/lib/grapevine") {
        cure = fmt::format(
            "run: install -d -o {0} /run/grapevine && runuser -u {0} -- env XDG_CONFIG_HOME=/etc "
            "XDG_STATE_HOME=/var/lib RUNTIME_DIRECTORY=/run/grapevine grapevine agent",
            owner);
    }
    return refuse(
        Refusal::Code::forbidden,
        fmt::format("the state folder {} belongs to the user {}, and not to root", state.string(),
                    owner),
        "a further daemon needs its own --config, --state and --http-bind; for this one, " + cure);
}

Outcome<void> check_token_path(const Config& config) {
    const std::filesystem::path file = config.http.token_file;
    const std::filesystem::path state = config.state_folder;
    if (!is_missing_file(file)) {
        // A later start keeps the file, whatever it holds, and logs a warning.
        const bool is_first_start = is_missing_file(state / "state.db");
        if (is_first_start && type_of_file(file) != std::filesystem::file_type::none)
            GV_TRY_VOID(read_token_file(file));
        return {};
    }
    const std::filesystem::path folder = file.parent_path();
    const bool is_made_with_state = (state / "").string().starts_with((folder / "").string());
    if (is_made_with_state || !is_missing_file(folder)) return {};
    return refuse(Refusal::Code::not_found,
                  fmt::format("cannot write {}: its folder does not exist", file.string()),
                  fmt::format("create {}, or name another file", folder.string()),
                  "http.token_file");
}

Outcome<void> check_metrics_token(const Config& config) {
    GV_TRY_VOID(read_metrics_token(config.http.metrics_token_file));
    return {};
}

Outcome<void> check_client_token(const Config& config) {
    GV_TRY_VOID(read_client_token(config.http));
    return {};
}

}  // namespace

std::vector<Refusal> check_named_files(const Config& config) {
    std::vector<Refusal> refusals;
    for (const Outcome<void>& checked :
         {check_state_path(config.state_folder), check_state_owner(config),
          check_token_path(config), check_metrics_token(config), check_client_token(config),
          check_certificate(config.http.tls_certificate, config.http.tls_key),
          check_old_settings(config.gossiperl)}) {
        if (checked) continue;
        Refusal& refusal = refusals.emplace_back(checked.error());
        // As the refusals of the configuration, whose messages contain their keys.
        if (!refusal.field.empty()) refusal.message.insert(0, refusal.field + ": ");
        refusal.field.clear();
    }
    return refusals;
}

}  // namespace grapevine::daemon
