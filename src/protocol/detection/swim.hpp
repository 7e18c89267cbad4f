#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/detection/local_health.hpp"
#include "protocol/limits.hpp"
#include "protocol/member_index.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// Checks once per protocol period whether one member is still there: by a ping, and if that is
/// not answered, by k pings through other members.
///
/// The problem: all members must notice a crash soon, at a cost per member that does not grow
/// with the group, and a lost datagram must not accuse a member. The idea of SWIM: each member
/// probes one other member per period T. So a crashed member gets the next ping of some member
/// after T on average, whatever the size of the group, and the second check uses other paths.
///
///     begin of period      + ping_timeout                            + T
///          |---- Direct ----------|---------- Indirect --------------|
///          | ping                 | ping-req to k helpers            | no ack: Missed
///          |                      | (they ping; nack at 80% of theirs)
///          | ack at any point: Answered, and Settled until the period ends
///
/// Source: Das, Gupta, Motivala, "SWIM", DSN 2002, sections 3.1 and 4.3: rounds over a shuffled
/// list, with new members at a random position, so that two probes between the same two members
/// are at most 2n-1 periods apart. Dadgar, Phillips, Currey, "Lifeguard", 2018: local health,
/// nack.
///
/// Deviation: if our driver wakes us more than `lateness_max` after our deadline, we were
/// asleep, not the other member. The probed member gets a new ping and its whole time again. No
/// member is accused, and missed periods are not made up for.
/// Deviation: if fewer than k helpers exist, the direct ping is repeated instead. Otherwise two
/// members would accuse each other after one lost datagram.
/// Deviation: the phase of the first period is random, so that members that start together do
/// not ping at the same time.
///
/// It reports what it observes and decides nothing: `Membership` handles suspicion, death and
/// refutation. At a time there are one probe of the rounds, up to kLastChancesMax last-chance
/// probes, and up to kFavoursMax pings for others (above that, the oldest is dropped, and its asker
/// loses one of k helpers). About 15 bytes per member.
class Swim final : public Detector {
public:
    struct Counters {
        std::uint64_t probes = 0;              ///< Begun in the rounds.
        std::uint64_t missed = 0;              ///< ... that ended in `Missed`.
        std::uint64_t indirect = 0;            ///< ... that needed helpers.
        std::uint64_t nacks_missed = 0;        ///< Probes for which a helper stayed silent.
        std::uint64_t late_wakeups = 0;        ///< The driver was later than `lateness_max`.
        std::uint64_t favours = 0;             ///< Pings sent for others.
        std::uint64_t favours_displaced = 0;   ///< Given up at kFavoursMax.
        std::uint64_t last_chances = 0;        ///< Last-chance probes begun.
        std::uint64_t dropped_unexpected = 0;  ///< Acks and nacks that match no ping of ours.
    };

    /// Without rounds, it only answers pings, and sends pings for others and last-chance probes.
    /// All detectors must do this, so those of other papers contain a `Swim`.
    /// As a `backstop`, its misses do not change the local health, because the rings examine them.
    enum class Rounds : std::uint8_t { on, off, backstop };

    /// `seed` determines the order of the rounds, the helpers and the phase. Nothing else is
    /// random.
    Swim(MemberId self, const ProtocolConfig& config, std::uint64_t seed,
         Rounds rounds = Rounds::on);

    void add(MemberId member) override;
    void remove(MemberId member) override;

    void handle(Instant now, MemberId from, const ProbeMessage& message) override;

    /// Helpers are asked at once instead of at `ping_timeout`. A probe asks helpers only once, so a
    /// flood of forged reports costs only k ping-reqs per period.
    void unreachable(Instant now, MemberId member) override;

    /// Sends all pings at once, and the direct one again at half time, because losses come in
    /// bursts. The result follows after two ping timeouts. A second request for the same member
    /// does nothing; above kLastChancesMax a request waits until another has ended.
    void confirm(Instant now, MemberId member) override;

    /// Only for the helpers of the rounds. Those of a last-chance probe are random members:
    /// different paths matter there more than a fast answer.
    void prefer(const std::vector<MemberId>& near) override { near_ = near; }

