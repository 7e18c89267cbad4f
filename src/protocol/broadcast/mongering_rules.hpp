#pragma once

#include <cstdint>

#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/membership/config.hpp"

namespace grapevine::protocol {

/// What the paper leaves open. Its text and its tables use different rules, so a result has a
/// meaning only together with its rules.
struct MongeringSemantics {
    /// When a target counts as one that already knew. Several members may send to it in one round.
    enum class Known : std::uint8_t {
        at_round_start,  ///< Only if it knew before the round: all copies of one round are useful.
        on_arrival,      ///< Only the first copy of a round is useful, all others are useless.
    };
    /// Which useless contacts the counter counts.
    enum class Counting : std::uint8_t {
        consecutive,  ///< A useful contact resets the counter.
        total,
    };
    /// The unit that is counted: a contact, or a round. Pulls by others are always counted per
    /// round: one needed copy makes the round useful (the footnote of the paper's table 3).
    enum class Tally : std::uint8_t { contact, round };

    Known known = Known::at_round_start;
    Counting counting = Counting::consecutive;
    Tally tally = Tally::contact;
    /// If both sides knew, only the side with the smaller counter counts up; if equal, both do.
    bool minimises = false;

    /// The rules that reproduce the tables of the paper.
    static constexpr MongeringSemantics table_1() { return {}; }
    /// The rules of its text and of its differential equation: the residue is twice as high.
    static constexpr MongeringSemantics textbook() {
        return {Known::on_arrival, Counting::total, Tally::contact, false};
    }
    /// The rules that members use: as in table 1, with minimisation where both sides send.
    static constexpr MongeringSemantics in_use() {
        return {Known::at_round_start, Counting::consecutive, Tally::contact, true};
    }
};

/// The interest of one member in one rumor.
struct Interest {
    std::uint8_t counter = 0;
    bool is_lost = false;
    /// Results of the contacts in the present round that are counted at its end.
    bool was_useful = false;
    bool was_useless = false;
};

/// Decides when a member loses interest in a rumor, for every variant of rumor mongering. It does
/// not know members, messages or time. The machine (mongering.hpp) and the tests of the paper use
/// the same class.
///
///     hot --a copy leaves, blind-----------------> coin 1/k, or counter + 1
///         --"I did not know it", feedback--------> counter = 0 if consecutive
///         --"I knew it", feedback----------------> coin 1/k, or counter + 1
///         --end of a round in which others pulled-> one of the two above, once
///     counter = k or coin: interest is lost, not sent any more
///
/// Source: Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987, section
/// 1.4 and the footnote to its table 3. Connection limits and hunting are not modelled: a datagram
/// needs no connection.
class MongeringRules {
public:
    /// The side that began the contact in which we send a copy.
    enum class Contact : std::uint8_t {
        told,   ///< We began it: push.
        asked,  ///< The other side began it: pull.
    };
    /// The counter that a member reports for a rumor that it does not send (any more).
    static constexpr std::uint8_t kIndifferent = 255;

    explicit MongeringRules(const MongeringConfig& config,
                            MongeringSemantics semantics = MongeringSemantics::in_use());

    /// Whether members send their hot rumors to others without a request.
    [[nodiscard]] bool pushes() const { return config_.direction != Direction::pull; }
    /// Whether members request the hot rumors of others.
    [[nodiscard]] bool pulls() const { return config_.direction != Direction::push; }
    /// Whether a member without hot rumors pulls too. With pull alone, no rumor would spread
    /// otherwise; with push, anti-entropy finds what such a member has missed.
    [[nodiscard]] bool pulls_when_idle() const { return config_.direction == Direction::pull; }
    /// Partners per round: all different, drawn with equal probability.
    [[nodiscard]] std::size_t partners() const { return config_.fanout; }
    [[nodiscard]] bool wants_feedback() const { return config_.has_feedback; }

    /// Whether a member that got the rumor `age` ago answers a push with "I knew it".
    [[nodiscard]] bool was_known(Duration age) const {
        return semantics_.known == Known::on_arrival || age >= config_.interval;
    }

    /// We have sent a copy.
    void sent(Interest& interest, Contact contact, Random& random) const;
    /// The target answered; not called for blind variants. `counter`: its counter for this rumor.
    void answered(Interest& interest, Contact contact, bool was_known, std::uint8_t counter,
                  Random& random) const;
    /// Counts the pulls of others in this round.
    void end_round(Interest& interest, Random& random) const;

private:
    using Direction = MongeringConfig::Direction;
    using Known = MongeringSemantics::Known;
    using Counting = MongeringSemantics::Counting;
    using Tally = MongeringSemantics::Tally;

    void count(Interest& interest, Contact contact, bool was_useful, Random& random) const;
    void settle(Interest& interest, bool was_useful, Random& random) const;

    MongeringConfig config_;
    MongeringSemantics semantics_;
};

}  // namespace grapevine::protocol
