#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// Identifies the version of a row. Rows of one zone with the same `sum` have the same content.
struct ZoneIssue {
    std::uint64_t newest = 0;  ///< When a host below last issued its row, changed or not.
    std::uint64_t sum = 0;     ///< Sum of the times at which the rows of these hosts last changed.
    friend auto operator<=>(const ZoneIssue&, const ZoneIssue&) = default;
};

/// What the siblings, and the members below them, know of a zone or a host. Immutable.
struct ZoneRow {
    std::string name;  ///< Among its siblings.
    ZoneIssue issue;
    Bytes attributes;  ///< Of a host: set by itself. Of a zone: computed.
    std::uint64_t members = 0;
    std::vector<MemberId> representatives;
    friend bool operator==(const ZoneRow&, const ZoneRow&) = default;
};
using SharedRow = std::shared_ptr<const ZoneRow>;

/// A tree of zones with summaries: each member knows little about distant zones, and all about
/// near ones.
///
/// The problem: a value of each of a hundred thousand members is too much for one member to
/// hold. And for the highest load, one number per region is enough. The idea: zones contain
/// zones, and a path names each. A member holds one table for each zone on its own path, with
/// one row per part of the zone. A row is computed from the table below it. Rows are sent
/// between siblings only:
///
///     level 1   eu*  us   asia       everybody has this table
///     level 2   fra* ams  lon        ... in eu
///     level 3   me   a    b          ... in eu/fra: hosts
///               `--------------> evaluate: row "fra" of level 2 ---> row "eu" of level 1
///
/// In each round, a member exchanges rows with a random sibling in its leaf zone. If it
/// *represents* its zone at a higher level, it also does so with a representative of a random
/// sibling zone there. An exchange covers the tables of that level and of all levels above,
/// which both members have. Each side requests what it lacks, so that the receiver determines
/// the pace of a long answer:
///
///     A  ---- offer: my tables have this fingerprint ---->  B
///        <--- digests of B's rows (none if it is equal) --     and, if not, an offer of B's own
///        ---- want: these --------------------------------->
///        <--- rows ----------------------------------------
///
/// Source: van Renesse, Birman, Vogels, "Astrolabe", ACM TOCS 21(2), 2003, sections 3 and 4.
/// Representatives are the first kRepresentatives by a hash, of those of all parts. The caller
/// decides how to compute a row (in SQL). The result must depend on the rows only, so that all
/// members with the same rows compute the same bytes.
///
/// Deviation: a computed row does not have the time of its computation but the times of its
/// parts, so that two representatives make the same row and not two that compete. The newest
/// part decides between two rows, then the number of members, then the sum of the times of
/// change: the row that lacks news of a part is the older one. A row whose sum is unchanged is
/// not fetched again; the digest renews it.
///
/// Deviation: the paper has no other membership than the rows. Here the caller knows all members
/// and their zones, and passes them as a *census*. Rows contain no path, so the census decides:
///
/// * which tables we share with a member. It gets no rows of other tables.
/// * whether a row belongs into a table: one of its representatives must be in that zone.
/// * that a zone or host is gone. Its row is removed at once.
/// * whether a row counts hosts that have died or moved: its *surplus*. The smaller surplus wins
///   over any time. While a row has one, extra rounds run every kHurriedRound.
///
/// A row is also removed, and no longer accepted, if its issue is `fail_rounds` rounds old by our
/// own clock, times the height of its level. So hosts issue their rows every `refresh_rounds`,
/// and their clocks must differ by less than that. A row from a clock that is ahead hides later
/// rows until it disappears; one from more than kClockAheadMaxMs ahead is refused.
///
/// Rows are not signed: a holder of the overlay's key can claim anything about a zone.
///
/// A machine (protocol/machine.hpp). Memory: kRowsMax rows per level, kLevelsMax levels. A full
/// table refuses new rows.
class Astrolabe {
public:
    static constexpr std::size_t kRepresentatives = 3;
    static constexpr std::size_t kRowsMax = kSummaryRowsMax;
    static constexpr std::size_t kLevelsMax = kSummaryLevelsMax;
    static constexpr std::size_t kAttributesBytesMax = kSummaryAttributesBytesMax;
    /// The 15 rounds that a change needs among 15,625 hosts then take three seconds.
    static constexpr Duration kHurriedRound = std::chrono::milliseconds(200);
    /// Extra rounds end this long after the census has changed, even if a surplus remains.
    static constexpr Duration kHurryMax = std::chrono::seconds(10);

