#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "status/history.hpp"

namespace grapevine::status {

/// Keeps what happens on many hosts alike from filling the history: a deploy, the instances of a
/// dead rack, or one condition everywhere.
///
/// A change is a *repetition* if another host has had the same event for the same service,
/// condition or template within kGapMaxMs. Repetitions get entries of their own as long as an
/// allowance lasts, which a small overlay never uses up. After that, each series is one entry. The
/// allowance grows so slowly that it takes at most half of the history in History::kAgeMax.
class Repetitions {
public:
    static constexpr std::int64_t kGapMaxMs = 120'000;
    static constexpr std::int64_t kAllowance = 500;
    static constexpr std::int64_t kEntryMs = 60'000;  ///< The allowance grows by one in this time.

    /// `history` outlives it.
    explicit Repetitions(History& history);

    /// Adds the record to the history, or counts it in the entry of its series. True if it has
    /// got an entry of its own.
    bool add(std::int64_t now_ms, const HistoryRecord& record);
    /// When the daemon before this one has last counted such a change in a series; 0: never. What
    /// it has counted is not known for each host.
    [[nodiscard]] std::int64_t counted_until_ms(const control::HistoryEntry& entry) const;
    /// Frees what it knows of series that are over.
    void sweep(std::int64_t now_ms);

private:
    using Key = std::pair<control::HistoryEvent, std::string>;
    struct Series {
        MemberId last_host = kNobody;
        std::int64_t last_ms = 0;
        History::Number entry = 0;  ///< Its last one, which counts further repetitions.
    };

    [[nodiscard]] static Key key_of(const control::HistoryEntry& entry) {
        return {entry.event, entry.service.empty() ? entry.name : entry.service};
    }
    [[nodiscard]] bool take_allowance(std::int64_t now_ms);

    History& history_;
    std::map<Key, Series> series_;
    std::map<Key, std::int64_t> stored_;
    std::int64_t spent_until_ms_ = 0;  ///< The allowance is whole if this is long enough ago.
};

}  // namespace grapevine::status
