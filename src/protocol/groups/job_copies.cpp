#include "protocol/groups/job_copies.hpp"

#include <algorithm>
#include <utility>

#include "protocol/groups/limits.hpp"

namespace grapevine::protocol {
namespace {

/// One read takes up to so many extents, which the overlay's thread decodes in under a millisecond.
constexpr std::size_t kExtentsOfRead = 4;
constexpr Duration kReportLifetime = 4 * kGroupRound;

/// Passes the finished ranges of the rows to `state`, and their jobs to `add`.
void unpack_rows(const std::vector<StoreRow>& rows, JobStream& state, const auto& add) {
    for (const StoreRow& row : rows) {
        const StoredRun run = run_in(row).value_or(StoredRun());
        std::uint64_t next = run.first;
        for (const StoredRun::Job& job : run.jobs) {
            if (next < job.sequence) state.skip({next, job.sequence - 1});
            add(job);
            next = job.sequence + 1;
        }
    }
}

}  // namespace

void JobCopies::add(GroupStream& stream, const StoredRun::Job& job) {
    JobStream& state = stream.state;
    if (job.published_at < terms_.deleted_before) {
        state.finish({job.sequence, job.sequence});
        return;
    }
    const bool is_stored = stream.stored.covers(job.sequence);
    const bool is_wanted = is_stored || !stream.is_writer
                               ? job.sequence < stream.cache_end
                               : stream.is_published_here || context_.cache.has_room_for_pending();
    if (!is_wanted && state.row(job.sequence) == nullptr) return state.omit(job.sequence);
    if (!state.add(job.sequence, job.published_at, job.event)) return;
    if (is_stored) state.note_stored({job.sequence, job.sequence});
    streams_.note_arrival(stream, job.sequence);
}

// An extent with later jobs too loses its old ones when it is read.
void JobCopies::delete_old(Instant now) {
    for (const wire::StreamId& id : streams_.open_ids()) {
        std::vector<JobStream::Range> deleted;
        for (const auto& [first, extent] : streams_.at(id).stored.extents()) {
            if (extent.newest < terms_.deleted_before) deleted.push_back(extent.range);
        }
        for (const auto& [sequence, job] : streams_.at(id).state.jobs()) {
            if (job.published_at < terms_.deleted_before) deleted.push_back({sequence, sequence});
        }
        for (const JobStream::Range& range : deleted) streams_.open(now, id).state.finish(range);
    }
}

bool JobCopies::needs_copies(Instant now, const GroupStream& stream) const {
    return workers_.count() > 0 || now < listed_until_ ||
           ownership_.acting_owner(now, stream) == context_.membership.self();
}

void JobCopies::advance(Instant now) {
    pages_.clear();
    std::erase_if(supplies_,
                  [&](const auto& each) { return !streams_.open_ids().contains(each.first); });
    for (const wire::StreamId& id : streams_.open_ids()) {
        GroupStream& stream = streams_.at(id);
        // Half of the memory is refilled at once, so that jobs are not freed and read in turn.
        if (context_.cache.bytes < context_.cache.budget / 2 ||
            stream.cached_bytes() < context_.cache.share() / 2)
            stream.cache_end = UINT64_MAX;
        load(now, stream);
        start_fetching(now, stream);
    }
}

// -- From peers --

void JobCopies::handle(Instant now, MemberId from, const wire::JobNote& note) {
    if (!note.has_jobs) return;
    Supply& supply = supplies_[note.stream];
    supply.source = from;
    supply.source_at = now;
    if (!note.is_leaving) return;
    // The sender waits for us, but not for long.
    GroupStream& stream = streams_.at(note.stream);
    stream.overdue_to = stream.seen_to = stream.state.known().last;
    supply.wanted_until = now + kReportLifetime;
    start_fetching(now, stream);
}

void JobCopies::handle(Instant now, MemberId from, const wire::JobBacklog& report) {
    Supply* const supply = find_value(supplies_, report.stream);
    if (supply == nullptr || (from != supply->reporter && report.jobs <= supply->reported.jobs &&
                              now < supply->reported_at + kReportLifetime))
        return;
    supply->reporter = from;
    supply->reported = {report.jobs, report.bytes, report.oldest};
    supply->reported_at = now;
}

void JobCopies::prefer(const GroupStream& stream, std::uint64_t sequence) {
    supplies_[stream.id].fetcher.seek(sequence);
}

/// Does nothing while answers arrive.
void JobCopies::start_fetching(Instant now, GroupStream& stream) {
    Supply& supply = supplies_[stream.id];
    if (now < supply.fetched_at + kGroupRound / 2) return;
    // Sometimes another peer, because the one with the most jobs can lack some.
    const bool asks_reporter = now < supply.reported_at + kReportLifetime &&
                               context_.membership.is_peer(supply.reporter) && random_.chance(0.75);
    supply.fetching_from = asks_reporter ? supply.reporter : supply.source;
    fetch(now, stream);
}

void JobCopies::resume(Instant now) {
    for (const auto& [id, supply] : supplies_) {
        GroupStream* const stream = supply.is_paused ? streams_.find(id) : nullptr;
        if (stream != nullptr) fetch(now, *stream);
    }
}

void JobCopies::fetch(Instant now, GroupStream& stream) {
    Supply& supply = supplies_[stream.id];
    supply.is_paused = stream.is_writer && !context_.cache.has_room_for_pending();
    if (supply.is_paused || !context_.membership.is_peer(supply.fetching_from)) return;
    if (!stream.is_writer && now >= supply.wanted_until && !needs_copies(now, stream)) return;
    const std::uint64_t from = supply.fetcher.position();
    const bool is_for_disk = stream.is_writer && !supply.is_unreadable;
    auto request = supply.fetcher.request(
        supply.is_unreadable ? stream.state.hole_from(from)
                             : stream.stored.lack_from(stream.state, from),
        is_for_disk ? stream.overdue_to : std::min(stream.overdue_to, stream.cache_end - 1));
    if (!request) return;
    request->group = terms_.id;
    request->stream = stream.id;
    supply.fetched_at = now;
    context_.packer.add(supply.fetching_from, *request);
}

GroupStream* JobCopies::handle(Instant now, MemberId from, const wire::JobPart& part) {
    Supply* const supply = find_value(supplies_, part.stream);
    GroupStream* const stream = streams_.find(part.stream);
    if (supply == nullptr || stream == nullptr || from != supply->fetching_from) return nullptr;
    supply->fetcher.take(stream->state, part, [&](const BatchEntry& event) {
        add(streams_.open(now, part.stream), {part.sequence, part.published_at, event});
    });
    supply->fetched_at = now;
    if (supply->fetcher.ends_answer(part)) fetch(now, *stream);
    return stream;
}

// -- From our disk --

/// Reads the extent that has `from`, or the next one, and a few after it.
bool JobCopies::read(const GroupStream& stream, std::uint64_t from, MemberId asker,
                     const wire::JobRequest& request) {
    if (!context_.disk.begin_read()) return false;
    JobStream::Range range = stream.stored.find_from(from)->range;
    std::uint64_t bytes = stream.stored.find_from(from)->bytes;
    while (const StoredJobs::Extent* const next = stream.stored.find_from(range.last + 1)) {
        bytes += next->bytes;
        if (bytes > (kExtentsOfRead + 1) * StoredJobs::kExtentBytes) break;
        range.last = next->range.last;
    }
    context_.outbox.push(ReadJobs{keys_of(terms_.id, stream.id, range), asker, request});
    return true;
}

void JobCopies::load(Instant now, GroupStream& stream) {
    Supply& supply = supplies_[stream.id];
    if (supply.is_loading || stream.stored.is_empty() || !needs_copies(now, stream)) return;
    auto hole = stream.state.hole_from(0);
    while (hole && hole->first < stream.cache_end) {
        const StoredJobs::Extent* const extent = stream.stored.find_from(hole->first);
        if (extent == nullptr) break;
        if (extent->range.first <= hole->first) {
            supply.is_loading =
                read(stream, hole->first, kNobody,
                     {.group = terms_.id, .stream = stream.id, .first = hole->first});
            return;
        }
        hole = stream.state.hole_from(extent->range.first);
    }
    supply.is_unreadable = false;
}

void JobCopies::loaded(Instant now, const ReadJobs& read, const std::vector<StoreRow>& rows) {
    GroupStream* const stream = streams_.find(read.request.stream);
    if (stream == nullptr) return;
    JobStream& state = stream->state;
    if (read.asker != kNobody) {
        auto page = std::make_unique<Page>();
        page->stream = stream->id;
        unpack_rows(rows, page->jobs, [&](const StoredRun::Job& job) {
            page->jobs.add(job.sequence, job.published_at, job.event);
            if (state.finished_at(job.sequence)) page->jobs.skip({job.sequence, job.sequence});
        });
        page->range = page->jobs.known();
        respond(read.asker, page->jobs, read.request);
        if (pages_.size() < kJobReadsMax || pages_.contains(read.asker))
            pages_[read.asker] = std::move(page);
        return;
    }
    Supply* const supply = find_value(supplies_, stream->id);
    if (supply == nullptr || !std::exchange(supply->is_loading, false)) return;
    streams_.open(now, stream->id);
    unpack_rows(rows, state, [&](const StoredRun::Job& job) { add(*stream, job); });
    const std::uint64_t wanted = read.request.first;
    supply->is_unreadable =
        wanted < stream->cache_end && !state.finished_at(wanted) && !state.jobs().contains(wanted);
    if (!supply->is_unreadable) load(now, *stream);
}

// -- For peers --

void JobCopies::handle(MemberId from, const wire::JobRequest& request) {
    const GroupStream* const stream = streams_.find(request.stream);
    if (stream == nullptr || !context_.membership.is_peer(from)) return;
    const std::uint64_t first = stream->state.unfinished_from(request.first);
    const auto copy = stream->state.jobs().lower_bound(first);
    const StoredJobs::Extent* const extent = stream->stored.find_from(first);
    const std::uint64_t on_disk = extent != nullptr ? std::max(first, extent->range.first) : 0;
    if (extent == nullptr || on_disk > request.last ||
        (copy != stream->state.jobs().end() && copy->first <= on_disk))
        return respond(from, stream->state, request);
    const std::unique_ptr<Page>* const page = find_value(pages_, from);
    if (page != nullptr && (*page)->stream == stream->id && (*page)->range.first <= on_disk &&
        on_disk <= (*page)->range.last)
        return respond(from, (*page)->jobs, request);
    read(*stream, on_disk, from, request);
}

void JobCopies::respond(MemberId to, const JobStream& jobs, const wire::JobRequest& request) {
    if (!context_.membership.is_peer(to)) return;
    for (wire::JobPart& part : answer_request(jobs, request))
        context_.packer.add(to, std::move(part));
}

// -- Figures --

JobTally JobCopies::backlog(const GroupStream& stream) const {
    JobTally own = stream.stored.backlog(stream.state);
    const Supply* const supply = find_value(supplies_, stream.id);
    if (supply == nullptr || !stream.lacks_jobs()) return own;
    const JobTally& reported = supply->reported;
    const std::uint64_t jobs = std::min(reported.jobs, stream.state.count_unfinished());
    if (jobs <= own.jobs) return own;
    return {jobs, jobs == reported.jobs ? reported.bytes : reported.bytes / reported.jobs * jobs,
            reported.oldest};
}

bool JobCopies::is_catching_up(Instant now) const {
    return std::ranges::any_of(supplies_, [&](const auto& each) {
        const Supply& supply = each.second;
        const GroupStream* const stream = streams_.find(each.first);
        return supply.reporter == kNobody && now < supply.source_at + 2 * kGroupRound &&
               stream != nullptr && stream->lacks_jobs();
    });
}

bool JobCopies::has_unreadable() const {
    return std::ranges::any_of(supplies_,
                               [](const auto& each) { return each.second.is_unreadable; });
}

}  // namespace grapevine::protocol
