#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "control/status.hpp"
#include "status/crowding.hpp"
#include "storage/batch.hpp"

namespace grapevine::status {

/// An entry, and what it is about.
struct HistoryRecord {
    MemberId host;
    std::string subject;  ///< Unique on that host; see Chronicle.
    control::HistoryEntry entry;
};

/// A subject of Alerts that is bad, or whose alert fires.
struct StoredAlert {
    control::AlertKind kind = control::AlertKind::service_down;
    std::string name;
    std::int64_t bad_since_ms = 0;
    bool is_firing = false;
    friend bool operator==(const StoredAlert&, const StoredAlert&) = default;
};

/// Whether a StoredAlert can have this kind: the critical ones.
[[nodiscard]] constexpr bool is_storable(control::AlertKind kind) {
    using enum control::AlertKind;
    return kind == service_down || kind == service_short || kind == partition ||
           kind == group_at_risk;
}

/// The history of one overlay: its entries in the order in which they were recorded, at most
/// kHistoryBytesMax and kAgeMax of them. It holds them as the disk does, in the bucket
/// `history/OVERLAY`:
///
///     NUMBER   an entry; 16 hexadecimal digits
///     run      since when it is complete, its last write, and the last use of this host
///     served   the services that had an available instance, and the critical alerts
///
/// Values have a checksum and begin with the number of their format. Later releases may add fields
/// at the end. Damaged entries are left out and erased.
///
/// When it is full, the noisiest source (crowding.hpp) loses its oldest entries. The oldest of all
/// are removed only if no source has more than its share.
class History {
public:
    using Number = std::uint64_t;
    static constexpr std::chrono::milliseconds kAgeMax = std::chrono::days(7);
    /// One entry counts the repetitions of at most this time.
    static constexpr std::int64_t kFoldMs = 60LL * 60 * 1000;
    /// What a row costs in SQLite or in memory apart from its value and the name of its bucket.
    static constexpr std::size_t kRowBytes = 96;
    /// The share of a source is the room divided by this: some 600 entries.
    static constexpr std::size_t kShares = 32;
    /// A source is busy on a host with this many entries in this time. That rate fills the room in
    /// three days.
    static constexpr std::size_t kBusyEntriesMin = 10;
    static constexpr std::chrono::milliseconds kBusyTime = std::chrono::minutes(2);

    /// How the daemon that wrote it last has ended.
    struct Run {
        std::int64_t complete_since_ms = 0;
        std::int64_t written_ms = 0;
        bool is_closed = false;    ///< It has recorded everything up to `written_ms`, and no more.
        std::int64_t used_ms = 0;  ///< When this host last had services or readers; 0: never.
    };
    struct Served {
        std::vector<std::string> names;
        std::optional<std::vector<StoredAlert>> alerts{};  ///< Nothing: the row has none.
        friend bool operator==(const Served&, const Served&) = default;
    };

    [[nodiscard]] static std::string bucket_of(const std::string& overlay) {
        return "history/" + overlay;
    }
    /// `stored`: by key.
    History(const std::string& overlay, const std::vector<storage::Entry>& stored);

    Number add(const HistoryRecord& record);
    /// Nothing if it has been removed.
    [[nodiscard]] std::optional<HistoryRecord> find(Number number) const;
    /// Of an entry that `find` has.
    void replace(Number number, const HistoryRecord& record);
    /// Removes what is older than kAgeMax, without a write of its own.
    void expire(std::int64_t now_ms);

    /// For Clerk::recall and Alerts::start after a restart. Returns whether they have changed.
    bool set_served(std::vector<std::string> services, std::vector<StoredAlert> alerts = {});
    [[nodiscard]] const std::vector<std::string>& served() const { return served_.names; }
    [[nodiscard]] const auto& alerts() const { return served_.alerts; }
    /// See Run. It is written with the next `save`.
    void set_used(std::int64_t now_ms) { used_ms_ = now_ms; }
    [[nodiscard]] std::int64_t used_ms() const { return used_ms_; }

    /// The writes that make the disk equal to this, once they have `saved`. One at a time.
    [[nodiscard]] storage::Batch save(std::int64_t now_ms, bool is_closed);
    void saved(bool is_written);

    /// Oldest first.
    void visit(const std::function<void(Number, const HistoryRecord&)>& visit) const;
    /// If the limit leaves entries out, the death of a host is not among them while the losses of
    /// its instances are shown.
    [[nodiscard]] control::HistoryView read(std::int64_t now_ms,
                                            const control::HistoryQuestion& question) const;
    /// The services that lose entries for lack of room, and are still busy on `host`. An empty name
    /// stands for the host as a whole.
    [[nodiscard]] std::set<std::string> crowding(std::int64_t now_ms, MemberId host) const;
    /// Nothing if it was never saved.
    [[nodiscard]] const std::optional<Run>& run() const { return run_; }
    [[nodiscard]] std::size_t size() const { return rows_.size(); }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] std::size_t damaged() const { return damaged_; }

private:
    struct Row {
        Number number = 0;
        std::int64_t at_ms = 0;
        std::int64_t last_at_ms = 0;
        MemberId host;
        std::uint64_t service = 0;  ///< As in Source.
        Bytes value;

        [[nodiscard]] Source source() const { return {host, service}; }
    };

    [[nodiscard]] static Row make_row(Number number, const HistoryRecord& record, Bytes value);
    [[nodiscard]] std::size_t cost_of(const Row& row) const {
        return row.value.size() + bucket_.size() + kRowBytes;
    }
    [[nodiscard]] const Row* row_of(Number number) const;
    void make_room();
    /// Call it for each row that is removed.
    void release(const Row& row);

    std::string bucket_;
    std::deque<Row> rows_;
    std::size_t bytes_ = 0;
    std::size_t damaged_ = 0;
    Number next_ = 1;
    std::int64_t removed_until_ms_ = 0;
    /// Sources that have lost entries, and still have more than their share.
    std::set<Source> noisy_;
    std::optional<Run> run_;
    std::int64_t used_ms_ = 0;
    Served served_;
    bool is_served_unsaved_ = false;
    bool is_served_saving_ = false;
    /// Rows that the disk lacks or still has. Those from `never_saved_` on were never written.
    std::set<Number> unsaved_;
    std::set<Number> saving_;
    Number never_saved_ = 1;
};

}  // namespace grapevine::status
