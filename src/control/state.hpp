#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/limits.hpp"

// Requests and answers about the shared map of an overlay.
namespace grapevine::control {

/// Of the newest change of a key, as known here: 16 hexadecimal digits. Compared, never counted.
using StateVersion = std::string;

struct StateEntryView {
    std::string key;
    std::string type;  ///< value, counter, set
    StateVersion version;
    std::string value;   ///< Bytes.
    std::string writer;  ///< Member id, of a value; empty otherwise.
    std::int64_t count = 0;
    std::vector<std::string> elements;  ///< Sorted; the first kStateElementsMax.
    std::uint64_t element_count = 0;    ///< All of them.
    std::int64_t expires_at_ms = 0;     ///< Since 1970; 0: never.
};

struct StatePage {
    std::vector<StateEntryView> entries;
    std::string next;  ///< Ask for what is after this key; empty: that was all.
};

/// A part of the map, by key.
struct ListState {
    std::string prefix;
    std::string after;
    std::size_t limit = 100;
};

/// Entries of a dump. Values keep `expires_at_ms`, and are left out if it has passed. Counters are
/// set to `count`. Elements are added. Versions and writers are new.
struct LoadState {
    std::vector<StateEntryView> entries;  ///< At most kStateSpreadCellsMax.
    bool is_dry_run = false;              ///< Only check them.
};

struct ChangeStateSet {
    std::string key;
    std::vector<std::string> added;
    std::vector<std::string> removed;  ///< Before the others are added.
};

struct PutState {
    std::string key;
    std::string value;
    std::optional<std::uint64_t> lifetime_ms{};
    /// The version that the key must have here; empty: it must not exist.
    std::optional<StateVersion> expected{};
};

}  // namespace grapevine::control
