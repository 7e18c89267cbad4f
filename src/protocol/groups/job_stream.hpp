#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/event_batch.hpp"
#include "protocol/find.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// A job with so many failures is *parked*: it is tried rarely, and its copy is outside the cache.
inline constexpr std::uint32_t kParkingFailures = 5;

/// Also true while the job is tried again.
[[nodiscard]] constexpr bool is_parked(const wire::JobRow& row) {
    return row.failures >= kParkingFailures;
}

/// The sums over all streams of one group.
struct JobTotals {
    std::size_t bytes = 0;
    std::map<MemberId, std::uint32_t> load;  ///< By holder: the rows that do not rest.
    std::uint32_t retries = 0;               ///< The part of `load` that has failed before.
    std::size_t parked_bytes = 0;            ///< The part of `bytes` of parked jobs.
    std::uint64_t finished = 0;              ///< Rises when a job is finished, on any host.
    std::uint64_t newly_failing = 0;         ///< The jobs that have begun to fail since then.

    void note_finished() {
        ++finished;
        newly_failing = 0;
    }
};

/// One publisher's jobs of one group: their state, which members merge, and the copies here.
///
/// An event is *finished* (which includes those that are no jobs), or has a *row*, or has not
/// begun. A merge takes the union of what is finished, and the greater row. So it never matters in
/// which order members learn things. An unfinished event between the first and the last job, of
/// which we have no copy, is a *hole*.
class JobStream {
public:
    struct Job {
        WallTime published_at;
        SharedBatch event;
        bool is_stored = false;  ///< Our disk has the job.
    };
    struct Range {
        std::uint64_t first = 0;
        std::uint64_t last = 0;
    };
    /// The memory of a job besides its topic and payload: a node of a map, and two allocations.
    static constexpr std::size_t kJobOverheadBytes = 160;

    [[nodiscard]] static std::size_t cost_of(const BatchEntry& event) {
        return event.topic.size() + event.payload.size() + kJobOverheadBytes;
    }

    /// `totals` outlives it.
    explicit JobStream(JobTotals& totals) : totals_(totals) {}

    // These return whether anything was new.
    /// Jobs exist at both ends of the range.
    bool extend(Range known);
    bool add(std::uint64_t sequence, WallTime published_at, const BatchEntry& event);
    bool finish(Range range);
    bool merge(std::uint64_t sequence, const wire::JobRow& row);
    /// Like `finish`, for events that no other member needs to be informed of.
    bool skip(Range range);
    /// This event is no job. That is stored only if a job follows it.
    void pass(std::uint64_t sequence);
    /// This event is a job, of which we keep no copy.
    void omit(std::uint64_t sequence);
    /// Our own event is no job after all, although other members take it for one.
    void decline(std::uint64_t sequence);
    /// Frees our copy, and the events without a job directly before it. That leaves a hole.
    void forget(std::uint64_t sequence);
    /// Our disk has the jobs of this range.
    void note_stored(Range range);

    /// Returns the jobs that were parked since the last call.
    [[nodiscard]] std::vector<std::uint64_t> pop_newly_parked() {
        return std::exchange(newly_parked_, {});
    }

    /// The oldest job here without a row. Returns 0 if every job has a row.
    [[nodiscard]] std::uint64_t next_to_begin();
    /// The oldest job here that our disk lacks. Returns 0 if there is none.
    [[nodiscard]] std::uint64_t first_unstored() const;
    [[nodiscard]] std::uint64_t count_unfinished(Range range) const;
    /// The finished ranges that `spans` would have if this job were finished.
    [[nodiscard]] std::size_t count_ranges_before(std::uint64_t sequence) const;
    /// The first event from this one on that is not finished.
    [[nodiscard]] std::uint64_t unfinished_from(std::uint64_t sequence) const;
    /// The finished events around this one.
    [[nodiscard]] std::optional<Range> finished_at(std::uint64_t sequence) const;
    [[nodiscard]] std::optional<Range> hole_from(std::uint64_t sequence) const;
    [[nodiscard]] bool has_holes() const { return count_unfinished() > jobs_.size(); }
    [[nodiscard]] std::uint64_t count_unfinished() const {
        return known_.first == 0 ? 0 : known_.last - known_.first + 1 - finished_count_;
    }
    /// The whole state.
    [[nodiscard]] std::vector<wire::JobSpan> spans() const;
    /// The state of these sorted events, and the oldest finished ones.
    [[nodiscard]] std::vector<wire::JobSpan> spans(const std::vector<std::uint64_t>& changed) const;

    [[nodiscard]] Range known() const { return known_; }
    [[nodiscard]] const std::map<std::uint64_t, Job>& jobs() const { return jobs_; }
    [[nodiscard]] const std::map<std::uint64_t, wire::JobRow>& rows() const { return rows_; }
    [[nodiscard]] const wire::JobRow* row(std::uint64_t at) const { return find_value(rows_, at); }
    [[nodiscard]] const std::map<MemberId, std::uint32_t>& load() const { return load_; }
    /// No job after this sequence has begun or is finished.
    [[nodiscard]] std::uint64_t begun() const { return begun_; }
    /// Rises with each change of the state.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    /// The rows with failures, of which the parked ones are a part.
    [[nodiscard]] std::size_t failed_count() const { return failed_count_; }
    [[nodiscard]] std::size_t parked_count() const { return parked_count_; }
    [[nodiscard]] std::size_t parked_bytes() const { return parked_bytes_; }
    [[nodiscard]] std::size_t unstored_bytes() const { return unstored_bytes_; }
    [[nodiscard]] std::size_t unstored_count() const { return unstored_count_; }
    void check_invariants() const;

private:
    void count(std::uint64_t sequence, const wire::JobRow& row, int change);
    void count_parked_bytes(std::uint64_t sequence, int change);
    std::map<std::uint64_t, Job>::iterator erase(std::map<std::uint64_t, Job>::iterator job);

    JobTotals& totals_;
    Range known_;                                      ///< Zeros before the first `extend`.
    std::map<std::uint64_t, std::uint64_t> finished_;  ///< First to last; no two ranges touch.
    std::uint64_t finished_count_ = 0;
    std::map<std::uint64_t, wire::JobRow> rows_;
    std::map<MemberId, std::uint32_t> load_;
    std::map<std::uint64_t, Job> jobs_;
    Range passed_;
    std::uint64_t begun_ = 0;   ///< Finished ranges that begin later have no job in them.
    std::uint64_t cursor_ = 0;  ///< The jobs here before it have rows.
    std::uint64_t version_ = 0;
    std::size_t bytes_ = 0;
    std::size_t unstored_bytes_ = 0;
    std::size_t unstored_count_ = 0;
    std::size_t failed_count_ = 0;
    std::size_t parked_count_ = 0;
    std::size_t parked_bytes_ = 0;
    std::vector<std::uint64_t> newly_parked_;
    // These two spare searches the walk over all copies.
    mutable std::uint64_t stored_before_ = 0;  ///< Our disk has the jobs here before it.
    mutable std::uint64_t filled_before_ = 0;  ///< There is no hole before it.
};

}  // namespace grapevine::protocol
