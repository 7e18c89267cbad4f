#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/outbox.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "protocol/limits.hpp"
#include "protocol/map/cell.hpp"
#include "protocol/map/cell_map.hpp"
#include "protocol/map/clock.hpp"
#include "protocol/map/dormant.hpp"
#include "protocol/map/floor.hpp"
#include "protocol/map/large_backlog.hpp"
#include "protocol/map/repair_watch.hpp"
#include "protocol/map/reported_cells.hpp"
#include "protocol/map/room.hpp"
#include "protocol/map/service_batch.hpp"
#include "protocol/ranges/range_sync.hpp"
#include "wire/limits.hpp"
#include "wire/messages.hpp"
#include "wire/state_map.hpp"

namespace grapevine::protocol {

/// The time of an input: the node's own time, and civil time in milliseconds since 1970. Civil time
/// gives writes their stamps and decides when entries expire.
struct Moment {
    Instant now{};
    std::uint64_t unix_ms = 0;
};

/// What a user sees under one key.
struct StateEntry {
    std::string key;
    CellKind kind = CellKind::value;
    Stamp version;    ///< Of its newest change, as known here. Never zero.
    MemberId writer;  ///< Of a value; nobody otherwise.
    std::string value;
    std::int64_t count = 0;             ///< Of a counter.
    std::vector<std::string> elements;  ///< Of a set, sorted; at most kStateElementsMax.
    std::size_t element_count = 0;      ///< All of them.
    std::uint64_t expires_ms = 0;       ///< Civil time; 0: never.
};

/// Refuses texts that cannot be elements of a set.
Outcome<void> check_elements(const std::vector<std::string>& elements);

/// The map that the members of an overlay share: each member can write, and each member holds
/// all of it.
///
/// The problem: each member must be able to read and write without asking others, also while it
/// is cut off. All members must hold the same when they can reach each other again, at a cost
/// that depends on what has changed. Three mechanisms:
///
/// 1. *Spread.* A write is sent as an event on its own stream (`Spread`; events.hpp). This
///    takes milliseconds, and recovers recent losses.
/// 2. *Repair.* Each ping has a number for all that the sender holds. If the numbers differ,
///    the two members compare ranges (range_sync.hpp), and each one asks for what it lacks,
///    from one member at a time, so that it does not get the same from many. What was written
///    in the last kSettle is left out, because it is still on its way, except after a restart
///    (`introduce`). A member that is far ahead waits for the other to catch up
///    (RangeExchange::Scope::needs), and compares all only if the other makes no progress.
/// 3. *Copy.* A member that lacks more than kCopyCellsMin cells or kCopyBytesMin bytes gets the
///    newest part of the map as a stream, or all of it if it has little (`WantCopy`): the driver
///    transfers it from `copy_page` of one member to `take_copy` of the other.
///
/// Each key consists of cells that can be merged (cell.hpp), and two copies are always merged,
/// however long they were apart. A deletion stays in the map until the floor rises above it
/// (floor.hpp), and is then kept beside it (dormant.hpp).
///
/// Sources: Demers et al. 1987, section 1.3 (recent updates first, checksums, then the rest)
/// and section 2 (death certificates); Meyer 2022; Shapiro et al. 2011.
/// Deviation from Demers: the recent updates are a stream with sequence numbers, not a list.
///
/// Hashes are made with a key, the *salt*. The first member that writes chooses it, and all
/// others take it over; the oldest wins. So applications that write keys cannot make entries
/// with equal sums. A holder of the overlay's key could do worse things.
///
/// *Limits*: those of room.hpp, and kStateFetchesMax; one comparison at a time. *What
/// can a liar do?* Write, like each member, but with dates of at most kClockAheadMaxMs ahead. A
/// machine (protocol/machine.hpp).
class SharedMap {
public:
    struct Send {
        MemberId to;
        wire::Section section;
    };
    /// Send this to all members, on the stream of state. They pass it to `take_spread`.
    struct Spread {
        Bytes body;
    };
    /// Write this to disk before any later action is sent.
    struct Persist {
        struct Write {
            std::string id;  ///< The result of `encode(CellId)`.
            std::optional<Bytes> cell;
        };
        std::vector<Write> writes;
        bool is_meta_changed = false;     ///< Then also write salt and floor of `meta()`.
        bool is_horizon_changed = false;  ///< Then also write its horizon.
    };
    /// The entries of these keys may have changed. Each key is listed once per input.
    struct Changed {
        std::vector<std::string> keys;
        std::vector<std::string> returned;  ///< Keys that were added to `returned()`.
    };
    /// Too much has changed to list the keys. Subscribers must read the whole map again.
    struct Reloaded {
        enum class Reason : std::uint8_t { copied, wiped };
        Reason reason = Reason::copied;
        std::size_t dropped = 0;  ///< Cells.
    };
    /// Begin a copy from this member, at `copy_start`. Answered by `copy_ended`.
    struct WantCopy {
        MemberId from;
    };
    /// Ask this member for a large cell (`answer_fetch`). Pass its answer to `fetched`.
    struct Fetch {
        MemberId from;
        Bytes body;
    };
    /// We have refused a cell of this member because of its date: one of the two clocks is wrong.
    struct DatedAhead {
        MemberId from;
    };
    using Action =
        std::variant<Send, Spread, Persist, Changed, Reloaded, WantCopy, Fetch, DatedAhead>;

