#pragma once

#include <array>
#include <csignal>
#include <filesystem>
#include <functional>
#include <mutex>

#include "cli/remote.hpp"
#include "render/system.hpp"
#include "runtime/loop.hpp"
#include "runtime/process/process.hpp"

namespace grapevine::cli {

/// What a template may send to the program of --exec, and SIGTERM.
inline constexpr std::array<std::pair<std::string_view, int>, 4> kProgramSignals = {
    {{"SIGHUP", SIGHUP}, {"SIGUSR1", SIGUSR1}, {"SIGUSR2", SIGUSR2}, {"SIGTERM", SIGTERM}}};

/// The files, processes and daemon of this host, for the renderer. Each request and each stream has
/// a thread; everything else runs on the loop. It must outlive its jobs.
class LocalSystem final : public render::System {
public:
    /// Calls `on_news` from any thread. The driver itself must watch SIGCHLD for a `Process`.
    LocalSystem(runtime::Loop& loop, Connection connection, const Console& console,
                std::filesystem::path state_folder, std::function<void()> on_news);

    Outcome<std::optional<render::File>> read(const std::string& path) override;
    [[nodiscard]] std::uint32_t new_file_mode() const override;
    Outcome<std::string> stage(const std::string& path, const render::File& file) override;
    Outcome<void> rename(const std::string& staged, const std::string& path) override;
    Outcome<void> overwrite(const std::string& path, const render::File& file) override;
    Outcome<void> remove(const std::string& path) override;
    bool is_mount_point(const std::string& path) override;

    Outcome<boost::json::object> load() override;
    Outcome<void> save(const std::string& name, const boost::json::value& value) override;

    std::unique_ptr<render::Job> run(const render::Command& command) override;
    std::unique_ptr<render::Job> post(const std::string& url,
                                      const render::Command& command) override;
    std::unique_ptr<render::Job> ask(const render::Request& request) override;
    std::unique_ptr<render::Job> follow(const render::Request& request) override;
    std::unique_ptr<render::Job> subscribe(const boost::json::value& wanted) override;
    Outcome<std::unique_ptr<render::Process>> start(const render::Texts& arguments) override;

    void inform(const std::string& line) override;
    void warn(const std::string& line) override;

private:
    /// With the name of the overlay, which stays when the daemon enters a second one. Any thread.
    Attempt<Connection> connection();
    /// Adds GRAPEVINE_OVERLAY, unless no overlay is named and the daemon has not answered yet.
    runtime::ProcessOptions in_our_overlay(runtime::ProcessOptions options);

    runtime::Loop& loop_;
    std::mutex mutex_;  ///< For `connection_`.
    Connection connection_;
    const Console& console_;
    std::filesystem::path state_folder_;
    std::function<void()> on_news_;
};

}  // namespace grapevine::cli
