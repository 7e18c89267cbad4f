#include "protocol/groups/group.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>

#include "base/mutant.hpp"
#include "base/topics.hpp"
#include "protocol/groups/limits.hpp"

namespace grapevine::protocol {
namespace {

constexpr Duration kRestMax = std::chrono::seconds(30);

std::uint32_t load_of(const std::map<MemberId, std::uint32_t>& loads, MemberId host) {
    const std::uint32_t* const load = find_value(loads, host);
    return load != nullptr ? *load : 0;
}

}  // namespace

Group::Group(Instant now, wire::GroupId id, Definition definition, const GroupContext& context,
             Instant settled_at, std::uint64_t seed, Outbox<std::variant<Assignment>>& outbox)
    : id_(id),
      definition_(std::move(definition)),
      context_(context),
      settled_at_(settled_at),
      informed_at_(std::max(settled_at, now + 4 * kRound)),
      random_(seed),
      outbox_(outbox),
      next_round_(now),
      history_{.had_workers_at = now} {
    context_.bus.events().retention().for_each([&](const Run& run) { handle(now, run); });
}

// -- Inputs --

void Group::handle(Instant now, const Run& run) {
    Stream* stream = find_value(streams_, run.stream);
    EventKey job{run.stream, run.sequence};
    bool is_open = false;
    run.entries.for_each([&](const BatchEntry& entry) {
        const std::uint64_t sequence = job.sequence.value();
        if (topic_matches(definition_.pattern, entry.topic)) {
            if (!std::exchange(is_open, true)) stream = &open(now, run.stream);
            const BatchEntry event{entry.topic, entry.payload.subspan(run.dependency_bytes)};
            if (stream->state.add(sequence, run.published_at, event)) file(now, job);
        } else if (stream != nullptr) {
            stream->state.pass(sequence);
        }
        job.sequence = job.sequence.next();
    });
    if (is_open)
        hosts_.note_activity(now,
                             stream->owner.turn > 0 ? stream->owner.holder : run.stream.publisher);
}

void Group::put_worker(Instant now, WorkerId worker, Workers::Options options,
                       const std::vector<EventKey>& running) {
    workers_.put(worker, options);
    for (const EventKey& job : running) {
        workers_.lease(now, job, worker);
        if (const wire::JobRow* const row = own_row(job); row != nullptr && row->is_resting)
            write(now, job, {row->turn + 1, self_, row->failures});
    }
    has_news_ = true;
}

void Group::remove_worker(Instant now, WorkerId worker, Departure departure) {
    if (departure == Departure::dismissed) claims_until_ = now + kClaimTime;
    for (const EventKey& job : workers_.remove(worker)) {
        if (departure == Departure::lost) fail(now, job);
        if (departure == Departure::closed) file(now, job);
        if (departure == Departure::dismissed) workers_.await_claim(now, job, claims_until_);
    }
    has_news_ = true;
}

void Group::answer(Instant now, WorkerId worker, const EventKey& job, Verdict verdict) {
    const bool is_in_time = workers_.answer(now, worker, job);
    if (verdict == Verdict::done) {
        history_.counters.done +=
            open(now, job.stream).state.finished_at(job.sequence.value()) ? 0 : 1;
        finish(now, job);
    } else if (is_in_time) {
        fail(now, job);
    }
    has_news_ = true;
}

void Group::wipe(Instant now, WallTime before) {
    for (const wire::StreamId& id : open_) {
        std::vector<std::uint64_t> wiped;
        for (const auto& [sequence, job] : streams_.at(id).state.jobs()) {
            if (job.published_at < before) wiped.push_back(sequence);
        }
        for (const std::uint64_t each : wiped) open(now, id).state.finish({each, each});
    }
}

// -- Rows --

Group::Stream& Group::open(Instant now, const wire::StreamId& id) {
    if (streams_.size() >= kJobStreamsMax && !streams_.contains(id)) {
        const auto oldest = std::ranges::min_element(streams_, {}, [&](const auto& each) {
            return open_.contains(each.first) ? kNever : each.second.changed_at;
        });
        // Streams with jobs stay, because the group's bytes limit them.
        if (!open_.contains(oldest->first)) {
            oldest->second.state.finish(oldest->second.state.known());
            streams_.erase(oldest);
        }
    }
    Stream& stream = streams_.try_emplace(id, totals_).first->second;
    open_.insert(id);
    stream.changed_at = now;
    has_news_ = true;
    return stream;
}

const wire::JobRow* Group::own_row(const EventKey& job) const {
    const Stream* const stream = find_value(streams_, job.stream);
    const wire::JobRow* const row =
        stream != nullptr ? stream->state.row(job.sequence.value()) : nullptr;
    return row != nullptr && row->holder == self_ ? row : nullptr;
}

/// Puts a job into the index that its row asks for.
void Group::file(Instant now, const EventKey& job) {
    const wire::JobRow* const row = own_row(job);
    if (row == nullptr || workers_.leases().contains(job)) return;
    if (now < settled_at_ && !row->is_resting) return workers_.await_claim(now, job, settled_at_);
    const auto* const copy = find_value(streams_.at(job.stream).state.jobs(), job.sequence.value());
    if (copy == nullptr || (row->is_resting && rests_.contains(job))) return;
    (row->is_resting ? rested_ : waiting_).emplace(copy->published_at, job);
}

void Group::write(Instant now, const EventKey& job, wire::JobRow row) {
    open(now, job.stream).state.merge(job.sequence.value(), row);
    announce(now, job, row.holder);
    file(now, job);
}

void Group::give_back(Instant now, const EventKey& job) {
    const MemberId owner = acting_owner(now, job.stream);
    rest(now, job, hosts_.is_peer(owner) ? owner : self_);
}

/// Gives a job of ours to `holder`, which places it again.
void Group::rest(Instant now, const EventKey& job, MemberId holder) {
    const wire::JobRow& row = *own_row(job);
    write(now, job, {row.turn + 1, holder, row.failures, true});
}

void Group::finish(Instant now, const EventKey& job) {
    open(now, job.stream).state.finish({job.sequence.value(), job.sequence.value()});
    announce(now, job, kNobody);
}

void Group::fail(Instant now, const EventKey& job) {
    const wire::JobRow* const row = own_row(job);
    if (row == nullptr) return;
    ++history_.counters.failed;
    const Duration pause = std::chrono::seconds(1 << std::min(row->failures, 5U));
    rests_[job] = now + std::min(pause, kRestMax);
    write(now, job, {row->turn + 1, self_, row->failures + 1, true});
}

// -- Who moves what --

Group::Offers Group::all_offers(Instant now) const {
    Offers offers = hosts_.offers();
    if (takes_jobs(now) && workers_.slots() > 0)
        offers.push_back({self_, workers_.slots(), workers_.room(now)});
    return offers;
}

MemberId Group::heir(Instant now) const {
    const Offers offers = all_offers(now);
    return offers.empty() ? kNobody : std::ranges::min(offers, {}, &GroupHosts::Offer::host).host;
}

MemberId Group::acting_owner(Instant now, const wire::StreamId& id) const {
    const wire::JobRow& row = streams_.at(id).owner;
    const MemberId owner = row.turn > 0 ? row.holder : id.publisher;
    return hosts_.is_gone(now, owner) ? heir(now) : owner;
}

bool Group::may_begin(Instant now, const wire::StreamId& id) const {
    const Stream& stream = streams_.at(id);
    if (is_leaving_ || acting_owner(now, id) != self_) return false;
    const bool is_own = id.publisher == self_ && id.epoch == context_.bus.epoch();
    return (is_own && stream.owner.turn == 0) || stream.is_synced || GV_MUTANT(begin_unsynced);
}

/// The least loaded host; nobody if none has room. Each stream may fill the room of a host by
/// itself, because its owner knows the load of other streams only a round later.
MemberId Group::choose(const Offers& offers, const JobStream* window, MemberId avoided) {
    std::tuple<bool, std::uint64_t, std::uint64_t, MemberId> best{true, UINT64_MAX, 0, kNobody};
    for (const GroupHosts::Offer& offer : offers) {
        if ((window != nullptr ? load_of(window->load(), offer.host) : 0) >= offer.room) continue;
        const std::uint64_t share =
            (std::uint64_t{load_of(totals_.load, offer.host)} << 16U) / offer.slots;
        best = std::min(best, {offer.host == avoided, share, random_.next(), offer.host});
    }
    return std::get<MemberId>(best);
}

void Group::place(Instant now) {
    const Offers offers = all_offers(now);
    if (offers.empty()) return;
    std::set<wire::StreamId> full;
    for (auto each = rested_.begin(); each != rested_.end() && full.size() < open_.size();) {
        const EventKey job = each->second;
        if (full.contains(job.stream)) {
            ++each;
            continue;
        }
        const wire::JobRow* const row = own_row(job);
        if (row != nullptr && row->is_resting && !rests_.contains(job)) {
            // To another host than the owner, all hosts look full while there is a backlog.
            const bool is_owner = acting_owner(now, job.stream) == self_;
            const MemberId host =
                choose(offers, is_owner ? &streams_.at(job.stream).state : nullptr,
                       row->failures > 0 ? self_ : kNobody);
            if (host == kNobody) {
                full.insert(job.stream);
                continue;
            }
            write(now, job, {row->turn + 1, host, row->failures});
        }
        each = rested_.erase(each);
    }
    for (const wire::StreamId& id : open_) {
        JobStream& state = streams_.at(id).state;
        if (!may_begin(now, id)) continue;
        while (state.rows().size() < kBegunJobsMax) {
            const EventKey job{id, EventSequence(state.next_to_begin())};
            if (job.sequence == EventSequence()) break;
            const MemberId host =
                workers_.leases().contains(job) ? self_ : choose(offers, &state, kNobody);
            if (host == kNobody) break;
            write(now, job, {1, host});
        }
    }
}

void Group::deliver(Instant now) {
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
            outbox_.push(Assignment{*worker, job, row->failures + 1, *copy});
        }
        waiting_.erase(waiting_.begin());
    }
}

