#pragma once

#include <functional>

#include "base/time.hpp"
#include "control/log.hpp"
#include "control/long_tasks.hpp"
#include "control/overlay.hpp"
#include "overlay/overlay.hpp"
#include "runtime/clock.hpp"
#include "runtime/loop.hpp"
#include "storage/writes.hpp"

namespace grapevine::daemon {

/// What the parts of a `Pump` share. It outlives them, and is used on the thread of its loop only.
struct PumpContext {
    runtime::Loop& loop;
    grapevine::overlay::Overlay& overlay;
    storage::Writes& writes;
    control::LongTasks& long_tasks;
    /// Performs the actions of the overlay. Call it after every input.
    std::function<void()> drain;
    /// Adds an item to the log of the overlay. It is passed on at the end of `drain`.
    std::function<void(control::LogItem::What)> note;

    /// Drains after a change that a user asked for, so that `Writes::when_written` waits for it.
    void drain_change() const {
        writes.collect([this] { drain(); });
    }
    /// How far the clock of the log is ahead of that of the loop. The order of the two readings
    /// makes sure that no event looks older than it is.
    [[nodiscard]] Duration log_clock_lead() const {
        const Instant now = loop.now();
        return runtime::boot_now() - now;
    }
    /// Passes the civil time at `now` to the overlay.
    void sync_wall_clock(Instant now) const {
        overlay.node(now)->clock().set(now, runtime::wall_microseconds());
    }
};

}  // namespace grapevine::daemon
