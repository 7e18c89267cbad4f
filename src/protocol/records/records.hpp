#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/time.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/config.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Our copy of the record of keys of one member.
struct Record {
    std::map<std::string, wire::StateItem, std::less<>> items;  ///< Tombstones included.
    Version version;    ///< max version: highest that we hold, of an item or a collected tombstone.
    Version collected;  ///< Tombstones up to this version were removed.

    /// Null if the key does not exist or is deleted.
    [[nodiscard]] const wire::StateItem* find(std::string_view key) const {
        const auto item = items.find(key);
        return item == items.end() || item->second.is_tombstone ? nullptr : &item->second;
    }
};

/// A tombstone for each key that exists in `record`, lowest version first.
std::vector<wire::StateItem> deletions_of(const Record& record);

/// The records of keys of all members. Only its owner writes a record.
///
/// Source: van Renesse et al., "Efficient Reconciliation and Flow Control for Anti-Entropy
/// Protocols", LADIS 2008: digests of highest versions, deltas with the lowest version first,
/// scuttle-depth. The reset rule for collected tombstones is that of chitchat.
///
/// The problem: 10,000 members replicate each other's keys over datagrams that get lost,
/// doubled, reordered and cut. The idea: a write gets a version above all earlier ones of its
/// owner, and only the newest version of a key is kept. So one number, its highest version,
/// describes a copy, and it lacks all items above that version. If a delta must be cut, the
/// highest versions are left out, never one in the middle. So a copy is always a *prefix* of
/// the present state:
///
///     C(p,q), for every key k of p:  own_p(k) = copy_q(k)  or  own_p(k).version > max(copy_q)
///
/// The paper does not cover deletions. A tombstone is an item like others until its owner
/// collects it (after `tombstone_life`, or early at kRecordTombstonesMax) and raises
/// `collected` to its version. After that, a copy below `collected` may hold a key whose
/// deletion no member can send any more. The reset rule: such a copy is replaced, not extended.
/// So the state of a copy is the pair (collected, version), which only grows, compared from
/// left to right:
///
///     plain delta   from <= version < to   append (version, to];   version = to
///     reset delta   seen < collected       drop all, take the items; version = to, collected too
///     where seen = max(version, collected): the deletions that the copy accounts for
///
/// A reset that does not fit into one datagram is cut like other deltas: from = 0, to = its
/// last item, and plain deltas follow. Until the copy is complete, it has version < collected.
/// Then it accepts only deltas from a state with the same `collected`, or those that reach it:
/// other deltas, from a holder that has not collected yet, can bring back a key whose tombstone
/// comes after their end.
///
/// Deviation: a delta has (from, to], because datagrams, unlike the paper's connections, can
/// get lost. A delta that begins above what we hold is dropped and requested again. Of one that
/// begins *below*, we apply the part that we lack: items up to our version are equal to ours or
/// deleted.
/// Deviation: only the owner collects. In chitchat each replica does so by its own clock; then
/// the pairs (collected, version) of two replicas say less about what they hold.
/// Deviation: no flow control (section 4 of the paper): a record has at most 8 kB.
///
/// A restored snapshot: our disk is older than what others hold of us. We notice it when a
/// member sends us a version of ours above our own. The others then hold data of a life that we
/// do not remember. We send our record again as a reset, above all their versions. See `adopt`.
///
/// A wipe (notices.hpp): each owner deletes what it wrote before, and writes the epoch of the
/// wipe first, above all older versions. All copies are dropped, and deltas of an owner are
/// accepted again only after one that begins with that mark.
///
/// Memory: per member kRecordItemsMax items of twice kRecordBytesMax in all; kMembersMax
/// members.
class Records {
public:
    /// The record of `member` has changed here (our own or a copy): send and show the changes.
    struct Changed {
        MemberId member;
        /// The new items, lowest version first. Empty if only `collected` changed. After a reset,
        /// deleted keys come first, as tombstones, so that a reader of changes misses none.
        std::vector<wire::StateItem> items;
        bool was_reset = false;
    };
    /// Write this to disk before any later action is sent: new items of our own record. Tombstones
    /// up to `collected` may be deleted there.
    struct Persist {
        std::vector<wire::StateItem> items;
        Version version;
        Version collected;
    };
    using Action = std::variant<Changed, Persist>;

    struct Counters {
        std::uint64_t applied = 0;
        std::uint64_t dropped_known = 0;      ///< Deltas that end at or below what we hold.
        std::uint64_t dropped_gap = 0;        ///< Deltas that begin above what we hold.
        std::uint64_t dropped_own = 0;        ///< Deltas of our own record from others.
        std::uint64_t dropped_malformed = 0;  ///< Versions out of order or out of range.
        std::uint64_t dropped_full = 0;       ///< Deltas that would break a limit of a copy.
        std::uint64_t dropped_wiped = 0;      ///< From owners that have not applied the last wipe.
        std::uint64_t resets = 0;
        std::uint64_t adopted = 0;          ///< Times that others had newer data of ours.
        std::uint64_t collected = 0;        ///< Own tombstones removed.
        std::uint64_t collected_early = 0;  ///< Those removed early, at kRecordTombstonesMax.
    };