    /// For each level, from 1: the living members of each row that its table can have, ascending.
    using Census = std::vector<std::map<std::string, std::vector<MemberId>>>;

    /// Computes attributes from the rows of a table, by name. Nothing: it failed; the row stays.
    using Evaluate =
        std::function<std::optional<Bytes>(std::size_t level, const std::vector<SharedRow>& rows)>;

    /// The rows of one table, from which the row of our zone in the table above is made.
    struct Evaluation {
        std::vector<std::string> path;  ///< Ours at that time.
        std::size_t level = 0;
        std::vector<SharedRow> rows;
        bool has_lost_rows = false;  ///< Then the result replaces even a newer row.
    };

    struct Config {
        std::vector<std::string> path;  ///< Names of our zones from the top, then our own name.
        Duration round = std::chrono::milliseconds(500);
        std::uint32_t refresh_rounds = 10;
        std::uint32_t fail_rounds = 30;
        /// Added to instants: what our clock shows at instant zero.
        Duration clock_zero{};
        std::size_t representatives = kRepresentatives;
        /// Offers to the hosts of our zone compare only contents for up to so many rounds in a row,
        /// the more the larger the tables are. Times then spread more slowly, so `fail_rounds`
        /// must grow by the same factor.
        std::uint32_t quiet_rounds_max = 0;
        /// True: the driver calls `evaluated` later. False or empty: `Evaluate` is called now.
        std::function<bool(const Evaluation&)> evaluate_later{};
    };

    /// "My tables of levels 1 .. `level` have this fingerprint." Answered by Digests.
    struct Offer {
        std::size_t level = 0;
        std::uint64_t fingerprint = 0;
        bool is_reply = false;  ///< The receiver sends no offer back.
    };
    struct Digest {
        std::size_t level = 0;
        std::string name;
        ZoneIssue issue;
    };
    /// All rows of levels 1 .. `level`; none: the fingerprints are equal.
    struct Digests {
        std::size_t level = 0;
        std::vector<Digest> rows;
    };
    struct RowName {
        std::size_t level = 0;
        std::string name;
    };
    /// Answered by Rows.
    struct Want {
        std::vector<RowName> rows;
    };
    struct LeveledRow {
        std::size_t level = 0;
        SharedRow row;
    };
    struct Rows {
        std::vector<LeveledRow> rows;
    };
    using Message = std::variant<Offer, Digests, Want, Rows>;
    struct Send {
        MemberId to;
        Message message;
    };
    using Action = std::variant<Send>;

    struct Counters {
        std::uint64_t exchanges = 0;
        std::uint64_t evaluated = 0;
        std::uint64_t failed = 0;  ///< Evaluations without a result.
        std::uint64_t expired = 0;
        std::uint64_t refused = 0;  ///< Rows without room or table, or dated too far ahead.
    };

    /// `path` has 1 .. kLevelsMax names, none empty.
    Astrolabe(MemberId self, Config config, Evaluate evaluate, std::uint64_t seed);

    /// Sets the attributes of our own row.
    void set_attributes(Instant now, Bytes attributes);
    /// `census` has one entry per level, and includes this host. Without one, all rows are trusted.
    void set_census(Instant now, Census census);
    /// Takes a row that was received in another way. At the start, the first row arrives so.
    void learn(Instant now, std::size_t level, SharedRow row);
    /// Begins an exchange with a member that has the same path as we above `level`, even if we have
    /// no row of its zone yet.
    void meet(std::size_t level, MemberId member);

