#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "protocol/groups/backlog_limit.hpp"
#include "protocol/groups/group_hosts.hpp"
#include "protocol/groups/group_streams.hpp"

namespace grapevine::protocol {

/// Decides what of one group goes to our disk, and when it is erased.
///
///     what                             is written
///     a job that we publish            at once; with `Ack::memory`, as a standby's
///     a job of which we are a standby  within a second if unfinished; at once if it is awaited
///     the state of a stream            twice a second while it changes, if we have its jobs
///     the failures of parked jobs      with the state
///     a deletion by a person           at once, with the state
///     the state of all streams         at a clean stop
///
/// Only finished jobs are erased, in the commit of the state that says so. The state is erased when
/// the stream has ended, and the shared map has its record (finished_streams.hpp).
class JobWriter {
public:
    JobWriter(const GroupContext& context, const GroupTerms& terms, GroupStreams& streams,
              const GroupHosts& hosts, const BacklogLimit& limit)
        : context_(context), terms_(terms), streams_(streams), hosts_(hosts), limit_(limit) {}

    void restore(Instant now, JobImage::Group image);
    /// Decides whether we store the stream. Call it before jobs are added.
    void update_role(Instant now, GroupStream& stream);
    /// Call this after jobs were added.
    void note_jobs(Instant now, const GroupStream& stream);
    /// An ephemeral publisher waits until we have stored this range.
    void handle(Instant now, MemberId from, const wire::JobStored& request);
    /// Stores all that has changed with the next commit.
    void save_now();
    /// Stores the state of this stream with the next commit, also if we have none of its jobs.
    void save(const wire::StreamId& stream) { request_state(streams_.at(stream)); }
    /// Like `save_now`, but also for the streams of which we have no jobs, and for later changes.
    void close(Instant now);
    void advance(Instant now);

    [[nodiscard]] bool is_due() const { return !due_.empty(); }
    /// Adds what is due to a commit. `committed` follows.
    void plan(Instant now, CommitJobs& commit);
    void committed(Instant now, bool is_written);

    /// Whether our disk has all of our own jobs up to this event, as far as `JobSettings` asks.
    [[nodiscard]] bool has_stored(const EventKey& event) const;
    /// Whether our disk has the state of the stream in this version, or a later one.
    [[nodiscard]] bool has_saved(const wire::StreamId& stream, std::uint64_t version) const {
        const Progress* const progress = find_value(progress_, stream);
        return progress != nullptr && progress->saved && progress->saved->version >= version;
    }

private:
    /// What of a stream's state is meant, so that a change shows.
    struct Revision {
        std::uint64_t version = 0;
        wire::JobRow owner{};
        friend bool operator==(const Revision&, const Revision&) = default;
    };
    struct Progress {
        std::optional<Revision> saved;     ///< The state on our disk.
        std::optional<Revision> recorded;  ///< The state that the shared map is known to have.
        /// The last job one save ago and at this save. Later ones may finish without a write.
        std::uint64_t due_to = 0;
        std::uint64_t seen_to = 0;
        bool is_state_due = false;
        Instant awaited_until = Instant::min();
        std::optional<JobStream::Range> awaited;
    };
    struct Planned {
        wire::StreamId stream;
        std::vector<StoredJobs::Extent> written{};
        std::vector<JobStream::Range> erased{};
        std::optional<Revision> state{};
        std::vector<wire::JobFailure> failures{};
        std::vector<JobStream::Range> erased_failures{};
    };

    [[nodiscard]] static Revision revision_of(const GroupStream& stream) {
        return {stream.state.version(), stream.owner};
    }
    [[nodiscard]] bool is_urgent(Instant now, const GroupStream& stream) const;
    [[nodiscard]] bool has_due_jobs(Instant now, const GroupStream& stream);
    void request_state(const GroupStream& stream);
    void plan_jobs(Instant now, const GroupStream& stream, CommitJobs& commit, Planned& planned);
    void plan_failures(const GroupStream& stream, CommitJobs& commit, Planned& planned) const;
    void apply(GroupStream& stream, const Planned& planned);
    void confirm(const GroupStream& stream);
    void record_ended_streams(Instant now);

    const GroupContext& context_;
    const GroupTerms& terms_;
    GroupStreams& streams_;
    const GroupHosts& hosts_;
    const BacklogLimit& limit_;
    std::map<wire::StreamId, Progress> progress_;
    std::set<wire::StreamId> due_;
    std::vector<Planned> planned_;                ///< The running commit.
    std::optional<StoredDefinition> definition_;  ///< As on the disk, or in the running commit.
    Instant next_save_{};
    Instant next_review_{};
    bool is_closed_ = false;
};

}  // namespace grapevine::protocol
