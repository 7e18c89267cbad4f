#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "protocol/groups/group_context.hpp"
#include "protocol/groups/job_failures.hpp"
#include "protocol/groups/span_selector.hpp"
#include "protocol/groups/stored_jobs.hpp"
#include "protocol/groups/takeover.hpp"

namespace grapevine::protocol {

/// What a member knows and has of one publisher's jobs of one group.
struct GroupStream {
    GroupStream(const wire::StreamId& stream, JobTotals& totals) : id(stream), state(totals) {}

    /// The publisher, or the host to which a clean stop has handed the stream.
    [[nodiscard]] MemberId named_owner() const {
        return owner.turn > 0 ? owner.holder : id.publisher;
    }
    [[nodiscard]] bool has_jobs() const { return !state.jobs().empty() || !stored.is_empty(); }
    /// Whether some jobs are neither in our memory nor on our disk.
    [[nodiscard]] bool lacks_jobs() const { return stored.lack_from(state, 0).has_value(); }
    /// The bytes in memory that wait for our disk.
    [[nodiscard]] std::size_t pending_bytes() const {
        return is_writer ? state.unstored_bytes() : 0;
    }
    /// The bytes in memory that neither do that, nor are parked.
    [[nodiscard]] std::size_t cached_bytes() const {
        return state.bytes() - std::min(state.bytes(), pending_bytes() + state.parked_bytes());
    }

    const wire::StreamId id;
    JobStream state;
    StoredJobs stored;
    JobFailures failures;
    wire::JobRow owner;  ///< The turn 0 stands for the publisher.
    Takeover takeover;
    SpanSelector selector;
    Instant changed_at{};
    /// The last job one round ago and in this round. Later ones may be on their way as events.
    std::uint64_t overdue_to = 0;
    std::uint64_t seen_to = 0;
    /// Memory is full, so jobs from this sequence on stay on disks.
    std::uint64_t cache_end = UINT64_MAX;
    bool is_published_here = false;  ///< Since this start, so no other disk may have its jobs.
    bool is_restored = false;        ///< Its state has come from our disk, and may be outdated.
    bool is_writer = false;          ///< We store its new jobs.
};

/// The streams of one group, which the parts of `Group` share. A stream is *open* while it has jobs
/// here, or has changed recently. Only open streams cost time and datagrams.
class GroupStreams {
public:
    GroupStreams(const GroupContext& context, const GroupTerms& terms)
        : context_(context), terms_(terms) {}
    GroupStreams(const GroupStreams&) = delete;  // Its streams point to its totals.
    GroupStreams& operator=(const GroupStreams&) = delete;
    GroupStreams(GroupStreams&&) = delete;
    GroupStreams& operator=(GroupStreams&&) = delete;
    ~GroupStreams() = default;

    /// Makes the stream if it is new, and counts as a change of it.
    GroupStream& open(Instant now, const wire::StreamId& id);
    /// Merges what the shared map has recorded, and closes the streams that are idle.
    void advance(Instant now);
    /// Call this when the row or the copy of a job has arrived.
    void note_arrival(const GroupStream& stream, std::uint64_t sequence);
    /// Returns those of the arrived jobs that we hold.
    [[nodiscard]] std::vector<EventKey> pop_arrivals() { return std::exchange(arrivals_, {}); }

    [[nodiscard]] GroupStream* find(const wire::StreamId& id) { return find_value(streams_, id); }
    [[nodiscard]] const GroupStream* find(const wire::StreamId& id) const {
        return find_value(streams_, id);
    }
    [[nodiscard]] GroupStream& at(const wire::StreamId& id) { return streams_.at(id); }
    [[nodiscard]] const GroupStream& at(const wire::StreamId& id) const { return streams_.at(id); }
    [[nodiscard]] const std::set<wire::StreamId>& open_ids() const { return open_; }
    [[nodiscard]] const std::map<wire::StreamId, GroupStream>& all() const { return streams_; }
    [[nodiscard]] const JobTotals& totals() const { return totals_; }
    /// Whether the stream has as many parked jobs as it may, or the group as many bytes of them.
    [[nodiscard]] bool is_parking_full(const GroupStream& stream) const;
    /// Whether the limits allow another job of the stream to begin.
    [[nodiscard]] bool has_room_to_begin(const GroupStream& stream) const;
    void check_invariants() const;

private:
    void forget_oldest();

    const GroupContext& context_;
    const GroupTerms& terms_;
    JobTotals totals_;
    std::map<wire::StreamId, GroupStream> streams_;
    std::set<wire::StreamId> open_;
    std::vector<EventKey> arrivals_;
};

}  // namespace grapevine::protocol
