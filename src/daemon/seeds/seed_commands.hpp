#pragma once

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "control/conditions.hpp"
#include "daemon/host/overlay_table.hpp"
#include "daemon/seeds/seed_list.hpp"
#include "daemon/settings/config.hpp"
#include "runtime/loop.hpp"
#include "runtime/os_random.hpp"

namespace grapevine::daemon {

/// Runs the `seeds_command` of each overlay that has one, when its `SeedList` asks for that, and
/// gives the seeds to the pump. One run at a time for each overlay. Lives on the thread of the API.
///
/// The commands are in `Config` and not in an `OverlaySpec`, so that no request, invitation or
/// roll-out can carry one.
class SeedCommands {
public:
    /// The tools of clouds need some seconds on a small machine that has just started.
    static constexpr Duration kRunMax = std::chrono::seconds(30);

    /// Both outlive this object.
    SeedCommands(runtime::Loop& loop, OverlayTable& overlays) : loop_(loop), overlays_(overlays) {}

    /// At the start and at each reload. Every command is then due.
    void configure(const Config& config);
    /// Call it about once a second. Starts the commands that are due.
    void tick();
    void add_conditions(std::vector<control::Condition>& found) const;

private:
    struct Source {
        std::vector<std::string> arguments;
        SeedList list{runtime::os_random_seed()};
        std::weak_ptr<OverlayPump> pump;  ///< That has the list. Only compared.
        std::shared_ptr<void> run;
        bool is_running = false;

        /// Kills the program if it runs, and makes the next run due.
        void interrupt();
    };

    /// Null unless it runs, and is the one of the configuration file.
    [[nodiscard]] const HostedOverlay* running(const std::string& overlay) const;
    void start(const std::string& overlay, Source& source);
    void give(const std::string& overlay, const std::vector<std::string>& seeds) const;

    runtime::Loop& loop_;
    OverlayTable& overlays_;
    std::filesystem::path folder_;  ///< Of the configuration file.
    std::map<std::string, Source> sources_;
};

}  // namespace grapevine::daemon
