#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/broadcast/mongering_rules.hpp"
#include "protocol/broadcast/spreader.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"
#include "protocol/rumor/hot_list.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Spreads events as rumors, in any of the variants of Demers et al. 1987, section 1.4: push, pull
/// or both; blind or with feedback; losing interest by coin or by counter.
///
/// Why use this and not the tree? It has no structure that churn could break: each round draws new
/// partners, so a failed or slow member costs only the copies that were sent to it. The price is
/// six to nine copies per member, where the tree needs one, and a wait of one interval per hop
/// while there is traffic.
///
/// The hot list holds the events that are being sent. Every `interval` (jittered by 10%) the member
/// draws `fanout` partners. It pushes its hot events to each, those with the fewest sends first,
/// and requests the hot events of each. The receiver of an event answers whether it knew the event,
/// with several answers in one section, after at most an eighth of an interval. MongeringRules
/// decides when to lose interest, with the semantics `in_use`: those of the paper's table 1 (a
/// contact is useful if the other side did not know when the round began; the counter counts
/// useless contacts in a row), minimisation if both sides knew, and the footnote's rule for pulls
/// by others (a round of pulls counts once, as useful if one copy was needed).
///
/// Deviation: "when the round began" means one interval ago, because there are no common rounds.
/// Deviation: an event that arrives while nothing is hot is sent at once, so that a single event
/// crosses the group at the speed of the links.
/// Deviation: an event is not sent to members known to have it (they sent it, or have answered). In
/// a group of five this ends the sending at once; in larger groups it has no visible effect.
/// Deviation: only answers contain counters, so only the side that sent the event compares them.
/// Deviation: a missing answer does not count, because it may be lost or its sender gone. But an
/// event that was sent 4 (k + log2 n) times is removed anyway.
///
/// With push alone or push-pull, a member without hot events is silent. With pull alone, each
/// member asks `fanout` partners every interval forever, because no event would spread otherwise:
/// 30 small datagrams per second and member with the defaults.
///
/// Events that came on request are old and are not spread. Without peers, the hot list is emptied:
/// a new peer compares frontiers with us.
///
/// Limits: kHotEventsMax events; above that, the event with the most sends is removed (members that
/// lack it repair). kEventsPerContactMax events per partner and round, which is about 600 events a
/// second with the defaults; above that, the repair of `Events` does the rest. kPullsAnsweredMax
/// partners are answered per round, each once.
class Mongering final : public Spreader {
public:
    struct Counters {
        std::uint64_t told = 0;                ///< Events pushed to partners that we drew.
        std::uint64_t given = 0;               ///< ... to those that asked.
        std::uint64_t useful = 0;              ///< Answers "I did not know".
        std::uint64_t useless = 0;             ///< Answers "I knew".
        std::uint64_t removed = 0;             ///< Events in which we lost interest.
        std::uint64_t removed_unheard = 0;     ///< ... that reached the limit of sends.
        std::uint64_t displaced = 0;           ///< ... that were removed at kHotEventsMax.
        std::uint64_t pulls_refused = 0;       ///< Second pulls in a round, or too many.
        std::uint64_t dropped_unexpected = 0;  ///< Answers about events that we did not send.
    };

    /// When members send. `common` is as in the paper's simulator, to compare an experiment with
    /// the paper: the rounds of all members begin at multiples of the interval; an event that
    /// arrives in a round is sent from the next round on; with push-pull all members pull; and the
    /// semantics are those of the tables. `own`: members that share no clock have their own rounds.
    enum class Rounds : std::uint8_t { own, common };

    /// `peers` outlives us.
    Mongering(const MongeringConfig& config, const Peers& peers, std::uint64_t seed,
              Rounds rounds = Rounds::own);

    void added(Instant now, const Arrival& arrival) override;
    void duplicate(Instant now, const Arrival& arrival) override;
    void repaired(Instant, const wire::StreamId&, MemberId) override {}
    /// Takes EventFeedback and EventPull, and ignores other sections.
    void handle(Instant now, MemberId from, const wire::Section& section) override;
    void peer_joined(Instant, MemberId) override {}
    void peer_left(Instant, MemberId member) override { answers_.erase(member); }
    void forget(const wire::StreamId& stream) override;

    void configure(const ProtocolConfig& config) override;
    void advance(Instant now) override;
    [[nodiscard]] std::optional<Action> poll() override { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const override;
    void check_invariants() const override;

    [[nodiscard]] std::size_t hot_count() const { return hot_.size(); }
    [[nodiscard]] bool is_hot(const EventKey& event) const { return hot_.contains(event); }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    using Contact = MongeringRules::Contact;

    /// A copy whose target has not answered yet.
    struct Awaited {
        MemberId to;
        Contact contact;
        std::uint64_t round = 0;
    };
    struct Hot {
        Interest interest;
        std::uint64_t order = 0;  ///< Higher for events that came later.
        Instant learned_at;
        std::uint32_t tell_count = 0;
        Knowers knowers;
        std::vector<Awaited> awaited;  ///< Oldest first, at most kAnswersAwaitedMax.

        /// Fewest useless contacts first, then fewest sends, then the newest.
        [[nodiscard]] std::tuple<std::uint8_t, std::uint32_t, std::uint64_t> rank() const {
            return {interest.counter, tell_count, ~order};
        }
    };
    [[nodiscard]] bool asks_when_idle() const;
    [[nodiscard]] Instant next_round(Instant now);
    /// The start of the common round.
    [[nodiscard]] Instant round_began(Instant now) const;
    /// It arrived in the present (common) round.
    [[nodiscard]] bool is_of_this_round(Instant now, const Hot& hot) const;

    void add_hot(Instant now, const EventKey& event, MemberId from);
    void gossip(Instant now);
    void end_round();
    /// Sends up to `events_max` hot events that `to` is not known to have. Returns their number.
    std::size_t tell(Instant now, MemberId to, Contact contact, std::size_t events_max);
    void handle(MemberId from, const wire::EventFeedback& feedback);
    void give(Instant now, MemberId to, const wire::EventPull& pull);
    void answer(Instant now, MemberId to, const EventKey& event, bool was_known,
                std::uint8_t counter);
    void send_answers(MemberId to, std::vector<wire::EventFeedback::Item>& items);

    MongeringConfig config_;
    const Rounds rounds_;
    MongeringRules rules_;
    const Peers& peers_;
    Random random_;

    HotList<EventKey, Hot> hot_;
    std::uint64_t last_order_ = 0;
    std::uint64_t round_ = 0;
    Instant next_at_{};

    std::set<MemberId> answered_;  ///< Members whose pulls we answered in this round.
    std::map<MemberId, std::vector<wire::EventFeedback::Item>> answers_;  ///< Not sent yet.
    Instant answers_at_ = kNever;

    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
