#include "protocol/groups/group.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "base/topics.hpp"

namespace grapevine::protocol {

Group::Group(Instant now, GroupTerms terms, const GroupContext& context, JobImage::Group image,
             std::uint64_t seed)
    : terms_(std::move(terms)),
      context_(context),
      informed_at_(std::max(context.start.settled_at, now + 4 * kGroupRound)),
      hosts_(now, context.membership, context.start.unknown_gone_at),
      exchange_(context, terms_, streams_, hosts_, workers_, ownership_, seed),
      copies_(context, terms_, streams_, workers_, ownership_, mix64(seed + 2)),
      failures_(context, terms_, streams_, hosts_, workers_, ownership_, copies_, mix64(seed + 3)),
      dispatcher_(context, streams_, hosts_, workers_, ownership_, exchange_, failures_,
                  mix64(seed + 1)),
      next_round_(now) {
    writer_.restore(now, std::move(image));
    copies_.delete_old(now);
    limit_.advance(now);
    context_.bus.events().retention().for_each([&](const Run& run) { handle(now, run); });
}

// -- Inputs --

void Group::set_terms(Instant now, GroupTerms terms) {
    const bool deletes = terms.deleted_before > terms_.deleted_before;
    terms_ = std::move(terms);
    if (!deletes) return;
    copies_.delete_old(now);
    writer_.save_now();
    context_.disk.scrub();
}

void Group::handle(Instant now, const Run& run) {
    if (run.published_at < terms_.begins_at) return;
    GroupStream* stream = streams_.find(run.stream);
    const bool is_own = context_.is_current(run.stream);
    std::uint64_t sequence = run.sequence.value();
    bool has_jobs = false;
    bool is_declined = false;
    run.entries.for_each([&](const BatchEntry& entry) {
        const std::uint64_t at = sequence++;
        if (!topic_matches(terms_.pattern, entry.topic)) {
            if (stream != nullptr) stream->state.pass(at);
            return;
        }
        if (!std::exchange(has_jobs, true)) {
            is_declined = is_own && limit_.is_unattended(now) && limit_.obstacle(now);
            stream = &streams_.open(now, run.stream);
            stream->is_published_here |= is_own;
            writer_.update_role(now, *stream);
        }
        if (is_declined) {
            ++history_.dropped;
            history_.dropped_at = now;
            return stream->state.decline(at);
        }
        const BatchEntry job{entry.topic, entry.payload.subspan(run.dependency_bytes)};
        copies_.add(*stream, {at, run.published_at, job});
        if (is_own) limit_.count(job);
    });
    if (!has_jobs) return;
    hosts_.note_activity(now, stream->named_owner());
    writer_.note_jobs(now, *stream);
    has_news_ = true;
}

void Group::handle(Instant now, MemberId from, const wire::JobNote& note) {
    exchange_.handle(now, from, note);
    copies_.handle(now, from, note);
    has_news_ = true;
}

void Group::handle(Instant /*now*/, MemberId from, const wire::JobRequest& request) {
    copies_.handle(from, request);
}

void Group::handle(Instant now, MemberId from, const wire::JobPart& part) {
    const GroupStream* const stream = copies_.handle(now, from, part);
    if (stream == nullptr) return;
    writer_.note_jobs(now, *stream);
    has_news_ = true;
}

void Group::handle(Instant now, MemberId from, const wire::JobBacklog& report) {
    copies_.handle(now, from, report);
}

void Group::handle(Instant now, MemberId from, const wire::JobStored& message) {
    if (!message.is_request) return standby_wait_.handle(message);
    writer_.handle(now, from, message);
    // A new standby can lack a long backlog, behind which the publisher must not wait.
    const GroupStream* const stream = streams_.find(message.stream);
    if (stream != nullptr && message.first <= stream->overdue_to &&
        stream->stored.lack_from(stream->state, message.first))
        copies_.prefer(*stream, message.first);
}

void Group::handle(Instant /*now*/, MemberId /*from*/, const wire::JobFailure& failure) {
    failures_.handle(failure);
}

void Group::handle(Instant /*now*/, MemberId from, const wire::JobFailureRequest& request) {
    failures_.handle(from, request);
}

void Group::handle(Instant now, MemberId from, const wire::JobOverdue& report) {
    failures_.handle(now, from, report);
}

void Group::loaded(Instant now, const ReadJobs& read, const std::vector<StoreRow>& rows) {
    copies_.loaded(now, read, rows);
    has_news_ = true;
}

void Group::hand_over(Instant now) {
    ownership_.begin_leaving();
    dispatcher_.dispatch(now);
    for (const wire::StreamId& id : streams_.open_ids())
        exchange_.ask_successor(now, streams_.at(id));
}

// -- The machine --

void Group::settle(Instant now) {
    if (std::exchange(has_news_, false)) dispatcher_.dispatch(now);
    exchange_.settle(now);
    standby_wait_.settle();
    if (context_.cache.has_room_for_pending()) copies_.resume(now);
}

void Group::advance(Instant now) {
    if (now < next_round_) return;
    next_round_ = now + kGroupRound;
    has_news_ = true;
    hosts_.expire(now);
    if (workers_.count() > 0 || !hosts_.offers().empty()) hosts_.note_workers(now);
    streams_.advance(now);
    limit_.advance(now);
    writer_.advance(now);
    standby_wait_.advance();
    for (const wire::StreamId& id : streams_.open_ids()) exchange_.exchange(now, streams_.at(id));
    copies_.advance(now);
    failures_.advance(now);
    dispatcher_.advance(now, streak_.advance(now, streams_.totals()));
}

// -- Questions --

bool Group::keeps_jobs() const {
    return std::ranges::any_of(streams_.open_ids(), [&](const wire::StreamId& id) {
        const GroupStream& stream = streams_.at(id);
        return (stream.is_writer || !stream.stored.is_empty()) &&
               stream.stored.backlog(stream.state).jobs > 0;
    });
}

bool Group::is_catching_up(Instant now) const {
    return now < std::max(informed_at_, context_.start.informed_at) || copies_.is_catching_up(now);
}

Group::Status Group::status(Instant now) const {
    Status status = history_;
    status.counters = dispatcher_.counters();
    status.is_catching_up = is_catching_up(now);
    status.has_unreadable = copies_.has_unreadable();
    JobTally all;
    for (const wire::StreamId& id : streams_.open_ids()) {
        const GroupStream& stream = streams_.at(id);
        const JobTally backlog = copies_.backlog(stream);
        if (backlog.jobs == 0) continue;
        all.add(backlog);
        status.is_parking_full |= streams_.is_parking_full(stream);
        std::uint64_t running = 0;
        std::uint64_t parked = 0;
        for (const auto& [sequence, row] : stream.state.rows()) {
            if (is_running(row)) {
                ++running;
            } else if (is_parked(row)) {
                ++parked;
            }
            if (row.failures >= 2) ++status.failing;
            status.failures_max = std::max(status.failures_max, row.failures);
        }
        running = std::min(running, backlog.jobs);
        status.running += running;
        status.parked += std::min(parked, backlog.jobs - running);
    }
    status.waiting = all.jobs - status.running;
    status.bytes = all.bytes;
    status.oldest = all.oldest;
    return status;
}

}  // namespace grapevine::protocol
