#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "protocol/limits.hpp"
#include "protocol/member_index.hpp"
#include "protocol/membership/accusers.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/membership/flaps.hpp"
#include "protocol/membership/newcomers.hpp"
#include "protocol/membership/suspicion.hpp"
#include "protocol/peers.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// What we know about one member. Small, because in an overlay of 10,000 each node holds 10,000.
struct Member {
    wire::SharedRecord record;
    wire::Status status = wire::Status::alive;
    Incarnation incarnation;  ///< The incarnation that `status` is about; at least the record's.
    Instant since{};          ///< When this status began on this node.

    /// Alive or suspect.
    [[nodiscard]] bool is_present() const {
        return status == wire::Status::alive || status == wire::Status::suspect;
    }
};

/// A change of the view. Changes are reported in the order in which they happened. Each change of a
/// member's record, status or incarnation is reported once, so a receiver can keep a copy of the
/// view from these alone.
struct MemberChange {
    enum class Kind : std::uint8_t {
        joined,     ///< Not known before, or not since it was forgotten.
        updated,    ///< Same status, newer record or incarnation.
        suspected,  ///< Did not answer; may refute the suspicion.
        cleared,    ///< Suspicion refuted.
        died,
        left,       ///< Announced that it leaves. Also if we never knew it as alive.
        returned,   ///< Was dead or had left, and is alive with a higher incarnation.
        forgotten,  ///< Removed from the view, by its age or on request.
    };
    Kind kind = Kind::joined;
    Member member;
    /// For `died`: its host is alive and refused our datagrams (wire::Vote::is_refused).
    bool is_refused = false;
};

/// Who is in the group: the full view, its merge rule, suspicion, death and refutation.
///
/// The problem: news about a member arrives over many paths, late, repeated, in any order, and
/// some of it is wrong. Still, all members must end with the same belief. The idea: we hold two
/// values about a member, and both only grow, so that order and repetition do not matter:
///
///     its record   what it says about itself, signed:  (incarnation, leaving, boot, signature)
///     the claim    what is said about it:              (incarnation, status)
///
/// To merge two values, take the greater one, compared from left to right. A record is also a
/// claim: (incarnation, alive), or left if it says goodbye. Statuses rank alive < suspect <
/// dead < left. So bad news wins at the same incarnation, and only the member itself can
/// overrule it, with a higher incarnation:
///
///            missed / heard                 timer, last chance lost
///     alive ----------------> suspect ---------------------------------> dead
///       |  ^                     |                                      ^  |
///       |  +-- refuted (i + 1) --+                                      |  |
///       +------------- declared by observers / heard with a quorum -----+  |
///          +-- returned (i + 1) -------------------------------------------+
///
/// The evidence: an accusation is worth as much as its *votes*, which are signed statements of
/// members that got no answer from the accused. So an accusation is the claim
///
///     (incarnation, dead)      if it says dead, and two different members have voted for it
///     (incarnation, suspect)   if one has, or if it says suspect: one more accuser for each vote
///     nothing                  if no known member has voted for it
///
/// A voter must be a member now or have been one, and must not be the accused. An accusation is
/// judged by its own votes only, not by earlier ones, so that the order of arrival does not
/// matter. If at most kQuorumExemptMembers members are known, one vote is a quorum, because
/// there is no second voter. Votes only add up if they are for the same claim. We keep the
/// first vote and K confirmations for a suspect, and kVotesMax votes for a dead member as long
/// as its certificate lives, because we must be able to prove the death. Only a member that was
/// forgotten gets the news of its death without votes.
///
/// Votes of new members (newcomers.hpp) begin and confirm suspicions like all others. They do
/// not count for a quorum if more than kQuorumExemptMembers other members are here.
///
/// When a partition ends, each side gets the deaths that the other side has declared, also those of
/// its own healthy members. So if all voters are dead here or have just returned, a present member
/// only becomes suspect, and gets its last-chance probe at once.
///
/// A member whose accusations are refuted again and again (accusers.hpp) has less weight: its
/// vote alone begins no suspicion and is no part of a quorum; it counts together with the vote
/// of a reliable member. The same is true for ourselves. This rule depends on
/// more than the claims, so two members may disagree about an accusation for a while, until
/// there is evidence that convinces both. The same is true for a member that dies again and
/// again (flaps.hpp): news of its return is dropped for up to a minute. Anti-entropy brings it
/// again if the member is still alive then.
///
/// Source: Das et al., "SWIM", DSN 2002, section 4.2 (suspicion, incarnations); Dadgar et al.,
/// "Lifeguard", 2018 (timers in suspicion.hpp; buddy rule: the suspect is informed first); Demers
/// et al. 1987, section 2 (death certificates).
///
/// Deviation: in SWIM a Confirm outranks everything forever. Here a member returns with a higher
/// incarnation, because a daemon keeps its identity over restarts and partitions.
/// Deviation: before a suspect is declared dead, it gets one last-chance probe. If it answers, it
/// *stays* suspect, receives the suspicion again, and its timer restarts. If we cleared it alone,
/// others would still hold the accusation and send it to us again. Only the refutation of the
/// member ends the suspicion everywhere.
/// Deviation: a member that a quorum of observers found silent (`declared`) is dead at once.
/// Deviation: SWIM believes each report that a member has failed. Here reports need votes, as
/// in Rapid (Suresh et al., ATC 2018), where several observers must agree. Our own timer
/// declares a member dead for ourselves only; others take it as our vote.
/// Deviation: an accusation more than kIncarnationLeadMax ahead of the member's record is
/// dropped. An accusation of ourselves costs as many incarnations as it is ahead, and their
/// rate is limited (kIncarnationsLostPerSecond). If it is ahead at all, it is a lie, or this
/// disk was restored from an old copy. In the second case the sender has a later record with
/// our signature, and we ask for it.
/// Deviation: a certificate that expires leaves a floor for the same time (as does `forget`),
/// because members expire it at different times and would otherwise send it to each other
/// forever.
///
/// It sends and measures nothing: the detector probes, the node sends, and `Rumors` decides how
/// often. It does not resolve a conflict of two identities with the same name or address.
///
/// Memory: 32 bytes and an index slot per member; more only while it is suspect, dead or left.
/// A vote has 73 bytes, so the evidence of a death has 219, and about 100 in the map.
class Membership final : public Peers {
public:
    struct Change {
        MemberChange change;
    };
    /// Our state of `member` is news: it becomes a hot rumor (`item_for` creates it when sent).
    struct Spread {
        MemberId member;
    };
    /// Send our state of `member` to `to`, directly and at once (to a suspect: its suspicion, the
    /// buddy rule; to an accuser: that we are alive; to a peer with an old view: the newer state).
    struct Tell {
        MemberId to;
        MemberId member;
    };
    /// Ask the detector for a last-chance probe; the result returns through `confirmed`.
    struct Confirm {
        MemberId member;
    };
    /// Our incarnation must be on disk before we send anything that follows this action.
    struct Persist {
        Incarnation incarnation;
    };
    /// We had to refute an accusation (an input of the detector's local health).
    struct SelfRefuted {};
    /// Ask `from` for its record of us.
    struct AskForOwn {
        MemberId from;
    };
    using Action = std::variant<Change, Spread, Tell, Confirm, Persist, SelfRefuted, AskForOwn>;

