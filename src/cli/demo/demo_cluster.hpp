#pragma once

#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "cli/failure.hpp"
#include "cli/remote.hpp"
#include "runtime/files/files.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::cli {

/// The overlay that the daemons of the demo are in.
inline constexpr std::string_view kDemoOverlay = "demo";
/// How other commands find a demo: its folder's name begins with this, and has the token of the
/// first daemon in that file.
inline constexpr std::string_view kDemoFolderPrefix = "grapevine-demo";
inline constexpr std::string_view kDemoTokenFile = "d1/state/token";

/// The processes of the demo: daemons of this program on loopback, each with its own state folder
/// in one temporary folder. The destructor ends the processes and removes the folder.
///
/// Daemons are named d1, d2, ... and counted from 0. Only `connection` may be called by other
/// threads than the main one.
class DemoCluster {
public:
    /// Makes the folder and an overlay key; starts nothing.
    static Attempt<std::unique_ptr<DemoCluster>> make(std::size_t members,
                                                      const std::string& profile);

    DemoCluster(const DemoCluster&) = delete;
    DemoCluster& operator=(const DemoCluster&) = delete;
    /// Stops what still runs, then removes the folder.
    ~DemoCluster();

    /// Starts the daemon. The daemons that are ready are its seeds. One that has run before gets
    /// its state, name and UDP port again.
    Attempt<void> start(std::size_t index);

    /// Whether it has written into its state folder that its sockets are bound. Fails if it has
    /// ended, with the last lines of its log.
    Attempt<bool> is_ready(std::size_t index);

    /// Runs this program with `arguments` beside that daemon: its requests go there, and its
    /// output goes to that log.
    [[nodiscard]] Attempt<runtime::ChildProcess> spawn(std::size_t index,
                                                       std::vector<std::string> arguments) const;

    /// With SIGSTOP: it answers nothing, and its ports stay open.
    void freeze(std::size_t index);

    /// With SIGKILL.
    void kill(std::size_t index);

    /// Fails when a daemon that should run has ended.
    Attempt<void> check();

    /// SIGTERM to all, SIGKILL to those that do not end within `patience`.
    void stop_all(Duration patience);

    [[nodiscard]] std::size_t size() const { return daemons_.size(); }
    [[nodiscard]] const std::string& name(std::size_t index) const { return daemons_[index].name; }
    [[nodiscard]] const std::filesystem::path& folder() const { return folder_.path(); }
    [[nodiscard]] const std::filesystem::path& program() const { return program_; }

    [[nodiscard]] std::string log_tail(std::size_t index) const;
    /// Known when it is ready.
    [[nodiscard]] const Endpoint& dns(std::size_t index) const { return daemons_[index].dns; }

    /// How to reach its API; nothing while it is not ready. From any thread.
    [[nodiscard]] std::optional<Connection> connection(std::size_t index) const;

private:
    struct Daemon {
        std::string name;
        std::filesystem::path folder;
        std::optional<runtime::ChildProcess> process;
        bool should_run = false;
        Endpoint dns;
        std::string url;              ///< Empty while it is not ready; guarded by `mutex_`.
        std::string overlay_address;  ///< Empty before the first start.
    };

    DemoCluster(std::size_t members, std::string profile, runtime::TemporaryDirectory folder,
                std::filesystem::path program);
    Attempt<void> write_config(std::size_t index);

    runtime::TemporaryDirectory folder_;
    std::filesystem::path program_;
    std::vector<std::pair<std::string, std::string>> environment_;
    std::string key_;
    std::string profile_;
    std::vector<Daemon> daemons_;
    mutable std::mutex mutex_;
};

}  // namespace grapevine::cli
