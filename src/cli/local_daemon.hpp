#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "cli/console.hpp"

namespace grapevine::cli {

/// What the files of this host say about its daemon.
struct LocalDaemon {
    std::string url;     ///< Of its HTTP API.
    std::string socket;  ///< Empty unless this user may connect to it.
    std::string token_file;
    /// If the host has a daemon that this user has no access to: how to get access.
    std::string access_cure;
    std::string folder{};  ///< Where its run.json was read; else empty.
    /// Set if the user has named a daemon that cannot be found. `url` must not be used then.
    std::optional<Failure> absence{};
};

/// Takes the first run.json that it can read: in the folder of `beside` (a token file or socket
/// that the user has named, or empty), in the state folder of this user's configuration, or in that
/// of the system. Without one it takes `http.bind` of that configuration.
///
/// A user names a daemon by a `beside` in its state folder, by GRAPEVINE_STATE or by
/// GRAPEVINE_CONFIG. Then no other daemon's folder, socket or token is considered.
LocalDaemon find_local_daemon(const Console& console, const std::filesystem::path& beside);

/// Whether this user or the system has a daemon's configuration, state or socket in the default
/// place. The daemon need not run.
bool is_daemon_set_up(const Console& console);

}  // namespace grapevine::cli
