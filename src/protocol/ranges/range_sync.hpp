#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/limits.hpp"
#include "protocol/ranges/range_tree.hpp"
#include "wire/limits.hpp"
#include "wire/state_ranges.hpp"

// How two members find the entries of a shared state that only one of them holds. The cost depends
// on the number of differences, not of entries (range-based set reconciliation).
//
// Both have their entries in one order (RangeTree). The asker divides it into 16 ranges with equal
// numbers of entries, and sends their fingerprints. The other skips equal ranges in its answer. It
// divides a range that differs into 16 fingerprints, or lists it if it has fewer than 32 entries
// there. The asker also divides what differs into 16, and requests the list where it has fewer than
// 32 entries. It compares lists with its own: it needs ids that are only there; the other lacks ids
// that are only here.
//
//     asks        16 fingerprints of all  ------------------------->
//                 <-------  of the 1 that differs: 16 fingerprints     answers
//                 ...
//                 "list [a, b)"           ------------------------->
//                 <----------------------------------------  15 ids
//
// The entries are in order of time, so usual differences are in few ranges, the newest ones.
//
// Source: Meyer, "Range-Based Set Reconciliation and Authenticated Set Representations", 2022; the
// numbers 16 and 32 and the form of the bounds are those of negentropy (Hoyte).
// Deviation: the asker never lists its own entries. It requests the list of the other, which costs
// half. And each message is complete in itself, because datagrams can get lost.
namespace grapevine::protocol {

/// The longest bound: head, 48 bits and 16 bits as varints, length and bytes of the id.
inline constexpr std::size_t kRangeBoundBytesMax = 1 + 7 + 3 + 1 + 8;
/// The lowest budget that a caller may give for a section: it has room for the longest list.
inline constexpr std::size_t kRangeBudgetBytesMin =
    1 + 2 + 4 + 1 + 4 + 4 * kRangeBoundBytesMax + 2 + 8 * kStateIdsMax;
static_assert(kRangeBudgetBytesMin <= kPacketBytesMax - kProofBytesMax);

/// The shortest bound that is after `a` and not after `b`; a < b. It has whole milliseconds if
/// those of `a` and `b` differ; else a stamp; else also as few bytes of the id as are needed.
wire::StatePosition bound_between(const wire::StatePosition& a, const wire::StatePosition& b);

/// The answer of `tree` to `request` (not a reply): at most kStateReplySectionsMax sections, each
/// of at most `budget_bytes` when encoded. If that is not enough, the last one ends with a skip.
/// Keeps no state. Work: at most a few hundred walks through the tree, and the listed ids.
std::vector<wire::StateRanges> answer(const RangeTree& tree, const wire::StateRanges& request,
                                      std::size_t budget_bytes);

/// The handles of the requested entries that still exist, in order. Checks at most
/// kStateWantScanMax entries.
std::vector<std::uint32_t> wanted(const RangeTree& tree, const wire::StateWant& want);

/// The asker of one exchange with one member. It has no timers and no actions: the node sends what
/// `next` returns, passes in the replies, and takes the results.
///
///     RangeExchange exchange(number, tree.count());
///     repeat: send exchange.next(tree, budget, window); on a reply: exchange.handle(tree, reply);
///             after a time without a reply: exchange.ask_again()
///     until exchange.is_done(), or it has taken too long
///
/// The tree may change between the calls: a result was true at the time when it was found.
/// Bounds: kStateOpenRangesMax ranges, kStateFoundMax ids in each direction,
/// kStateExchangeSectionsMax sections sent. The next exchange finds what exceeds them, and `is_cut`
/// is true then. Invalid replies cause useless requests, but only within these bounds.
class RangeExchange {
public:
    struct Counters {
        std::uint64_t sections_sent = 0;
        std::uint64_t sections_received = 0;
        /// Sections of another exchange, or sections that are not replies.
        std::uint64_t dropped_stray = 0;
        /// Ranges in replies about which we did not ask, or do not ask any more.
        std::uint64_t ranges_unasked = 0;
    };

    /// What an exchange looks for.
    enum class Scope : std::uint8_t {
        all,
        /// Only entries that we probably need. If many entries differ, it leaves out the ranges in
        /// which we have more: the other asks for these itself. It also leaves out as many older
        /// entries of the other, because ours may have replaced them. Only the other divides
        /// ranges, so that each reply has counts.
        needs,
    };

    /// Compares the entries in [lower, upper). Omit entries of about the last second: they are
    /// still being sent as rumors.
    explicit RangeExchange(std::uint32_t number,
                           const wire::StatePosition& lower = wire::kStateBegin,
                           const wire::StatePosition& upper = wire::kStateEnd,
                           Scope scope = Scope::all);

    /// The next requests, at most `sections_max` of at most `budget_bytes` each, newest entries
    /// first. Empty if we have asked about all known differences.
    [[nodiscard]] std::vector<wire::StateRanges> next(const RangeTree& tree,
                                                      std::size_t budget_bytes,
                                                      std::size_t sections_max);
    void handle(const RangeTree& tree, const wire::StateRanges& reply);
    /// Makes `next` repeat the requests that were not answered.
    void ask_again();

