#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "protocol/groups/ownership.hpp"
#include "protocol/groups/state_exchange.hpp"

namespace grapevine::protocol {

/// Places the jobs of one group on hosts, and assigns those that we hold to our workers.
///
/// At any time one host may move a job, so the members need no agreement:
///
///     a job that            is moved by          to
///     has not begun         its stream's owner   the least loaded host with credit
///     waits for a slot      its holder           a free worker; back to the owner if it is surplus
///     has failed            its holder           another host, after a back-off
///     has a gone holder     its stream's owner   the least loaded host with credit
class Dispatcher {
public:
    enum class Verdict : std::uint8_t { done, failed };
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
               std::uint64_t seed)
        : context_(context),
          streams_(streams),
          hosts_(hosts),
          workers_(workers),
          ownership_(ownership),
          exchange_(exchange),
          random_(seed) {}

    /// `running`: the jobs that the worker has from an earlier connection.
    void put_worker(Instant now, WorkerId worker, Workers::Options options,
                    const std::vector<EventKey>& running);
    void remove_worker(Instant now, WorkerId worker, Departure departure);
    void answer(Instant now, WorkerId worker, const EventKey& job, Verdict verdict);

    /// Moves all jobs that can move. While we leave, that is to the successor.
    void dispatch(Instant now);
    /// One round: ends back-offs and leases, and takes the jobs of gone holders back.
    void advance(Instant now);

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
    void enqueue(Instant now, const EventKey& job);
    void write(Instant now, const EventKey& job, wire::JobRow row);
    void give_back(Instant now, const EventKey& job);
    void pass(Instant now, const EventKey& job, MemberId holder);
    void finish(Instant now, const EventKey& job);
    void fail(Instant now, const EventKey& job);
    [[nodiscard]] MemberId choose(const Offers& offers, const JobStream* window, MemberId avoided);
    void place_again(Instant now, const Offers& offers);
    void begin_jobs(Instant now, const Offers& offers);
    void assign(Instant now);
    void shed(Instant now);
    void review_rows(Instant now, const GroupStream& stream);
    void give_away(Instant now, GroupStream& stream);

    const GroupContext& context_;
    GroupStreams& streams_;
    const GroupHosts& hosts_;
    Workers& workers_;
    const Ownership& ownership_;
    StateExchange& exchange_;
    const MemberId self_ = context_.membership.self();
    Random random_;
    // Indexes of our own rows. They may have outdated entries, and are built again in each round.
    Queue waiting_;   ///< For a slot here.
    Queue unplaced_;  ///< For a host.
    std::map<EventKey, Instant> back_offs_;
    Instant claims_until_ = Instant::min();  ///< For the workers that the daemon has dismissed.
    Counters counters_;
};

}  // namespace grapevine::protocol
