#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "control/clients.hpp"
#include "control/conditions.hpp"
#include "control/log.hpp"

namespace grapevine::client {

/// Notices that events leave a log before their subscribers have read them.
///
/// A reader learns of an overrun only when it reads on, and then neither the topics nor the number
/// of the dropped events are known. So the log reports each event that it drops. That costs one
/// comparison, unless a subscription is as far behind as the log is long.
///
/// Memory: one pointer for each subscription, and kLossReportsMax topics and reports.
class SubscriberLosses {
public:
    void watch(const std::shared_ptr<control::Backlog>& backlog);
    /// A subscription that was idle has this item to read.
    void expect_unread(std::uint64_t offset) { slowest_ = std::min(slowest_, offset); }
    /// Whether a subscription may not have read the item before `end`.
    [[nodiscard]] bool may_be_unread(std::uint64_t end) const { return end > slowest_; }
    /// `offset` is that of the run's first event.
    void on_dropped(Instant now, std::uint64_t offset, const control::LogItem::Event& run);

    /// There is one for all subscribers, so that a restarted program makes no new alert.
    [[nodiscard]] std::optional<control::Condition> condition(Instant now,
                                                              const std::string& overlay) const;
    /// The warning for the first subscription whose application takes no events any more.
    [[nodiscard]] std::optional<control::Condition> stuck_condition(
        Instant now, const std::string& overlay) const;
    /// Lines for the log that name the programs: one in kLossWarningTime for a subscription.
    [[nodiscard]] std::vector<std::string> take_reports();

private:
    void report(Instant now, control::Backlog& backlog);
    [[nodiscard]] bool is_recent(Instant now) const;

    std::vector<std::weak_ptr<control::Backlog>> backlogs_;
    std::uint64_t slowest_ = UINT64_MAX;  ///< No subscription counts an earlier offset.
    std::optional<Instant> lost_at_;
    std::set<std::string> topics_;  ///< The patterns of those that lost since the warning began.
    std::vector<std::string> reports_;
};

}  // namespace grapevine::client
