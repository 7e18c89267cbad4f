#pragma once

#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "control/state.hpp"
#include "control/views.hpp"

namespace grapevine::sql {

/// In the order of docs/reference/sql.md.
enum class Table : std::uint8_t {
    members,
    labels,
    records,
    events,
    metrics,
    state,
    zones,
    services,
    checks,
    history,
};
inline constexpr std::size_t kTableCount = 10;

/// Whether columns, `label` and `record` have types, to which SQLite converts what they are
/// compared with. Without types a text never equals a number.
enum class Typing : std::uint8_t { typed, untyped };

/// Which tables a statement reads.
class TableSet {
public:
    void add(Table table) { bits_ |= bit(table); }
    void add(TableSet tables) { bits_ |= tables.bits_; }
    [[nodiscard]] bool has(Table table) const { return (bits_ & bit(table)) != 0; }
    [[nodiscard]] bool is_empty() const { return bits_ == 0; }
    friend bool operator==(TableSet, TableSet) = default;

private:
    static unsigned bit(Table table) { return 1U << static_cast<unsigned>(table); }
    unsigned bits_ = 0;
};

/// Which keys the table `state` has. A statement that names its keys needs no copy of the others.
struct KeySelection {
    bool is_all = true;
    std::set<std::string, std::less<>> keys{};
};

struct MemberRow {
    std::string id;  ///< 16 hexadecimal digits.
    std::string name;
    control::MemberStatus status = control::MemberStatus::alive;
    std::int64_t incarnation = 0;
    std::string address;  ///< The best one; empty: unknown.
    std::string zone;     ///< Empty: no zones, or unknown.
    std::int64_t status_age_ms = 0;
    bool is_self = false;
    std::optional<std::int64_t> rtt_us{};
    std::string path;
    std::string role{};
};

struct LabelRow {
    std::string member;
    std::string key;
    std::string value;
};

struct RecordRow {
    std::string member;
    std::string key;
    std::string value;
    std::int64_t version = 0;
    std::int64_t age_ms = 0;  ///< Since it was received.
};

struct EventRow {
    std::string publisher;
    std::int64_t epoch = 0;
    std::int64_t sequence = 0;
    std::string topic;
    std::int64_t bytes = 0;
    std::int64_t published_at = 0;  ///< Milliseconds since 1970, by the publisher's clock.
};

struct MetricRow {
    std::string name;
    std::int64_t value = 0;
};

/// Its texts are in the snapshot: see `Snapshot::keep`.
struct StateRow {
    std::string_view key;
    std::string_view type;                     ///< value, counter, set
    std::string_view value;                    ///< Of a set: its number of elements.
    std::optional<std::int64_t> expires_at{};  ///< Milliseconds since 1970.
    std::string_view stamp;                    ///< Sorts as the hybrid logical clock does.
    std::string_view writer;                   ///< Member id.
};

/// A row of the summaries: a zone or a host.
struct ZoneRow {
    std::int64_t level = 0;  ///< 1 is the highest.
    std::string zone;        ///< The parent zone, such as "eu/fra"; empty: the overlay.
    std::string name;
    std::int64_t members = 0;
    std::int64_t age_ms = 0;
    bool is_own = false;
    std::string attributes;  ///< A JSON object; numbers are JSON numbers.
};

/// An instance of a service.
struct ServiceRow {
    std::string name;
    std::string id;
    std::string member;  ///< Id of its host.
    std::string address;
    std::int64_t port = 0;
    std::string status;
    bool is_available = false;
    std::int64_t status_age_ms = 0;
    std::int64_t weight = 0;
    std::string tags;  ///< With commas between them.
};

/// A check of a service of this host.
struct CheckRow {
    std::string service;  ///< Id of the instance.
    std::string name;
    std::string type;
    std::string status;
    std::string output;
    std::optional<std::int64_t> age_ms{};  ///< Of the last result.
};

/// An entry of the history; see control::HistoryEntry.
struct HistoryRow {
    std::int64_t at = 0;
    std::string_view kind;  ///< Static, as the next two.
    std::string_view event;
    std::string_view severity;
    std::string host;
    std::string zone;
    std::string service;
    std::string name;
    std::string text;
    std::string reason;
    std::int64_t count = 0;
    std::int64_t last_at = 0;
};

/// The rows for one statement. Tables that it does not read are empty.
///
/// Two snapshots with the same rows are equal after `arrange`, so that members with the same data
/// compute the same result.
struct Snapshot {
    std::vector<MemberRow> members;
    std::vector<LabelRow> labels;
    std::vector<RecordRow> records;
    std::vector<EventRow> events;
    std::vector<MetricRow> metrics;
    std::vector<StateRow> state;
    KeySelection state_keys{};
    std::vector<ZoneRow> zones;
    std::vector<ServiceRow> services;
    std::vector<CheckRow> checks;
    std::vector<HistoryRow> history;  ///< The newest first.
    /// Names a table that was truncated before; empty: none.
    std::string cut;
    std::shared_ptr<std::pmr::monotonic_buffer_resource> texts{};

    /// A copy of `text` that lives as long as the snapshot. Copies share a few large blocks: after
    /// 300,000 small ones were freed, malloc takes 30 ms to sort them, on the overlay's thread.
    [[nodiscard]] std::string_view keep(std::string_view text);

    /// Sorts each table: members by id, labels and records by member and key, events by publisher,
    /// epoch and sequence, metrics by name, state by key, zones by level and name,
    /// services by name, host and id, checks by service and name. Call it before
    /// use.
    void arrange();

    // Null if not found. Only after `arrange`.
    [[nodiscard]] const MemberRow* find_member(std::string_view id) const;
    [[nodiscard]] const LabelRow* find_label(std::string_view member, std::string_view key) const;
    [[nodiscard]] const RecordRow* find_record(std::string_view member, std::string_view key) const;
};

/// The value of a record as a number, without blanks around it. Nothing if it is not a finite
/// number.
[[nodiscard]] std::optional<double> number_of(std::string_view text);

/// The ceil(q n)-th smallest of n numbers, for q = 0 the smallest. Reorders them; there is at least
/// one.
[[nodiscard]] double quantile_of(std::span<double> numbers, double q);

/// `zone_label`: the label whose value is the zone of a member.
[[nodiscard]] MemberRow row_of(const control::MemberView& member, std::string_view zone_label);
void add_state_row(const control::StateEntryView& entry, Snapshot& rows);

}  // namespace grapevine::sql
