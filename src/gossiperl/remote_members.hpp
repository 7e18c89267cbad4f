#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "client/gossiperl/latest_used.hpp"
#include "client/gossiperl/liveness.hpp"
#include "gossiperl/limits.hpp"

namespace grapevine::gossiperl {

/// The other daemons of one overlay: their addresses, when they were last heard, and which reports
/// about them count.
///
/// The problem is hearsay. A digestAck lists members with the time when they were last heard, in
/// seconds of some clock: of the sender's clock if it heard them itself, otherwise of an earlier
/// sender, because the original passes the number on unchanged. Nothing in the message shows which
/// clock. If such numbers are believed, members flap when clocks differ. If they are read relative
/// to the clock of the sender, dead members never end, because a daemon that is ahead by a minute
/// gets its own old number back from an original and takes it for news.
///
/// What is chosen here:
///
///  - A message of the member itself (a digest with the secret, an answer to our digest) counts as
///    now.
///  - Hearsay about a known member counts only as late as is certain under every clock that we
///    know: the number is read on the clock that is furthest ahead, rounded down. So hearsay never
///    makes a member seem to live longer than it did, however often it is passed on. Among daemons
///    with good clocks this costs a second or two; with a clock that is ahead by a minute, hearsay
///    has no effect.
///  - A silent member rejoins by its own message, or by hearsay that is not itself half-way stale.
///  - If hearsay proves nothing, we ask the member itself: one that was silent for half the time to
///    quarantine gets a digest (`to_ask`). So differing clocks cost a few datagrams, and cause no
///    wrong states.
///  - Hearsay about an unknown member is believed at first, as the protocol requires, relative to
///    the clock of the sender. But it is not passed on before the member has sent a message itself,
///    and a member that was removed returns only by certain news or its own message.
///
/// At most `kOldMembersMax`; further ones are refused. Pointers into it are valid until the next
/// change. `client::Liveness` reports the end of members; its `out` removes them here.
class RemoteMembers {
public:
    using Change = client::Liveness::Change;
    using Changes = std::vector<Change>;

    struct Member {
        Endpoint address;
        /// It has sent the secret of the overlay itself.
        bool is_proven = false;
        /// It has sent a message itself, or there is certain news of it.
        bool is_confirmed = false;
        /// The most milliseconds that its clock may be ahead of the zero of ours, if known.
        std::optional<std::int64_t> clock_ms;
        Instant asked_at = Instant::min();
    };

    using Named = std::pair<const std::string, Member>;

    explicit RemoteMembers(client::LivenessTimes times);

    /// A message of the member itself, with a clock that shows `heartbeat` seconds. `address`
    /// replaces the old one if the message proves the secret; otherwise it counts only for a new
    /// member.
    enum class Word : std::uint8_t { with_secret, in_answer };
    Changes heard_itself(Instant now, const std::string& name, const Endpoint& address, Word word,
                         std::int64_t heartbeat);
    /// The clocks for a list of hearsay: that of its sender, in seconds, and the one that is
    /// furthest ahead of all that we know, ours included, in milliseconds at the zero of our time.
    struct Reading {
        std::int64_t teller_clock = 0;
        std::int64_t latest_clock_ms = 0;
    };
    [[nodiscard]] Reading reading_of(Instant now, WallTime wall, std::int64_t teller_clock) const;
    /// A list reports that the member was heard at `heartbeat`.
    Changes heard_of(Instant now, const std::string& name, const Endpoint& address,
                     const Reading& reading, std::int64_t heartbeat);
    Changes remove(Instant now, const std::string& name);
    Changes advance(Instant now);
    void set_times(client::LivenessTimes times);

    [[nodiscard]] Instant deadline() const { return liveness_.deadline(); }
    [[nodiscard]] bool has_room() const;
    [[nodiscard]] std::size_t size() const { return members_.size(); }
    [[nodiscard]] const Member* find(std::string_view name) const;
    /// Asserts that it is known.
    [[nodiscard]] const client::Liveness::Life& life_of(std::string_view name) const;
    /// The member at this address; of several the one that has proven the secret; null if there is
    /// none.
    [[nodiscard]] const std::string* name_at(const Endpoint& address) const;
    /// True if a member on this host has proven the secret.
    [[nodiscard]] bool is_proven_host(const Endpoint& address) const;
    [[nodiscard]] const std::map<std::string, Member, std::less<>>& all() const { return members_; }

    /// A random member in this state; null if there is none.
    [[nodiscard]] const std::string* draw(client::Reachability state, Random& random) const;
    /// Up to `max` members that were silent for too long, or never sent a message themselves: first
    /// reachable ones, then those in quarantine, each longest unasked first. They count as asked.
    std::vector<std::string> to_ask(Instant now, std::size_t max);

    void check_invariants() const;

private:
    /// Removes ended members from the table, and returns the changes.
    Changes settle(Instant now, Changes changes);
    Changes take_in(Instant now, Instant at, const std::string& name, const Member& member);
    void move(Member& member, const std::string& name, const Endpoint& address);
    void depart(Instant now, const std::string& name);
    [[nodiscard]] bool is_silent(Instant now, const Member& member, Instant last_heard) const;

    client::LivenessTimes times_;
    client::Liveness liveness_;
    std::map<std::string, Member, std::less<>> members_;
    std::set<std::pair<Endpoint, std::string>> by_address_;
    /// When removed members ended.
    client::LatestUsed<std::string, Instant> departed_{kOldDepartedMax};
};

}  // namespace grapevine::gossiperl