    /// No request is left to send, and none is unanswered.
    [[nodiscard]] bool is_done() const { return todo_.empty() && asked_.empty(); }
    /// All requests are answered: call `next`.
    [[nodiscard]] bool is_answered() const { return asked_.empty(); }
    [[nodiscard]] bool is_cut() const { return is_cut_; }

    /// Requests for the entries that we lack and found since the last call, at most `budget_bytes`
    /// each.
    [[nodiscard]] std::vector<wire::StateWant> take_needs(std::size_t budget_bytes);
    /// Our entries that the other lacks, found since the last call, in order within each list.
    [[nodiscard]] std::vector<RangeTree::Item> take_haves() { return std::exchange(haves_, {}); }

    [[nodiscard]] std::uint64_t need_count() const { return need_count_; }
    [[nodiscard]] std::uint64_t have_count() const { return have_count_; }
    /// By how many entries the counts differ in the ranges that `Scope::needs` has left out.
    [[nodiscard]] std::uint64_t left_out_count() const { return left_out_count_; }
    /// The least number of entries that we lack in the ranges about which we have not asked yet.
    [[nodiscard]] std::uint64_t lacking_count() const;
    /// Number of entries of the other, from its last reply; before the first reply, our own number.
    [[nodiscard]] std::uint64_t peer_total(const RangeTree& tree) const;
    /// Estimates how many entries differ: those found, plus an expected number for each range that
    /// is known to differ. This is the highest of: one; the difference of the counts; the number
    /// that explains how many neighbours differ, if differences are spread evenly; and, if all
    /// neighbours differ, the share found in such ranges that were examined more closely. The
    /// estimate rises towards the true number. Costs a walk over the open ranges.
    [[nodiscard]] std::uint64_t differing_estimate(const RangeTree& tree) const;
    /// We lack more than half of the other's entries, and more than `kStateFoundMax`: a full copy
    /// costs at most twice the difference.
    [[nodiscard]] bool is_mostly_different(const RangeTree& tree) const;

    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    struct Open {
        wire::StatePosition upper;
        /// The other has a different fingerprint. Before the first answer this is only assumed.
        bool is_different = true;
        /// All its neighbours differ too, so we cannot estimate how many entries differ in each.
        bool is_saturated = false;
        double expected = 0;       ///< Least number of differences in it.
        std::int64_t surplus = 0;  ///< The other's entries in it minus ours; 0 if unknown.
    };
    /// By lower bound; ranges do not overlap.
    using Ranges = std::map<wire::StatePosition, Open>;
    struct Need {
        wire::StatePosition lower;
        wire::StatePosition upper;
        std::vector<std::uint64_t> ids;
    };

    /// A range to ask about next.
    struct Turn {
        wire::StatePosition lower;
        Open open;
        RangeSum sum;
    };

    /// Sums over the ranges of one reply.
    struct Tally {
        double compared = 0;
        double differing = 0;
        double entries = 0;  ///< Entries in parts of a saturated range.
        bool is_saturated = false;
        std::vector<wire::StatePosition> opened;
    };

    /// The last ranges of `todo_`, in order: as many as fit requests of `bytes` bytes.
    [[nodiscard]] std::vector<Turn> newest(const RangeTree& tree, std::size_t bytes) const;
    void open(const wire::StatePosition& lower, const Open& open);
    /// Removes a range from `asked_` and returns the range that contains it; nothing if no range in
    /// `asked_` contains it.
    std::optional<Open> settle(const wire::StatePosition& lower, const wire::StatePosition& upper);
    /// Does the same for all parts of `asked_` within a range that is equal, or was not answered.
    void settle_all(const RangeTree& tree, const wire::StatePosition& lower,
                    const wire::StatePosition& upper, bool is_equal);
    void take_counted(const RangeTree& tree, const wire::StatePosition& lower,
                      const wire::StateRange& range, const Open& parent, Tally& tally);
    void take_ids(const RangeTree& tree, const wire::StatePosition& lower,
                  const wire::StateRange& range, const Open& parent);
    void learn(const Tally& tally);
    void leave_out(const Tally& tally);
    void compare(const std::vector<RangeTree::Item>& items, const wire::StatePosition& lower,
                 const wire::StatePosition& upper, wire::StateRange::Ids ids);
    void add_have(const RangeTree::Item& item);
    void add_need(Need need);

    std::uint32_t number_;
    Scope scope_;
    Ranges todo_;
    Ranges asked_;
    std::vector<Need> needs_;
    std::size_t needs_held_ = 0;  ///< Number of ids in `needs_`.
    std::vector<RangeTree::Item> haves_;
    std::uint64_t need_count_ = 0;
    std::uint64_t have_count_ = 0;
    std::uint64_t left_out_count_ = 0;
    /// For saturated ranges that we examined more closely: their number of entries, and the number
    /// of differences found or expected in them.
    double explored_entries_ = 0;
    double explored_differing_ = 0;
    std::uint64_t peer_total_ = 0;
    bool is_peer_heard_ = false;
    bool is_cut_ = false;
    Counters counters_;
};

}  // namespace grapevine::protocol
