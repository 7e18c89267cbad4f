#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/groups/backlog_limit.hpp"
#include "protocol/groups/dispatcher.hpp"
#include "protocol/groups/failure_streak.hpp"
#include "protocol/groups/job_copies.hpp"
#include "protocol/groups/job_writer.hpp"
#include "protocol/groups/standby_wait.hpp"
#include "protocol/groups/state_exchange.hpp"

namespace grapevine::protocol {

/// One group of workers, as one member sees it. docs/internals/groups.md has the reasons.
///
/// Each event of the group's topics is a job. The publisher and a standby store it, and members
/// keep the oldest jobs in memory. This class passes each input to the parts that it concerns:
///
///     Ownership        which host may move a job; a new owner first completes its `Takeover`
///     Dispatcher       places jobs on hosts, and assigns ours to workers
///     StateExchange    tells other members which jobs have begun and are finished
///     FailureExchange  exchanges the errors of failed jobs
///     JobCopies        gets the jobs themselves, from events, our disk and peers
///     JobWriter        stores and erases them
///     BacklogLimit     whether there is room for another one
class Group {
public:
    struct Definition {
        std::string name;
        std::string pattern;
    };
    using Departure = Dispatcher::Departure;
    struct Status {
        std::uint64_t waiting = 0;
        std::uint64_t running = 0;
        std::uint64_t parked = 0;   ///< A part of `waiting`.
        std::uint64_t failing = 0;  ///< Jobs that have failed at least twice.
        std::uint32_t failures_max = 0;
        std::optional<WallTime> oldest{};
        std::uint64_t bytes = 0;
        Dispatcher::Counters counters{};
        std::uint64_t dropped = 0;  ///< Our events that the group did not take, as it was full.
        Instant dropped_at = Instant::min();
        Instant refused_at = Instant::min();
        bool is_catching_up = false;  ///< There may be jobs that these figures lack.
        bool is_parking_full = false;
        bool has_unreadable = false;  ///< Our disk does not return some of its jobs.
    };

    /// `image`: what our disk has of the group.
    Group(Instant now, GroupTerms terms, const GroupContext& context, JobImage::Group image,
          std::uint64_t seed);

    void set_terms(Instant now, GroupTerms terms);
    void handle(Instant now, const Run& run);
    void handle(Instant now, MemberId from, const wire::JobNote& note);
    void handle(Instant now, MemberId from, const wire::JobRequest& request);
    void handle(Instant now, MemberId from, const wire::JobPart& part);
    void handle(Instant now, MemberId from, const wire::JobBacklog& report);
    void handle(Instant now, MemberId from, const wire::JobStored& message);
    void handle(Instant now, MemberId from, const wire::JobFailure& failure);
    void handle(Instant now, MemberId from, const wire::JobFailureRequest& request);
    void handle(Instant now, MemberId from, const wire::JobOverdue& report);
    void loaded(Instant now, const ReadJobs& read, const std::vector<StoreRow>& rows);
    /// A publisher was refused because of this group.
    void note_refusal(Instant now) { history_.refused_at = now; }
    /// Before a stop. The driver repeats it until `is_handed_over`, or until it waits no longer.
    void hand_over(Instant now);

    /// Ends each input: moves jobs, and sends the changes.
    void settle(Instant now);
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const { return std::min(next_round_, exchange_.deadline()); }

    /// For one input of a worker or a person.
    [[nodiscard]] Dispatcher& dispatcher() {
        has_news_ = true;
        return dispatcher_;
    }
    [[nodiscard]] GroupHosts& hosts() { return hosts_; }
    [[nodiscard]] GroupStreams& streams() { return streams_; }
    [[nodiscard]] JobWriter& writer() { return writer_; }
    [[nodiscard]] JobCopies& copies() { return copies_; }

    [[nodiscard]] const GroupTerms& terms() const { return terms_; }
    [[nodiscard]] const GroupHosts& hosts() const { return hosts_; }
    [[nodiscard]] const Workers& workers() const { return workers_; }
    [[nodiscard]] const GroupStreams& streams() const { return streams_; }
    [[nodiscard]] const JobWriter& writer() const { return writer_; }
    [[nodiscard]] const JobCopies& copies() const { return copies_; }
    [[nodiscard]] const FailureExchange& failures() const { return failures_; }
    [[nodiscard]] const FailureStreak& streak() const { return streak_; }
    [[nodiscard]] const BacklogLimit& limit() const { return limit_; }
    [[nodiscard]] bool takes_jobs(Instant now) const { return ownership_.takes_jobs(now); }
    [[nodiscard]] bool awaits_workers(Instant now) const { return dispatcher_.awaits_workers(now); }
    [[nodiscard]] bool is_handed_over(Instant now) const { return exchange_.is_handed_over(now); }
    /// Whether our jobs up to this event are on the disks that their publisher waits for.
    [[nodiscard]] bool has_accepted(const EventKey& event) const {
        return writer_.has_stored(event) && standby_wait_.is_over(event);
    }
    /// Whether a living host has the job at a worker, or has queued it for one.
    [[nodiscard]] bool is_running(const wire::JobRow& row) const {
        return !row.is_resting &&
               (row.holder == context_.membership.self() || hosts_.is_peer(row.holder));
    }
    /// Whether this host is responsible for unfinished jobs, because it stores them.
    [[nodiscard]] bool keeps_jobs() const;
    /// Whether other members may have jobs that this host does not know of.
    [[nodiscard]] bool is_catching_up(Instant now) const;
    [[nodiscard]] Status status(Instant now) const;

private:
    GroupTerms terms_;
    const GroupContext& context_;
    const Instant informed_at_;  ///< By then, others have reported the jobs that we lack.
    GroupHosts hosts_;
    Workers workers_;
    GroupStreams streams_{context_, terms_};
    Ownership ownership_{context_, hosts_, workers_};
    BacklogLimit limit_{context_, terms_, streams_, hosts_, workers_};
    JobWriter writer_{context_, terms_, streams_, hosts_, limit_};
    StandbyWait standby_wait_{context_, terms_, streams_};
    StateExchange exchange_;
    JobCopies copies_;
    FailureExchange failures_;
    Dispatcher dispatcher_;
    FailureStreak streak_;
    Instant next_round_;
    bool has_news_ = false;  ///< The dispatcher may have work.
    Status history_;         ///< Its drops and refusals.
};

}  // namespace grapevine::protocol
