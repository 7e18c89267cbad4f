#include "protocol/groups/job_disk.hpp"

#include <algorithm>
#include <utility>

#include "protocol/groups/limits.hpp"

namespace grapevine::protocol {
namespace {

constexpr Duration kCommitRetry = std::chrono::seconds(1);
constexpr Duration kSpaceProbe = std::chrono::seconds(2);
/// As for the writes of keys.
constexpr Duration kSlowCommit = std::chrono::seconds(3);
/// Each change of standby copies a backlog, so a disk at its limit must not cause one each round.
constexpr Duration kUnfitTime = std::chrono::seconds(10);

}  // namespace

CommitJobs JobDisk::begin(Instant now) {
    begun_at_ = now;
    running_ = std::exchange(pending_, {});
    return running_;
}

void JobDisk::end(Instant now, const Outcome<DiskSpace>& outcome) {
    const bool was_slow = now >= begun_at_.value_or(now) + kSlowCommit;
    begun_at_.reset();
    probe_at_ = now + kSpaceProbe;
    if (outcome) {
        failure_.reset();
        space_ = *outcome;
    } else {
        failure_ = outcome.error();
        probe_at_ = retry_at_ = now + kCommitRetry;
        pending_.erased.insert(pending_.erased.end(), running_.erased.begin(),
                               running_.erased.end());
        pending_.is_scrubbed |= running_.is_scrubbed;
    }
    // The second reserve is for the jobs that this host publishes itself.
    if (failure_ || was_slow || spare() < reserve()) unfit_until_ = now + kUnfitTime;
}

bool JobDisk::begin_read() {
    if (reads_ == kJobReadsMax) return false;
    ++reads_;
    return true;
}

std::optional<Refusal> JobDisk::failure(Instant now) const {
    if (failure_ || !begun_at_ || now < *begun_at_ + kTimeout) return failure_;
    return Refusal{Refusal::Code::unavailable, "the disk that holds the state does not answer",
                   "check it, and what it is mounted from", ""};
}

std::uint64_t JobDisk::reserve() const {
    return std::min(kDiskReserveBytes, space_.total / 10);
}

std::uint64_t JobDisk::spare() const {
    return space_.free - std::min(space_.free, reserve());
}

bool JobDisk::can_stand_by(Instant now) const {
    return now >= unfit_until_ && now < begun_at_.value_or(now) + kSlowCommit;
}

}  // namespace grapevine::protocol
