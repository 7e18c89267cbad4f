#include "protocol/groups/stored_jobs.hpp"

#include <algorithm>
#include <iterator>

namespace grapevine::protocol {

void JobTally::add(const JobTally& other) {
    jobs += other.jobs;
    bytes += other.bytes;
    if (other.oldest) oldest = std::min(*other.oldest, oldest.value_or(*other.oldest));
}

void StoredJobs::add(const Extent& row) {
    jobs_ += row.jobs;
    bytes_ += row.bytes;
    const auto next = extents_.upper_bound(row.range.first);
    if (next != extents_.begin()) {
        Extent& before = std::prev(next)->second;
        // Rows overlap if a commit has outlasted the end of its overlay.
        const bool overlaps = before.range.last >= row.range.first;
        if (overlaps || (before.range.last + 1 == row.range.first && before.bytes < kExtentBytes)) {
            before.range.last = std::max(before.range.last, row.range.last);
            before.jobs += row.jobs;
            before.bytes += row.bytes;
            before.newest = std::max(before.newest, row.newest);
            return;
        }
    }
    extents_.emplace_hint(next, row.range.first, row);
}

void StoredJobs::erase(JobStream::Range extent) {
    const auto erased = extents_.extract(extent.first);
    jobs_ -= erased.mapped().jobs;
    bytes_ -= erased.mapped().bytes;
}

const StoredJobs::Extent* StoredJobs::find_from(std::uint64_t sequence) const {
    auto extent = extents_.upper_bound(sequence);
    if (extent != extents_.begin() && std::prev(extent)->second.range.last >= sequence) --extent;
    return extent != extents_.end() ? &extent->second : nullptr;
}

bool StoredJobs::covers(std::uint64_t sequence) const {
    const Extent* const extent = find_from(sequence);
    return extent != nullptr && extent->range.first <= sequence;
}

std::uint64_t StoredJobs::end_before(std::uint64_t sequence) const {
    const auto next = extents_.lower_bound(sequence);
    return next == extents_.begin() ? 0 : std::prev(next)->second.range.last;
}

std::uint64_t StoredJobs::unstored_from(const JobStream& state, std::uint64_t sequence) const {
    for (sequence = state.unfinished_from(sequence); covers(sequence);) {
        auto extent = std::prev(extents_.upper_bound(sequence));
        for (; extent != extents_.end() && extent->first <= sequence; ++extent)
            sequence = extent->second.range.last + 1;
        sequence = state.unfinished_from(sequence);
    }
    return sequence;
}

std::optional<JobStream::Range> StoredJobs::lack_from(const JobStream& state,
                                                      std::uint64_t sequence) const {
    auto hole = state.hole_from(sequence);
    while (hole && covers(hole->first)) hole = state.hole_from(unstored_from(state, hole->first));
    if (const Extent* const next = hole ? find_from(hole->first) : nullptr)
        hole->last = std::min(hole->last, next->range.first - 1);
    return hole;
}

std::vector<JobStream::Range> StoredJobs::finished(const JobStream& state) const {
    std::vector<JobStream::Range> all;
    const std::uint64_t reached = state.unfinished_from(state.begun());
    for (const auto& [first, extent] : extents_) {
        if (first > reached) break;
        if (state.unfinished_from(first) > extent.range.last) all.push_back(extent.range);
    }
    return all;
}

JobTally StoredJobs::backlog(const JobStream& state) const {
    JobTally sum{jobs_ + state.unstored_count(), bytes_ + state.unstored_bytes()};
    if (!state.jobs().empty()) sum.oldest = state.jobs().begin()->second.published_at;
    const std::uint64_t first_copy = state.jobs().empty() ? 0 : state.jobs().begin()->first;
    const std::uint64_t reached = state.unfinished_from(state.begun());
    for (const auto& [first, extent] : extents_) {
        const std::uint64_t left = std::min(extent.jobs, state.count_unfinished(extent.range));
        sum.jobs -= extent.jobs - left;
        sum.bytes -= extent.bytes - extent.bytes * left / extent.jobs;
        if (left > 0 && (first_copy == 0 || first_copy > extent.range.last))
            sum.add({.oldest = extent.oldest});
        if (first > reached) break;
    }
    return sum;
}

}  // namespace grapevine::protocol
