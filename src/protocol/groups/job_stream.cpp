#include "protocol/groups/job_stream.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>

#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

void append_row(std::vector<wire::JobSpan>& spans, std::uint64_t at, const wire::JobRow& row) {
    const bool continues = !spans.empty() && spans.back().last + 1 == at &&
                           spans.back().row == row && at - spans.back().first < kBegunJobsMax;
    if (continues) {
        spans.back().last = at;
    } else {
        spans.push_back({at, at, row});
    }
}

}  // namespace

bool JobStream::extend(Range known) {
    if (known_.first != 0 && known.first >= known_.first && known.last <= known_.last) return false;
    ++version_;
    if (known.first < known_.first) filled_before_ = 0;
    known_.first = known_.first == 0 ? known.first : std::min(known_.first, known.first);
    known_.last = std::max(known_.last, known.last);
    return true;
}

void JobStream::pass(std::uint64_t sequence) {
    if (passed_.first == 0 || passed_.last + 1 != sequence) passed_.first = sequence;
    passed_.last = sequence;
}

bool JobStream::add(std::uint64_t sequence, WallTime published_at, const BatchEntry& event) {
    if (passed_.first != 0 && passed_.last + 1 == sequence) skip(std::exchange(passed_, {}));
    if (finished_at(sequence) || jobs_.contains(sequence)) return false;
    extend({sequence, sequence});
    // A copy, because a small job would otherwise keep its whole run in memory.
    jobs_.emplace_hint(jobs_.end(), sequence, Job{published_at, SharedBatch::of(event)});
    for (std::size_t* const sum : {&totals_.bytes, &bytes_, &unstored_bytes_})
        *sum += cost_of(event);
    ++unstored_count_;
    count_parked_bytes(sequence, 1);
    cursor_ = std::min(cursor_, sequence);
    stored_before_ = std::min(stored_before_, sequence);
    return true;
}

void JobStream::omit(std::uint64_t sequence) {
    extend({sequence, sequence});
}

void JobStream::decline(std::uint64_t sequence) {
    pass(sequence);
    skip(std::exchange(passed_, {}));
}

void JobStream::note_stored(Range range) {
    for (auto job = jobs_.lower_bound(range.first); job != jobs_.end() && job->first <= range.last;
         ++job) {
        if (std::exchange(job->second.is_stored, true)) continue;
        unstored_bytes_ -= cost_of(job->second.event.front());
        --unstored_count_;
    }
}

std::map<std::uint64_t, JobStream::Job>::iterator JobStream::erase(
    std::map<std::uint64_t, Job>::iterator job) {
    const std::size_t cost = cost_of(job->second.event.front());
    count_parked_bytes(job->first, -1);
    totals_.bytes -= cost;
    bytes_ -= cost;
    if (!job->second.is_stored) {
        unstored_bytes_ -= cost;
        --unstored_count_;
    }
    return jobs_.erase(job);
}

bool JobStream::finish(Range range) {
    begun_ = std::max(begun_, range.first);
    return skip(range);
}

bool JobStream::skip(Range range) {
    if (const auto had = finished_at(range.first); had && had->last >= range.last) return false;
    ++version_;
    extend(range);
    for (auto job = jobs_.lower_bound(range.first);
         job != jobs_.end() && job->first <= range.last;) {
        totals_.note_finished();
        job = erase(job);
    }
    for (auto row = rows_.lower_bound(range.first);
         row != rows_.end() && row->first <= range.last;) {
        count(row->first, row->second, -1);
        totals_.note_finished();
        row = rows_.erase(row);
    }
    if (const auto before = finished_at(range.first - 1)) range.first = before->first;
    for (auto joined = finished_.lower_bound(range.first);
         joined != finished_.end() && joined->first <= range.last + 1;) {
        range.last = std::max(range.last, joined->second);
        finished_count_ -= joined->second - joined->first + 1;
        joined = finished_.erase(joined);
    }
    finished_.emplace(range.first, range.last);
    finished_count_ += range.last - range.first + 1;
    return true;
}

bool JobStream::merge(std::uint64_t sequence, const wire::JobRow& row) {
    if (finished_at(sequence)) return false;
    wire::JobRow before;
    if (const wire::JobRow* const held = this->row(sequence)) {
        if (row <= *held) return false;
        before = *held;
        count(sequence, before, -1);
    }
    ++version_;
    rows_[sequence] = row;
    count(sequence, row, 1);
    // A job that is already parked when we learn of it may have failed long ago.
    if (before.failures == 0 && row.failures > 0 && !is_parked(row)) ++totals_.newly_failing;
    if (!is_parked(before) && is_parked(row)) newly_parked_.push_back(sequence);
    extend({sequence, sequence});
    begun_ = std::max(begun_, sequence);
    return true;
}

void JobStream::count_parked_bytes(std::uint64_t sequence, int change) {
    const wire::JobRow* const held = parked_count_ > 0 ? row(sequence) : nullptr;
    const Job* const copy =
        held != nullptr && is_parked(*held) ? find_value(jobs_, sequence) : nullptr;
    if (copy == nullptr) return;
    for (std::size_t* const sum : {&totals_.parked_bytes, &parked_bytes_})
        *sum += static_cast<std::size_t>(change) * cost_of(copy->event.front());
}

