#pragma once

#include <cstdint>
#include <filesystem>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/error.hpp"

namespace grapevine::runtime {

/// How safe a write must be when `apply` returns.
enum class Durability : std::uint8_t {
    lazy,   ///< Survives the end of the process. A power cut may lose the last moments.
    flush,  ///< Survives a power cut, with all earlier writes.
};

/// One change. `bucket` is a namespace of keys. Without a value, it erases the key, which need not
/// exist. Without key and value, it erases the whole bucket.
struct StoreWrite {
    std::string bucket;
    std::string key;
    std::optional<Bytes> value;
};

struct StoreEntry {
    std::string key;
    Bytes value;
    friend bool operator==(const StoreEntry&, const StoreEntry&) = default;
};

/// Stores small values by bucket and key in its own folder, safe against crashes.
///
/// An SQLite database in WAL mode. Either all writes of one `apply` happen or none. After `apply`
/// returns, a value survives kill -9; with `flush` also a power cut.
///
/// Only one process at a time can use the folder (a lock on the file `lock`, which the kernel
/// releases at the end of the process). It is created if it is missing: folder 0700, files 0600.
/// Opening checks the whole database. One that is damaged, empty or without its table is refused
/// and not changed. So is one of a later schema. One of an earlier schema opens, for `migrate`.
///
/// It has no size limit: each kind of data has its own. One thread at a time. Memory: about 300
/// KiB, whatever the size of the database.
class Store {
public:
    /// `state` is the file state.db. `jobs` is jobs.db, which can give free pages back.
    enum class Kind : std::uint8_t { state, jobs };

    static Outcome<Store> open(const std::filesystem::path& folder, Kind kind = Kind::state);

    Store(Store&&) noexcept;
    Store& operator=(Store&&) noexcept;
    ~Store();

    [[nodiscard]] Outcome<std::optional<Bytes>> get(std::string_view bucket,
                                                    std::string_view key) const;

    /// Ordered by key, byte by byte: at most `count_max`, beginning with the key `from`, and ending
    /// with `to` unless that is empty.
    [[nodiscard]] Outcome<std::vector<StoreEntry>> list(
        std::string_view bucket, std::string_view from = {},
        std::size_t count_max = std::numeric_limits<std::ptrdiff_t>::max(),
        std::string_view to = {}) const;

    /// The names of the buckets that have entries, in order.
    [[nodiscard]] Outcome<std::vector<std::string>> buckets() const;

    /// Whether the database has the present schema, which is its `user_version`.
    [[nodiscard]] bool is_current() const;
    [[nodiscard]] int schema() const;
    /// Copies a database that is not current to `state.db.before-SCHEMA`. Then it applies the
    /// writes and takes the present schema, in one flushed transaction. After a refusal, close the
    /// store.
    Outcome<void> migrate(std::span<const StoreWrite> writes);

    /// If it refuses (disk full, input or output error), nothing of it has happened, and a later
    /// call may succeed. A flush also covers all earlier writes, even if it changes nothing.
    Outcome<void> apply(std::span<const StoreWrite> writes, Durability durability);

    // -- For `Kind::jobs` --
    /// Erases the keys from `first` to `last` lazily, in many small transactions. One large one
    /// would need as much free space for its log as it frees.
    Outcome<void> erase(std::string_view bucket, std::string_view first, std::string_view last);
    /// The bytes of the file that new values can use.
    [[nodiscard]] Outcome<std::uint64_t> unused_bytes() const;
    /// If most of a large file is unused, gives a part of that back to the file system.
    Outcome<void> shrink();
    /// Removes erased values from the file and its log.
    Outcome<void> scrub();

private:
    struct State;
    explicit Store(std::unique_ptr<State> state);
    std::unique_ptr<State> state_;
};

}  // namespace grapevine::runtime
