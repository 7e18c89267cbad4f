#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/error.hpp"
#include "base/time.hpp"
#include "control/conditions.hpp"

namespace grapevine::daemon {

/// The current conditions, and when each began. Logs when a condition begins and ends. The caller
/// reports all current conditions at once, so no stale one can remain here.
class ConditionBook {
public:
    /// `present`: all that hold now; `since_ms` is set here. At most kConditionsMax are kept.
    void update(WallTime now, std::vector<control::Condition> present);
    /// By severity (errors first), name and subject.
    [[nodiscard]] std::vector<control::Condition> list() const;

    /// Replaces the conditions of one client. `update` adds them behind the daemon's own. Refuses a
    /// client beyond control::kReportersMax.
    Outcome<void> report(Instant now, const std::string& reporter,
                         std::vector<control::Condition> conditions);
    /// Drops reports that are older than control::kReportLifetime.
    void expire_reports(Instant now);

private:
    struct Report {
        Instant ends_at;
        std::vector<control::Condition> conditions;
    };
    std::map<std::string, Report> reports_;

    using Key = std::pair<std::string, std::string>;  ///< Name and subject.
    std::map<Key, control::Condition> conditions_;
};

}  // namespace grapevine::daemon
