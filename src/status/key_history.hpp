#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "control/state.hpp"
#include "control/status.hpp"
#include "storage/batch.hpp"

namespace grapevine::status {

/// The last values that this daemon has seen of the keys below some prefixes.
///
/// Its driver shows it what a key is now, after each change and for all keys after a start. It
/// records what differs from the newest version. So the value before a key's first change is known,
/// and a tool that writes the same value every hour displaces nothing.
///
/// The bucket `key-history/OVERLAY` has one row with a checksum for each key.
///
/// Bounds: kKeyVersionsMax, kKeyVersionBytesMax and kKeyHistoryBytesMax.
class KeyHistory {
public:
    static constexpr std::uint8_t kFormat = 2;  ///< The first byte of a row.
    [[nodiscard]] static std::string bucket_of(const std::string& overlay) {
        return "key-history/" + overlay;
    }

    /// Drops the stored rows that are damaged, or are not below `prefixes`.
    KeyHistory(std::string overlay, std::vector<std::string> prefixes,
               const std::vector<storage::Entry>& stored);

    [[nodiscard]] const std::vector<std::string>& prefixes() const { return prefixes_; }
    [[nodiscard]] bool covers(std::string_view key) const;
    /// Whether a further key with the longest value displaces none.
    [[nodiscard]] bool has_room() const;

    /// Whether this daemon may have missed the versions before one that it sees at `now_ms`: that
    /// one was written before the daemon's start, or has come late, as after a partition.
    [[nodiscard]] static bool may_follow_gap(std::int64_t written_ms, std::int64_t started_ms,
                                             std::int64_t now_ms) {
        // A write spreads within a second, and a comparison repairs a lost one within a few.
        constexpr std::int64_t kLateMs = 5000;
        return written_ms < started_ms || now_ms - written_ms > kLateMs;
    }

    /// What the map keeps of a value that is gone.
    struct Tombstone {
        std::int64_t at_ms = 0;
        MemberId writer{};
        bool has_expired = false;  ///< The other fields are then those of the value's write.
    };
    /// The version of a key that the map does not have. Counters and sets leave no tombstone.
    [[nodiscard]] static control::KeyVersion deletion(std::int64_t now_ms,
                                                      std::optional<Tombstone> tombstone);

    /// `present` has the whole value; this sets its hash and cuts it. Only for a covered key.
    void observe(const std::string& key, control::KeyVersion present);
    /// Removes the older versions below the prefix, and ignores such versions from now on. Call it
    /// before `observe`: a wiped key is then not recorded as deleted.
    void wipe(const std::string& prefix, std::int64_t before_ms);
    /// The writes that make the disk equal to this. Often there are none.
    [[nodiscard]] storage::Batch take_writes();

    /// The newest first.
    [[nodiscard]] std::vector<control::KeyVersion> versions_of(const std::string& key) const;
    [[nodiscard]] std::optional<std::string> key_after(const std::string& key) const;
    struct Change {
        const std::string* key;
        const control::KeyVersion* version;
    };
    /// The newest first. They are valid until the next input.
    [[nodiscard]] std::vector<Change> changes(const control::HistoryQuestion& question) const;
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    struct Row {
        std::vector<control::KeyVersion> versions;  ///< The newest first.
    };

private:
    /// What a row gives up when the history is full, the smallest loss first.
    enum class Loss : std::uint8_t { deleted_key, old_version, whole_key };
    struct Place {
        Loss loss = Loss::whole_key;
        std::int64_t changed_at_ms = 0;
        std::string key;
        friend auto operator<=>(const Place&, const Place&) = default;
    };

    [[nodiscard]] static Place place_of(const std::string& key, const Row& row);
    /// Drops something of another key.
    void make_room_for(const std::string& key);
    /// The only way to change a row. One without versions is erased.
    void replace(const std::string& key, Row row);

    std::string overlay_;
    std::vector<std::string> prefixes_;
    std::map<std::string, Row> rows_;
    std::set<Place> drop_order_;
    std::size_t bytes_ = 0;
    std::map<std::string, std::int64_t> wiped_before_ms_;  ///< By prefix.
    std::set<std::string> unsaved_;
};

/// The line of the timeline for one change.
[[nodiscard]] control::HistoryEntry history_entry_of(const std::string& key,
                                                     const control::KeyVersion& version);

}  // namespace grapevine::status
