#include "protocol/groups/group_streams.hpp"

#include <algorithm>
#include <cassert>

#include "protocol/groups/group_hosts.hpp"
#include "protocol/groups/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

GroupStream& GroupStreams::open(Instant now, const wire::StreamId& id) {
    if (streams_.size() >= kJobStreamsMax && !streams_.contains(id)) forget_oldest();
    GroupStream& stream = streams_.try_emplace(id, id, totals_).first->second;
    if (open_.insert(id).second) context_.finished.merge_into(now, terms_.id, id, stream.state);
    stream.changed_at = now;
    return stream;
}

/// Open streams stay, because they may have jobs.
void GroupStreams::forget_oldest() {
    const auto oldest = std::ranges::min_element(streams_, {}, [&](const auto& each) {
        return open_.contains(each.first) ? kNever : each.second.changed_at;
    });
    if (open_.contains(oldest->first)) return;
    // Its rows count in the totals.
    oldest->second.state.finish(oldest->second.state.known());
    streams_.erase(oldest);
}

void GroupStreams::advance(Instant now) {
    std::erase_if(open_, [&](const wire::StreamId& id) {
        GroupStream& stream = streams_.at(id);
        if (context_.finished.merge_into(now, terms_.id, id, stream.state)) stream.changed_at = now;
        stream.failures.prune(stream.state);
        stream.overdue_to = std::exchange(stream.seen_to, stream.state.known().last);
        // After its last change a stream stays open, so that a lost note is repeated.
        const Duration stay = stream.state.has_holes() ? GroupHosts::kSilence : 8 * kGroupRound;
        if (stream.has_jobs() || now < stream.changed_at + stay) return false;
        stream.takeover.reset();
        stream.selector = {};
        return true;
    });
}

void GroupStreams::note_arrival(const GroupStream& stream, std::uint64_t sequence) {
    const wire::JobRow* const row = stream.state.row(sequence);
    if (row != nullptr && row->holder == context_.membership.self())
        arrivals_.push_back({stream.id, EventSequence(sequence)});
}

bool GroupStreams::is_parking_full(const GroupStream& stream) const {
    return stream.state.parked_count() >= kParkedJobsMax ||
           totals_.parked_bytes >= context_.cache.budget;
}

bool GroupStreams::has_room_to_begin(const GroupStream& stream) const {
    const std::size_t failed = stream.state.failed_count();
    if (is_parking_full(stream) || failed >= kParkedJobsMax) return false;
    const std::size_t rows = stream.state.rows().size();
    // A member before version 3 of the protocol needs the whole state in each exchange.
    return rows < kBegunJobsMax ||
           (rows - failed < kBegunJobsMax && context_.standbys.all_store_jobs());
}

void GroupStreams::check_invariants() const {
    std::map<MemberId, std::uint32_t> load;
    std::uint32_t retries = 0;
    for (const auto& [id, stream] : streams_) {
        stream.state.check_invariants();
        assert(!stream.has_jobs() || open_.contains(id));
        for (const auto& [sequence, row] : stream.state.rows()) {
            if (!row.is_resting) ++load[row.holder];
            if (!row.is_resting && row.failures > 0) ++retries;
        }
    }
    assert(load == totals_.load && retries == totals_.retries);
}

}  // namespace grapevine::protocol