    /// What must survive a restart, in addition to the cells.
    struct Meta {
        wire::StateSalt salt;
        FloorView floor;
        std::optional<Horizon> horizon;
        friend bool operator==(const Meta&, const Meta&) = default;
    };

    struct Counters {
        std::uint64_t writes = 0;             ///< Writes of our own users.
        std::uint64_t taken = 0;              ///< Cells of others that were new to us.
        std::uint64_t known = 0;              ///< Cells of others that we had already.
        std::uint64_t dropped_future = 0;     ///< Dated too far ahead.
        std::uint64_t dropped_malformed = 0;  ///< Bytes that are not a valid cell.
        std::uint64_t dropped_full = 0;       ///< Cells for which there was no room.
        std::uint64_t dropped_strange = 0;    ///< Cells of members that sent no hello.
        std::uint64_t dropped_wiped = 0;      ///< Older than a wipe.
        std::uint64_t exchanges = 0;          ///< Comparisons that we began.
        std::uint64_t sent = 0;               ///< Cells sent because the other lacked them.
        std::uint64_t fetched = 0;            ///< Large cells asked for.
        std::uint64_t copies = 0;             ///< Full copies begun.
        std::uint64_t raises = 0;             ///< Raises of the floor that we made.
        std::uint64_t collected = 0;          ///< Tombstones that became dormant.
        std::uint64_t redated = 0;            ///< Old deletions, and cells ahead, with a new date.
    };

    /// A hash of an encoded cell under this salt.
    using Hash = std::function<StateHash(const wire::StateSalt&, ByteView)>;
    struct View {
        std::uint32_t rank = 0;     ///< Position of our id among the living members, from 0.
        std::uint32_t members = 1;  ///< Number of living members, with us.
    };

    /// A comparison omits cells younger than this.
    static constexpr std::uint64_t kSettleMs = 1000;
    /// A comparison repeats requests after this time without a reply, at most `kAttempts` times.
    static constexpr Duration kPatience = std::chrono::milliseconds(250);
    static constexpr int kAttempts = 3;
    /// Cells that one step of a long task changes, to stay below a millisecond.
    static constexpr std::size_t kStepCells = 32;
    /// A member that lacks more cells than this asks for a copy.
    static constexpr std::size_t kCopyCellsMin = 512;
    /// So does a member that lacks more bytes than this: 1.3 s of fetches. A copy is five times as
    /// fast, but subscribers must read the map again after it.
    static constexpr std::size_t kCopyBytesMin = std::size_t{2} << 20U;

    /// A wipe reaches the entries of services this long after its date. Their hosts date them again
    /// in that time, so that no list is empty meanwhile. Above twice Clocks::kToleranceMs.
    static constexpr std::uint64_t kServicesWipedAfterMs = 30'000;
    /// An expired value loses its bytes this much later, when it has expired for the other members
    /// too. Above Clocks::kToleranceMs.
    static constexpr std::uint64_t kStripAfterMs = 15'000;
    /// Members whose refused cells are remembered. A further one replaces one of them.
    static constexpr std::size_t kRefusedMax = 8;