    void handle(Instant now, MemberId from, const Message& message);
    /// The result of `Config::evaluate_later`. Causes no action, and does not move the deadline.
    void evaluated(const Evaluation& evaluation, Bytes attributes);
    void advance(Instant now);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] Instant deadline() const { return std::min(next_round_, next_hurried_); }

    [[nodiscard]] std::size_t depth() const { return config_.path.size(); }
    /// Level 1 is the highest. Rows by name.
    [[nodiscard]] std::vector<SharedRow> table(std::size_t level) const;
    [[nodiscard]] SharedRow row(std::size_t level, const std::string& name) const;
    [[nodiscard]] bool represents(std::size_t level) const;
    /// True if this member exchanges rows at `level`.
    [[nodiscard]] bool speaks_at(std::size_t level) const {
        return level == depth() || represents(level);
    }
    enum class Covering : std::uint8_t { contents, times_too };
    /// The fingerprint of the tables of levels 1 .. `level`.
    [[nodiscard]] std::uint64_t fingerprint(std::size_t level,
                                            Covering covering = Covering::times_too) const;
    [[nodiscard]] const std::vector<std::string>& path() const { return config_.path; }
    /// How long ago the newest part of a row was issued, by our clock; at least zero.
    [[nodiscard]] Duration age(Instant now, const ZoneRow& row) const;
    [[nodiscard]] std::size_t row_count() const;
    [[nodiscard]] const Counters& counters() const { return counters_; }
    void check_invariants() const;

private:
    using Table = std::map<std::string, SharedRow>;

    [[nodiscard]] const std::string& own_name(std::size_t level) const {
        return config_.path[level - 1];
    }
    Table& at(std::size_t level) { return tables_[level - 1]; }
    [[nodiscard]] const Table& at(std::size_t level) const { return tables_[level - 1]; }

    [[nodiscard]] std::uint64_t clock(Instant now) const;
    [[nodiscard]] bool is_over(Instant now, std::size_t level, const ZoneRow& row) const;
    [[nodiscard]] const std::vector<MemberId>& living(std::size_t level,
                                                      const std::string& name) const;
    [[nodiscard]] bool is_gone(std::size_t level, const std::string& name) const;
    [[nodiscard]] std::vector<MemberId> contacts(std::size_t level, const ZoneRow& row) const;
    [[nodiscard]] std::uint64_t surplus(std::size_t level, const ZoneRow& row) const;
    [[nodiscard]] bool has_surplus() const;
    [[nodiscard]] bool is_better(std::size_t level, const ZoneRow& row, const ZoneRow& held) const;
    [[nodiscard]] bool is_wanted(const Digest& digest, const ZoneRow& held) const;
    [[nodiscard]] std::size_t shared_levels(MemberId member) const;
    [[nodiscard]] bool is_quiet_round() const;
    void issue(Instant now);
    /// True if it is newer than what we hold.
    bool put(Instant now, std::size_t level, SharedRow row);
    bool is_ours(std::size_t level, const std::string& name) const;
    void summarise(std::size_t from_level);
    /// False if the result comes later.
    bool evaluate(const Evaluation& evaluation);
    void put_summary(const Evaluation& evaluation, std::optional<Bytes> attributes);
    void expire(Instant now);
    void exchange(std::size_t level);
    void answer(MemberId from, const Offer& offer);
    void compare(Instant now, MemberId from, const Digests& theirs);
    void give(MemberId from, const Want& want);
    void take(Instant now, const Rows& rows);

    MemberId self_;
    Config config_;
    Evaluate evaluate_;
    Random random_;
    std::vector<Table> tables_;  ///< By level, from 1.
    Bytes attributes_;
    Census census_;  ///< Empty until the first `set_census`.
    Instant next_round_{};
    Instant next_hurried_ = kNever;
    Instant hurry_until_{};
    std::uint64_t rounds_ = 0;
    std::uint32_t rounds_until_refresh_ = 0;
    std::size_t stale_from_ = 0;  ///< Lowest level with new rows since the last summary.
    std::uint64_t last_issue_ = 0;
    std::uint64_t last_change_ = 0;
    bool is_changed_ = true;  ///< The next issue of our row counts as a change.
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
