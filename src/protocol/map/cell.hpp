#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/reader.hpp"
#include "base/service_keys.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

/// The kinds of cells. An entry of the shared map consists of cells. Members write, send, compare,
/// store and collect cells; users see entries.
enum class CellKind : std::uint8_t {
    value = 1,    ///< A register: one cell per key. The latest write wins.
    counter = 2,  ///< One cell per key and member (and life of it) that counts.
    element = 3,  ///< Of a set: one cell per key, element and member that added it.
};

/// Identifies a cell: the key, its kind, and the part of the entry: empty for a value; member and
/// birth for a counter; element and member for a set.
struct CellId {
    std::string key;
    CellKind kind = CellKind::value;
    std::string part;
    friend auto operator<=>(const CellId&, const CellId&) = default;
};

/// The part of a counter: its member, and when it started to count.
std::string counter_part(MemberId member, Stamp birth);
/// The part of a set: the element, and the member that added it.
std::string element_part(MemberId member, std::string_view element);
Stamp counter_birth(std::string_view part);
std::string_view element_of(std::string_view part);

/// Last writer wins, by (written, writer, the rest).
struct ValueContent {
    Stamp written;
    MemberId writer;
    bool is_deleted = false;
    std::uint64_t expires_ms = 0;  ///< Civil time from which it counts as deleted; 0: never.
    std::string bytes;
    friend auto operator<=>(const ValueContent&, const ValueContent&) = default;
};
/// Only the member of the part counts. Every member may delete: that subtracts the amounts it
/// knows. The value is (plus - minus) - (plus_gone - minus_gone). All four numbers only grow.
struct CounterContent {
    std::uint64_t plus = 0;
    std::uint64_t minus = 0;
    std::uint64_t plus_gone = 0;
    std::uint64_t minus_gone = 0;
    friend auto operator<=>(const CounterContent&, const CounterContent&) = default;
};
/// In the set while added > removed. A removal raises `removed` to the known `added`, so that an
/// unknown addition stays: add wins. Both only grow.
struct ElementContent {
    Stamp added;
    Stamp removed;
    friend auto operator<=>(const ElementContent&, const ElementContent&) = default;
};

/// One cell. `merge` combines two copies. It is commutative, associative and idempotent (Shapiro et
/// al., "Conflict-free Replicated Data Types", 2011: a join semilattice), so that members with the
/// same cells hold the same bytes, independent of order and repetition.
struct Cell {
    CellId id;
    /// Time of the last change, by the clock of the member that made it. Members compare cells in
    /// this order, and remove old dead cells by it.
    Stamp stamp;
    std::variant<ValueContent, CounterContent, ElementContent> content;
    friend bool operator==(const Cell&, const Cell&) = default;
};

/// Merges `other`, which has the same id, into `held`. True if `held` has changed.
bool merge(Cell& held, const Cell& other);

/// Whether users no longer see it: deleted, expired or removed.
[[nodiscard]] bool is_dead(const Cell& cell, std::uint64_t unix_ms);
/// Whether it is dead by every clock.
[[nodiscard]] inline bool is_tombstone(const Cell& cell) {
    return is_dead(cell, 0);
}
/// When a value with a lifetime ends; nothing for other cells, and for tombstones.
[[nodiscard]] std::optional<Stamp> expiry_of(const Cell& cell);
/// Makes a value that has expired a tombstone without its bytes; false if it is no such value. That
/// tombstone wins against earlier writes, but loses against the value itself. So a member whose
/// clock is ahead ends no value for the others.
bool strip_expired(Cell& cell, std::uint64_t unix_ms);

[[nodiscard]] inline bool is_of_services(std::string_view key) {
    return key.starts_with(kServiceKeyPrefix);
}
/// The key in the result of `encode(CellId)`.
[[nodiscard]] inline std::string_view key_in(std::string_view id) {
    return id.substr(0, id.find('\0'));
}

/// Key and part as one string. It sorts by key, so that cells of one key, and keys with a common
/// prefix, are adjacent.
[[nodiscard]] std::string encode(const CellId& id);
[[nodiscard]] Bytes encode(const Cell& cell);
/// Refused: a value above a limit, an unknown kind, a part that does not match its kind.
Result<Cell> decode_cell(ByteView bytes);
/// The id in a cell that `encode` has encoded.
[[nodiscard]] std::string_view encoded_id(ByteView cell);

/// False if empty, longer than kStateKeyBytesMax, or with control characters.
[[nodiscard]] bool is_state_key(std::string_view key);
/// Likewise with kStateElementBytesMax.
[[nodiscard]] bool is_state_element(std::string_view element);

}  // namespace grapevine::protocol