    /// `interval`: between two comparisons. `grace`: see floor.hpp. `view`: of the membership, now.
    SharedMap(MemberId self, Duration interval, Duration grace, Hash hash,
              std::function<View()> view, std::uint64_t seed);

    /// Restores what was stored, `meta` first. Call it before anything else except `wipe`. Invalid
    /// cells, and cells for which there is no room, are omitted and count as damaged.
    void restore(const Meta& meta);
    void restore(const Bytes& cell);
    /// The stored cell with this encoded id cannot be read. Empty: nor can its id.
    void restore_damaged(std::string id);

    // -- Calls of users. A refused call changes nothing. --

    struct PutOptions {
        std::optional<std::uint64_t> lifetime_ms;
        /// The version that the key must have here; zero: it must not exist.
        std::optional<Stamp> expected;
    };
    Outcome<Stamp> put(Moment moment, std::string_view key, std::string_view value,
                       const PutOptions& options);
    /// Writes several values and sends them together: at most kStateSpreadCellsMax. If there is no
    /// room for one, the others are still written.
    Outcome<void> put_all(Moment moment,
                          const std::vector<std::pair<std::string, std::string>>& values);
    Outcome<Stamp> erase(Moment moment, std::string_view key, std::optional<Stamp> expected);
    /// Removes up to kStepCells cells of a set that were changed at `up_to` or before, so that a
    /// large set can be deleted in steps. `start`: empty, or what the last step returned. Returns
    /// nothing at the end.
    Outcome<std::optional<std::string>> shrink_set(Moment moment, std::string_view key, Stamp up_to,
                                                   std::string_view start);
    /// Adds to a counter, which begins at 0.
    Outcome<StateEntry> count(Moment moment, std::string_view key, std::int64_t change);
    Outcome<StateEntry> change_set(Moment moment, std::string_view key,
                                   const std::vector<std::string>& added,
                                   const std::vector<std::string>& removed);

    /// Refuses an entry that `load` would refuse, unless for lack of room.
    Outcome<void> check_load(Moment moment, const StateEntry& entry) const;
    /// Writes entries of a dump and sends them together. Values keep their end, and are left out if
    /// it has passed. Counters are set, elements are added. Entries before a refused one stay
    /// written; `loaded` is raised for each of them.
    Outcome<void> load(Moment moment, const std::vector<StateEntry>& entries, std::size_t& loaded);

    /// Of a set it lists the first `elements_max` elements above `elements_after`.
    [[nodiscard]] std::optional<StateEntry> find(Moment moment, std::string_view key,
                                                 std::size_t elements_max = kStateElementsMax,
                                                 std::string_view elements_after = {}) const;
    struct Page {
        std::vector<StateEntry> entries;  ///< Can be empty before the end: values have expired.
        std::string next;  ///< The `after` of the next page; empty: this is the last one.
    };
    /// Entries above key `after`. Reads at most `keys_max` keys and about `bytes_max`, both above
    /// 0.
    [[nodiscard]] Page list(Moment moment, std::string_view prefix, std::string_view after,
                            std::size_t keys_max, std::size_t bytes_max) const;

    // -- Messages of other members --

    void handle(Moment moment, MemberId from, const wire::StateHello& hello);
    void handle(Moment moment, MemberId from, const wire::StateRanges& ranges);
    void handle(Moment moment, MemberId from, const wire::StateWant& want);
    void handle(Moment moment, MemberId from, const wire::StateCells& cells);
    void take_spread(Moment moment, MemberId from, ByteView body);
    /// Compares our summary with the one in a ping of `peer`.
    void compare(Moment moment, MemberId peer, std::uint64_t summary);
    /// `peer` has answered. If it is the first one after a start with stored cells, compares with
    /// it at once, because users already read these cells. For kSettleMs comparisons then include
    /// the newest cells and do not pause: the stream does not bring what was written before. A
    /// newcomer has caught up only when it has what this first member has.
    void introduce(Moment moment, MemberId peer);
    void peer_left(MemberId peer);
    /// Sends the changes of services that wait (service_batch.hpp).
    void send_batch();

