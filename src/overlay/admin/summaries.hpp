#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "overlay/limits.hpp"
#include "protocol/aggregate/astrolabe.hpp"
#include "protocol/aggregate/zone_bodies.hpp"
#include "protocol/node.hpp"

namespace grapevine::overlay {

struct Settings;

/// Summarises the nested zones of one overlay (protocol/aggregate/astrolabe.hpp). It determines our
/// position, our own row, the valid statements, and the members to ask.
///
/// *Position*: given by the labels that `summary_path` names, from the top; a member without one of
/// them is in the zone "none". The leaf is the member itself, under its id.
///
/// *Own row*: our record, our name, and values that are sent to the zone only (`set_own`), which
/// therefore cost nothing outside of it. These values do not survive a restart.
///
/// *Statements*: signed by operators, one notice each (notices.hpp). They are evaluated by
/// `Settings::summarise`; without it zones are counted, and nothing more.
///
/// *Census*: the members of the view, by the zones that their signed records name. It is taken
/// again in each round in which the view has changed, and sooner if the number of members has.
///
/// *Members to ask*: rows name their representatives. If a table has only our row, and occasionally
/// otherwise, a member is picked from the view, which contains all members. This finds a first row,
/// and reconnects zones that have lost each other.
///
/// Exchanges are questions and answers (protocol/query/gather.hpp), which repeat what is lost.
/// Off, with no cost, without `summary_path`. Bounds: kSummaryTalksMax questions open.
class Summaries {
public:
    struct Counters {
        std::uint64_t talks = 0;        ///< Questions of ours about rows.
        std::uint64_t passed_over = 0;  ///< Not asked, because too many were open.
        std::uint64_t malformed = 0;    ///< Questions and answers that could not be read.
        std::uint64_t bytes_sent = 0;   ///< Of bodies, without headers.
    };

    /// `settings` and `membership` outlive it; the settings' path does not change.
    Summaries(const Settings& settings, const protocol::Membership& membership, std::uint64_t seed);

    [[nodiscard]] bool is_on() const { return !labels_.empty(); }

    void advance(Instant now, protocol::Node& node);
    [[nodiscard]] Instant deadline() const;
    /// False if it does not concern summaries.
    bool handle(Instant now, protocol::Node& node, const protocol::Gather::Asked& asked);
    bool handle(Instant now, protocol::Node& node, const protocol::Gather::Gathered& gathered);
    /// The result of `Settings::summarise_later`.
    void evaluated(const protocol::Astrolabe::Evaluation& evaluation, Bytes attributes) {
        zones_->evaluated(evaluation, std::move(attributes));
    }

    /// Sets a value that is sent to our zone from the next round on. Refused: a key that breaks a
    /// rule or limit, kSummaryOwnMax keys, an overlay without summaries.
    Outcome<void> set_own(std::string_view key, std::string_view value);
    /// Refused (not_found) if there is none.
    Outcome<void> erase_own(std::string_view key);
    [[nodiscard]] const protocol::ZoneAttributes& own() const { return own_; }

    /// The notice that sets or (with an empty text) removes a statement. Refused: a text or a name
    /// that breaks a limit, one statement too many, nothing to remove.
    [[nodiscard]] Outcome<wire::Notice> make_notice(protocol::SummaryStatement statement,
                                                    const protocol::Node& node) const;

    /// Names of labels, from the top.
    [[nodiscard]] const std::vector<std::string>& labels() const { return labels_; }
    /// Null before the first round.
    [[nodiscard]] const protocol::Astrolabe* zones() const { return zones_ ? &*zones_ : nullptr; }
    /// Those that are run, by name.
    [[nodiscard]] const std::vector<protocol::SummaryStatement>& statements() const {
        return statements_;
    }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    struct Answering {
        MemberId to;
        std::uint64_t number = 0;
    };
    /// The view from which the last census was taken.
    struct Counted {
        std::uint64_t fingerprint = 0;
        std::size_t peers = 0;
        Instant at{};
    };

    [[nodiscard]] std::vector<std::string> path_of(const wire::MemberRecord& record) const;
    [[nodiscard]] Bytes attributes(const protocol::Node& node) const;
    bool find_statements(Instant now, const protocol::Node& node);
    void build(Instant now, const protocol::Node& node);
    void take_census(Instant now, const protocol::Node& node);
    void meet_somebody();
    void drain(Instant now, protocol::Node& node, std::optional<Answering> answering);
    void ask(Instant now, protocol::Node& node, MemberId to, protocol::QuestionKind kind,
             Bytes body);

    const Settings& settings_;
    const protocol::Membership& membership_;
    std::vector<std::string> labels_;
    Random random_;
    std::optional<protocol::Astrolabe> zones_;
    Duration clock_zero_{};  ///< Of `zones_`.
    std::optional<Counted> counted_;
    protocol::ZoneAttributes own_;
    std::vector<protocol::SummaryStatement> statements_;
    Bytes told_;  ///< Our own row as last set.
    std::set<std::uint64_t> talks_;
    std::uint32_t rounds_ = 0;
    Counters counters_;
};

/// The statements that an overlay holds, running or not, by name. Removed ones are left out.
std::vector<protocol::SummaryStatement> held_statements(const protocol::Notices& notices);

}  // namespace grapevine::overlay
