#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "base/random.hpp"
#include "protocol/groups/workers.hpp"

namespace grapevine::protocol {

/// The failed jobs that this host holds: when each is due, and which is placed next.
///
/// A back-off belongs to one turn of a row. So any host ends it by writing the next turn, and a
/// job whose back-off we do not know is due.
class Retries {
public:
    /// Jobs with the same route can go to the same places, so one that waits stands for all.
    struct Route {
        wire::StreamId stream;
        MemberId failed_host;
        WorkerId failed_worker{};  ///< Known only if it is ours.
        MemberId overdue_host{};   ///< The host that still runs a copy of the job.
        friend auto operator<=>(const Route&, const Route&) = default;
    };
    /// Returns false if the job has to wait.
    using Place = std::function<bool(const EventKey& job, const Route& route, Instant due_at)>;

    explicit Retries(std::uint64_t seed) : random_(seed) {}

    /// 1, 2, 4 and 8 seconds. A parked job rests for a minute, after ten more failures for ten
    /// minutes, and after a day of those for an hour.
    [[nodiscard]] static Duration back_off_after(std::uint32_t failures);

    /// `row` is the next one of the job. The time varies by a fifth, so that jobs spread out.
    void back_off(Instant now, const EventKey& job, const wire::JobRow& row, Duration time,
                  WorkerId failed_worker);
    /// Ends the back-off of the job in this round, if it has one.
    void wake(Instant now, const EventKey& job);
    /// Queues the job if it is due. `route` lacks the worker.
    void enqueue(Instant now, const EventKey& job, const wire::JobRow& row, Route route);
    /// Calls `place` with the queued jobs, the longest due first.
    void place_all(const Place& place);
    /// Begins a round with empty queues. Returns the jobs whose back-off has just ended.
    [[nodiscard]] std::vector<EventKey> advance(
        Instant now, const std::function<const wire::JobRow*(const EventKey&)>& own_row);

    [[nodiscard]] bool has_queued() const { return !queues_.empty(); }
    /// Whether the job is due in this turn of its row.
    [[nodiscard]] bool is_due(const EventKey& job, const wire::JobRow& row) const;

private:
    struct Rest {
        std::uint32_t turn = 0;
        Instant due_at{};
        WorkerId failed_worker{};
        bool is_due = false;
    };

    Random random_;
    std::map<EventKey, Rest> rests_;
    std::map<Route, std::set<std::pair<Instant, EventKey>>> queues_;
};

}  // namespace grapevine::protocol