    [[nodiscard]] Bytes answer_fetch(ByteView question) const;
    /// The answer to a `Fetch`; nothing if no answer arrived.
    void fetched(Moment moment, std::optional<ByteView> answer);

    // -- Full copies --

    struct CopyPage {
        Bytes body;
        std::optional<wire::StatePosition> next;  ///< Nothing: this is the last page.
    };
    /// Where the copy of the last `WantCopy` begins.
    [[nodiscard]] const wire::StatePosition& copy_start() const { return copy_start_; }
    /// Cells from `start`, in the order of the tree, about `bytes_max` bytes.
    [[nodiscard]] CopyPage copy_page(const wire::StatePosition& start, std::size_t bytes_max) const;
    /// Takes a page of a copy. False if the page is invalid.
    bool take_copy(Moment moment, ByteView body);
    void copy_ended(Moment moment, bool is_whole);

    /// Deletes all cells under `prefix` that were last changed before `before`, and refuses such
    /// cells from now on. In a large map `advance` continues it; `Reloaded` follows at its end. The
    /// date replaces that of an earlier call, as its notice does: all members must use the same.
    void wipe(Moment moment, std::string_view prefix, Stamp before);

    // -- Wrong clocks (map_dates.cpp) --

    /// From now on, writes are dated and accepted as if our clock were this much later.
    void use_lead(Moment moment, std::uint64_t lead_ms);
    /// Whether we hold or make stamps that a member with our clock would refuse.
    [[nodiscard]] bool is_ahead() const { return !is_near(clock_.last()); }
    /// Gives those cells the present date, in their order, and sends them. Only the date by which
    /// members accept a cell changes, not its rank among the writes of its key. So all members can
    /// do it independently, and no write is undone. Call it only if the clock is known to be right.
    void redate(Moment moment);
    /// Members that sent a cell with a date ahead, and have not sent it again with a better one.
    [[nodiscard]] std::vector<MemberId> refused_members() const;
    /// The latest wipe that is dated ahead, if any: it would delete what users write now.
    [[nodiscard]] std::optional<Stamp> wipe_ahead() const;
    /// Whether we have held the same as another member since our start.
    [[nodiscard]] bool has_synced() const { return has_synced_; }
    /// Whether we have got what another member had, since our start. A map that changes all the
    /// time, or that refuses some cells, may never be equal to another one.
    [[nodiscard]] bool has_caught_up() const { return has_synced_ || has_caught_up_; }
    [[nodiscard]] const RepairWatch& repairs() const { return repairs_; }
    /// Cells change that no `Changed` lists; a `Reloaded` may follow.
    [[nodiscard]] bool is_reloading() const { return copying_from_ != kNobody || sweep_at_; }

    /// Sets the time between two comparisons.
    void use_interval(Duration interval) { interval_ = interval; }
    /// Multiplies the waits for replies and for further changes, while the group is overloaded.
    void use_slowdown(int slowdown) { slowdown_ = slowdown; }
    void advance(Moment moment);
    [[nodiscard]] std::optional<Action> poll() { return outbox_.pop(); }
    [[nodiscard]] bool has_actions() const { return !outbox_.is_empty(); }
    /// When `advance` must be called next, by the node's own time.
    [[nodiscard]] Instant deadline() const;

    /// A fingerprint of all cells that we hold; zero if there are none.
    [[nodiscard]] std::uint64_t summary() const;
    [[nodiscard]] Meta meta() const { return {salt_, floor_.view(), floor_.horizon()}; }
    [[nodiscard]] const CellMap& cells() const { return cells_; }
    [[nodiscard]] const DormantTombstones& dormant() const { return dormant_; }
    /// Cells that arrived from before our horizon in the last day: they may have been deleted.
    [[nodiscard]] const ReportedCells& returned() const { return returned_; }
    /// Cells that were damaged on our disk, and that no member has brought since; for a day.
    [[nodiscard]] const ReportedCells& damaged() const { return damaged_; }
    [[nodiscard]] const Floor& floor() const { return floor_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }
    void check_invariants() const;

private:
    /// A comparison that we have begun.
    struct Exchange {
        MemberId peer;
        RangeExchange ranges;
        Instant quiet_at{};  ///< When we have waited too long for the other.
        int attempts = 0;
        bool is_heard = false;
        std::size_t unasked = 0;  ///< Cells that we sent without a request.
        std::optional<std::uint64_t> first_need{};
    };
    /// Comparisons in a row that left out ranges, because the other was behind.
    struct Wait {
        Instant progress_at{};
        Instant last_at{};
        std::uint64_t left_out_min = 0;
    };
    enum class Source : std::uint8_t { told, copy };
    struct Refused {
        CellId id;
        Stamp stamp;
    };

