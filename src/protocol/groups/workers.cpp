#include "protocol/groups/workers.hpp"

#include <algorithm>
#include <utility>

#include "protocol/find.hpp"
#include "protocol/groups/limits.hpp"

namespace grapevine::protocol {

std::vector<EventKey> Workers::remove(WorkerId worker) {
    std::vector<EventKey> jobs;
    for (const auto& [job, lease] : leases_) {
        if (lease.worker == worker) jobs.push_back(job);
    }
    for (const EventKey& job : jobs) leases_.erase(job);
    std::erase_if(overdue_, [&](const auto& each) { return each.second.worker == worker; });
    workers_.erase(worker);
    return jobs;
}

void Workers::lease(Instant now, const EventKey& job, WorkerId worker, bool runs_apart) {
    if (const auto earlier = leases_.find(job); earlier != leases_.end()) end(earlier);
    Worker& taker = workers_.at(worker);
    ++taker.leased;
    if (runs_apart) ++taker.apart;
    const auto& timeout = taker.options.timeout;
    leases_.emplace(job, Lease{worker, now, timeout ? now + *timeout : kNever, runs_apart});
}

void Workers::end(std::map<EventKey, Lease>::iterator lease) {
    if (Worker* const worker = find_value(workers_, lease->second.worker)) {
        --worker->leased;
        if (lease->second.runs_apart) --worker->apart;
    }
    leases_.erase(lease);
}

bool Workers::answer(Instant now, WorkerId worker, const EventKey& job, bool is_done) {
    for (auto [late, end] = overdue_.equal_range(job); late != end; ++late) {
        if (late->second.worker != worker) continue;
        --workers_.at(worker).overdue;
        overdue_.erase(late);
        return false;
    }
    const auto lease = leases_.find(job);
    if (lease == leases_.end() || lease->second.worker != worker) return false;
    if (now >= counting_since_ + kQueueTime) {
        earlier_answers_ = now < counting_since_ + 2 * kQueueTime ? answers_ : 0;
        answers_ = 0;
        counting_since_ = now;
    }
    if (is_done && now < lease->second.since + kQueueTime) ++answers_;
    end(lease);
    return true;
}

std::map<EventKey, Workers::Lease> Workers::expire(Instant now) {
    std::map<EventKey, Lease> expired;
    for (const auto& [job, lease] : leases_) {
        if (now < lease.deadline) continue;
        expired.emplace(job, lease);
        if (Worker* const worker = find_value(workers_, lease.worker)) {
            ++worker->overdue;
            overdue_.emplace(job, Overdue{lease.worker, now});
        }
    }
    for (const auto& [job, lease] : expired) end(leases_.find(job));
    return expired;
}

std::optional<WorkerId> Workers::pick_free(const std::function<bool(WorkerId)>& is_suitable) {
    auto next = workers_.upper_bound(last_picked_);
    for (std::size_t tried = 0; tried < workers_.size(); ++tried, ++next) {
        if (next == workers_.end()) next = workers_.begin();
        const Worker& worker = next->second;
        if (worker.leased + worker.overdue < worker.options.slots &&
            (!is_suitable || is_suitable(next->first)))
            return last_picked_ = next->first;
    }
    return std::nullopt;
}

bool Workers::may_take(WorkerId worker, const EventKey& job, bool runs_apart) const {
    const auto [first, end] = overdue_.equal_range(job);
    return !(runs_apart && workers_.at(worker).apart > 0) &&
           std::none_of(first, end, [&](const auto& each) { return each.second.worker == worker; });
}

bool Workers::has_other(WorkerId worker) const {
    return std::ranges::any_of(workers_, [&](const auto& each) {
        return each.first != worker && each.second.overdue < each.second.options.slots;
    });
}

std::uint32_t Workers::slots() const {
    std::uint32_t sum = 0;
    for (const auto& [id, worker] : workers_) sum += worker.options.slots;
    return sum;
}

std::uint32_t Workers::room(Instant now) const {
    std::uint32_t usable = 0;
    std::uint32_t closing = 0;  // Jobs at workers that take no more.
    for (const auto& [id, worker] : workers_) {
        const std::uint32_t slots =
            worker.options.slots - std::min(worker.options.slots, worker.overdue);
        usable += slots;
        closing += worker.leased - std::min(worker.leased, slots);
    }
    if (usable == 0) return 0;
    const bool is_recent = now < counting_since_ + 2 * kQueueTime;
    const std::uint32_t queue = is_recent ? std::max(answers_, earlier_answers_) : 0;
    return usable + closing + std::min<std::uint32_t>(queue, kQueuedJobsMax);
}

}  // namespace grapevine::protocol