    struct Counters {
        std::uint64_t suspicions = 0;  ///< Begun here or received.
        std::uint64_t deaths = 0;      ///< Declared here: after our own timer, or by observers.
        std::uint64_t deaths_heard = 0;
        std::uint64_t refutations = 0;         ///< Of accusations against ourselves.
        std::uint64_t last_chances = 0;        ///< Last-chance probes begun.
        std::uint64_t last_chances_saved = 0;  ///< ... that found the member alive.
        std::uint64_t dropped_old = 0;         ///< News older than what we hold.
        std::uint64_t dropped_unknown = 0;     ///< Accusations of members we have no record of.
        std::uint64_t dropped_unproven = 0;    ///< Accusations without votes.
        std::uint64_t dropped_unreliable = 0;  ///< Accusations only by unreliable members.
        std::uint64_t dropped_held = 0;        ///< Returns of flapping members.
        std::uint64_t dropped_full = 0;        ///< New members refused at kMembersMax.
        std::uint64_t dropped_forged = 0;      ///< Accusations of an impossible incarnation.
    };

    /// `self` is our own record with the incarnation of this start (already higher than any
    /// before). Nothing here is random, so there is no seed.
    Membership(wire::SharedRecord self, ProtocolConfig config);

    /// Both return whether the item was new to us (the receiver's half of rumor feedback). If it
    /// was older than our state, we send ours to `from` (not to kNobody).
    bool handle_record(Instant now, MemberId from, const wire::SharedRecord& record);
    bool handle_accusation(Instant now, MemberId from, const wire::Accusation& accusation);

