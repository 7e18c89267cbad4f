#pragma once

#include <cstdint>
#include <optional>

#include "base/error.hpp"
#include "protocol/groups/group_hosts.hpp"
#include "protocol/groups/group_streams.hpp"

namespace grapevine::protocol {

/// Decides whether one group has room for a further job of this host:
///
///     our disk fails, or does not answer              unavailable
///     the backlog is at its limit, and jobs finish    busy, so that the publisher waits
///     the backlog is at its limit otherwise           over the limit
///     kUnstoredJobBytesMax wait for the disk          busy
class BacklogLimit {
public:
    BacklogLimit(const GroupContext& context, const GroupTerms& terms, const GroupStreams& streams,
                 const GroupHosts& hosts, const Workers& workers)
        : context_(context), terms_(terms), streams_(streams), hosts_(hosts), workers_(workers) {}

    /// This host has published a job.
    void count(const BatchEntry& job) { own_bytes_ += JobStream::cost_of(job); }
    void advance(Instant now);

    /// Why there is no room; nothing if there is.
    [[nodiscard]] std::optional<Refusal> obstacle(Instant now) const;
    /// The group has no workers, and was neither declared nor established. It may be a forgotten
    /// trial, so it refuses nobody: without room it takes no more jobs.
    [[nodiscard]] bool is_unattended(Instant now) const;
    /// The unfinished jobs that this host has published, and their limit.
    [[nodiscard]] std::uint64_t own_bytes() const { return own_bytes_; }
    [[nodiscard]] std::uint64_t bytes_max(Instant now) const;
    /// Whether we may store further jobs of other hosts.
    [[nodiscard]] bool has_room_for_others(Instant now) const;

private:
    [[nodiscard]] bool has_progress(Instant now) const;

    const GroupContext& context_;
    const GroupTerms& terms_;
    const GroupStreams& streams_;
    const GroupHosts& hosts_;
    const Workers& workers_;
    std::uint64_t own_bytes_ = 0;
    std::uint64_t all_bytes_ = 0;  ///< The unfinished jobs that are here, of all publishers.
    std::uint64_t finished_ = 0;   ///< `JobTotals::finished` in the last round.
    Instant progress_at_ = Instant::min();
};

}  // namespace grapevine::protocol
