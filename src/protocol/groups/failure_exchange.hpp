#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "base/random.hpp"
#include "protocol/groups/job_copies.hpp"

namespace grapevine::protocol {

/// Spreads why the jobs of one group have failed, and which still run after their timeout.
///
/// A host sends both to the stream's owner, which places the retries. Other hosts that keep the
/// jobs ask for the failures that their rows show them to lack.
class FailureExchange {
public:
    struct Cause {
        MemberId host;
        std::string_view error;
        bool is_worker_lost = false;
    };

    FailureExchange(const GroupContext& context, const GroupTerms& terms, GroupStreams& streams,
                    const GroupHosts& hosts, const Workers& workers, const Ownership& ownership,
                    const JobCopies& copies, std::uint64_t seed)
        : context_(context),
          terms_(terms),
          streams_(streams),
          hosts_(hosts),
          workers_(workers),
          ownership_(ownership),
          copies_(copies),
          random_(seed) {}

    /// Call this before the row gets that number of failures.
    void record(Instant now, const EventKey& job, std::uint32_t failures, const Cause& cause);
    void handle(const wire::JobFailure& failure);
    void handle(MemberId from, const wire::JobFailureRequest& request);
    void handle(Instant now, MemberId from, const wire::JobOverdue& report);
    void advance(Instant now);

    /// Whether this host keeps the failures of the stream current.
    [[nodiscard]] bool follows(Instant now, const GroupStream& stream) const {
        return stream.is_writer || copies_.needs_copies(now, stream);
    }
    /// The host of each overdue copy. Only the owner knows those of other hosts.
    [[nodiscard]] std::vector<MemberId> overdue_hosts(const EventKey& job) const;

private:
    struct Overdue {
        std::size_t copies = 0;
        Instant reported_at{};
    };

    void request_lacking(Instant now, const GroupStream& stream);
    void report_overdue(Instant now);

    const GroupContext& context_;
    const GroupTerms& terms_;
    GroupStreams& streams_;
    const GroupHosts& hosts_;
    const Workers& workers_;
    const Ownership& ownership_;
    const JobCopies& copies_;
    Random random_;
    std::map<std::pair<EventKey, MemberId>, Overdue> overdue_;  ///< Other hosts' copies.
};

}  // namespace grapevine::protocol
