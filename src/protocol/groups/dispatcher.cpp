#include "protocol/groups/dispatcher.hpp"

#include <algorithm>
#include <tuple>

#include "base/mutant.hpp"
#include "protocol/groups/limits.hpp"

namespace grapevine::protocol {
namespace {

/// A retry waits this long for another host or worker, which may be busy with a long job.
constexpr Duration kAvoidTime = std::chrono::seconds(30);
/// The rest of a job that no free worker may take now.
constexpr Duration kPostponement = std::chrono::seconds(1);
/// One lost worker is usually a deploy. After the second, the job itself may be the cause.
constexpr std::uint32_t kLostWorkersOfApart = 2;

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
        workers_.lease(now, job, worker, runs_apart(job));
        if (const wire::JobRow* const row = own_row(job); row != nullptr && row->is_resting)
            write(now, job, {row->turn + 1, self_, row->failures});
    }
}

void Dispatcher::remove_worker(Instant now, WorkerId worker, Departure departure) {
    if (departure == Departure::dismissed) claims_until_ = now + kClaimTime;
    for (const EventKey& job : workers_.remove(worker)) {
        if (departure == Departure::lost)
            fail(now, job, worker, {self_, "its worker has ended", true});
        if (departure == Departure::closed) enqueue(now, job);
        if (departure == Departure::dismissed) workers_.await_claim(now, job, claims_until_);
    }
}

void Dispatcher::answer_done(Instant now, WorkerId worker, const EventKey& job) {
    workers_.answer(now, worker, job, true);
    if (!streams_.open(now, job.stream).state.finished_at(job.sequence.value())) ++counters_.done;
    finish(now, job);
}

