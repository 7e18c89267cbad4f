#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/year/callers.hpp"

namespace grapevine::sim::year {

/// Remembers which daemons were able to report an outage. While faults overlap, that decides
/// whether a page is owed, and whether it may repeat. Each `span` is a time that ends now.
class Witnesses {
public:
    Witnesses(Fleet& fleet, const Callers& callers)
        : fleet_(fleet), callers_(callers), daemons_(fleet.world().size()) {}

    /// After the requests of each step.
    void step();

    /// Its daemon has run, and could be scraped, without a gap.
    [[nodiscard]] bool has_stayed(HostIndex host, Duration span) const;
    [[nodiscard]] bool has_any_stayed(Duration span) const;
    /// Whether an absence explains that an alert ends now. `down`: the service, if the alert says
    /// that one is down. If every daemon can see the cause, each of them must have been away.
    [[nodiscard]] bool were_away(std::optional<Service> down, Duration span) const;
    /// Each of the hosts with these names has been away, or hears no other daemon. False for none.
    [[nodiscard]] bool were_all_away(const std::set<std::string>& names, Duration span) const;

private:
    struct Daemon {
        std::uint32_t starts = 0;
        Moment away_at{};
        std::map<Service, Moment> failed_at{};  ///< The last failed request on its host.
    };

    Fleet& fleet_;
    const Callers& callers_;
    std::vector<Daemon> daemons_;
    std::map<Service, Moment> served_at_;  ///< When any instance last worked.
};

}  // namespace grapevine::sim::year
