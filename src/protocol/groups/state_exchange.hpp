#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/random.hpp"
#include "protocol/groups/ownership.hpp"

namespace grapevine::protocol {

/// Sends and merges the state of one group's streams, in notes.
///
/// A change goes to the owner and to the new holder at once. In each round, a member exchanges the
/// whole state of each open stream with the owner and with a random member. The owner exchanges it
/// with the holders and the standbys. Of a large state, that is only a selection
/// (span_selector.hpp), unless a host starts, stops or takes the stream over.
class StateExchange {
public:
    StateExchange(const GroupContext& context, const GroupTerms& terms, GroupStreams& streams,
                  GroupHosts& hosts, const Workers& workers, const Ownership& ownership,
                  std::uint64_t seed)
        : context_(context),
          terms_(terms),
          streams_(streams),
          hosts_(hosts),
          workers_(workers),
          ownership_(ownership),
          random_(seed) {}

    /// We have changed the row of this job, which names `holder`; nobody if the job is finished.
    void announce(Instant now, const EventKey& job, MemberId holder);
    void handle(Instant now, MemberId from, const wire::JobNote& note);
    /// One round for an open stream.
    void exchange(Instant now, GroupStream& stream);
    /// Names the successor as the owner, if we are that.
    void pass_ownership(Instant now, GroupStream& stream, MemberId successor);
    /// Asks the successor whether it has all that we know, unless it has said so.
    void ask_successor(Instant now, const GroupStream& stream);
    [[nodiscard]] bool is_handed_over(Instant now) const;

    /// Sends the changes, unless the last ones have only just left.
    void settle(Instant now);
    [[nodiscard]] Instant deadline() const { return unsent_.empty() ? kNever : next_note_; }

private:
    enum class Extent : std::uint8_t { selection, whole };

    void merge(Instant now, const wire::JobNote& note);
    void send(Instant now, MemberId to, wire::JobNote head,
              const std::vector<wire::JobSpan>& spans);
    void send_state(Instant now, MemberId to, const GroupStream& stream, Extent extent,
                    bool wants_reply);
    void send_backlog(MemberId to, const GroupStream& stream);

    const GroupContext& context_;
    const GroupTerms& terms_;
    GroupStreams& streams_;
    GroupHosts& hosts_;
    const Workers& workers_;
    const Ownership& ownership_;
    const MemberId self_ = context_.membership.self();
    Random random_;
    std::map<MemberId, std::map<wire::StreamId, std::vector<std::uint64_t>>> unsent_;
    Instant next_note_{};
    std::set<wire::StreamId> handed_over_;  ///< Streams whose successor has all that we know.
};

}  // namespace grapevine::protocol
