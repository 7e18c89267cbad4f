#include "protocol/groups/job_writer.hpp"

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"

namespace grapevine::protocol {
namespace {

/// A job waits for at most two of these, so a power cut costs less than a second.
constexpr Duration kSaveInterval = 2 * kGroupRound;
/// Long enough for a record of the shared map to spread, and to reach our disk.
constexpr Duration kReviewInterval = std::chrono::seconds(5);
/// The jobs of one stream in one commit. Encoding them takes a few milliseconds.
constexpr std::size_t kCommitBytes = std::size_t{2} << 20U;
/// The failures of one stream in one commit: about a megabyte at most.
constexpr std::size_t kCommitFailures = 2048;

std::vector<wire::JobFailure> unstored_failures(const GroupStream& stream, std::size_t count_max) {
    return stream.failures.unstored(stream.stored.is_empty() ? 0 : count_max);
}

}  // namespace

void JobWriter::restore(Instant now, JobImage::Group image) {
    definition_ = std::move(image.definition);
    for (auto& [id, stored] : image.streams) {
        if (!stored.state && stored.jobs.is_empty()) {
            context_.disk.erase(keys_of_failures(terms_.id, id));
            continue;
        }
        GroupStream& stream = streams_.open(now, id);
        stream.is_restored = true;
        for (const wire::JobFailure& failure : stored.failures) {
            stream.failures.merge(failure);
            stream.failures.note_stored(failure);
        }
        stream.stored = std::move(stored.jobs);
        for (const auto& [first, extent] : stream.stored.extents())
            stream.state.extend(extent.range);
        if (!stored.state) continue;
        stream.state.extend(stored.state->known);
        stream.owner = stored.state->owner;
        for (const wire::JobSpan& span : stored.state->spans) {
            if (span.row.turn == 0) stream.state.finish({span.first, span.last});
            for (std::uint64_t at = span.first; span.row.turn > 0 && at <= span.last; ++at)
                stream.state.merge(at, span.row);
        }
        progress_[id].saved = revision_of(stream);
    }
}

// -- What is due --

void JobWriter::update_role(Instant now, GroupStream& stream) {
    const MemberId self = context_.membership.self();
    const Progress* const progress = find_value(progress_, stream.id);
    stream.is_writer =
        stream.is_published_here ||
        (limit_.has_room_for_others(now) &&
         (stream.id.publisher == self || (progress != nullptr && now < progress->awaited_until) ||
          contains(context_.standbys.of(stream.id.publisher), self)));
}

bool JobWriter::is_urgent(Instant now, const GroupStream& stream) const {
    if (stream.is_published_here && context_.disk.settings().ack == JobSettings::Ack::disk)
        return true;
    const Progress* const progress = find_value(progress_, stream.id);
    return is_closed_ || (progress != nullptr && now < progress->awaited_until) ||
           !context_.cache.has_room_for_pending() ||
           stream.state.unstored_bytes() >= context_.cache.budget / 8;
}

bool JobWriter::has_due_jobs(Instant now, const GroupStream& stream) {
    return stream.is_writer && stream.state.unstored_count() > 0 &&
           (is_urgent(now, stream) || stream.state.first_unstored() <= progress_[stream.id].due_to);
}

void JobWriter::note_jobs(Instant now, const GroupStream& stream) {
    if (has_due_jobs(now, stream)) due_.insert(stream.id);
}

void JobWriter::request_state(const GroupStream& stream) {
    Progress& progress = progress_[stream.id];
    if (progress.saved == revision_of(stream) && stream.stored.finished(stream.state).empty() &&
        unstored_failures(stream, 1).empty())
        return;
    progress.is_state_due = true;
    due_.insert(stream.id);
}

void JobWriter::save_now() {
    for (const wire::StreamId& id : streams_.open_ids()) {
        const GroupStream& stream = streams_.at(id);
        // Our own jobs can finish before their commit. Other members still retain those events.
        const bool is_flushed =
            stream.is_published_here && context_.disk.settings().ack == JobSettings::Ack::disk;
        if (is_flushed || !stream.stored.is_empty() || stream.failures.has_stored())
            request_state(stream);
    }
}

void JobWriter::close(Instant now) {
    is_closed_ = true;
    for (const auto& [id, stream] : streams_.all()) {
        note_jobs(now, stream);
        const bool is_recorded = !streams_.open_ids().contains(id) &&
                                 context_.finished.has(now, terms_.id, id, stream.state);
        if (!is_recorded && !GV_MUTANT(stop_without_state)) request_state(stream);
    }
}

void JobWriter::advance(Instant now) {
    const bool is_save = now >= next_save_;
    for (const wire::StreamId& id : streams_.open_ids()) {
        GroupStream& stream = streams_.at(id);
        update_role(now, stream);
        Progress& progress = progress_[id];
        if (is_save) progress.due_to = std::exchange(progress.seen_to, stream.state.known().last);
        note_jobs(now, stream);
    }
    if (is_save) {
        // Half a round early, because rounds begin a little late.
        next_save_ = now + kSaveInterval - kGroupRound / 2;
        save_now();
    }
    if (now >= next_review_ && now >= context_.start.informed_at) {
        next_review_ = now + kReviewInterval;
        record_ended_streams(now);
    }
}

// -- Commits --

void JobWriter::plan(Instant now, CommitJobs& commit) {
    for (const wire::StreamId& id : std::exchange(due_, {})) {
        const GroupStream* const stream = streams_.find(id);
        if (stream == nullptr) continue;
        Planned& planned = planned_.emplace_back(Planned{id});
        if (has_due_jobs(now, *stream)) plan_jobs(now, *stream, commit, planned);
        if (!std::exchange(progress_[id].is_state_due, false)) continue;
        planned.state = revision_of(*stream);
        commit.written.push_back(
            row_of(terms_.id, id,
                   StoredState{stream->state.known(), stream->owner, stream->state.spans()}));
        planned.erased = stream->stored.finished(stream->state);
        for (const JobStream::Range& range : planned.erased)
            commit.erased.push_back(keys_of(terms_.id, id, range));
        plan_failures(*stream, commit, planned);
    }
    // The shared map is written lazily, and can be wiped.
    const StoredDefinition definition{terms_.text(), terms_.defined_at, terms_.is_established};
    if (planned_.empty() || definition_ == definition) return;
    definition_ = definition;
    commit.written.push_back(row_of(terms_.id, definition));
}

void JobWriter::plan_jobs(Instant now, const GroupStream& stream, CommitJobs& commit,
                          Planned& planned) {
    const JobStream& state = stream.state;
    const std::uint64_t last = is_urgent(now, stream) ? UINT64_MAX : progress_[stream.id].due_to;
    StoredRun run;
    std::size_t run_bytes = 0;
    const auto end_run = [&] {
        if (run.jobs.empty()) return;
        planned.written.push_back(run.extent());
        commit.written.push_back(row_of(terms_.id, stream.id, run));
        run.jobs.clear();
        run_bytes = 0;
    };
    std::size_t bytes = 0;
    std::size_t left = state.unstored_count();
    for (auto each = state.jobs().find(state.first_unstored());
         left > 0 && each->first <= last && bytes < kCommitBytes; ++each) {
        const auto& [sequence, job] = *each;
        if (job.is_stored) continue;
        --left;
        std::uint64_t first = sequence;
        if (run.jobs.empty() || run.jobs.back().sequence + 1 != sequence) {
            // A row includes the finished events before it, so that no hole stays between rows.
            if (const auto gap = state.finished_at(sequence - 1))
                first = std::max(gap->first, stream.stored.end_before(sequence) + 1);
        }
        if (run_bytes >= StoredJobs::kExtentBytes ||
            (!run.jobs.empty() && run.jobs.back().sequence + 1 != first))
            end_run();
        if (run.jobs.empty()) run.first = first;
        run.jobs.push_back({sequence, job.published_at, job.event.front()});
        run_bytes += JobStream::cost_of(run.jobs.back().event);
        bytes += JobStream::cost_of(run.jobs.back().event);
    }
    end_run();
}

void JobWriter::plan_failures(const GroupStream& stream, CommitJobs& commit,
                              Planned& planned) const {
    planned.erased_failures = stream.failures.obsolete(stream.state);
    for (const JobStream::Range& range : planned.erased_failures)
        commit.erased.push_back(keys_of_failures(terms_.id, stream.id, range));
    planned.failures = unstored_failures(stream, kCommitFailures);
    // Its erasure could otherwise wait for a change of the state that never comes.
    std::erase_if(planned.failures, [&](const wire::JobFailure& failure) {
        return stream.state.finished_at(failure.sequence).has_value();
    });
    for (const wire::JobFailure& failure : planned.failures)
        commit.written.push_back(row_of(failure));
}

void JobWriter::committed(Instant now, bool is_written) {
    if (!is_written && !planned_.empty()) definition_.reset();
    for (const Planned& planned : std::exchange(planned_, {})) {
        if (streams_.find(planned.stream) == nullptr) continue;
        // A stream whose jobs have finished meanwhile must be open, so that they are erased.
        GroupStream& stream = planned.written.empty() ? streams_.at(planned.stream)
                                                      : streams_.open(now, planned.stream);
        if (is_written || GV_MUTANT(ignore_failed_commit)) {
            apply(stream, planned);
        } else if (planned.state) {
            request_state(stream);
        }
        note_jobs(now, stream);
        if (is_closed_) request_state(stream);
        confirm(stream);
    }
}

void JobWriter::apply(GroupStream& stream, const Planned& planned) {
    JobStream& state = stream.state;
    if (planned.state) progress_[stream.id].saved = planned.state;
    for (const JobStream::Range& range : planned.erased) stream.stored.erase(range);
    for (const JobStream::Range& range : planned.erased_failures)
        stream.failures.note_erased(range);
    for (const wire::JobFailure& failure : planned.failures) stream.failures.note_stored(failure);
    for (const StoredJobs::Extent& row : planned.written) {
        stream.stored.add(row);
        state.note_stored(row.range);
        auto job = state.jobs().lower_bound(std::max(row.range.first, stream.cache_end));
        while (job != state.jobs().end() && job->first <= row.range.last) {
            const std::uint64_t sequence = (job++)->first;
            if (state.row(sequence) == nullptr) state.forget(sequence);
        }
    }
}

bool JobWriter::has_stored(const EventKey& event) const {
    const GroupStream* const stream = streams_.find(event.stream);
    if (stream == nullptr || GV_MUTANT(accept_before_commit)) return true;
    // Even without the flush, a publisher must not outrun the disk.
    if (context_.disk.settings().ack == JobSettings::Ack::memory &&
        stream->state.unstored_bytes() < context_.cache.budget / 4)
        return true;
    const std::uint64_t first = stream->state.first_unstored();
    return first == 0 || first > event.sequence.value();
}

// -- Ephemeral publishers --

void JobWriter::handle(Instant now, MemberId from, const wire::JobStored& request) {
    if (from != request.stream.publisher) return;
    GroupStream& stream = streams_.open(now, request.stream);
    stream.state.extend({request.first, request.last});
    Progress& progress = progress_[stream.id];
    progress.awaited = {request.first, request.last};
    progress.awaited_until = now + JobDisk::kTimeout;
    update_role(now, stream);
    note_jobs(now, stream);
    confirm(stream);
}

void JobWriter::confirm(const GroupStream& stream) {
    std::optional<JobStream::Range>& awaited = progress_[stream.id].awaited;
    if (!awaited || !context_.standbys.stores_jobs(stream.id.publisher)) return;
    const std::uint64_t end = stream.stored.unstored_from(stream.state, awaited->first);
    if (end == awaited->first) return;
    context_.packer.add(stream.id.publisher,
                        wire::JobStored{terms_.id, stream.id, awaited->first, end - 1});
    awaited->first = end;
    if (end > awaited->last) awaited.reset();
}

// -- Ended streams --

void JobWriter::record_ended_streams(Instant now) {
    const MemberId self = context_.membership.self();
    for (auto each = progress_.begin(); each != progress_.end();) {
        auto& [id, progress] = *each;
        GroupStream* const stream = streams_.find(id);
        const bool is_idle = stream != nullptr && !streams_.open_ids().contains(id) &&
                             !context_.is_current(id) && !due_.contains(id);
        if (is_idle && progress.recorded != revision_of(*stream)) {
            context_.finished.merge_into(now, terms_.id, id, stream->state);
            if (context_.finished.has(now, terms_.id, id, stream->state)) {
                progress.recorded = revision_of(*stream);
            } else if (id.publisher == self ||
                       (hosts_.is_gone(now, id.publisher) &&
                        contains(context_.standbys.of(id.publisher), self))) {
                // A full map is a condition of its own, and the next review tries again.
                std::ignore = context_.finished.record(now, terms_.id, id, stream->state);
            }
        }
        const bool is_obsolete =
            stream == nullptr || (is_idle && progress.recorded == revision_of(*stream));
        if (is_obsolete && std::exchange(progress.saved, std::nullopt)) {
            context_.disk.erase(keys_of_state(terms_.id, id));
            if (stream == nullptr || stream->failures.has_stored())
                context_.disk.erase(keys_of_failures(terms_.id, id));
        }
        each = stream == nullptr ? progress_.erase(each) : std::next(each);
    }
}

}  // namespace grapevine::protocol
