#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "protocol/groups/job_stream.hpp"

namespace grapevine::protocol {

/// The last failure of each unfinished job of one stream, and which of them our disk has.
///
/// The rows decide what happens to a job. A failure that is lost or late only means that a person
/// sees an older error, or that a retry goes to a worse place.
class JobFailures {
public:
    /// Keeps the one with more failures.
    void merge(const wire::JobFailure& failure);
    /// Forgets the failures of finished jobs.
    void prune(const JobStream& state);

    [[nodiscard]] const wire::JobFailure* find(std::uint64_t sequence) const {
        return find_value(all_, sequence);
    }
    [[nodiscard]] const std::map<std::uint64_t, wire::JobFailure>& all() const { return all_; }

    // -- Our disk has the failures of parked jobs --
    [[nodiscard]] std::vector<wire::JobFailure> unstored(std::size_t count_max) const;
    /// Ranges in which all stored failures belong to finished jobs.
    [[nodiscard]] std::vector<JobStream::Range> obsolete(const JobStream& state) const;
    [[nodiscard]] bool has_stored() const { return !stored_.empty(); }
    void note_stored(const wire::JobFailure& failure) {
        stored_[failure.sequence] = failure.failures;
    }
    void note_erased(JobStream::Range range) {
        stored_.erase(stored_.lower_bound(range.first), stored_.upper_bound(range.last));
    }

private:
    std::map<std::uint64_t, wire::JobFailure> all_;
    std::map<std::uint64_t, std::uint32_t> stored_;  ///< The number of failures on our disk.
};

}  // namespace grapevine::protocol
