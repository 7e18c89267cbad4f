#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "protocol/detection/courteous_detector.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/limits.hpp"
#include "protocol/member_index.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// Detects failed members without pings: their heartbeat counters no longer rise in the gossip.
///
/// The problem: to find failures with one kind of message, no matter which links are down, and with
/// a probability of mistakes that can be computed. The idea: each member counts its own heartbeats,
/// and sends all counters that it knows to one random member per round. A member has failed if its
/// counter does not rise for longer than gossip needs to reach all members.
///
///     every heartbeat_interval:  own counter + 1;  [member, counter]... to one random member
///     on a list:                 keep the greater counter of each member, and when it rose
///     not risen for T_fail:      Missed
///     not risen for T_cleanup:   its old counter may be forgotten (until then, it does not make
///                                the member alive again)
///
/// Source: van Renesse, Minsky, Hayden, "A Gossip-Style Failure Detection Service", Middleware
/// 1998, sections 2 to 4. Two levels (section 4): members with one value of the label
/// `heartbeat_subnet_label` are a subnet. Gossip stays in it, except that with probability 1/n,
/// where n is the size of our subnet, a round goes to a random member of another random subnet. So
/// on average, one message per round leaves each subnet, whatever its size.
///
/// T_fail is `heartbeat_fail`; if that is zero, it is what the paper computes for this number of
/// members with P_mistake = 1e-6 and one datagram in twenty lost (heartbeat_model.hpp), and 1.6
/// times that with two levels. T_cleanup = 2 T_fail.
///
/// Deviation: in the paper, each member decides alone that a member without news for T_fail has
/// failed. Here it is `Missed`: membership suspects it, informs it, sends a last-chance probe, and
/// reports the death to all if that fails. With suspicion_alpha = 0 and last_chance_probe = false,
/// the verdict is the paper's; only the report to all is ours.
/// Deviation: the list does not define the membership: counters of members that were not added are
/// ignored, because membership needs signed records.
/// Deviation: in the paper a list of n members costs 8 n bytes, and T_gossip grows with it so that
/// the bytes per second stay the same. Here the interval is constant. Above kHeartbeatsPerRoundMax,
/// each round sends the next part of the list: the bytes per second stay the same, and T_fail is
/// multiplied by the number of parts.
/// Deviation: counters wrap around (RFC 1982). A member that receives a higher value of its own
/// counter continues from it. So a restarted daemon need not know its old counter.
/// Deviation: if our driver wakes us more than `lateness_max` after our deadline, we were asleep.
/// We move the last rise of all counters forward by this time, and report no member in this round.
///
/// Like each detector, it answers pings and sends pings for others. It sends last-chance probes
/// like `Swim`. Memory: about 40 bytes per member; the work of a round is O(n).
class Heartbeat final : public CourteousDetector {
public:
    struct Counters {
        std::uint64_t rounds = 0;
        std::uint64_t rounds_abroad = 0;  ///< ... that went to another subnet.
        std::uint64_t missed = 0;
        std::uint64_t late_wakeups = 0;        ///< The driver was later than `lateness_max`.
        std::uint64_t dropped_unknown = 0;     ///< Counters of members that were not added.
        std::uint64_t dropped_unexpected = 0;  ///< Messages of another detector.
    };

    /// `seed` determines the phase of the rounds and the members that we gossip to. Nothing else is
    /// random.
    Heartbeat(MemberId self, const ProtocolConfig& config, std::uint64_t seed);

    void add(MemberId member) override;
    void remove(MemberId member) override;
    void place(MemberId member, std::string_view subnet) override;

    void handle(Instant now, MemberId from, const ProbeMessage& message) override;
    void configure(const ProtocolConfig& config) override;
    void advance(Instant now) override;
    [[nodiscard]] Instant deadline() const override;

    /// T_fail, for the present number of members.
    [[nodiscard]] Duration fail_time() const { return fail_time_; }
    /// The greatest counter that we know of `member`; nothing if we received none.
    [[nodiscard]] std::optional<std::uint32_t> counter_of(MemberId member) const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    /// A hash of the subnet's name. Two names with the same hash count as one subnet, which costs
    /// only a message.
    using Subnet = std::uint32_t;
    struct Entry {
        MemberId member;
        Instant risen{};  ///< kNever if new: the next round sets the time.
        std::uint32_t counter = 0;
        Subnet subnet = 0;
        bool is_counted = false;  ///< We have received `counter`.
        bool is_failed = false;
    };
    /// A member that was removed; its old counter must not make it look alive.
    struct Departed {
        std::uint32_t counter = 0;
        Instant until{};
    };

    void begin_round(Instant now, bool is_late);
    void find_silent(Instant now);
    void forget_departed(Instant now);
    void update_fail_time();
    [[nodiscard]] std::optional<MemberId> pick_target();
    [[nodiscard]] std::optional<MemberId> pick_abroad();
    void send_list(MemberId target);
    void merge(Instant now, const wire::Heartbeats& heartbeats, MemberId from);

    IndexedMembers<Entry> entries_;
    std::map<MemberId, Departed> departed_;
    std::uint32_t counter_ = 0;  ///< Our own.
    Subnet subnet_ = 0;
    std::size_t cursor_ = 0;  ///< Where the next part of a long list begins.

    bool is_idle_ = true;  ///< No other members, or no `advance` yet: there is no phase.
    Instant next_round_{};
    Duration fail_time_{};
    std::size_t fail_time_members_ = 0;  ///< What `fail_time_` was computed for.

    std::vector<std::uint32_t> candidates_;  ///< Kept between rounds only to reuse its memory.
    Counters counters_;
};

}  // namespace grapevine::protocol