void Dispatcher::answer_failed(Instant now, WorkerId worker, const FailedJob& job) {
    if (workers_.answer(now, worker, job.id, false)) fail(now, job.id, worker, {self_, job.error});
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
    if (copy == nullptr) return;
    if (!row->is_resting || row->failures == 0) {
        (row->is_resting ? unplaced_ : waiting_).emplace(copy->published_at, job);
        return;
    }
    const std::vector<MemberId> overdue = failures_.overdue_hosts(job);
    if (overdue.size() >= kJobCopiesMax) return;
    const wire::JobFailure* const failure = stream.failures.find(job.sequence.value());
    retries_.enqueue(now, job, *row,
                     {.stream = job.stream,
                      .failed_host = failure != nullptr ? failure->host : kNobody,
                      .overdue_host = overdue.empty() ? kNobody : overdue.front()});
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

void Dispatcher::fail(Instant now, const EventKey& job, WorkerId worker,
                      const FailureExchange::Cause& cause) {
    const wire::JobRow* const row = own_row(job);
    if (row == nullptr) return;
    ++counters_.failed;
    failures_.record(now, job, row->failures + 1, cause);
    rest(now, job, row->failures + 1, Retries::back_off_after(row->failures + 1), worker);
}

void Dispatcher::rest(Instant now, const EventKey& job, std::uint32_t failures, Duration time,
                      WorkerId worker) {
    const wire::JobRow next{own_row(job)->turn + 1, self_, failures, true};
    retries_.back_off(now, job, next, time, worker);
    write(now, job, next);
}

// If the holder moves the job at the same moment, it may run twice.
bool Dispatcher::retry_now(Instant now, const EventKey& job) {
    const GroupStream& stream = streams_.at(job.stream);
    const wire::JobRow* const row = stream.state.row(job.sequence.value());
    if (row == nullptr || !row->is_resting || row->failures == 0) return false;
    const MemberId owner = ownership_.acting_owner(now, stream);
    const bool has_owner = owner == self_ || hosts_.is_peer(owner);
    write(now, job, {row->turn + 1, has_owner ? owner : row->holder, row->failures, true});
    return true;
}

bool Dispatcher::runs_apart(const EventKey& job) const {
    const GroupStream* const stream = streams_.find(job.stream);
    const wire::JobFailure* const failure =
        stream != nullptr ? stream->failures.find(job.sequence.value()) : nullptr;
    return failure != nullptr && failure->lost_workers >= kLostWorkersOfApart;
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

/// Null unless we own the stream: to another host, all hosts look full while there is a backlog.
const JobStream* Dispatcher::window_of(Instant now, const wire::StreamId& stream) const {
    const GroupStream& known = streams_.at(stream);
    return ownership_.acting_owner(now, known) == self_ ? &known.state : nullptr;
}

/// Returns false if the job has to wait.
bool Dispatcher::place_retry(Instant now, Offers offers, const EventKey& job,
                             const Retries::Route& route, Instant due_at) {
    const wire::JobRow* const row = own_row(job);
    if (row == nullptr || !retries_.is_due(job, *row)) return true;
    if (!share_.allows_one_more(streams_.totals().retries)) return false;
    std::erase_if(offers, [&](const GroupHosts::Offer& offer) {
        if (offer.room == 0 || offer.host != route.overdue_host) return offer.room == 0;
        const auto* const presence = find_value(hosts_.presence(), offer.host);
        return offer.host == self_ ? workers_.count() < 2
                                   : presence == nullptr || presence->workers < 2;
    });
    const bool avoids = now < due_at + kAvoidTime;
    const bool avoids_host = avoids && std::ranges::any_of(offers, [&](const auto& offer) {
                                 return offer.host != route.failed_host;
                             });
    const bool avoids_worker = avoids && workers_.has_other(route.failed_worker);
    const std::optional<WorkerId> worker = workers_.pick_free(
        [&](WorkerId each) { return !avoids_worker || each != route.failed_worker; });
    std::erase_if(offers, [&](const GroupHosts::Offer& offer) {
        return (avoids_host && offer.host == route.failed_host) || (offer.host == self_ && !worker);
    });
    const MemberId host = choose(offers, window_of(now, job.stream), route.failed_host);
    if (host == kNobody) return false;
    write(now, job, {row->turn + 1, host, row->failures});
    if (host == self_ && worker && waiting_here(job) != nullptr &&
        workers_.may_take(*worker, job, runs_apart(job)))
        start(now, job, *worker);
    return true;
}

void Dispatcher::update_share(Instant now, const Offers& offers) {
    RetryShare::Usage usage{.retries = streams_.totals().retries};
    for (const GroupHosts::Offer& offer : offers) usage.slots += std::min(offer.slots, offer.room);
    const auto is_new = [&](const auto& queued) {
        const wire::JobRow* const row = waiting_here(queued.second);
        return row != nullptr && row->failures == 0;
    };
    const auto has_new = [&](const wire::StreamId& id) {
        GroupStream& stream = streams_.at(id);
        return stream.state.next_to_begin() != 0 && streams_.has_room_to_begin(stream);
    };
    usage.new_jobs_wait = (usage.retries > 0 || retries_.has_queued()) &&
                          (!unplaced_.empty() || std::ranges::any_of(waiting_, is_new) ||
                           std::ranges::any_of(streams_.open_ids(), has_new));
    share_.update(now, usage);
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
        if (row != nullptr && row->is_resting && row->failures == 0) {
            const MemberId host = choose(offers, window_of(now, job.stream), kNobody);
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
        if (stream.state.next_to_begin() == 0 || !ownership_.may_begin(now, stream)) continue;
        while (streams_.has_room_to_begin(stream)) {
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

/// The row of a job that we hold and have, and that needs a worker; or null.
const wire::JobRow* Dispatcher::waiting_here(const EventKey& job) const {
    const wire::JobRow* const row = own_row(job);
    const bool waits = row != nullptr && !row->is_resting && !workers_.leases().contains(job) &&
                       streams_.at(job.stream).state.jobs().contains(job.sequence.value());
    return waits ? row : nullptr;
}

void Dispatcher::start(Instant now, const EventKey& job, WorkerId worker) {
    workers_.lease(now, job, worker, runs_apart(job));
    context_.outbox.push(Assignment{worker, job, own_row(job)->failures + 1,
                                    streams_.at(job.stream).state.jobs().at(job.sequence.value())});
}

void Dispatcher::assign(Instant now) {
    while (!waiting_.empty()) {
        const auto queued = *waiting_.begin();
        const EventKey& job = queued.second;
        if (const wire::JobRow* const row = waiting_here(job)) {
            std::optional<WorkerId> worker = workers_.pick_free();
            if (!worker) return;
            const auto may_take = [&](WorkerId each) {
                return workers_.may_take(each, job, runs_apart(job));
            };
            if (row->failures > 0 && !may_take(*worker)) worker = workers_.pick_free(may_take);
            // Waiting here would keep other jobs from the free slot.
            worker ? start(now, job, *worker) : rest(now, job, row->failures, kPostponement, {});
        }
        waiting_.erase(queued);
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
    const Offers offers = ownership_.offers(now);
    update_share(now, offers);
    if (!offers.empty()) {
        retries_.place_all([&](const EventKey& job, const Retries::Route& route, Instant due_at) {
            return place_retry(now, offers, job, route, due_at);
        });
        place_again(now, offers);
        begin_jobs(now, offers);
    }
    if (ownership_.takes_jobs(now)) assign(now);
    update_share(now, offers);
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
            if (!row.is_resting) {
                failures_.record(now, job, row.failures + 1,
                                 {row.holder, "its host was out of reach for 30 seconds", true});
            }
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

/// A success after failures may be the end of an outage, so the jobs that it has parked are due.
void Dispatcher::end_back_offs(Instant now, bool has_succeeded) {
    for (const wire::StreamId& id : streams_.open_ids()) {
        if (!has_succeeded || GV_MUTANT(never_wake_parked)) break;
        for (const std::uint64_t sequence : streams_.at(id).state.pop_newly_parked())
            retries_.wake(now, {id, EventSequence(sequence)});
    }
    // Only the owner knows at once when another host has room.
    const bool has_other_host = !hosts_.offers().empty();
    for (const EventKey& job :
         retries_.advance(now, [this](const EventKey& each) { return own_row(each); })) {
        if (has_other_host && hosts_.is_peer(ownership_.acting_owner(now, streams_.at(job.stream))))
            give_back(now, job);
    }
}

void Dispatcher::advance(Instant now, bool has_succeeded) {
    for (const auto& [job, lease] : workers_.expire(now)) {
        const bool is_lost = lease.worker == WorkerId();
        fail(now, job, lease.worker,
             {self_, is_lost ? "its worker has not returned to the daemon" : "it has timed out",
              is_lost});
    }
    end_back_offs(now, has_succeeded);
    waiting_.clear();
    unplaced_.clear();
    for (const wire::StreamId& id : streams_.open_ids()) review_rows(now, streams_.at(id));
    if (!ownership_.takes_jobs(now)) return;
    assign(now);
    shed(now);
}

}  // namespace grapevine::protocol
