#pragma once

#include <list>
#include <memory>
#include <vector>

#include "render/group.hpp"
#include "render/handler.hpp"

namespace grapevine::render {

/// All templates and handlers of one configuration. It has no clock, file, socket or process of its
/// own: the driver passes the time, and `System` does the rest.
class Renderer {
public:
    /// First puts back the files of groups that a crash left half replaced, without the daemon.
    static Outcome<std::unique_ptr<Renderer>> open(System& system, Config config, Options options);

    /// Does what is due. Call it again at the returned time, and when a job has news. kNever at
    /// rest.
    Instant advance(Instant now, WallTime wall);

    /// Begins nothing new.
    void wind_down() { is_ending_ = true; }
    /// A command runs, or its result is being sent to the daemon.
    [[nodiscard]] bool is_busy() const;
    /// Empty until each group has had an attempt, or the daemon has failed. Then the first failure.
    [[nodiscard]] std::optional<Outcome<void>> outcome() const;

private:
    Renderer(System& system, Config config, Options options);
    Outcome<void> restore_removed_groups(const json::object& saved);
    void follow();
    void await(json::value demand);
    void confirm();

    /// Somebody waits until these have done so many changes.
    struct Awaited {
        json::value demand;
        std::vector<std::pair<const Pace*, std::uint64_t>> paces{};
    };

    const Config config_;
    Context context_;
    Feed feed_{context_};
    std::list<Group> groups_;
    std::vector<std::unique_ptr<Handler>> handlers_;
    std::list<Awaited> awaited_;  ///< At most kDemandsMax.
    bool is_ending_ = false;
};

}  // namespace grapevine::render