    /// Detector: the member did not answer. We suspect it, and report this to it.
    void missed(Instant now, MemberId member);
    /// Detector: observers agree that `member` with this `incarnation` answers no member. If our
    /// vote and `votes` (of others, about that incarnation) are a quorum, it is dead at once;
    /// otherwise it is suspect, with all votes. Does nothing if it has refuted, died or left since.
    void declared(Instant now, MemberId member, Incarnation incarnation,
                  const std::vector<wire::Vote>& votes);
    /// No member answers us (detection/roll_call.hpp): all are dead, with our vote alone. Returns
    /// those that were alive or suspect.
    std::vector<MemberId> declare_all_dead(Instant now);
    /// Detector: the last-chance probe ended. Ignored if we no longer wait for its result.
    void confirmed(Instant now, MemberId member, bool is_alive);
    /// The last-chance probe would prove nothing now. The member stays suspect for another timeout.
    void postpone_verdict(Instant now, MemberId member);
    /// Call this for each authenticated packet of `from`. If `from` is suspect or dead to us, we
    /// report this to it, at most once per probe period, so that it refutes (as in the buddy rule).
    /// A forgotten member also gets this report: it was alive behind a partition, and can return
    /// only with a higher incarnation.
    void heard_from(Instant now, MemberId from);

    /// New name, labels, addresses or protocol range of our own; raises the incarnation. Identity,
    /// boot and incarnation of `next` are ignored. Does nothing after `leave`.
    void change_self(Instant now, wire::MemberRecord next);
    /// Raises our incarnation above this one and its own. Does nothing after `leave`.
    void raise_above(Instant now, Incarnation incarnation);
    /// Spreads our record with `leaving` set, at once. Afterwards, we refute nothing.
    void leave(Instant now, wire::Absence absence = wire::Absence::brief);
    /// Removes a dead or left member from the view here (the node spreads nothing: the certificate
    /// stays valid, so old news does not add it again). False if unknown or alive.
    bool forget(Instant now, MemberId member);
    /// Takes another member as left, whatever it says itself. Call `forget` next.
    void dismiss(Instant now, MemberId member);

    /// Uses other times from now on. Suspicions in progress keep theirs.
    void configure(const ProtocolConfig& config);

    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const {
        return timers_.empty() ? kNever : timers_.begin()->first;
    }

    [[nodiscard]] MemberId self() const { return self_; }
    [[nodiscard]] const wire::SharedRecord& self_record() const;
    /// Valid until the next input.
    [[nodiscard]] const Member* find(MemberId member) const;
    /// Every member we hold, ourselves included, ascending. Sorts: O(n log n).
    [[nodiscard]] std::vector<MemberId> ids() const;
    /// `visit(const Member&)` for each of `ids()`, in that order; no input in between.
    template <typename Visit>
    void for_each(Visit&& visit) const {
        for (const MemberId member : ids()) visit(*find(member));
    }
    [[nodiscard]] std::size_t member_count() const { return members_.size(); }
    [[nodiscard]] std::size_t alive_count() const;  ///< Alive and suspect, ourselves included.
    [[nodiscard]] std::size_t suspect_count() const { return suspicions_.size(); }
    /// A hash of the set of alive and suspect members: equal sets have equal fingerprints. O(n).
    [[nodiscard]] std::uint64_t fingerprint() const;
    /// News of the forgotten `member` up to this incarnation is ignored. Code that compares views
    /// should treat such a member as known, or peers offer it again and again.
    [[nodiscard]] std::optional<Incarnation> forgotten_at(MemberId member) const;
    /// For a peer that holds this forgotten member alive: its farewell, or else its death, with our
    /// vote and the others.
    [[nodiscard]] wire::RumorItem end_of_forgotten(MemberId member) const;
    /// Its accusations were refuted often, so they count only together with those of others.
    [[nodiscard]] bool is_unreliable(Instant now, MemberId accuser) const;
    /// Its vote counts for the quorum of a death: it is no new member, or too few others are here
    /// to require that.
    [[nodiscard]] bool has_full_vote(Instant now, MemberId voter) const;
    /// It is dead here or has just returned, so it may have voted behind a partition.
    [[nodiscard]] bool was_away(Instant now, MemberId voter) const;
    /// The votes of its suspicion; none if it is not suspect.
    [[nodiscard]] std::vector<wire::Vote> votes_against(MemberId member) const;
    /// It is dead and has died several times, so only a restart ends its death now.
    [[nodiscard]] bool is_held_dead(Instant now, MemberId member) const;
    /// What to send to others about `member`: its record if it is alive or left, else an accusation
    /// with its evidence, in which our own vote is blank. A forgotten member counts as dead.
    /// Nothing for a member that we never had.
    [[nodiscard]] std::optional<wire::RumorItem> item_for(MemberId member) const;

    /// Whether this is another member, and alive or suspect.
    [[nodiscard]] bool is_peer(MemberId id) const {
        const Member* member = find(id);
        return member != nullptr && id != self_ && member->is_present();
    }
    [[nodiscard]] std::size_t peer_count() const override { return peer_count_; }
    [[nodiscard]] std::vector<MemberId> pick(Random& random, std::size_t count,
                                             MemberId except = kNobody) const override;
    [[nodiscard]] std::vector<MemberId> neighbours(std::size_t count) const override;
    /// A random dead member, to contact again; nothing if there is none.
    [[nodiscard]] std::optional<MemberId> pick_dead(Random& random) const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    using Position = std::uint32_t;

