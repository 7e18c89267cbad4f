#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <tuple>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"
#include "protocol/peers.hpp"
#include "protocol/rumor/hot_list.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// What a rumor is about. There is one slot per subject, and newer news replaces older news. So the
/// number of members (twice) limits the list, and the rate of news does not.
struct RumorKey {
    enum class Kind : std::uint8_t { member, state, notice };
    Kind kind = Kind::member;
    MemberId subject;  ///< Of a notice: its slot.
    friend auto operator<=>(const RumorKey&, const RumorKey&) = default;
};

/// The hot list: the news that we send, and when we stop sending it.
///
/// The problem: news must reach all members fast, over lossy links, and the sending must end
/// when all members know it. The idea of rumor mongering: a member sends news to random others
/// until it meets too many that know it already. The feedback measures how far this news has
/// come in this group. (A fixed number of sends would leave e^-m of the members without the
/// news, and cost the full price for each rumor.)
///
///     add -> hot, counter 0 --send--> "new to me":  counter = 0, sent sooner again
///                           --send--> "known":      counter + 1; at k: removed
///                           --send--> no answer:    nothing; but see the limit of sends
///
/// Source: Demers et al. 1987, section 1.4: push-pull, feedback, counter k. A useful contact
/// resets the counter. The paper's table 1 was made this way (consecutive useless contacts);
/// its text has other rules.
///
/// Deviation: counters are not sent, so minimisation ("only the smaller of two counters counts
/// up") becomes: the pusher counts. The pull half is its own push with its own feedback, and
/// leaves out what the other side has just sent us or acknowledged.
/// Deviation: a packet holds about five deaths, and thousands of members can fail together. So
/// the pull half is answered with a push too, and so on while both sides have rumors that the other
/// may lack. Each waits for the other's packet, so a slow member is not flooded.
/// Deviation: news that arrives while we are idle is sent at once, not at the next interval. So
/// it crosses the group at the speed of the links, and the interval only limits the rate.
/// Deviation: a push without an answer says nothing about the other side, so it does not count.
/// But a rumor that was sent 4 (k + log2 n) times is removed anyway. Seven or eight times are
/// usual; the limit is for a group that has failed.
///
/// A member without news is silent, so it does not pull before it gets a rumor.
/// Anti-entropy finds what rumors miss (numbers in config.hpp); its digest is in each ping.
/// Without peers, the list is emptied: a new peer gets the whole view.
///
/// Limits: one entry per subject and kind; kPushesOutstandingMax pushes of kRumorsPerPushMax
/// items that wait for feedback; kKnowersMax members per rumor that are known to know it.
class Rumors {
public:
    /// Gossip with `to` now: the node sends it a packet that begins with `fill(to, ...)`.
    struct Gossip {
        MemberId to;
    };
    /// Send `feedback` to `to`, followed by a push of our own hot rumors (the pull half) if `fill`
    /// has any that `to` did not just send us.
    struct Answer {
        MemberId to;
        wire::RumorFeedback feedback;
    };
    using Action = std::variant<Gossip, Answer>;

    struct Counters {
        std::uint64_t told = 0;                ///< Items put into pushes.
        std::uint64_t useful = 0;              ///< ... that were new to the other side.
        std::uint64_t useless = 0;             ///< ... that were not.
        std::uint64_t removed = 0;             ///< Rumors whose counter reached k.
        std::uint64_t removed_unheard = 0;     ///< Rumors that reached the limit of sends.
        std::uint64_t pushes_displaced = 0;    ///< Pushes removed at kPushesOutstandingMax.
        std::uint64_t dropped_unexpected = 0;  ///< Feedback that matches no push of ours.
    };

    /// Returns our present news about a subject; nothing if there is no news to send any more.
    using Render = std::function<std::optional<wire::RumorItem>(const RumorKey&)>;

    Rumors(ProtocolConfig config, const Peers& peers, Render render, std::uint64_t seed);

    /// Makes `key` hot with counter 0. `from` (the sender, or kNobody) does not get it back.
    void add(Instant now, RumorKey key, MemberId from = kNobody);
    void remove(RumorKey key);

    /// The push to put into a packet for `to` within `budget_bytes` (frame included): rumors with
    /// the lowest counter and the fewest sends first, at most kRumorsPerPushMax. Nothing if no
    /// rumor fits, or if `to` is known to know all of them.
    [[nodiscard]] std::optional<wire::RumorPush> fill(MemberId to, std::size_t budget_bytes);

    /// A push was received and applied; bit i of `known` says whether we already knew item i.
    void handle_push(MemberId from, const wire::RumorPush& push, std::uint64_t known);
    void handle_feedback(MemberId from, const wire::RumorFeedback& feedback);

    void configure(const ProtocolConfig& config);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    /// kNever while nothing is hot.
    [[nodiscard]] Instant deadline() const { return hot_.empty() ? kNever : next_at_; }

    [[nodiscard]] std::size_t hot_count() const { return hot_.size(); }
    [[nodiscard]] bool is_hot(RumorKey key) const { return hot_.contains(key); }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

    /// What an item is about.
    static RumorKey key_of(const wire::RumorItem& item);

private:
    struct Hot {
        /// Version of the news of this subject: feedback about older versions is ignored.
        std::uint64_t generation = 0;
        std::uint8_t counter = 0;  ///< Useless contacts in a row.
        std::uint16_t tell_count = 0;
        Knowers knowers;

        /// Fewest useless contacts first, then fewest sends, then the newest.
        [[nodiscard]] std::tuple<std::uint8_t, std::uint16_t, std::uint64_t> rank() const {
            return {counter, tell_count, ~generation};
        }
    };
    struct Outstanding {
        struct Item {
            RumorKey key;
            std::uint64_t generation = 0;
        };
        std::uint32_t number = 0;
        MemberId to;
        std::vector<Item> items;
    };
    /// Without hot rumors, feedback is not needed: an idle node keeps no memory for it.
    void forget_if_quiet() {
        if (hot_.empty()) outstanding_.clear();
    }

    ProtocolConfig config_;
    const Peers& peers_;
    const Render render_;
    Random random_;

    HotList<RumorKey, Hot> hot_;
    std::deque<Outstanding> outstanding_;  ///< Oldest first.
    std::uint64_t last_generation_ = 0;
    std::uint32_t last_number_ = 0;
    Instant next_at_{};

    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
