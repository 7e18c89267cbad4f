#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/checksum.hpp"
#include "base/random.hpp"
#include "protocol/groups/failure_exchange.hpp"
#include "protocol/groups/ownership.hpp"
#include "protocol/groups/retries.hpp"
#include "protocol/groups/retry_share.hpp"
#include "protocol/groups/state_exchange.hpp"

namespace grapevine::protocol {

/// Places the jobs of one group on hosts, and assigns those that we hold to our workers.
///
/// At any time one host may move a job, so the members need no agreement:
///
///     a job that            is moved by          to
///     has not begun         its stream's owner   the least loaded host with credit
///     waits for a slot      its holder           a free worker; back to the owner if it is surplus
///     has failed            its holder           the owner, after a back-off
///     is due again          the owner            another host; without one, another worker
///     has a gone holder     its stream's owner   the least loaded host with credit
class Dispatcher {
public:
    enum class Departure : std::uint8_t {
        closed,     ///< The worker has not begun the jobs that it still has.
        lost,       ///< Its connection has ended, so its jobs have failed.
        dismissed,  ///< The daemon has ended the connection, and the worker may return.
    };
    struct Counters {
        std::uint64_t done = 0;
        std::uint64_t failed = 0;
    };

    Dispatcher(const GroupContext& context, GroupStreams& streams, const GroupHosts& hosts,
               Workers& workers, const Ownership& ownership, StateExchange& exchange,
               FailureExchange& failures, std::uint64_t seed)
        : context_(context),
          streams_(streams),
          hosts_(hosts),
          workers_(workers),
          ownership_(ownership),
          exchange_(exchange),
          failures_(failures),
          random_(seed),
          retries_(mix64(seed)) {}

    /// `running`: the jobs that the worker has from an earlier connection.
    void put_worker(Instant now, WorkerId worker, Workers::Options options,
                    const std::vector<EventKey>& running);
    void remove_worker(Instant now, WorkerId worker, Departure departure);
    void answer_done(Instant now, WorkerId worker, const EventKey& job);
    void answer_failed(Instant now, WorkerId worker, const FailedJob& job);

    // A person may do these on any host.
    /// Also deletes a job. A worker that has it goes on.
    void finish(Instant now, const EventKey& job);
    /// Ends the back-off of a job. Returns false if it does not rest after a failure.
    bool retry_now(Instant now, const EventKey& job);

    /// Moves all jobs that can move. While we leave, that is to the successor.
    void dispatch(Instant now);
    /// One round: ends back-offs and leases, and takes the jobs of gone holders back.
    /// `has_succeeded`: since the last round, a job was finished on any host.
    void advance(Instant now, bool has_succeeded);

    /// Workers that have lost this daemon may still run, and return.
    [[nodiscard]] bool awaits_workers(Instant now) const {
        return !ownership_.takes_jobs(now) || now < claims_until_;
    }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    /// By the time of publication, so that the oldest job comes first.
    using Queue = std::set<std::pair<WallTime, EventKey>>;
    using Offers = std::vector<GroupHosts::Offer>;

    [[nodiscard]] const wire::JobRow* own_row(const EventKey& job) const;
    [[nodiscard]] const wire::JobRow* waiting_here(const EventKey& job) const;
    void enqueue(Instant now, const EventKey& job);
    void write(Instant now, const EventKey& job, wire::JobRow row);
    void give_back(Instant now, const EventKey& job);
    void pass(Instant now, const EventKey& job, MemberId holder);
    void fail(Instant now, const EventKey& job, WorkerId worker,
              const FailureExchange::Cause& cause);
    void rest(Instant now, const EventKey& job, std::uint32_t failures, Duration time,
              WorkerId worker);
    [[nodiscard]] bool runs_apart(const EventKey& job) const;
    [[nodiscard]] const JobStream* window_of(Instant now, const wire::StreamId& stream) const;
    [[nodiscard]] MemberId choose(const Offers& offers, const JobStream* window, MemberId avoided);
    void place_again(Instant now, const Offers& offers);
    bool place_retry(Instant now, Offers offers, const EventKey& job, const Retries::Route& route,
                     Instant due_at);
    void update_share(Instant now, const Offers& offers);
    void begin_jobs(Instant now, const Offers& offers);
    void start(Instant now, const EventKey& job, WorkerId worker);
    void assign(Instant now);
    void end_back_offs(Instant now, bool has_succeeded);
    void shed(Instant now);
    void review_rows(Instant now, const GroupStream& stream);
    void give_away(Instant now, GroupStream& stream);

    const GroupContext& context_;
    GroupStreams& streams_;
    const GroupHosts& hosts_;
    Workers& workers_;
    const Ownership& ownership_;
    StateExchange& exchange_;
    FailureExchange& failures_;
    const MemberId self_ = context_.membership.self();
    Random random_;
    // Indexes of our own rows. They may have outdated entries, and are built again in each round.
    Queue waiting_;   ///< For a slot here.
    Queue unplaced_;  ///< For a host, and have not failed.
    Retries retries_;
    RetryShare share_;
    Instant claims_until_ = Instant::min();  ///< For the workers that the daemon has dismissed.
    Counters counters_;
};

}  // namespace grapevine::protocol