/// Returns the newest waiting jobs to their owners while we hold more than our room.
void Group::shed(Instant now) {
    const std::uint32_t room = workers_.room(now);
    while (!waiting_.empty() && load_of(totals_.load, self_) > room) {
        const EventKey job = waiting_.extract(std::prev(waiting_.end())).value().second;
        const wire::JobRow* const row = own_row(job);
        if (row == nullptr || row->is_resting || workers_.leases().contains(job)) continue;
        give_back(now, job);
    }
}

/// Above the limit, removes the oldest jobs that take no slot. Only the host that may move a job
/// drops it. The others just free their copies, because their view of the group may be outdated.
void Group::trim(Instant now) {
    const std::size_t limit = kGroupRetentionsMax * context_.config.retention_bytes;
    if (totals_.bytes <= limit) return;
    trimmed_at_ = now;
    Queue oldest;
    const auto consider = [&](const wire::StreamId& id, std::uint64_t from) {
        const JobStream& state = streams_.at(id).state;
        const auto job =
            std::find_if(state.jobs().lower_bound(from), state.jobs().end(), [&](const auto& each) {
                return state.row(each.first) == nullptr || state.row(each.first)->is_resting;
            });
        if (job != state.jobs().end())
            oldest.emplace(job->second.published_at, EventKey{id, EventSequence(job->first)});
    };
    for (const wire::StreamId& id : open_) consider(id, 0);
    // A little more than is needed, so that not each new job causes this search.
    while (!oldest.empty() && totals_.bytes > limit - limit / 256) {
        const EventKey job = oldest.extract(oldest.begin()).value().second;
        JobStream& state = streams_.at(job.stream).state;
        const wire::JobRow* const row = state.row(job.sequence.value());
        const MemberId mover = row != nullptr ? row->holder : acting_owner(now, job.stream);
        if (mover == self_ || mover == kNobody) {
            finish(now, job);
            ++history_.counters.dropped;
            history_.dropped_at = now;
        } else {
            state.forget(job.sequence.value());
        }
        consider(job.stream, job.sequence.value());
    }
}

