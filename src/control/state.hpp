#pragma once

#include <cstddef>
#include <cstdint>
#include <fmt/core.h>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"

// Requests and answers about the shared map of an overlay.
namespace grapevine::control {

enum class StateType : std::uint8_t { value, counter, set };
[[nodiscard]] constexpr std::string_view to_string(StateType type) {
    return type == StateType::value ? "value" : type == StateType::counter ? "counter" : "set";
}

/// 16 hexadecimal digits, which sort as the stamps do.
[[nodiscard]] inline std::string version_text(Stamp version) {
    return fmt::format("{:016x}", version.value());
}

struct StateEntryView {
    std::string key;
    StateType type = StateType::value;
    Stamp version;      ///< Of the newest change of the key, as known here.
    std::string value;  ///< Bytes.
    MemberId writer;    ///< Of a value; kNobody otherwise.
    std::int64_t count = 0;
    std::vector<std::string> elements;  ///< Sorted; the first kStateElementsMax.
    std::uint64_t element_count = 0;    ///< All of them.
    std::int64_t expires_at_ms = 0;     ///< Since 1970; 0: never.
    std::int64_t age_ms = 0;  ///< Of `version`, by the time of the overlay. Only for services.
};

/// One value that a key has had, or its deletion.
struct KeyVersion {
    std::int64_t at_ms = 0;  ///< When it was written, since 1970.
    bool is_deleted = false;
    StateType type = StateType::value;
    /// The bytes of a value, the digits of a counter, or the elements of a set with blanks between.
    std::string value{};
    bool is_cut = false;        ///< `value` is only the beginning.
    std::uint64_t hash = 0;     ///< The hash of the whole value, which tells cut ones apart.
    MemberId writer{};          ///< Nobody for counters, sets and values that have expired.
    std::string host{};         ///< The writer's name, if it was known.
    bool is_after_gap = false;  ///< Versions directly before it may be missing.
};

struct KeyHistoryView {
    std::string key;
    std::vector<KeyVersion> versions;  ///< The newest first.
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
    /// If set, keys that are equal up to its first occurrence after the prefix are a folder. Once
    /// the list has a value of an application from a folder, it may leave out the rest of that.
    std::string separator{};
};

/// Entries of a dump. Values keep `expires_at_ms`, and are left out if it has passed. Counters are
/// set to `count`. Elements are added. Versions and writers are new.
struct LoadState {
    std::vector<StateEntryView> entries;  ///< At most kStateSpreadCellsMax.
    bool is_dry_run = false;              ///< Only check them.
    /// By key: the flags of Consul that these values get (consul/flags.hpp).
    std::vector<std::pair<std::string, std::uint64_t>> flags{};
};

struct ChangeStateSet {
    std::string key;
    std::vector<std::string> added;
    std::vector<std::string> removed;  ///< Before the others are added.
};

/// Followed by a hash. The value is the change that a request with an id has counted.
inline constexpr std::string_view kReceiptPrefix = ".grapevine/r/";

struct CountState {
    std::string key;
    std::int64_t change = 0;
    /// If given, the change counts once, however often it is repeated within kReceiptLifetimeMs.
    std::string request_id{};
};

struct PutState {
    std::string key;
    std::string value;
    std::optional<std::uint64_t> lifetime_ms{};
    /// The version that the key must have here; zero: it must not exist.
    std::optional<Stamp> expected{};
    std::uint64_t flags = 0;  ///< Consul's: see consul/flags.hpp.
};

/// Refuses a change of `key` if it holds a renderer's stable number. These decide which data a
/// server takes for its own, so only administrators write them.
[[nodiscard]] inline Outcome<void> check_open_to_applications(std::string_view key) {
    if (!key.starts_with("render/numbers/")) return {};
    return refuse(Refusal::Code::forbidden, "only administrators change the numbers of renderers",
                  "run the renderer as root, or give it a token with the scope admin", "key");
}

}  // namespace grapevine::control
