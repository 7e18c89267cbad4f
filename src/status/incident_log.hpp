#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "status/history.hpp"
#include "status/tallies.hpp"

namespace grapevine::status {

/// Records in the history when a service is down, and the incidents that have paged. It reads what
/// is open from the history itself, so a restart of the daemon repeats nothing.
class IncidentLog {
public:
    /// A shorter outage has only the entries of its instances.
    static constexpr std::int64_t kOutageMinMs = 3000;
    /// When daemons fall silent, their readers need up to this time to report that they still use
    /// the instances. The history goes by that, because most daemons do not probe. Such an outage
    /// is recorded after it, or at its end.
    static constexpr std::int64_t kReserveNewsMs = 30'000;
    /// After a start, hosts and conditions are found again within this time.
    static constexpr std::int64_t kRediscoveryMs = 20'000;

    /// `history` outlives it.
    explicit IncidentLog(History& history);

    /// partial: this daemon has not yet got the lists of the overlay that it joins.
    enum class Lists : std::uint8_t { whole, partial };
    /// Returns the new entries.
    std::vector<control::HistoryEntry> follow(std::int64_t now_ms, const Tallies& tallies,
                                              const control::StatusView& view, Lists lists);
    /// The recorded outages that are not over, as alerts that fire.
    [[nodiscard]] std::vector<StoredAlert> open_outages() const;
    /// By their ids.
    [[nodiscard]] const std::map<std::string, control::HistoryEntry>& open_incidents() const {
        return incidents_;
    }

private:
    struct Outage {
        std::int64_t since_ms = 0;
        bool is_recorded = false;
    };

    void follow_outages(std::int64_t now_ms, const Tallies& tallies,
                        std::vector<control::HistoryEntry>& entries);

    History& history_;
    std::map<std::string, Outage> outages_;
    std::map<std::string, control::HistoryEntry> incidents_;
    std::int64_t first_look_ms_ = INT64_MAX;
};

}  // namespace grapevine::status