void Group::review_rows(Instant now, const wire::StreamId& id) {
    const Stream& stream = streams_.at(id);
    const bool is_owner = may_begin(now, id);
    std::vector<std::uint64_t> lacked;
    for (const auto& [sequence, row] : stream.state.rows()) {
        const EventKey job{id, EventSequence(sequence)};
        if (is_owner && hosts_.is_gone(now, row.holder)) {
            write(now, job, {row.turn + 1, self_, row.failures + (row.is_resting ? 0 : 1), true});
        } else if (row.holder == self_) {
            file(now, job);
            if (!row.is_resting && sequence <= stream.overdue_to &&
                !stream.state.jobs().contains(sequence) && !workers_.leases().contains(job))
                lacked.push_back(sequence);
        }
    }
    // A job that we lack must not take a slot while we look for a copy.
    for (const std::uint64_t sequence : lacked) {
        const EventKey job{id, EventSequence(sequence)};
        GV_MUTANT(finish_lacked_job) ? finish(now, job) : give_back(now, job);
    }
}

// -- The machine --

void Group::settle(Instant now) {
    if (has_news_) {
        if (is_leaving_) {
            for (const wire::StreamId& id : open_) give_away(now, id);
        } else {
            if (takes_jobs(now) && workers_.room(now) == 0) shed(now);
            place(now);
            if (takes_jobs(now)) deliver(now);
        }
        trim(now);
        has_news_ = false;
    }
    if (!unsent_.empty() && now >= next_note_) send_changes(now);
}

