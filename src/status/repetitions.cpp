#include "status/repetitions.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>

namespace grapevine::status {

Repetitions::Repetitions(History& history) : history_(history) {
    history.visit([&](History::Number /*number*/, const HistoryRecord& record) {
        if (!record.subject.empty() || record.entry.count == 1) return;
        std::int64_t& until_ms = stored_[key_of(record.entry)];
        until_ms = std::max(until_ms, record.entry.last_at_ms);
    });
}

bool Repetitions::take_allowance(std::int64_t now_ms) {
    // The clock can step in either direction.
    spent_until_ms_ = std::clamp(spent_until_ms_, now_ms - (kAllowance * kEntryMs), now_ms);
    if (spent_until_ms_ + kEntryMs > now_ms) return false;
    spent_until_ms_ += kEntryMs;
    return true;
}

bool Repetitions::add(std::int64_t now_ms, const HistoryRecord& record) {
    const Key key = key_of(record.entry);
    Series& series = series_[key];
    const Series before = std::exchange(series, {record.host, now_ms, series.entry});
    const bool is_together = !key.second.empty() && std::abs(now_ms - before.last_ms) <= kGapMaxMs;
    const auto first = is_together ? history_.find(series.entry) : std::nullopt;
    // Several instances on one host belong to a series that is being counted.
    const bool is_counted =
        first && record.entry.at_ms - first->entry.at_ms < History::kFoldMs &&
        (first->entry.count > 1 || (before.last_host != record.host && !take_allowance(now_ms)));
    if (!is_counted) {
        series.entry = history_.add(record);
        return true;
    }
    control::HistoryEntry all = record.entry;
    all.at_ms = std::min(all.at_ms, first->entry.at_ms);
    all.last_at_ms = std::max(all.last_at_ms, first->entry.last_at_ms);
    all.count = first->entry.count + 1;
    all.severity = std::max(all.severity, first->entry.severity);
    all.text = "the same on several hosts; the last one: " + all.text;
    all.host.clear();
    if (all.zone != first->entry.zone) all.zone.clear();
    history_.replace(series.entry, {kNobody, "", std::move(all)});
    return false;
}

std::int64_t Repetitions::counted_until_ms(const control::HistoryEntry& entry) const {
    const auto found = stored_.find(key_of(entry));
    return found == stored_.end() ? 0 : found->second;
}

void Repetitions::sweep(std::int64_t now_ms) {
    std::erase_if(series_, [&](const auto& each) {
        return std::abs(now_ms - each.second.last_ms) > kGapMaxMs;
    });
}

}  // namespace grapevine::status
