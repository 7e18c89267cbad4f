#include "daemon/host/condition_book.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <tuple>

#include "control/reported_conditions.hpp"
#include "daemon/limits.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

std::string subject_text(const control::Condition& condition) {
    const std::string subject = condition.full_subject();
    return subject.empty() ? subject : fmt::format(" ({})", subject);
}

}  // namespace

void ConditionBook::update(WallTime now, std::vector<control::Condition> present) {
    for (const auto& [reporter, last] : reports_) {
        present.insert(present.end(), last.conditions.begin(), last.conditions.end());
    }
    std::map<Key, control::Condition> next;
    for (control::Condition& condition : present) {
        if (next.size() == kConditionsMax) break;
        const Key key(condition.name, condition.full_subject());
        const auto known = conditions_.find(key);
        condition.since_ms = known == conditions_.end() ? now.unix_ms : known->second.since_ms;
        if (known == conditions_.end()) {
            runtime::log::warn("condition", "{}{}: {}; {}", condition.name, subject_text(condition),
                               condition.text, condition.cure);
        }
        next.emplace(key, std::move(condition));
    }
    for (const auto& [key, ended] : conditions_) {
        if (next.contains(key)) continue;
        runtime::log::info("condition", "{}{} has ended", ended.name, subject_text(ended));
    }
    conditions_ = std::move(next);
}

Outcome<void> ConditionBook::report(Instant now, const std::string& reporter,
                                    std::vector<control::Condition> conditions) {
    reports_.erase(reporter);
    if (conditions.empty()) return {};
    if (reports_.size() == control::kReportersMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} clients report conditions already", reports_.size()),
                      "run fewer renderers on this host", "reporter");
    }
    reports_[reporter] = {now + control::kReportLifetime, std::move(conditions)};
    return {};
}

void ConditionBook::expire_reports(Instant now) {
    std::erase_if(reports_, [now](const auto& named) { return named.second.ends_at <= now; });
}

std::vector<control::Condition> ConditionBook::list() const {
    std::vector<control::Condition> list;
    for (const auto& [key, condition] : conditions_) list.push_back(condition);
    std::ranges::stable_sort(list, {}, [](const control::Condition& condition) {
        return condition.severity != control::Severity::error;
    });
    return list;
}

}  // namespace grapevine::daemon
