#pragma once

#include <cstdint>
#include <utility>

#include "base/time.hpp"
#include "protocol/groups/job_stream.hpp"

namespace grapevine::protocol {

/// The jobs of a group that have begun to fail since its last success, on all hosts.
class FailureStreak {
public:
    /// One round. Returns whether a job was finished since the last one.
    bool advance(Instant now, const JobTotals& totals) {
        const bool has_succeeded = std::exchange(finished_, totals.finished) != totals.finished;
        if (has_succeeded || jobs_ == 0) since_ = now;
        jobs_ = totals.newly_failing;
        return has_succeeded;
    }

    [[nodiscard]] std::uint64_t jobs() const { return jobs_; }
    [[nodiscard]] Duration length(Instant now) const {
        return jobs_ > 0 ? now - since_ : Duration::zero();
    }

private:
    std::uint64_t finished_ = 0;
    std::uint64_t jobs_ = 0;
    Instant since_{};
};

}  // namespace grapevine::protocol
