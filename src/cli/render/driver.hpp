#pragma once

#include <atomic>
#include <filesystem>

#include "cli/render/config_files.hpp"
#include "cli/render/local_system.hpp"
#include "render/renderer.hpp"
#include "runtime/process/service_manager.hpp"

namespace grapevine::cli {

/// Drives a renderer with real time and signals. SIGTERM and SIGINT let running commands finish,
/// and then end the program of --exec; a second one does not wait. SIGHUP reads the configuration
/// again. Files that are not used as they are become conditions.
class RenderDriver {
public:
    /// `config_file` is read again at SIGHUP.
    RenderDriver(const Connection& connection, const Console& console,
                 const std::filesystem::path& state_folder, render::Options options,
                 std::filesystem::path config_file);

    Outcome<void> run(RenderFiles files);
    /// From `Options::show`.
    void fail(Refusal why) { end(std::unexpected(std::move(why))); }

private:
    void wake();
    void step();
    Outcome<void> open_renderer();
    void read_again();
    void on_signal(int number);
    void end(Outcome<void> outcome);

    runtime::ServiceManager manager_ = runtime::ServiceManager::from_environment();
    runtime::Loop loop_;
    std::atomic<bool> is_woken_ = false;
    runtime::Timer timer_{loop_, [this] { step(); }};
    LocalSystem system_;
    render::Options options_;
    std::filesystem::path config_file_;
    RenderFiles files_;
    bool is_outdated_ = false;  ///< `files_` are newer than `renderer_`.
    std::unique_ptr<render::Renderer> renderer_;
    bool is_announced_ = false;
    bool is_ending_ = false;
    Outcome<void> outcome_;
};

}  // namespace grapevine::cli
