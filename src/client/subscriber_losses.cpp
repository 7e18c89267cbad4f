#include "client/subscriber_losses.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <utility>

#include "base/topics.hpp"
#include "client/limits.hpp"

namespace grapevine::client {
namespace {

std::uint64_t first_counted(const control::Backlog& backlog) {
    return std::max(backlog.offset, backlog.counted_from);
}

std::uint64_t count_lost(const control::Backlog& backlog, std::uint64_t offset,
                         const control::LogItem::Event& run) {
    std::uint64_t lost = 0;
    std::string_view topic;  // Most events have the topic of the one before.
    bool is_wanted = false;
    run.entries.for_each([&](const BatchEntry& entry) {
        if (offset++ < first_counted(backlog)) return;
        if (entry.topic != std::exchange(topic, entry.topic)) {
            is_wanted = std::ranges::any_of(
                backlog.topics, [&](const auto& pattern) { return topic_matches(pattern, topic); });
        }
        lost += is_wanted ? 1 : 0;
    });
    return lost;
}

std::string name_of_program(const control::ClientProgram& program) {
    if (program.pid != 0)
        return fmt::format("process {} of user {}", program.pid, program.user.value_or(0));
    if (program.user) return fmt::format("a process of user {} in a container", *program.user);
    return fmt::format("the client at {}{}", program.address,
                       program.token.empty() ? "" : " with the token '" + program.token + "'");
}

}  // namespace

void SubscriberLosses::watch(const std::shared_ptr<control::Backlog>& backlog) {
    // Not for each new one, because thousands can subscribe at once.
    if (backlogs_.size() == backlogs_.capacity())
        std::erase_if(backlogs_, [](const auto& each) { return each.expired(); });
    backlogs_.push_back(backlog);
    slowest_ = std::min(slowest_, first_counted(*backlog));
}

void SubscriberLosses::on_dropped(Instant now, std::uint64_t offset,
                                  const control::LogItem::Event& run) {
    slowest_ = UINT64_MAX;
    std::erase_if(backlogs_, [&](const auto& weak) {
        const auto backlog = weak.lock();
        if (!backlog) return true;
        slowest_ = std::min(slowest_, first_counted(*backlog));
        if (first_counted(*backlog) >= offset + run.entries.count) return false;
        const std::uint64_t lost = count_lost(*backlog, offset, run);
        backlog->missed_events += lost;
        if (lost > 0 && !backlog->program.is_dashboard) report(now, *backlog);
        return false;
    });
}

void SubscriberLosses::report(Instant now, control::Backlog& backlog) {
    if (!is_recent(now)) topics_.clear();
    lost_at_ = now;
    if (backlog.reported_at && now < *backlog.reported_at + control::kLossWarningTime) return;
    backlog.reported_at = now;
    for (const std::string& topic : backlog.topics) {
        if (topics_.size() < kLossReportsMax) topics_.insert(topic);
    }
    if (reports_.size() == kLossReportsMax) return;
    reports_.push_back(fmt::format("{} reads too slowly, and loses events of {}",
                                   name_of_program(backlog.program),
                                   fmt::join(backlog.topics, ", ")));
}

bool SubscriberLosses::is_recent(Instant now) const {
    return lost_at_ && now < *lost_at_ + control::kLossWarningTime;
}

std::optional<control::Condition> SubscriberLosses::condition(Instant now,
                                                              const std::string& overlay) const {
    if (!is_recent(now)) return std::nullopt;
    return control::Condition{
        control::ConditionKind::subscriber_losing,
        {overlay},
        fmt::format("a program has read too slowly, and has lost events of {}",
                    fmt::join(topics_, ", ")),
        "'grapevine clients' on that host names it, and so does the log; repair it, or raise "
        "retention_bytes. This ends seven minutes after the last loss"};
}

std::optional<control::Condition> SubscriberLosses::stuck_condition(
    Instant now, const std::string& overlay) const {
    for (const auto& weak : backlogs_) {
        const auto backlog = weak.lock();
        if (!backlog || !backlog->progress || !backlog->progress->is_stuck(now)) continue;
        return control::Condition{
            control::ConditionKind::subscriber_stuck,
            {overlay},
            fmt::format(
                "a program has taken no event for two minutes, although events of {} wait for it",
                fmt::join(backlog->topics, ", ")),
            "'grapevine clients' on that host names it; restart it, and give its calls a timeout"};
    }
    return std::nullopt;
}

std::vector<std::string> SubscriberLosses::take_reports() {
    return std::exchange(reports_, {});
}

}  // namespace grapevine::client
