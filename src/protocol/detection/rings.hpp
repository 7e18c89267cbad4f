#pragma once

#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/detection/detector.hpp"
#include "protocol/detection/loss_estimate.hpp"
#include "protocol/detection/overload.hpp"
#include "protocol/detection/ring_order.hpp"
#include "protocol/detection/ring_phases.hpp"
#include "protocol/detection/swim.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// The default failure detector: each member has K fixed observers, and each of them probes it
/// once per period T.
///
/// The problem: a detector that probes at random (SWIM) finds a crash after T on average, and
/// after 4.6 T in one of 100 cases. Then it must first suspect the member, because one prober
/// is one opinion. The idea: the view determines who observes whom (ring_order.hpp). So the
/// first probe after a crash comes within T/K (ring_phases.hpp), and an observer knows whom to
/// ask for a second opinion: the other observers. Two that agree are a quorum, and a quorum
/// needs no suspicion. It costs more than K pings per period only after a missed ping:
///
///     period        ring_timeout  ring_retry x 2          burst_patience
///       |---- ping ------|---- ping, ping ----|---- the others ping, 5 times, and answer ----|
///       ^ standing probe ^ no ack             ^ BurstRequest       any "alive": it lives     |
///                                               (we ping 5 times too)      only "dead": Declared
///                                                                        health or loss: Missed
///
/// With `fast`, the verdict comes 0.2 s after the first unanswered ping.
///
/// Source: the rings are those of Rapid (Suresh et al., USENIX ATC 2018, section 4.1), which
/// counts alerts of 10 observers and runs a consensus; the confirmation in stages is ours.
/// Local health: Lifeguard (Dadgar et al. 2018). A `Swim` with its own period runs behind the
/// rings, because K members that fail together may be all observers of another one. A member
/// that it misses needs a failed confirmation too, because with lost datagrams most of its
/// misses are wrong. It also does the last-chance probes.
///
/// The verdict is `Declared` if another member got no answer either, no member got one, our
/// local health is perfect, and our driver was not late. Otherwise it is `Missed`, and the
/// slower suspicion follows.
/// - If no observer answers the request (they may be dead too), twice as many random members
///   are asked, up to kBurstRoundsMax times.
/// - If we lose many acks of living members (loss_estimate.hpp), two bursts must agree; if we
///   lose nearly half, three.
/// - While the group is overloaded (overload.hpp), the observer waits before it asks others.
/// - If our driver woke us late, answers may wait in our socket. Then confirmations start
///   again, requests of others are dropped, and no member is accused.
///
/// Local health gets worse if there is evidence against ourselves: others reach a member that
/// we do not reach, or no member answers us. A death that others confirm is no such evidence.
/// Nor is a miss of `Swim`: on the small side of a partition its helpers are silent too, and two
/// members with bad health would refuse each other their votes.
///
/// "Port unreachable" counts as an unanswered ping: the next stage begins at once, for an observer
/// and for each member that sent a datagram there. It is never a verdict, because anyone can forge
/// it. A member that sends a burst may answer early after two of them, but not before two gaps of
/// the burst: a living member answers within that time.
///
/// What a liar can do: one "alive" stops a confirmation, so an observer that lies hides a dead
/// member from the rings. `Swim` still reports it, and then the member itself must refute the
/// suspicion. One "dead" counts only if we get no answer to eight pings ourselves. Requests for
/// bursts make us send pings: at most 5 per burst and member, and to kBurstsMax members at
/// once.
///
/// Memory: some hundred bytes, and that of `Swim`.
class Rings final : public Detector {
public:
    struct Counters {
        std::uint64_t probes = 0;              ///< Standing probes sent.
        std::uint64_t unanswered = 0;          ///< ... whose ack did not come in time.
        std::uint64_t confirmations = 0;       ///< Begun: after these, or because of "unreachable".
        std::uint64_t bursts_asked = 0;        ///< Requests sent.
        std::uint64_t bursts = 0;              ///< Run, for others or ourselves.
        std::uint64_t bursts_refused = 0;      ///< Not run: kBurstsMax, or an unknown target.
        std::uint64_t relayed = 0;             ///< Found alive only by others.
        std::uint64_t declared = 0;            ///< Verdicts with a quorum.
        std::uint64_t missed = 0;              ///< Verdicts without a quorum.
        std::uint64_t repeated_for_loss = 0;   ///< Bursts repeated because of lost datagrams.
        std::uint64_t late_wakeups = 0;        ///< The driver was later than `lateness_max`.
        std::uint64_t dropped_unexpected = 0;  ///< Answers that match nothing of ours.
    };

