#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/time.hpp"
#include "control/control.hpp"
#include "daemon/limits.hpp"
#include "runtime/loop.hpp"

namespace grapevine::daemon {

/// Queues the API's requests to publish while a member of the overlay cannot keep up: requests wait
/// their turn, in order, and are answered when their event is published.
///
/// Bounded: kPublishesWaitingMax requests, kPublishBytesWaitingMax of their payloads, and no longer
/// than kWaitMax at the present rate. Further requests are refused as busy, with the name of the
/// slowest member, the rate that gets through to it, and the time after which to try again. So
/// every publisher learns why it waits, and nothing is dropped.
class PublishQueue {
public:
    using Receipt = Outcome<control::PublishReceipt>;
    using Done = std::function<void(Receipt)>;
    /// Of the overlay.
    struct Hooks {
        /// When the next event may be published; at or before `now` is at once.
        std::function<Instant(Instant)> ready_at;
        /// A request has to wait, or is refused.
        std::function<void()> held_up;
        std::function<Receipt(control::Publication wanted)> publish;
        /// The member that slows us down; nothing if the cause is our own network.
        std::function<std::optional<control::PressureView>(Instant)> pressure;
    };
    struct Counters {
        std::uint64_t delayed = 0;
        std::uint64_t refused = 0;
    };

    static constexpr Duration kWaitMax = std::chrono::seconds(2);
    /// A request is refused after this time if the rate has fallen meanwhile. It is longer than the
    /// wait for a member that has just failed (SendWindow::kSilence).
    static constexpr Duration kTimeout = std::chrono::seconds(5);

    PublishQueue(runtime::Loop& loop, Hooks hooks, Duration timeout = kTimeout);
    /// Refuses the requests that still wait.
    ~PublishQueue();
    PublishQueue(const PublishQueue&) = delete;
    PublishQueue& operator=(const PublishQueue&) = delete;

    /// Calls `done` exactly once: within this call, or later on this thread.
    void publish(control::Publication wanted, Done done);

    [[nodiscard]] std::size_t size() const { return waiting_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    struct Waiting {
        control::Publication wanted;
        Done done;
        Instant until;
    };
    void serve();
    [[nodiscard]] std::optional<Refusal> check_room(Instant now, std::size_t bytes) const;

    runtime::Loop& loop_;
    Hooks hooks_;
    Duration timeout_;
    std::deque<Waiting> waiting_;
    std::size_t bytes_ = 0;
    Counters counters_;
    runtime::Timer timer_;
};

}  // namespace grapevine::daemon
