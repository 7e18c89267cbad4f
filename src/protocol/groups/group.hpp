#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/outbox.hpp"
#include "base/random.hpp"
#include "protocol/event_bus.hpp"
#include "protocol/groups/group_hosts.hpp"
#include "protocol/groups/job_fetcher.hpp"
#include "protocol/groups/job_stream.hpp"
#include "protocol/groups/workers.hpp"

namespace grapevine::protocol {

/// Give this job to this worker.
struct Assignment {
    WorkerId worker;
    EventKey id;
    std::uint32_t attempt = 1;
    JobStream::Job job;
};

/// The parts of the node that all groups use.
struct GroupContext {
    const Membership& membership;
    const EventBus& bus;
    Packer& packer;
    const ProtocolConfig& config;
};

/// One group of workers, as one member sees it. docs/internals/groups.md has the reasons.
///
/// Each event of the group's topics is a job, of which every member keeps a copy. At any time one
/// host may move a job, so the members need no agreement:
///
///     a job that            is moved by          to
///     has not begun         its stream's owner   the least loaded host with room
///     waits for a slot      its holder           a free worker; back to the owner if it is surplus
///     has failed            its holder           another host, after a rest
///     has a gone holder     its stream's owner   the least loaded host with room
///
/// The *owner* is the publisher, or the host to which a clean stop has handed the stream. While the
/// owner is gone, the host with slots and the lowest id acts for it. A host that has not published
/// a stream in this life first gets its state from all that may know more.
///
/// Changes go to the owner and to the new holder at once. In each round, a member with unfinished
/// jobs exchanges their whole state with the owner and with a random member, and fetches holes.
class Group {
public:
    struct Definition {
        std::string name;
        std::string pattern;
    };
    enum class Verdict : std::uint8_t { done, failed };
    enum class Departure : std::uint8_t {
        closed,     ///< The worker has not begun the jobs that it still has.
        lost,       ///< Its connection has ended, so its jobs have failed.
        dismissed,  ///< The daemon has ended the connection, and the worker may return.
    };
    struct Counters {
        std::uint64_t done = 0;
        std::uint64_t failed = 0;
        std::uint64_t dropped = 0;
    };
    struct Status {
        std::uint64_t waiting = 0;
        std::uint64_t running = 0;
        std::uint64_t failing = 0;  ///< Jobs that have failed at least twice.
        std::uint32_t failures_max = 0;
        EventKey most_failed{};
        std::optional<WallTime> oldest{};
        std::size_t bytes = 0;
        std::size_t bytes_max = 0;
        Counters counters{};
        Instant dropped_at = Instant::min();
        Instant had_workers_at{};
        bool is_catching_up = false;  ///< There may be jobs that these figures lack.
    };

    static constexpr Duration kRound = std::chrono::milliseconds(250);
    /// A worker that has lost its daemon returns within this time: libraries try every two seconds.
    static constexpr Duration kClaimTime = std::chrono::seconds(5);

    /// Until `settled_at`, workers of an earlier start may claim jobs, and we move none of ours.
    Group(Instant now, wire::GroupId id, Definition definition, const GroupContext& context,
          Instant settled_at, std::uint64_t seed, Outbox<std::variant<Assignment>>& outbox);
    Group(const Group&) = delete;  // Its streams point to its totals.
    Group& operator=(const Group&) = delete;

    /// `running`: the jobs that the worker has from an earlier connection.
    void put_worker(Instant now, WorkerId worker, Workers::Options options,
                    const std::vector<EventKey>& running);
    void remove_worker(Instant now, WorkerId worker, Departure departure);
    void answer(Instant now, WorkerId worker, const EventKey& job, Verdict verdict);

    void handle(Instant now, const Run& run);
    void handle(Instant now, MemberId from, const wire::JobNote& note);
    void handle(Instant now, MemberId from, const wire::JobRequest& request);
    void handle(Instant now, MemberId from, const wire::JobPart& part);
    void wipe(Instant now, WallTime before);
    /// Before a stop. The driver repeats it until `is_handed_over`, or until it waits no longer.
    void hand_over(Instant now);
    [[nodiscard]] bool is_handed_over(Instant now) const;

