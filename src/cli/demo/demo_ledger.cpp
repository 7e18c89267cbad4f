#include "cli/demo/demo_ledger.hpp"

#include <algorithm>
#include <vector>

namespace grapevine::cli {

void DemoLedger::detach(Instant now, std::size_t daemon) {
    if (attached_.erase(daemon) == 0) return;
    for (auto event = open_.begin(); event != open_.end();) {
        Open& open = event->second;
        const bool is_recent = now - open.published_at < kSettle;
        if (is_recent && open.missing.erase(daemon) > 0) --counts_.expected;
        event = open.missing.empty() ? open_.erase(event) : std::next(event);
    }
}

void DemoLedger::publish(Instant now, std::uint64_t number) {
    ++counts_.published;
    counts_.expected += attached_.size();
    if (attached_.empty()) return;
    open_[number] = {now, attached_};
    if (open_.size() > kOpenMax) open_.erase(open_.begin());
}

void DemoLedger::withdraw(std::uint64_t number, const std::string& reason) {
    counts_.publish_failure = reason;
    --counts_.published;
    const auto event = open_.find(number);
    if (event == open_.end()) return;
    counts_.expected -= event->second.missing.size();
    open_.erase(event);
}

void DemoLedger::deliver(Instant now, std::size_t daemon, std::uint64_t number) {
    const auto event = open_.find(number);
    if (event == open_.end() || event->second.missing.erase(daemon) == 0) return;
    ++counts_.delivered;
    latencies_.push_back(now - event->second.published_at);
    if (latencies_.size() > kLatenciesMax) latencies_.pop_front();
    if (event->second.missing.empty()) open_.erase(event);
}

DemoCounts DemoLedger::counts() const {
    DemoCounts counts = counts_;
    counts.latency_median = latency(0.5);
    counts.latency_p99 = latency(0.99);
    return counts;
}

std::optional<Duration> DemoLedger::latency(double fraction) const {
    if (latencies_.empty()) return std::nullopt;
    std::vector<Duration> sorted(latencies_.begin(), latencies_.end());
    const auto rank = static_cast<std::size_t>(fraction * static_cast<double>(sorted.size() - 1));
    std::ranges::nth_element(sorted, sorted.begin() + static_cast<std::ptrdiff_t>(rank));
    return sorted[rank];
}

}  // namespace grapevine::cli
