#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/event_batch.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "control/event_id.hpp"

// Groups of workers, as the outside sees them: docs/reference/groups.md.
namespace grapevine::control {

struct WorkerSpec {
    std::string topic;
    std::string group;
    std::uint32_t slots = 1;
    std::optional<std::uint64_t> timeout_ms{};
    std::vector<EventId> running{};  ///< The jobs that it has from an earlier session.
};

struct GroupDeclaration {
    std::string topic;
    bool is_from_now = false;  ///< A new group takes no retained event.
};

struct Job {
    EventId id;
    std::uint32_t attempt = 1;
    WallTime published_at;
    WallTime seen_at;
    SharedBatch event;
};
/// Takes the jobs of a worker. A refusal is the last call: the overlay has stopped.
using JobTaker = std::function<void(Outcome<std::vector<Job>>)>;

struct JobAnswers {
    std::vector<EventId> done;
    std::vector<EventId> failed;
    std::vector<std::string> errors{};  ///< In the order of `failed`; it may be shorter.
};

/// In the order of a list.
enum class JobState : std::uint8_t { parked, running, waiting };
inline constexpr std::array<std::string_view, 3> kJobStateNames = {"parked", "running", "waiting"};

[[nodiscard]] constexpr std::string_view to_string(JobState state) {
    return kJobStateNames.at(static_cast<std::size_t>(state));
}

struct JobFilter {
    std::optional<JobState> state{};
    std::string text{};  ///< The payload or the last error contains it.
    std::size_t limit = 0;
};

struct JobView {
    struct Failure {
        std::string error;
        std::string host;
        std::int64_t age_ms = 0;
    };
    EventId id;
    JobState state = JobState::waiting;
    std::uint32_t attempts = 0;
    std::string host{};  ///< Where it runs.
    std::optional<Failure> failure{};
    // These need a copy of the job on this host.
    std::optional<std::int64_t> age_ms{};
    std::string topic{};
    std::string payload{};  ///< In a list, only its start.
    std::uint64_t payload_bytes = 0;
};

struct JobList {
    std::vector<JobView> jobs{};
    std::uint64_t matching = 0;  ///< Also those beyond the limit.
    /// Unfinished jobs whose payload this host does not have in memory.
    std::uint64_t lacking = 0;
    bool is_catching_up = false;  ///< There may be further jobs, which `lacking` does not count.
};

/// The jobs that a person retries or deletes.
struct JobSelection {
    std::vector<EventId> ids{};
    bool is_all_parked = false;
    std::optional<std::uint64_t> count_max{};  ///< More jobs are refused.
};

/// See protocol::Group::Departure.
enum class WorkerEnd : std::uint8_t { closed, lost, dismissed };

struct GroupView {
    struct Host {
        MemberId id;
        std::string name;
        std::uint64_t workers = 0;
        std::uint64_t slots = 0;
    };
    std::string name;
    std::string topic;
    std::uint64_t workers = 0;
    std::uint64_t slots = 0;
    std::vector<Host> hosts{};
    /// The names of hosts that may have workers, and are out of reach or restart their daemon.
    std::vector<std::string> absent_hosts{};
    std::uint64_t waiting = 0;
    std::uint64_t running = 0;
    std::uint64_t parked = 0;   ///< A part of `waiting`.
    std::uint64_t overdue = 0;  ///< Slots on this host.
    std::optional<std::int64_t> oldest_age_ms{};
    std::uint64_t failing = 0;
    std::uint64_t failures_max = 0;
    std::uint64_t bytes = 0;
    std::uint64_t own_bytes = 0;  ///< The part of `bytes` that this host has published.
    std::uint64_t bytes_max = 0;  ///< The limit of `own_bytes`.
    std::uint64_t done = 0;       ///< This and the next two count on this daemon only.
    std::uint64_t failed = 0;
    std::uint64_t dropped = 0;
    bool is_established = false;
    bool is_catching_up = false;
};

/// The groups of a native overlay. Called on its thread. The caller numbers the workers.
class OverlayGroups {
public:
    virtual ~OverlayGroups() = default;

    /// Adds a worker, or changes its slots.
    virtual Outcome<void> put_worker(std::uint64_t worker, const WorkerSpec& spec,
                                     JobTaker take) = 0;
    virtual Outcome<void> answer_jobs(std::uint64_t worker, const JobAnswers& answers) = 0;
    virtual void end_worker(std::uint64_t worker, WorkerEnd end) = 0;
    [[nodiscard]] virtual std::vector<GroupView> list_groups() const = 0;
    virtual Outcome<GroupView> declare_group(const std::string& name,
                                             const GroupDeclaration& wanted) = 0;
    /// Removes the groups with this name, or the one with this topic too. Returns them as they
    /// were.
    virtual Outcome<std::vector<GroupView>> retire_groups(
        const std::string& name, const std::optional<std::string>& topic) = 0;
};

/// The single jobs of a native overlay. Called on its thread. A name stands for all its groups.
class OverlayJobs {
public:
    virtual ~OverlayJobs() = default;

    [[nodiscard]] virtual Outcome<std::vector<std::string>> patterns_of(
        const std::string& name) const = 0;
    virtual Outcome<JobList> list_jobs(const std::string& name, const JobFilter& filter) = 0;
    virtual Outcome<JobView> show_job(const std::string& name, const EventId& id) = 0;
    /// These two say how many jobs they have changed. A refusal changes none.
    virtual Outcome<std::uint64_t> retry_jobs(const std::string& name,
                                              const JobSelection& jobs) = 0;
    /// `reply` is called when the disk has the deletion.
    virtual void delete_jobs(const std::string& name, const JobSelection& jobs,
                             std::function<void(Outcome<std::uint64_t>)> reply) = 0;
};

}  // namespace grapevine::control
