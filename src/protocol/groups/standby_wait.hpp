#pragma once

#include <cstdint>

#include "protocol/groups/group_streams.hpp"

namespace grapevine::protocol {

/// The disk of an ephemeral host ends with it. So its publishers also wait until a standby has
/// stored their jobs, unless none lives. A suspect standby is replaced by the next one at once.
class StandbyWait {
public:
    StandbyWait(const GroupContext& context, const GroupTerms& terms, const GroupStreams& streams)
        : context_(context), terms_(terms), streams_(streams) {}

    void handle(const wire::JobStored& confirmation);
    /// Asks the standby for the jobs that it has not confirmed.
    void settle();
    /// One round: the request or its response may have been lost.
    void advance() { asked_to_ = 0; }

    /// Whether none of our jobs up to this event waits for a standby.
    [[nodiscard]] bool is_over(const EventKey& event) const;

private:
    const GroupContext& context_;
    const GroupTerms& terms_;
    const GroupStreams& streams_;
    wire::StreamId stream_;
    std::uint64_t waiting_from_ = 0;  ///< The first job without a confirmation; 0 if there is none.
    std::uint64_t confirmed_to_ = 0;
    std::uint64_t asked_to_ = 0;
    MemberId standby_;
};

}  // namespace grapevine::protocol