    // map_dates.cpp
    [[nodiscard]] std::uint64_t dating_ms() const { return moment_.unix_ms + lead_ms_; }
    [[nodiscard]] bool is_near(Stamp stamp) const {
        return HybridClock::is_near(dating_ms(), stamp);
    }
    [[nodiscard]] Stamp next_stamp() { return clock_.read(dating_ms()); }
    /// A value of ours that wins against the one that we hold, whatever date that has.
    [[nodiscard]] Cell next_value(std::string_view key, Stamp stamp, ValueContent content) const;
    void refuse_date(const Cell& cell);
    void redate_some();
    void date_again(Cell cell);
    [[nodiscard]] bool is_wiped(std::string_view key, Stamp stamp) const;
    [[nodiscard]] bool reaches_services(Stamp wipe) const;
    /// An entry of our own services that a wipe will reach unless we date it again.
    [[nodiscard]] bool must_outlive_wipe(const Cell& cell) const;
    /// Changes whenever time makes a wipe apply differently to the entries of services.
    [[nodiscard]] std::size_t wipe_phase() const;
    void begin_sweep();

    // map_writes.cpp, map.cpp: writing and taking
    void observe(Moment moment);
    Outcome<void> check_write(Moment moment, std::string_view key, CellKind kind,
                              std::optional<Stamp> expected) const;
    Outcome<void> write(Cell cell);
    Outcome<void> write_tombstones(std::vector<Cell> cells, Stamp stamp);
    Outcome<bool> erase_damaged(std::string_view key);
    Outcome<void> write_count(std::string_view key, std::int64_t change, Stamp stamp);
    Outcome<void> write_elements(std::string_view key, const std::vector<std::string>& elements,
                                 Stamp stamp);
    Outcome<void> write_loaded(const StateEntry& entry);
    void told(const Cell& cell);
    void add_to_spread(Bytes cell);
    /// See ServiceBatch; zero while the group is calm.
    [[nodiscard]] Duration batch_pause() const;
    void tell_spread();
    Outcome<StateEntry> entry_after(const Outcome<void>& written, std::string_view key,
                                    CellKind kind, Stamp stamp);
    bool take_all(Reader& reader, Source source);
    bool take(ByteView bytes, Source source);
    void take(Cell cell, Source source);
    void take_merged(const std::optional<Cell>& held, const Cell& merged, Source source);
    bool keep(const Cell& cell, CellOrigin origin);
    void remove(const CellId& id);
    [[nodiscard]] bool is_wiped(const Cell& cell) const {
        return is_wiped(cell.id.key, cell.stamp);
    }
    void settle();
    void born();

    // map_sync.cpp: comparing
    [[nodiscard]] bool is_catching_up() const {
        return catch_up_until_ != kNever && moment_.now < catch_up_until_;
    }
    void begin_if_due(MemberId peer);
    void begin(MemberId peer);
    void step();
    void finish_exchange(bool is_complete);
    /// The reply to `asker`, or a request if that is null.
    wire::StateHello opening_hello() const;
    wire::StateHello reply_hello() const;
    /// Takes over the other's salt and floor if needed. True if its cells may be compared to ours.
    bool agree(MemberId from, const wire::StateHello& theirs);
    /// True if the exchange has brought all that we can get from its peer.
    [[nodiscard]] bool note_progress(bool is_complete);
    /// Whether we lack nothing if we have what `peer` has.
    [[nodiscard]] bool is_reference(MemberId peer) const {
        return has_caught_up() || joined_through_ == kNobody || joined_through_ == peer;
    }
    void note_left_out(std::uint64_t count);
    [[nodiscard]] wire::StatePosition start_of_newest(std::uint64_t bytes_max) const;
    bool want_newest(MemberId from, std::uint64_t lacking);
    void copy_backlog_if_cheaper(MemberId from);
    [[nodiscard]] bool may_copy() const;
    void want_copy(MemberId from, const wire::StatePosition& start, std::uint64_t lacking);
    void push(MemberId to, const std::vector<CellMap::Handle>& handles);
    void note_agreed(MemberId member, bool is_agreed);
    void adopt_salt(const wire::StateSalt& salt);
    void sweep_wiped();
    void continue_soon();

