#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/strong.hpp"
#include "base/time.hpp"
#include "protocol/events/event_key.hpp"

namespace grapevine::protocol {

/// Chosen by the driver; not 0.
using WorkerId = Strong<struct WorkerIdTag, std::uint64_t>;

/// The workers of one group on this host, and the jobs that they have.
class Workers {
public:
    struct Options {
        std::uint32_t slots = 1;
        std::optional<Duration> timeout{};
    };
    /// A job at a worker. A lease without a worker waits for one to return and claim the job.
    struct Lease {
        WorkerId worker;
        Instant since{};
        Instant deadline = kNever;
        bool runs_apart = false;  ///< The job may be one that ends its worker.
    };
    /// A job that a worker still runs after its timeout.
    struct Overdue {
        WorkerId worker;
        Instant since{};
    };

    /// Adds a worker, or changes its options.
    void put(WorkerId worker, Options options) { workers_[worker].options = options; }
    /// Returns the jobs that it had, whose leases end.
    std::vector<EventKey> remove(WorkerId worker);
    /// Replaces an earlier lease of the job.
    void lease(Instant now, const EventKey& job, WorkerId worker, bool runs_apart);
    void await_claim(Instant now, const EventKey& job, Instant deadline) {
        leases_.try_emplace(job, Lease{{}, now, deadline});
    }
    /// Frees the slot. Returns false if the job had timed out, or was not at this worker.
    bool answer(Instant now, WorkerId worker, const EventKey& job, bool is_done);
    /// Ends the leases whose time is over, and returns them. Their slots stay taken.
    std::map<EventKey, Lease> expire(Instant now);

    /// A worker with a free slot. Workers take turns.
    [[nodiscard]] std::optional<WorkerId> pick_free(
        const std::function<bool(WorkerId)>& is_suitable = {});
    /// False if the worker has a copy of the job, or if both it and one of its jobs must run apart.
    [[nodiscard]] bool may_take(WorkerId worker, const EventKey& job, bool runs_apart) const;
    /// Whether a worker other than this one has a slot that is not overdue.
    [[nodiscard]] bool has_other(WorkerId worker) const;
    [[nodiscard]] std::size_t count() const { return workers_.size(); }
    [[nodiscard]] std::uint32_t slots() const;
    /// The slots that are not overdue, and as many more as the workers complete in 20 ms. So fast
    /// workers never wait for a round trip, and no job waits behind a slow one.
    [[nodiscard]] std::uint32_t room(Instant now) const;
    [[nodiscard]] const std::map<EventKey, Lease>& leases() const { return leases_; }
    [[nodiscard]] const std::multimap<EventKey, Overdue>& overdue() const { return overdue_; }

private:
    struct Worker {
        Options options;
        std::uint32_t leased = 0;
        std::uint32_t overdue = 0;
        std::uint32_t apart = 0;  ///< The part of `leased` that runs apart.
    };
    /// Many round trips and pauses between notes, also on a busy host.
    static constexpr Duration kQueueTime = std::chrono::milliseconds(20);

    void end(std::map<EventKey, Lease>::iterator lease);

    std::map<WorkerId, Worker> workers_;
    std::map<EventKey, Lease> leases_;
    std::multimap<EventKey, Overdue> overdue_;
    WorkerId last_picked_;
    Instant counting_since_{};
    std::uint32_t answers_ = 0;
    std::uint32_t earlier_answers_ = 0;  ///< The answers of the kQueueTime before.
};

}  // namespace grapevine::protocol
