#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "control/lab.hpp"
#include "daemon/workers.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// Plays the runs of the lab, each on its own thread with a low priority, so that they do not delay
/// overlays. The thread exists as long as the `LabDesk` of the user. All desks end before the room.
/// Lives on the thread of `home`.
class LabRoom final : public control::Lab {
public:
    explicit LabRoom(runtime::Loop& home);

    [[nodiscard]] std::string catalogue() const override;
    [[nodiscard]] Outcome<std::unique_ptr<control::LabDesk>> open(control::LabTaker take) override;

    [[nodiscard]] std::size_t open_count() const { return open_count_; }
    /// Commands that were refused, because too many waited.
    [[nodiscard]] std::uint64_t refused() const { return refused_; }

private:
    class Desk;

    runtime::Loop& home_;
    std::size_t open_count_ = 0;
    std::uint64_t refused_ = 0;
    SlowThread ending_;  ///< Waits for runs that were closed.
};

}  // namespace grapevine::daemon