    void self_refuted(Instant) override { health_.refuted(); }

    void configure(const ProtocolConfig& config) override;
    void advance(Instant now) override;
    [[nodiscard]] Instant deadline() const override;

    [[nodiscard]] std::uint32_t local_health() const override { return health_.multiplier(); }

    // -- For a detector that contains this one --

    /// Both detectors share one local health: if either finds us slow, both wait longer.
    [[nodiscard]] LocalHealth& health() { return health_; }
    [[nodiscard]] const LocalHealth& health() const { return health_; }
    /// All that were added, in the order of this round. Valid until the next input.
    [[nodiscard]] std::span<const MemberId> members() const { return round_.all(); }
    [[nodiscard]] bool is_watching(MemberId member) const {
        return round_.find(member).has_value();
    }

    [[nodiscard]] std::size_t member_count() const { return round_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    enum class Stage : std::uint8_t {
        idle,      ///< No member to probe, or the phase is not drawn yet: see `advance`.
        settled,   ///< Waits for the end of the period (or, at the start, for its begin).
        direct,    ///< Waits for the answer to our ping.
        indirect,  ///< Waits for the answer to the pings of helpers, too.
    };
    /// The probe of this period.
    struct Probe {
        Stage stage = Stage::idle;
        MemberId target;
        ProbeSequence sequence;
        Instant sent_at{};
        Instant ask_at{};  ///< When helpers are asked, in the direct stage.
        std::vector<MemberId> helpers;
        std::vector<MemberId> silent_helpers;  ///< Asked, and neither ack nor nack has come.

        [[nodiscard]] bool is_open() const {
            return stage == Stage::direct || stage == Stage::indirect;
        }
    };
    /// A ping that we sent on request of `asker`.
    struct Favour {
        MemberId asker;
        ProbeSequence asker_sequence;
        MemberId target;
        ProbeSequence sequence;
        Instant nack_at{};  ///< kNever once the nack is sent.
        Instant forget_at{};
    };
    struct LastChance {
        MemberId member;
        ProbeSequence sequence;
        Instant sent_at{};
        Instant repeat_at{};  ///< kNever once repeated.
        Instant verdict_at{};
        std::vector<MemberId> helpers;
    };

    void begin_period(Instant now);
    void begin_probe(Instant now, MemberId target, ProbeSequence sequence);
    void end_period(Instant now);
    void ask_helpers(Instant now);

    void handle_ack(Instant now, MemberId from, ProbeSequence sequence);
    bool settle_round_probe(Instant now, MemberId from, ProbeSequence sequence);
    bool settle_last_chance(Instant now, MemberId from, ProbeSequence sequence);
    bool settle_favour(MemberId from, ProbeSequence sequence);
    void handle_nack(MemberId from, ProbeSequence sequence);
    void do_favour(Instant now, MemberId asker, const wire::PingReq& request);

    void begin_last_chance(Instant now, MemberId member);
    void begin_waiting_last_chances(Instant now);
    void advance_last_chances(Instant now, bool is_late);
    void advance_favours(Instant now, bool is_late);

    [[nodiscard]] MemberId next_target();
    [[nodiscard]] std::vector<MemberId> pick_helpers(MemberId target);
    void add_near_helpers(MemberId target, std::vector<MemberId>& helpers);
    [[nodiscard]] ProbeSequence next_sequence();

    const MemberId self_;
    ProtocolConfig config_;
    const Rounds rounds_;
    Random random_;
    LocalHealth health_;

    /// The list of the rounds. Members before `next_` had their turn in this round.
    IndexedMembers<MemberId> round_;
    std::size_t next_ = 0;

    Probe probe_;
    Instant period_end_{};
    ProbeSequence last_sequence_;

    std::vector<Favour> favours_;           ///< Oldest first.
    std::vector<LastChance> last_chances_;  ///< Oldest first.
    std::deque<MemberId> waiting_;          ///< Last chances above kLastChancesMax.

    std::vector<MemberId> near_;  ///< From `prefer`; some may have left.

    Counters counters_;
};

}  // namespace grapevine::protocol
