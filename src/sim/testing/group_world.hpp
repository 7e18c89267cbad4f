#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/testing/job_ledger.hpp"
#include "sim/world.hpp"

// Worlds with groups of workers. Scenarios return the first broken promise, or an empty text.
namespace grapevine::sim {

/// Runs workers as a library does, and checks the promise of groups: each job is done, and begins
/// again only if its worker has failed, or its host has crashed or was out of reach for long. A
/// job that was accepted is finished, deleted or stored whenever a host ends.
class GroupWorld {
public:
    using JobNumber = std::uint64_t;
    struct Program {
        std::string group = "mailers";
        std::uint32_t slots = 1;
        Duration job_time = std::chrono::milliseconds(50);
        std::optional<Duration> timeout{};
        /// Which attempts fail, and which never end.
        std::function<bool(JobNumber job, std::uint32_t attempt)> fails{};
        std::function<bool(JobNumber job, std::uint32_t attempt)> hangs{};
        /// Which jobs end their worker in the place of an answer. A new one starts at once.
        std::function<bool(JobNumber job)> kills{};
        /// The time of a failing attempt, if it differs.
        std::optional<Duration> failure_time{};
    };
    /// What has become of one job in one group.
    struct Fate {
        std::uint32_t begun = 0;
        std::uint32_t done = 0;
        std::uint32_t last_attempt = 0;
        HostIndex last_host = kNoHost;
        Moment begun_at{};
        Moment done_at{};
        bool may_begin = true;
        std::uint32_t excuses = 0;  ///< Each long partition allows one further start.
        bool was_split = false;
        protocol::EventKey id{};
    };
    static constexpr const char* kPattern = "order.*";

    explicit GroupWorld(WorldConfig config);

    /// Returns the number of the worker. It connects whenever its daemon runs.
    std::size_t hire(HostIndex host, Program program);
    /// Waits for its jobs, as a deploy does.
    void close(std::size_t worker);
    void kill(std::size_t worker);
    [[nodiscard]] bool has_ended(std::size_t worker) const { return workers_[worker].has_ended; }

    void declare(HostIndex host, const std::string& group = "mailers");
    /// Retires the first group.
    void retire(HostIndex host);
    /// All jobs so far were deleted, so none of them may begin.
    void note_deletion();
    /// A person deletes a job that has begun.
    void erase(HostIndex host, JobNumber job);
    /// A person ends the back-off of a job that has begun. Returns false if it has none.
    bool retry(HostIndex host, JobNumber job);

    /// Publishes one event that is a job of each group, and one that matches no group. A job that
    /// is refused is not owed.
    JobNumber publish(HostIndex host, std::size_t bytes = 40);
    /// Runs until the publishers of this host have their responses.
    bool await_responses(HostIndex host, Duration limit);
    [[nodiscard]] const std::optional<Refusal>& last_refusal() const { return last_refusal_; }
    /// Events of another topic displace all others of this host from the retention.
    void flood(HostIndex host);
    /// A clean stop, as the daemon makes it. With `Crash::disk_lost`, a new host replaces it.
    void stop(HostIndex host, Crash end = Crash::process);
    void crash(HostIndex host, Crash crash);
    /// All hosts end at once, with their workers.
    void cut_power(Crash crash);
    /// The sides of a long partition may repeat the jobs that are unfinished at its start.
    void excuse_partition();

    /// Runs until all is done, and then until a repetition would have shown.
    [[nodiscard]] std::string finish(Duration limit = std::chrono::seconds(120));
    [[nodiscard]] std::size_t count_unfinished() const;
    [[nodiscard]] const Fate& fate(JobNumber job, const std::string& group = "mailers") {
        return fates_[group][job];
    }
    /// The longest time from a publication to the end of its job.
    [[nodiscard]] Duration slowest() const;
    [[nodiscard]] const protocol::Group& group(HostIndex host) const;

    World world;
    /// Other hosts and the disks know of a finished job after this time.
    Duration spread_time = std::chrono::seconds(1);

private:
    struct Worker {
        HostIndex host = 0;
        Program program;
        protocol::WorkerId id{};  ///< 0 without a connection.
        std::map<protocol::EventKey, JobNumber> running{};
        std::vector<protocol::EventKey> done{};  ///< Answers that no daemon has confirmed.
        std::vector<protocol::FailedJob> failed{};
        bool is_closing = false;
        bool has_ended = false;
    };

    /// Other hosts may not know yet that the job is done.
    [[nodiscard]] bool is_recent(const Fate& fate) const;
    [[nodiscard]] bool is_done(const JobLedger::Entry& entry) const;
    void allow_start(Fate& fate);
    /// Checks that each accepted job is finished or on a disk.
    void audit();
    void serve(std::size_t number);
    void connect(Worker& worker);
    void report(Worker& worker);
    void remove(Worker& worker, protocol::Group::Departure departure);
    void begin(HostIndex host, const protocol::Assignment& assignment);

    std::vector<Worker> workers_;
    std::uint64_t last_id_ = 0;
    std::vector<Moment> published_at_;
    std::map<JobNumber, HostIndex> only_at_;  ///< The jobs that have not left their publisher.
    /// Jobs that are not owed: refused ones, deleted ones, and those that a crash may have taken.
    std::set<JobNumber> lost_;
    JobNumber deleted_before_ = 0;
    JobLedger ledger_{world};
    std::optional<Refusal> last_refusal_;
    std::set<HostIndex> stopping_;
    std::map<std::string, std::map<JobNumber, Fate>> fates_;
    std::string finding_;
};

/// Two groups under loss, deploys, failing jobs, restarts, replaced hosts and short partitions.
/// No job is lost or done twice.
std::string groups_in_mild_weather(std::uint64_t seed);
/// Two groups under the faults of mild weather, crashes and long partitions.
std::string groups_in_harsh_weather(std::uint64_t seed);
/// Two groups with little memory under all those faults, bad disks, and stops and power cuts of all
/// hosts.
std::string groups_on_bad_disks(std::uint64_t seed);
/// All daemons restart in turn with a backlog that has left the retention, while datagrams get
/// lost.
std::string restarts_with_a_backlog(std::uint64_t seed);
/// Each host is replaced under load, and no job waits for long.
std::string replaced_hosts(std::uint64_t seed);
/// The publisher's daemon crashes and returns, while its jobs run on other hosts.
std::string owner_restarts(std::uint64_t seed);
/// All jobs fail for a quarter of an hour, and are done soon after the next success.
std::string outage_of_a_provider(std::uint64_t seed);
/// Hundreds of jobs always fail, between good ones, under the faults of harsh weather and bad
/// disks. They are done when their cause is repaired.
std::string parked_jobs_in_weather(std::uint64_t seed);
/// One of two hosts with workers gets no large datagrams, and so lacks the jobs that it is given.
std::string holder_without_copies(std::uint64_t seed);

}  // namespace grapevine::sim