/// Call this while `row` is in `rows_`.
void JobStream::count(std::uint64_t sequence, const wire::JobRow& row, int change) {
    if (row.failures > 0) failed_count_ += static_cast<std::size_t>(change);
    if (is_parked(row)) {
        if (change > 0) ++parked_count_;
        count_parked_bytes(sequence, change);
        if (change < 0) --parked_count_;
    }
    if (row.is_resting) return;
    if (row.failures > 0) totals_.retries += static_cast<std::uint32_t>(change);
    for (auto* const load : {&load_, &totals_.load}) {
        std::uint32_t& held = (*load)[row.holder];
        held += static_cast<std::uint32_t>(change);
        if (held == 0) load->erase(row.holder);
    }
}

void JobStream::forget(std::uint64_t sequence) {
    const auto job = jobs_.find(sequence);
    if (job == jobs_.end()) return;
    erase(job);
    // Between jobs and other topics in turn, these ranges would grow with the backlog.
    if (const auto gap = finished_at(sequence - 1); gap && gap->first > begun_) {
        finished_count_ -= gap->last - gap->first + 1;
        finished_.erase(gap->first);
        sequence = gap->first;
    }
    filled_before_ = std::min(filled_before_, sequence);
}

std::uint64_t JobStream::first_unstored() const {
    if (unstored_count_ == 0) return 0;
    auto job = jobs_.lower_bound(stored_before_);
    while (job->second.is_stored) ++job;
    return stored_before_ = job->first;
}

std::uint64_t JobStream::unfinished_from(std::uint64_t sequence) const {
    const auto range = finished_at(sequence);
    return range ? range->last + 1 : sequence;
}

std::uint64_t JobStream::count_unfinished(Range range) const {
    range.first = unfinished_from(range.first);
    if (range.first > range.last) return 0;
    std::uint64_t count = range.last - range.first + 1;
    for (auto each = finished_.lower_bound(range.first);
         each != finished_.end() && each->first <= range.last; ++each)
        count -= std::min(each->second, range.last) - each->first + 1;
    return count;
}

std::size_t JobStream::count_ranges_before(std::uint64_t sequence) const {
    return static_cast<std::size_t>(
        std::distance(finished_.begin(), finished_.upper_bound(sequence)));
}

std::uint64_t JobStream::next_to_begin() {
    for (auto job = jobs_.lower_bound(cursor_); job != jobs_.end(); ++job) {
        cursor_ = job->first;
        if (!rows_.contains(cursor_)) return cursor_;
    }
    return 0;
}

std::optional<JobStream::Range> JobStream::finished_at(std::uint64_t sequence) const {
    auto range = finished_.upper_bound(sequence);
    if (range == finished_.begin() || (--range)->second < sequence) return std::nullopt;
    return Range{range->first, range->second};
}

std::optional<JobStream::Range> JobStream::hole_from(std::uint64_t sequence) const {
    if (!has_holes()) return std::nullopt;
    const std::uint64_t lowest = std::max(filled_before_, known_.first);
    std::uint64_t at = unfinished_from(std::max(sequence, lowest));
    auto job = jobs_.lower_bound(at);
    auto range = finished_.lower_bound(at);
    while (at <= known_.last) {
        const std::uint64_t next_job = job == jobs_.end() ? known_.last + 1 : job->first;
        const std::uint64_t next_range = range == finished_.end() ? known_.last + 1 : range->first;
        if (at < std::min(next_job, next_range)) {
            if (sequence <= lowest) filled_before_ = at;
            return Range{at, std::min(next_job, next_range) - 1};
        }
        at = 1 + (at == next_job ? (job++)->first : (range++)->second);
    }
    return std::nullopt;
}

std::vector<wire::JobSpan> JobStream::spans() const {
    std::vector<wire::JobSpan> all;
    auto range = finished_.begin();
    const auto append_finished_to = [&](std::uint64_t limit) {
        for (; range != finished_.end() && range->first <= limit; ++range)
            all.push_back({range->first, range->second});
    };
    for (const auto& [sequence, row] : rows_) {
        append_finished_to(sequence);
        append_row(all, sequence, row);
    }
    append_finished_to(begun_);
    return all;
}

std::vector<wire::JobSpan> JobStream::spans(const std::vector<std::uint64_t>& changed) const {
    std::vector<wire::JobSpan> all;
    // With this range, the receiver frees its copies of the jobs of other hosts without delay.
    const Range oldest = finished_at(known_.first).value_or(Range());
    if (oldest.first != 0) all.push_back({oldest.first, oldest.last});
    std::uint64_t covered = oldest.last;
    for (const std::uint64_t sequence : changed) {
        if (sequence <= covered) continue;
        covered = sequence;
        if (const wire::JobRow* const held = row(sequence)) {
            append_row(all, sequence, *held);
        } else if (const auto range = finished_at(sequence)) {
            all.push_back({range->first, range->last});
            covered = range->last;
        }
    }
    return all;
}

void JobStream::check_invariants() const {
    std::uint64_t count = 0;
    std::uint64_t lowest = known_.first;
    for (const auto& [first, last] : finished_) {
        assert(lowest <= first && first <= last && last <= known_.last);
        assert(jobs_.lower_bound(first) == jobs_.upper_bound(last));
        assert(rows_.lower_bound(first) == rows_.upper_bound(last));
        count += last - first + 1;
        lowest = last + 2;
    }
    assert(count == finished_count_);
    assert(unstored_count_ <= jobs_.size() && unstored_bytes_ <= bytes_);
    assert(parked_count_ <= failed_count_ && failed_count_ <= rows_.size() &&
           parked_bytes_ <= bytes_);
    assert(parked_count_ > 0 || parked_bytes_ == 0);
}

}  // namespace grapevine::protocol