    /// `own`: the record restored from disk; its version only grows. Its tombstones are kept for
    /// another whole `tombstone_life`, because the times when they were made are not stored.
    Records(MemberId self, Record own, ProtocolConfig config);

    /// Refused, without a change: more than kRecordKeysMax, kRecordKeyBytesMax,
    /// kRecordValueBytesMax or kRecordBytesMax, an empty key, or one with control characters.
    /// Setting an equal value changes and sends nothing, and returns the existing version. Reserved
    /// keys (reserved_keys.hpp) do not count towards the limits: a copy has room for twice as much.
    Outcome<Version> set(Instant now, std::string_view key, std::string_view value);
    /// Returns `not_found` if the key does not exist.
    Outcome<Version> erase(Instant now, std::string_view key);

    /// True if the delta contained news. Other deltas are dropped and counted, and change nothing.
    bool handle_delta(Instant now, const wire::StateDelta& delta);
    /// Makes our record replace all copies, also those of another life with the same version.
    /// `random` keeps two lives that both do this from choosing the same versions again.
    void renew(std::uint64_t random);
    /// Drops the copy of a member that was forgotten. Our own is never dropped.
    void forget(MemberId member) {
        if (member != self_) records_.erase(member);
    }

    /// Deletes all that was written before the wipe `epoch`, in our record and in copies. Of our
    /// own keys, those written since this start of the daemon, at `since` or later, stay. Does
    /// nothing if `epoch` is not above the last one.
    void wipe(std::uint64_t epoch, Instant since);

    void advance(Instant now);  ///< Collects our own tombstones older than `tombstone_life`.
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    [[nodiscard]] Instant deadline() const;

    [[nodiscard]] const Record* find(MemberId member) const { return find_value(records_, member); }
    /// The value of a key of a member. Null if it does not exist or is deleted.
    [[nodiscard]] const std::string* value(MemberId member, std::string_view key) const;
    [[nodiscard]] const std::map<MemberId, Record>& all() const { return records_; }

    /// The items of `member` that a holder of version `from` (collected up to `their_collected`)
    /// lacks, lowest version first, cut at `budget_bytes` (with the frame of the section) as
    /// Scuttlebutt requires: if an item is omitted, all later ones are too. Without items if only
    /// `collected` changed. Nothing if there is no news or not even one item fits.
    [[nodiscard]] std::optional<wire::StateDelta> delta(MemberId member, Version from,
                                                        Version their_collected,
                                                        std::size_t budget_bytes) const;
    /// The newest changes, for a rumor: the last one, and earlier ones that fit `kNewestBytesMax`
    /// together with it, so that the next rumor repairs the loss of one.
    [[nodiscard]] std::optional<wire::StateDelta> newest(MemberId member) const;
    static constexpr std::size_t kNewestBytesMax = 256;

    /// The deltas that another member lacks, in scuttle-depth order (most items first, ties by
    /// `tie_break`): one per member, up to `budget_bytes`.
    struct Want {
        MemberId member;
        Version from;
        Version collected;
    };
    [[nodiscard]] std::vector<wire::StateDelta> pack(const std::vector<Want>& wants,
                                                     std::size_t budget_bytes,
                                                     std::uint64_t tie_break) const;

    [[nodiscard]] const Counters& counters() const { return counters_; }
    /// Asserts what must hold between any two inputs.
    void check_invariants() const;

private:
    /// How a delta relates to a copy.
    enum class Fit : std::uint8_t { known, gap, append, collect, reset };

    static Fit judge(const Record& held, const wire::StateDelta& delta);
    static bool is_well_formed(const wire::StateDelta& delta);
    static bool fits_limits(const Record& held, const wire::StateDelta& delta, Fit fit);
    void apply(const wire::StateDelta& delta, Fit fit);
    bool handle_own(const wire::StateDelta& delta);
    void adopt(Version theirs);
    Record& own() { return records_[self_]; }
    Version write(Instant now, wire::StateItem item);
    std::size_t collect(Version up_to);
    void wipe_own(Instant since);
    void rewrite_own(Version base, std::vector<wire::StateItem>& items);
    [[nodiscard]] bool is_wiped(const Record& held, const wire::StateDelta& delta) const;

    MemberId self_;
    ProtocolConfig config_;
    std::map<MemberId, Record> records_;
    std::map<Version, Instant> tombstones_;                ///< Our own, with the time of each.
    std::uint64_t wiped_ = 0;                              ///< The last wipe that we applied.
    std::map<std::string, Instant, std::less<>> written_;  ///< Own keys of users, since our start.
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
