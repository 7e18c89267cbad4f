#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include "base/outbox.hpp"
#include "protocol/event_bus.hpp"
#include "protocol/groups/finished_streams.hpp"
#include "protocol/groups/job_disk.hpp"
#include "protocol/groups/job_stream.hpp"
#include "protocol/groups/standbys.hpp"
#include "protocol/groups/workers.hpp"

namespace grapevine::protocol {

/// The interval in which members exchange the state of their unfinished jobs.
inline constexpr Duration kGroupRound = std::chrono::milliseconds(250);
/// A worker that has lost its daemon returns within this time: libraries try every two seconds.
inline constexpr Duration kClaimTime = std::chrono::seconds(5);

/// Give this job to this worker.
struct Assignment {
    WorkerId worker;
    EventKey id;
    std::uint32_t attempt = 1;
    JobStream::Job job;
};
using GroupAction = std::variant<Assignment, CommitJobs, ReadJobs>;

/// A worker's report of a failed attempt.
struct FailedJob {
    EventKey id;
    std::string error{};
};

/// What the shared map says about a group.
struct GroupTerms {
    wire::GroupId id;
    std::string name;
    std::string pattern;
    WallTime defined_at{};
    /// The group was declared, or has still had workers an hour after its definition.
    bool is_established = false;
    /// Events before this date do not become jobs. Those that are jobs already stay.
    WallTime begins_at{};
    /// A retirement or a wipe has deleted the jobs before this date.
    WallTime deleted_before{};

    [[nodiscard]] std::string text() const { return name + ' ' + pattern; }
};

/// What a daemon waits for after its start.
struct GroupStart {
    /// Until then, workers of an earlier start may claim jobs, and we move none of ours.
    Instant settled_at = kNever;
    /// By then, other members have told us what has become of the jobs on our disk.
    Instant informed_at = kNever;
    /// Until then, a member that we do not know may only have started later than we did.
    Instant unknown_gone_at = kNever;
};

/// The memory of the copies of jobs, of all groups together, as of the last input.
struct JobCache {
    std::size_t budget = 0;
    std::size_t bytes = 0;    ///< Copies that may be freed. Parked jobs have a budget of their own.
    std::size_t pending = 0;  ///< Copies that wait for our disk.
    std::size_t streams = 0;  ///< Open streams.

    /// One stream may have this much, however many others want memory.
    [[nodiscard]] std::size_t share() const { return budget / std::max<std::size_t>(streams, 1); }
    /// Whether a standby accepts further jobs for its disk.
    [[nodiscard]] bool has_room_for_pending() const { return pending < budget / 4; }
};

/// The parts of the node, and of `Groups`, that all groups use.
struct GroupContext {
    const Membership& membership;
    const EventBus& bus;
    const WallClock& clock;
    Packer& packer;
    const Standbys& standbys;
    FinishedStreams& finished;
    JobDisk& disk;
    const JobCache& cache;
    const GroupStart& start;
    Outbox<GroupAction>& outbox;

    /// Whether this daemon publishes in that stream now.
    [[nodiscard]] bool is_current(const wire::StreamId& stream) const {
        return stream.publisher == membership.self() && stream.epoch == bus.epoch();
    }
};

}  // namespace grapevine::protocol