    /// `seed` determines the first phases and the helpers. `config.ring_count` is 1 .. kRingsMax.
    Rings(MemberId self, const ProtocolConfig& config, std::uint64_t seed);

    void add(MemberId member) override;
    void remove(MemberId member) override;

    void handle(Instant now, MemberId from, const ProbeMessage& message) override;
    void unreachable(Instant now, MemberId member) override;
    void confirm(Instant now, MemberId member) override;
    void self_refuted(Instant now) override { swim_.self_refuted(now); }
    void note_arrival(Instant now, MemberId member) override {
        overload_.arrived(now, member, swim_.members().size());
    }
    void note_waiting(Instant now) override { overload_.waited(now); }

    void configure(const ProtocolConfig& config) override;
    void advance(Instant now) override;
    [[nodiscard]] Instant deadline() const override;

    [[nodiscard]] std::uint32_t local_health() const override { return swim_.local_health(); }
    [[nodiscard]] Duration patience(Instant now) const override {
        return overload_.patience(now, swim_.members().size());
    }
    /// A burst is in progress, for us or for others.
    [[nodiscard]] bool is_confirming() const override { return !bursts_.empty(); }

    [[nodiscard]] const Counters& counters() const { return counters_; }
    [[nodiscard]] const Swim& swim() const { return swim_; }
    [[nodiscard]] const RingOrder& order() const { return order_; }
    /// Share of pings to living members that are not answered in time; see loss_estimate.hpp.
    [[nodiscard]] double loss() const { return loss_.value(); }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    /// Our observation on one ring.
    struct Duty {
        MemberId subject = kNobody;
        ProbeSequence sequence;  ///< Of the last standing probe.
        Instant sent_at{};
        Instant answer_by = kNever;  ///< kNever once answered, or taken over by a confirmation.
        bool is_answered = true;     ///< Or was never sent.
        /// kNever without a subject; Instant{} if the subject is new and has no phase yet.
        Instant next_at = kNever;
    };
    enum class Cause : std::uint8_t {
        unanswered,   ///< A standing probe.
        unreachable,  ///< The kernel reported it.
        backstop,     ///< `Swim` reported it as `Missed`.
    };
    /// The further checks of a member that did not answer us.
    struct Confirmation {
        MemberId subject;
        Cause cause = Cause::unanswered;
        Instant began_at{};
        ProbeSequence sequence;        ///< Of our pings.
        ProbeSequence burst_sequence;  ///< Of the requests of this burst.
        std::uint8_t pings_left = 0;
        /// The time of the next ping or of the burst; during the burst, the time of its verdict.
        Instant next_at{};
        bool is_bursting = false;
        bool has_own_burst_ended = false;
        std::uint8_t round = 0;        ///< Bursts in a row without any answer.
        std::uint8_t agreed = 0;       ///< Bursts that have agreed that it is dead.
        std::vector<MemberId> silent;  ///< Asked in this burst, and have not answered.
        std::vector<MemberId> tried;   ///< Asked since the last burst that agreed.
        Incarnation incarnation;       ///< The incarnation that the votes are about.
        std::vector<wire::Vote> votes;
    };
    struct Asker {
        MemberId member;
        ProbeSequence sequence;
        Incarnation incarnation;
    };
    /// Pings in quick succession, for others or for a confirmation of ours; one per target.
    struct Burst {
        MemberId target;
        ProbeSequence sequence;
        std::vector<Asker> askers;  ///< At most kBurstAskersMax; ourselves without a sequence.
        std::uint8_t pings_left = 0;
        std::uint8_t pings_sent = 0;
        std::uint8_t refused_count = 0;  ///< Pings with the result "unreachable".
        Instant began_at{};
        Instant next_at{};           ///< kNever after the last ping.
        Instant answer_by = kNever;  ///< kNever until the last ping or the second refusal.
    };

