#include "protocol/groups/dispatcher.hpp"

#include <algorithm>
#include <tuple>

#include "base/mutant.hpp"

namespace grapevine::protocol {
namespace {

constexpr Duration kBackOffMax = std::chrono::seconds(30);

std::uint32_t load_of(const std::map<MemberId, std::uint32_t>& loads, MemberId host) {
    const std::uint32_t* const load = find_value(loads, host);
    return load != nullptr ? *load : 0;
}

}  // namespace

// -- Workers --

void Dispatcher::put_worker(Instant now, WorkerId worker, Workers::Options options,
                            const std::vector<EventKey>& running) {
    workers_.put(worker, options);
    for (const EventKey& job : running) {
        workers_.lease(now, job, worker);
        if (const wire::JobRow* const row = own_row(job); row != nullptr && row->is_resting)
            write(now, job, {row->turn + 1, self_, row->failures});
    }
}

void Dispatcher::remove_worker(Instant now, WorkerId worker, Departure departure) {
    if (departure == Departure::dismissed) claims_until_ = now + kClaimTime;
    for (const EventKey& job : workers_.remove(worker)) {
        if (departure == Departure::lost) fail(now, job);
        if (departure == Departure::closed) enqueue(now, job);
        if (departure == Departure::dismissed) workers_.await_claim(now, job, claims_until_);
    }
}

void Dispatcher::answer(Instant now, WorkerId worker, const EventKey& job, Verdict verdict) {
    const bool is_in_time = workers_.answer(now, worker, job);
    if (verdict == Verdict::done) {
        if (!streams_.open(now, job.stream).state.finished_at(job.sequence.value()))
            ++counters_.done;
        finish(now, job);
    } else if (is_in_time) {
        fail(now, job);
    }
}

// -- Rows --

const wire::JobRow* Dispatcher::own_row(const EventKey& job) const {
    const GroupStream* const stream = streams_.find(job.stream);
    const wire::JobRow* const row =
        stream != nullptr ? stream->state.row(job.sequence.value()) : nullptr;
    return row != nullptr && row->holder == self_ ? row : nullptr;
}

/// Puts a job into the index that its row asks for.
void Dispatcher::enqueue(Instant now, const EventKey& job) {
    const wire::JobRow* const row = own_row(job);
    if (row == nullptr || workers_.leases().contains(job)) return;
    const GroupStream& stream = streams_.at(job.stream);
    if (ownership_.is_outdated(now, stream)) return;
    // A job that a worker of the last start may have had must count as an attempt.
    const GroupStart& start = context_.start;
    const Instant claims_end = stream.is_restored
                                   ? std::max(start.settled_at, start.informed_at + 2 * kGroupRound)
                                   : start.settled_at;
    if (now < claims_end && !row->is_resting) return workers_.await_claim(now, job, claims_end);
    const auto* const copy = find_value(stream.state.jobs(), job.sequence.value());
    if (copy == nullptr || (row->is_resting && back_offs_.contains(job))) return;
    (row->is_resting ? unplaced_ : waiting_).emplace(copy->published_at, job);
}

void Dispatcher::write(Instant now, const EventKey& job, wire::JobRow row) {
    streams_.open(now, job.stream).state.merge(job.sequence.value(), row);
    exchange_.announce(now, job, row.holder);
    enqueue(now, job);
}

void Dispatcher::give_back(Instant now, const EventKey& job) {
    const MemberId owner = ownership_.acting_owner(now, streams_.at(job.stream));
    pass(now, job, hosts_.is_peer(owner) ? owner : self_);
}

/// Gives a job of ours to `holder`, which places it again.
void Dispatcher::pass(Instant now, const EventKey& job, MemberId holder) {
    const wire::JobRow& row = *own_row(job);
    write(now, job, {row.turn + 1, holder, row.failures, true});
}

void Dispatcher::finish(Instant now, const EventKey& job) {
    streams_.open(now, job.stream).state.finish({job.sequence.value(), job.sequence.value()});
    exchange_.announce(now, job, kNobody);
}

void Dispatcher::fail(Instant now, const EventKey& job) {
    const wire::JobRow* const row = own_row(job);
    if (row == nullptr) return;
    ++counters_.failed;
    const Duration pause = std::chrono::seconds(1U << std::min(row->failures, 5U));
    back_offs_[job] = now + std::min(pause, kBackOffMax);
    write(now, job, {row->turn + 1, self_, row->failures + 1, true});
}

// -- Placing --

/// The least loaded host; nobody if none has credit. Each stream may use up the credit of a host by
/// itself, because its owner knows the load of other streams only a round later.
MemberId Dispatcher::choose(const Offers& offers, const JobStream* window, MemberId avoided) {
    std::tuple<bool, std::uint64_t, std::uint64_t, MemberId> best{true, UINT64_MAX, 0, kNobody};
    for (const GroupHosts::Offer& offer : offers) {
        if ((window != nullptr ? load_of(window->load(), offer.host) : 0) >= offer.room) continue;
        const std::uint64_t share =
            (std::uint64_t{load_of(streams_.totals().load, offer.host)} << 16U) / offer.slots;
        best = std::min(best, {offer.host == avoided, share, random_.next(), offer.host});
    }
    return std::get<MemberId>(best);
}

void Dispatcher::place_again(Instant now, const Offers& offers) {
    std::set<wire::StreamId> full;
    for (auto each = unplaced_.begin();
         each != unplaced_.end() && full.size() < streams_.open_ids().size();) {
        const EventKey job = each->second;
        if (full.contains(job.stream)) {
            ++each;
            continue;
        }
        const wire::JobRow* const row = own_row(job);
        if (row != nullptr && row->is_resting && !back_offs_.contains(job)) {
            // To another host than the owner, all hosts look full while there is a backlog.
            const GroupStream& stream = streams_.at(job.stream);
            const bool is_owner = ownership_.acting_owner(now, stream) == self_;
            const MemberId host = choose(offers, is_owner ? &stream.state : nullptr,
                                         row->failures > 0 ? self_ : kNobody);
            if (host == kNobody) {
                full.insert(job.stream);
                continue;
            }
            write(now, job, {row->turn + 1, host, row->failures});
        }
        each = unplaced_.erase(each);
    }
}

void Dispatcher::begin_jobs(Instant now, const Offers& offers) {
    for (const wire::StreamId& id : streams_.open_ids()) {
        GroupStream& stream = streams_.at(id);
        if (!ownership_.may_begin(now, stream)) continue;
        while (stream.state.rows().size() < kBegunJobsMax) {
            const std::uint64_t sequence = stream.state.next_to_begin();
            // Beyond the cache, we have a job only until it is stored, and others lack it.
            if (sequence == 0 || sequence >= stream.cache_end) break;
            const EventKey job{id, EventSequence(sequence)};
            const MemberId host =
                workers_.leases().contains(job) ? self_ : choose(offers, &stream.state, kNobody);
            if (host == kNobody) break;
            write(now, job, {1, host});
        }
    }
}

void Dispatcher::assign(Instant now) {
    while (!waiting_.empty()) {
        const EventKey job = waiting_.begin()->second;
        const wire::JobRow* const row = own_row(job);
        const auto* const copy =
            row != nullptr ? find_value(streams_.at(job.stream).state.jobs(), job.sequence.value())
                           : nullptr;
        if (copy != nullptr && !row->is_resting && !workers_.leases().contains(job)) {
            const auto worker = workers_.pick_free();
            if (!worker) return;
            workers_.lease(now, job, *worker);
            context_.outbox.push(Assignment{*worker, job, row->failures + 1, *copy});
        }
        waiting_.erase(waiting_.begin());
    }
}

/// Returns the newest waiting jobs to their owners while we hold more than our credit.
void Dispatcher::shed(Instant now) {
    const std::uint32_t credit = workers_.room(now);
    while (!waiting_.empty() && load_of(streams_.totals().load, self_) > credit) {
        const EventKey job = waiting_.extract(std::prev(waiting_.end())).value().second;
        const wire::JobRow* const row = own_row(job);
        if (row == nullptr || row->is_resting || workers_.leases().contains(job)) continue;
        give_back(now, job);
    }
}

/// The jobs at workers stay ours, because these may finish them and return after our restart.
void Dispatcher::give_away(Instant now, GroupStream& stream) {
    const MemberId successor = ownership_.successor(now, stream);
    if (successor == kNobody || ownership_.is_outdated(now, stream) || GV_MUTANT(keep_jobs_at_stop))
        return;
    exchange_.pass_ownership(now, stream, successor);
    for (const auto& [sequence, row] : stream.state.rows()) {
        const EventKey job{stream.id, EventSequence(sequence)};
        if (row.holder == self_ && !workers_.leases().contains(job)) pass(now, job, successor);
    }
}

void Dispatcher::dispatch(Instant now) {
    for (const EventKey& job : streams_.pop_arrivals()) enqueue(now, job);
    if (ownership_.is_leaving()) {
        for (const wire::StreamId& id : streams_.open_ids()) give_away(now, streams_.at(id));
        return;
    }
    if (ownership_.takes_jobs(now) && workers_.room(now) == 0) shed(now);
    if (const Offers offers = ownership_.offers(now); !offers.empty()) {
        place_again(now, offers);
        begin_jobs(now, offers);
    }
    if (ownership_.takes_jobs(now)) assign(now);
}

// -- Rounds --

void Dispatcher::review_rows(Instant now, const GroupStream& stream) {
    if (ownership_.is_outdated(now, stream)) return;
    const bool is_owner = ownership_.may_begin(now, stream);
    const bool has_other_owner = hosts_.is_peer(ownership_.acting_owner(now, stream));
    std::vector<std::uint64_t> lacked;
    for (const auto& [sequence, row] : stream.state.rows()) {
        const EventKey job{stream.id, EventSequence(sequence)};
        if (is_owner && hosts_.is_gone(now, row.holder)) {
            write(now, job, {row.turn + 1, self_, row.failures + (row.is_resting ? 0 : 1), true});
        } else if (row.holder == self_) {
            enqueue(now, job);
            // A job that we lack must not wait here while we look for a copy.
            if (sequence <= stream.overdue_to && !stream.state.jobs().contains(sequence) &&
                !workers_.leases().contains(job) && (!row.is_resting || has_other_owner))
                lacked.push_back(sequence);
        }
    }
    for (const std::uint64_t sequence : lacked) {
        const EventKey job{stream.id, EventSequence(sequence)};
        GV_MUTANT(finish_lacked_job) ? finish(now, job) : give_back(now, job);
    }
}

void Dispatcher::advance(Instant now) {
    std::erase_if(back_offs_, [&](const auto& each) { return each.second <= now; });
    for (const EventKey& job : workers_.expire(now)) fail(now, job);
    waiting_.clear();
    unplaced_.clear();
    for (const wire::StreamId& id : streams_.open_ids()) review_rows(now, streams_.at(id));
    if (!ownership_.takes_jobs(now)) return;
    assign(now);
    shed(now);
}

}  // namespace grapevine::protocol