    struct Claim {
        Incarnation incarnation;
        wire::Status status = wire::Status::alive;
        friend auto operator<=>(const Claim&, const Claim&) = default;
    };
    struct Suspicion {
        SuspicionTimes times;
        Instant start{};
        Instant due{};                  ///< kNever during the last-chance probe.
        std::vector<wire::Vote> votes;  ///< The first, and up to K that confirmed it.
        bool awaits_verdict = false;

        [[nodiscard]] std::uint32_t confirmations() const {
            return static_cast<std::uint32_t>(votes.size() - 1);
        }
    };
    using Votes = std::vector<wire::Vote>;
    struct Floor {
        Incarnation incarnation;
        Instant until{};
        Instant reminder{};  ///< When we may report its removal to it again.
        // Kept only with zones.
        Votes votes{};                  ///< Of its death.
        wire::SharedRecord farewell{};  ///< If it has left.
    };

    bool admit(Instant now, const wire::SharedRecord& record);
    bool make_room(Instant now);
    bool merge_record(Instant now, MemberId from, Position position,
                      const wire::SharedRecord& record);
    bool hear_own_record(Instant now, MemberId from, const wire::MemberRecord& record);
    bool hear_own_accusation(Instant now, MemberId from, const wire::Accusation& accusation);
    void raise_own(Instant now, Incarnation above, wire::MemberRecord next);
    bool hear_suspicion(Instant now, Position position, Incarnation incarnation,
                        const Votes& votes);
    bool doubt_death(Instant now, MemberId member, Incarnation incarnation, const Votes& votes);
    void hear_death(Instant now, Position position, Incarnation incarnation, Votes votes);
    void begin_suspicion(Instant now, Position position, Incarnation incarnation, Votes votes);
    bool add_vote(Position position, const wire::Vote& vote);
    bool strengthen(Instant now, Position position, const Votes& votes);
    void declare_dead(Instant now, Position position, Votes votes);
    void suspicion_is_due(Instant now, Position position);
    [[nodiscard]] Votes with_own(Votes votes) const;
    [[nodiscard]] Votes of_witnesses(MemberId accused, const Votes& votes) const;
    [[nodiscard]] bool is_quorum(Instant now, const Votes& votes) const;
    [[nodiscard]] bool is_credible(Instant now, const Votes& votes) const;
    [[nodiscard]] bool are_from_away(Instant now, const Votes& votes) const;
    void cleared(Instant now, MemberId member);
    void forget_at(Instant now, Position position);

    void set_claim(Instant now, Position position, Claim claim);
    void place(Position position);
    void add_floor(Instant now, MemberId member, Incarnation incarnation);

    [[nodiscard]] Claim claim_of(Position position) const;
    [[nodiscard]] MemberId id_at(Position position) const;
    [[nodiscard]] bool is_peer(const Member& member) const;
    [[nodiscard]] static bool is_gone(wire::Status status) {
        return status == wire::Status::dead || status == wire::Status::left;
    }
    [[nodiscard]] Instant timer_of(MemberId member) const;
    void schedule(MemberId member);
    void unschedule(MemberId member) { timers_.erase({timer_of(member), member}); }

    void emit(MemberChange::Kind kind, Position position);
    void spread(MemberId member) { outbox_.push(Spread{member}); }
    void tell(MemberId to, MemberId member);

    const MemberId self_;
    ProtocolConfig config_;

    /// Peers first (alive and suspect, without ourselves), so that one random number picks a peer;
    /// then ourselves, the dead and the left members.
    IndexedMembers<Member> members_;
    Position peer_count_ = 0;

    std::map<MemberId, Suspicion> suspicions_;
    std::map<MemberId, Votes> evidence_;  ///< For each dead member: 1 .. kVotesMax.
    Accusers accusers_;
    Flaps flaps_;
    Newcomers newcomers_;
    /// When a member last returned from death; at most one entry per member.
    std::map<MemberId, Instant> returns_;
    TokenBucket incarnations_{kIncarnationsLostPerSecond, kIncarnationsLostMax};
    std::map<MemberId, Floor> floors_;
    /// When we may report its state to a suspect or dead member again; see `heard_from`.
    std::map<MemberId, Instant> reminders_;
    /// One per suspect (its timer), per dead or left member (its certificate) and per floor.
    std::set<std::pair<Instant, MemberId>> timers_;

    bool is_leaving_ = false;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