    // map_deletions.cpp
    [[nodiscard]] bool is_below_floor(const Cell& cell) const {
        return is_tombstone(cell) && cell.stamp <= floor_.collected();
    }
    [[nodiscard]] std::optional<Cell> dormant_for(const Cell& arrived) const;
    void make_dormant(const Cell& tombstone);
    bool forget_one();
    void report_if_returned(const Cell& cell);
    void collect();
    void expire();
    [[nodiscard]] Instant expiry_deadline() const;

    MemberId self_;
    Duration interval_;
    int slowdown_ = 1;
    Hash hash_;
    std::function<View()> view_;
    Random random_;
    HybridClock clock_;
    wire::StateSalt salt_;
    Floor floor_;
    CellMap cells_;
    DormantTombstones dormant_;
    ReportedCells returned_;
    ReportedCells damaged_;
    std::map<std::string, Stamp, std::less<>> wiped_;  ///< By prefix.

    std::size_t swept_phase_ = 0;  ///< `wipe_phase` when the last sweep began.
    bool is_sweep_due_ = false;
    Instant wipe_learned_at_{};  ///< The last one.

    Moment moment_;  ///< Of the last input.
    std::uint64_t lead_ms_ = 0;
    MemberId sender_ = kNobody;  ///< Of the cells that are being taken, if it is known.
    std::map<MemberId, Refused> refused_;
    std::optional<wire::StatePosition> redate_from_;  ///< While cells are dated again.
    Stamp kept_ahead_{};  ///< The latest of the cells that could not be.
    std::optional<Exchange> exchange_;
    /// Members that sent a hello and may compare their cells with ours, and when they sent it.
    std::map<MemberId, Instant> agreed_;
    Instant next_exchange_{};
    Instant catch_up_until_{};  ///< kNever: cells were restored, and no member has answered yet.
    std::uint32_t next_number_ = 0;
    std::optional<Wait> wait_;
    Instant compare_all_until_{};
    MemberId copying_from_ = kNobody;
    wire::StatePosition copy_start_;
    std::uint64_t copy_goal_ = 0;  ///< `counters_.taken` after a copy that was worth its cost.
    Instant copy_allowed_at_{};    ///< No new copy before this, after one failed or was useless.
    std::size_t fetching_ = 0;
    MemberId more_large_at_ = kNobody;  ///< It has offered as many cells as we fetch at once.
    LargeBacklog backlog_;
    CellMap::End expired_up_to_{};
    std::optional<CellMap::Handle> sweep_at_;  ///< The next cell that a wipe looks at.
    std::size_t swept_count_ = 0;
    Instant next_step_ = kNever;  ///< Of a wipe, an expiry or a collection that is not complete.
    Stamp life_began_{};          ///< Counters that we began up to then are of an earlier start.
    Stamp stored_synced_{};
    std::optional<Horizon> stored_horizon_;
    bool has_synced_ = false;
    bool has_caught_up_ = false;
    /// Of a newcomer, while that member answers. Any other may be new too, and lack the same cells.
    MemberId joined_through_ = kNobody;
    std::uint64_t complete_exchanges_ = 0;
    RepairWatch repairs_;
    Instant upkeep_at_{};  ///< When the floor is checked next.

    ServiceBatch batch_;
    std::vector<Bytes> untold_;  ///< Our writes of this input, not sent yet.
    std::size_t untold_bytes_ = 0;
    std::vector<Persist::Write> unwritten_;
    bool is_meta_changed_ = false;
    std::set<std::string> changed_;
    std::vector<std::string> newly_returned_;
    Outbox<Action> outbox_;
    Counters counters_;
};

}  // namespace grapevine::protocol