void Group::advance(Instant now) {
    if (now < next_round_) return;
    next_round_ = now + kRound;
    has_news_ = true;
    hosts_.expire(now);
    if (workers_.count() > 0 || !hosts_.offers().empty()) {
        history_.had_workers_at = now;
        has_seen_workers_ = true;
    }
    std::erase_if(rests_, [&](const auto& each) { return each.second <= now; });
    for (const EventKey& job : workers_.expire(now)) fail(now, job);
    std::erase_if(open_, [&](const wire::StreamId& id) {
        Stream& stream = streams_.at(id);
        // After its last change a stream stays open, so that a lost note is repeated.
        const Duration stay = stream.state.has_holes() ? GroupHosts::kSilence : 8 * kRound;
        if (!stream.state.jobs().empty() || now < stream.changed_at + stay) return false;
        stream.acting_since = kNever;
        stream.is_synced = false;
        stream.next_pages.clear();
        return true;
    });
    waiting_.clear();
    rested_.clear();
    for (const wire::StreamId& id : open_) {
        exchange(now, id);
        review_rows(now, id);
    }
    if (!takes_jobs(now)) return;
    deliver(now);
    shed(now);
}

Instant Group::deadline() const {
    return unsent_.empty() ? next_round_ : std::min(next_round_, next_note_);
}

Group::Status Group::status(Instant now) const {
    Status status = history_;
    status.is_catching_up = now < informed_at_;
    status.bytes = totals_.bytes;
    status.bytes_max = kGroupRetentionsMax * context_.config.retention_bytes;
    for (const wire::StreamId& id : open_) {
        const JobStream& state = streams_.at(id).state;
        status.is_catching_up |= state.has_holes() && now < streams_.at(id).fetched_at + 2 * kRound;
        if (state.jobs().empty()) continue;
        const WallTime oldest = state.jobs().begin()->second.published_at;
        status.oldest = std::min(oldest, status.oldest.value_or(oldest));
        status.waiting += state.jobs().size();
        for (const auto& [sequence, row] : state.rows()) {
            if (!state.jobs().contains(sequence)) continue;
            if (!row.is_resting && (row.holder == self_ || hosts_.is_peer(row.holder)))
                ++status.running;
            if (row.failures >= 2) ++status.failing;
            if (row.failures <= status.failures_max) continue;
            status.failures_max = row.failures;
            status.most_failed = {id, EventSequence(sequence)};
        }
    }
    status.waiting -= status.running;
    return status;
}

void Group::check_invariants() const {
    std::map<MemberId, std::uint32_t> load;
    for (const auto& [id, stream] : streams_) {
        stream.state.check_invariants();
        assert(stream.state.jobs().empty() || open_.contains(id));
        for (const auto& [sequence, row] : stream.state.rows()) {
            if (!row.is_resting) ++load[row.holder];
        }
    }
    assert(load == totals_.load);
}

}  // namespace grapevine::protocol