    /// Ends each input: moves jobs, and sends the changes.
    void settle(Instant now);
    void advance(Instant now);
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const Definition& definition() const { return definition_; }
    [[nodiscard]] GroupHosts& hosts() { return hosts_; }
    [[nodiscard]] const GroupHosts& hosts() const { return hosts_; }
    [[nodiscard]] const Workers& workers() const { return workers_; }
    [[nodiscard]] bool takes_jobs(Instant now) const { return now >= settled_at_ && !is_leaving_; }
    /// Workers that have lost this daemon may still run, and return.
    [[nodiscard]] bool awaits_workers(Instant now) const {
        return !takes_jobs(now) || now < claims_until_;
    }
    /// The host that acts for owners that are gone; nobody if no host has slots.
    [[nodiscard]] MemberId heir(Instant now) const;
    [[nodiscard]] Status status(Instant now) const;
    void check_invariants() const;

private:
    struct Stream {
        explicit Stream(JobTotals& totals) : state(totals) {}

        JobStream state;
        wire::JobRow owner;  ///< The turn 0 stands for the publisher.
        Instant changed_at{};
        JobFetcher fetcher;
        MemberId source;  ///< The last peer that had jobs.
        MemberId fetching_from;
        Instant fetched_at{};  ///< The last request, or part of an answer.
        /// The last job one round ago and in this round. Later ones may be on their way as events.
        std::uint64_t overdue_to = 0;
        std::uint64_t seen_to = 0;
        Instant acting_since = kNever;
        std::map<MemberId, std::uint8_t> next_pages;  ///< kWhole after the last page.
        bool is_synced = false;
        bool is_handed_over = false;
    };
    /// By the time of publication, so that the oldest job comes first.
    using Queue = std::set<std::pair<WallTime, EventKey>>;
    using Offers = std::vector<GroupHosts::Offer>;

    // group.cpp: jobs
    Stream& open(Instant now, const wire::StreamId& id);
    [[nodiscard]] const wire::JobRow* own_row(const EventKey& job) const;
    void file(Instant now, const EventKey& job);
    void write(Instant now, const EventKey& job, wire::JobRow row);
    void give_back(Instant now, const EventKey& job);
    void rest(Instant now, const EventKey& job, MemberId holder);
    void finish(Instant now, const EventKey& job);
    void fail(Instant now, const EventKey& job);
    [[nodiscard]] MemberId acting_owner(Instant now, const wire::StreamId& id) const;
    [[nodiscard]] bool may_begin(Instant now, const wire::StreamId& id) const;
    [[nodiscard]] Offers all_offers(Instant now) const;
    [[nodiscard]] MemberId choose(const Offers& offers, const JobStream* window, MemberId avoided);
    void place(Instant now);
    void deliver(Instant now);
    void shed(Instant now);
    void trim(Instant now);
    void review_rows(Instant now, const wire::StreamId& id);

    // group_notes.cpp: the exchange with other members
    void announce(Instant now, const EventKey& job, MemberId holder);
    void merge(Instant now, const wire::JobNote& note);
    void send(Instant now, MemberId to, wire::JobNote head,
              const std::vector<wire::JobSpan>& spans);
    void send_whole(Instant now, MemberId to, const wire::StreamId& id, bool wants_reply);
    void send_changes(Instant now);
    void exchange(Instant now, const wire::StreamId& id);
    void start_fetching(Instant now, const wire::StreamId& id);
    void fetch(Instant now, const wire::StreamId& id);
    [[nodiscard]] MemberId taker_of(Instant now, const wire::StreamId& id) const;
    void give_away(Instant now, const wire::StreamId& id);

    const wire::GroupId id_;
    const Definition definition_;
    const GroupContext context_;
    const MemberId self_ = context_.membership.self();
    const Instant settled_at_;
    const Instant informed_at_;  ///< By then, others have reported the jobs that we lack.
    Random random_;
    Outbox<std::variant<Assignment>>& outbox_;
    GroupHosts hosts_{context_.membership};
    Workers workers_;
    JobTotals totals_;
    std::map<wire::StreamId, Stream> streams_;
    std::set<wire::StreamId> open_;  ///< The streams with jobs here, or with recent changes.

    // Indexes of our own rows. They may have outdated entries, and are built again in each round.
    Queue waiting_;  ///< For a slot here.
    Queue rested_;   ///< For a host.
    std::map<EventKey, Instant> rests_;

    std::map<MemberId, std::map<wire::StreamId, std::vector<std::uint64_t>>> unsent_;
    Instant next_note_{};
    Instant next_round_;
    Instant claims_until_ = Instant::min();  ///< For the workers that the daemon has dismissed.
    Instant trimmed_at_ = Instant::min();
    bool has_news_ = false;  ///< `settle` may have work.
    bool is_leaving_ = false;
    bool has_seen_workers_ = false;
    Status history_;  ///< Its counters and times.
};

}  // namespace grapevine::protocol
