#include "protocol/groups/retries.hpp"

#include <algorithm>

#include "protocol/groups/job_stream.hpp"

namespace grapevine::protocol {

Duration Retries::back_off_after(std::uint32_t failures) {
    constexpr std::uint32_t kAfterTenMinutes = kParkingFailures + 10;
    constexpr std::uint32_t kAfterOneDay = kAfterTenMinutes + 6 * 24;
    if (failures < kParkingFailures) return std::chrono::milliseconds(500U << failures);
    if (failures < kAfterTenMinutes) return std::chrono::minutes(1);
    return std::chrono::minutes(failures < kAfterOneDay ? 10 : 60);
}

void Retries::back_off(Instant now, const EventKey& job, const wire::JobRow& row, Duration time,
                       WorkerId failed_worker) {
    const auto thousandths = static_cast<std::int64_t>(800 + random_.below(400));
    rests_[job] = {row.turn, now + time / 1000 * thousandths, failed_worker};
}

void Retries::wake(Instant now, const EventKey& job) {
    if (Rest* const rest = find_value(rests_, job)) rest->due_at = std::min(rest->due_at, now);
}

void Retries::enqueue(Instant now, const EventKey& job, const wire::JobRow& row, Route route) {
    Rest& rest = rests_[job];
    if (rest.turn != row.turn) rest = {.turn = row.turn, .due_at = now, .is_due = true};
    route.failed_worker = rest.failed_worker;
    if (rest.is_due) queues_[route].emplace(rest.due_at, job);
}

bool Retries::is_due(const EventKey& job, const wire::JobRow& row) const {
    const Rest* const rest = find_value(rests_, job);
    return rest != nullptr && rest->turn == row.turn && rest->is_due;
}

void Retries::place_all(const Place& place) {
    std::map<std::pair<Instant, EventKey>, Route> heads;
    for (const auto& [route, queue] : queues_) heads.emplace(*queue.begin(), route);
    while (!heads.empty()) {
        const auto head = heads.extract(heads.begin());
        const Route& route = head.mapped();
        if (!place(head.key().second, route, head.key().first)) continue;
        auto& queue = queues_.at(route);
        queue.erase(head.key());
        if (queue.empty()) {
            queues_.erase(route);
        } else {
            heads.emplace(*queue.begin(), route);
        }
    }
}

std::vector<EventKey> Retries::advance(
    Instant now, const std::function<const wire::JobRow*(const EventKey&)>& own_row) {
    queues_.clear();
    std::erase_if(rests_, [&](const auto& each) {
        const wire::JobRow* const row = own_row(each.first);
        return row == nullptr || row->turn != each.second.turn;
    });
    std::vector<EventKey> ended;
    for (auto& [job, rest] : rests_) {
        if (rest.is_due || now < rest.due_at) continue;
        rest.is_due = true;
        ended.push_back(job);
    }
    return ended;
}

}  // namespace grapevine::protocol