    void follow_ring(std::uint8_t ring);
    void probe(Instant now, std::uint8_t ring);
    void advance_duties(Instant now);
    void notice_lateness(Instant now);
    [[nodiscard]] Instant own_deadline() const;

    void take_from_swim(Instant now);

    void handle_ping(Instant now, MemberId from, const wire::Ping& ping);
    void handle_ack(Instant now, MemberId from, const wire::Ack& ack);
    bool settle_duty(Instant now, MemberId from, const wire::Ack& ack);
    void handle_request(Instant now, MemberId from, const wire::BurstRequest& request);
    void handle_verdict(Instant now, MemberId from, const wire::BurstVerdict& verdict);

    /// Does nothing if one is in progress. False at kConfirmationsMax.
    bool begin_confirmation(Instant now, MemberId subject, Cause cause);
    void advance_confirmations(Instant now);
    // Each of these three may end the confirmation. Then the reference is invalid.
    void step(Instant now, Confirmation& confirmation);
    void conclude_if_complete(Instant now, Confirmation& confirmation);
    void conclude(Instant now, Confirmation& confirmation);
    void restart(Instant now, Confirmation& confirmation);
    void ask_observers(Instant now, Confirmation& confirmation);
    bool ask_others(Instant now, Confirmation& confirmation);
    void ask(Instant now, Confirmation& confirmation, std::vector<MemberId> whom);
    void found_alive(Instant now, MemberId member);
    void end_confirmation(MemberId subject);
    [[nodiscard]] Confirmation* confirmation_of(MemberId subject) {
        return find_by(confirmations_, &Confirmation::subject, subject);
    }
    /// Until then it only repeats its ping.
    [[nodiscard]] Instant end_of_pause(Instant now, const Confirmation& confirmation) const;
    [[nodiscard]] std::uint8_t agreements_wanted() const;
    [[nodiscard]] bool may_doubt(Instant now, MemberId member);

    bool join_burst(Instant now, MemberId target, const Asker& asker);
    void advance_bursts(Instant now);
    void ping_in_burst(Instant now, Burst& burst);
    /// Answers all askers, and ends the burst.
    void end_burst(Instant now, MemberId target, bool is_alive);
    [[nodiscard]] Burst* burst_of(MemberId target) {
        return find_by(bursts_, &Burst::target, target);
    }

    [[nodiscard]] ProbeSequence next_sequence(std::uint8_t ring);

    const MemberId self_;
    ProtocolConfig config_;
    Random random_;
    Swim swim_;
    RingOrder order_;
    RingPhases phases_;
    LossEstimate loss_;
    Overload overload_;

    std::array<Duty, kRingsMax> duties_{};
    std::array<MemberId, kRingsMax> observers_{};
    std::array<std::size_t, kRingsMax> members_at_probe_{};  ///< At the last one on each ring.
    std::vector<Confirmation> confirmations_;  ///< Oldest first; at most kConfirmationsMax.
    std::vector<Burst> bursts_;                ///< Oldest first; at most kBurstsMax.
    /// Members that we checked only because of "unreachable", and when we may do so again.
    std::vector<std::pair<MemberId, Instant>> doubted_;
    /// After a late wake-up: pings that arrive before this time do not show their sender's phase.
    Instant phases_from_{};
    std::uint32_t last_counter_ = 0;

    Counters counters_;
};

}  // namespace grapevine::protocol
