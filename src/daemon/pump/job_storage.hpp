#pragma once

#include <deque>
#include <optional>

#include "base/lifetime.hpp"
#include "control/overlay.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/pump/pump_context.hpp"

namespace grapevine::daemon {

/// Performs the commits and reads of an overlay's groups, and holds back the responses to
/// publishers until their jobs are stored.
class JobStorage {
public:
    using Reply = control::Reply<control::PublishReceipt>;

    JobStorage(const PumpContext& pump, const OverlayPump::Sinks& sinks)
        : pump_(pump), sinks_(sinks) {}
    /// Publishers that still wait learn that their jobs may not be stored.
    ~JobStorage();
    JobStorage(const JobStorage&) = delete;
    JobStorage& operator=(const JobStorage&) = delete;
    JobStorage(JobStorage&&) = delete;
    JobStorage& operator=(JobStorage&&) = delete;

    /// Returns whether an event of this topic is a job. Refuses it if a group has no room.
    Outcome<bool> admit(std::string_view topic);
    /// The same for all events of a request.
    Outcome<bool> admit(const control::Publication& wanted);
    /// Calls `reply` when these events are accepted, or after protocol::JobDisk::kTimeout.
    void await(control::PublishReceipt receipt, Reply reply);

    void perform(protocol::CommitJobs commit);
    void perform(protocol::ReadJobs read);
    /// Call this after each input.
    void respond();
    [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }

private:
    struct Waiting {
        protocol::EventKey last;
        control::PublishReceipt receipt;
        Reply reply;
        Instant until;
    };

    void log_change(const std::optional<Refusal>& failure);

    const PumpContext& pump_;
    const OverlayPump::Sinks& sinks_;
    const protocol::Groups& groups_ = std::as_const(pump_.overlay).node().groups();
    std::deque<Waiting> waiting_;  ///< In the order of their events.
    bool is_failing_ = false;
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
