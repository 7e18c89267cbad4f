#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/random.hpp"
#include "protocol/groups/job_fetcher.hpp"
#include "protocol/groups/ownership.hpp"

namespace grapevine::protocol {

/// Gets the copies of one group's jobs that this host needs, and serves those of other hosts.
///
///     a host that          needs                     and gets them from
///     owns, or has workers the oldest, in memory     its disk, or else a peer
///     lists jobs           the same, for a minute    the same
///     is a writer          all, on its disk          a peer
///     is neither           none                      events only, while its memory has room
class JobCopies {
public:
    JobCopies(const GroupContext& context, const GroupTerms& terms, GroupStreams& streams,
              const Workers& workers, const Ownership& ownership, std::uint64_t seed)
        : context_(context),
          terms_(terms),
          streams_(streams),
          workers_(workers),
          ownership_(ownership),
          random_(seed) {}

    /// Keeps a copy of the job if it is needed, or if memory has room.
    void add(GroupStream& stream, const StoredRun::Job& job);
    /// Finishes the jobs that `GroupTerms::deleted_before` covers.
    void delete_old(Instant now);

    /// Call this after the note was merged.
    void handle(Instant now, MemberId from, const wire::JobNote& note);
    void handle(Instant now, MemberId from, const wire::JobBacklog& report);
    void handle(MemberId from, const wire::JobRequest& request);
    /// Returns the stream, unless the part is unwanted.
    GroupStream* handle(Instant now, MemberId from, const wire::JobPart& part);
    /// `rows` is empty if the read has failed.
    void loaded(Instant now, const ReadJobs& read, const std::vector<StoreRow>& rows);

    /// Fetches the jobs from this sequence on before older ones.
    void prefer(const GroupStream& stream, std::uint64_t sequence);
    /// A person lists the jobs on this host.
    void note_listing(Instant now) { listed_until_ = now + std::chrono::minutes(1); }
    /// Continues fetching, if that has waited for our disk.
    void resume(Instant now);
    void advance(Instant now);

    /// Whether this host keeps the oldest jobs of the stream in memory.
    [[nodiscard]] bool needs_copies(Instant now, const GroupStream& stream) const;
    /// Includes the jobs that only other members have, as far as these have reported them.
    [[nodiscard]] JobTally backlog(const GroupStream& stream) const;
    /// Whether peers have jobs that `backlog` does not count.
    [[nodiscard]] bool is_catching_up(Instant now) const;
    /// Whether our disk does not return jobs that it should have.
    [[nodiscard]] bool has_unreadable() const;

private:
    /// Where the copies of one open stream come from.
    struct Supply {
        JobFetcher fetcher;
        MemberId source;  ///< The last peer that had jobs.
        Instant source_at = Instant::min();
        MemberId reporter;  ///< The peer that has the most jobs.
        JobTally reported;
        Instant reported_at = Instant::min();
        MemberId fetching_from;
        Instant fetched_at{};                   ///< The last request, or part of an answer.
        Instant wanted_until = Instant::min();  ///< A leaving peer waits until we have the jobs.
        bool is_paused = false;
        bool is_loading = false;
        bool is_unreadable = false;
    };
    /// Stored jobs that were read for a peer, which fetches them in several requests.
    struct Page {
        wire::StreamId stream;
        JobStream::Range range{};
        JobTotals totals{};
        JobStream jobs{totals};
    };

    void start_fetching(Instant now, GroupStream& stream);
    void fetch(Instant now, GroupStream& stream);
    void load(Instant now, GroupStream& stream);
    bool read(const GroupStream& stream, std::uint64_t from, MemberId asker,
              const wire::JobRequest& request);
    void respond(MemberId to, const JobStream& jobs, const wire::JobRequest& request);

    const GroupContext& context_;
    const GroupTerms& terms_;
    GroupStreams& streams_;
    const Workers& workers_;
    const Ownership& ownership_;
    Random random_;
    Instant listed_until_ = Instant::min();
    std::map<wire::StreamId, Supply> supplies_;
    std::map<MemberId, std::unique_ptr<Page>> pages_;  ///< Of this round, at most kJobReadsMax.
};

}  // namespace grapevine::protocol
