#include "overlay/gossiperl/statistics.hpp"

#include <algorithm>
#include <chrono>

#include "base/error.hpp"
#include "overlay/limits.hpp"

namespace grapevine::overlay {
namespace {

using control::gossiperl::Series;
using std::chrono::hours;
using std::chrono::minutes;

constexpr std::string_view kOtherKinds = "other";

struct Window {
    std::string_view name;
    Duration length;
};
constexpr std::array kWindows = {
    Window{"total", Duration::max()}, Window{"1d", hours(24)},    Window{"12h", hours(12)},
    Window{"6h", hours(6)},           Window{"3h", hours(3)},     Window{"1h", hours(1)},
    Window{"30m", minutes(30)},       Window{"10m", minutes(10)}, Window{"1m", minutes(1)},
};

}  // namespace

template <std::int64_t Count, std::int64_t Seconds>
void Statistics::Ring<Count, Seconds>::add(Instant now, std::size_t bytes) {
    const std::int64_t index = now.time_since_epoch() / kWidth;
    // The buckets since the last call were empty.
    for (std::int64_t passed = std::max(latest + 1, index - Count + 1); passed <= index; ++passed) {
        buckets[static_cast<std::size_t>(passed % Count)] = {};
    }
    latest = index;
    Sum& bucket = buckets[static_cast<std::size_t>(index % Count)];
    ++bucket.packets;
    bucket.bytes += bytes;
}

template <std::int64_t Count, std::int64_t Seconds>
Statistics::Sum Statistics::Ring<Count, Seconds>::sum(Instant now, Duration length) const {
    const std::int64_t first = now.time_since_epoch() / kWidth - length / kWidth + 1;
    Sum sum;
    for (std::int64_t at = std::max({std::int64_t{0}, first, latest - Count + 1}); at <= latest;
         ++at) {
        const Sum& bucket = buckets[static_cast<std::size_t>(at % Count)];
        sum.packets += bucket.packets;
        sum.bytes += bucket.bytes;
    }
    return sum;
}

void Statistics::Counter::add(Instant now, std::size_t bytes) {
    ++total.packets;
    total.bytes += bytes;
    seconds.add(now, bytes);
    minutes.add(now, bytes);
    five_minutes.add(now, bytes);
}

Statistics::Sum Statistics::Counter::sum(Instant now, Duration length) const {
    if (length <= seconds.kLength) return seconds.sum(now, length);
    if (length <= minutes.kLength) return minutes.sum(now, length);
    if (length <= five_minutes.kLength) return five_minutes.sum(now, length);
    return total;
}

Statistics::Counter& Statistics::counter_of(Counters& counters, std::string_view kind) {
    const auto found = counters.find(kind);
    if (found != counters.end()) return found->second;
    // The last place is for all others.
    const bool is_full = counters.size() + 1 >= kStatisticsSeriesMax;
    return counters[std::string(is_full ? kOtherKinds : kind)];
}

void Statistics::count(Instant now, std::string_view kind, Direction direction, std::size_t bytes) {
    latest_ = std::max(latest_, now);
    counter_of(direction == Direction::in ? incoming_ : outgoing_, kind).add(latest_, bytes);
}

void Statistics::count_failure(Instant now, std::string_view series) {
    latest_ = std::max(latest_, now);
    counter_of(failures_, series).add(latest_, 0);
}

template <typename SumOf>
std::vector<Series> Statistics::list(const SumOf& sum_of) const {
    std::vector<Series> all;
    all.reserve(incoming_.size() + outgoing_.size() + failures_.size());
    for (const auto& [kind, counter] : incoming_) {
        const Sum sum = sum_of(counter);
        all.push_back({kind + "-in", sum.packets, sum.bytes});
    }
    for (const auto& [kind, counter] : outgoing_) {
        const Sum sum = sum_of(counter);
        all.push_back({kind + "-out", sum.packets, sum.bytes});
    }
    for (const auto& [name, counter] : failures_) {
        all.push_back({name, sum_of(counter).packets, std::nullopt});
    }
    std::ranges::sort(all, {}, &Series::name);
    return all;
}

std::optional<std::vector<Series>> Statistics::view(Instant now, std::string_view window) const {
    const auto found = std::ranges::find(kWindows, window, &Window::name);
    if (found == kWindows.end()) return std::nullopt;
    const Instant at = std::max(latest_, now);
    return list([&](const Counter& counter) { return counter.sum(at, found->length); });
}

std::vector<Series> Statistics::take_new() {
    std::vector<Series> all = list([](const Counter& counter) {
        return Sum{counter.total.packets - counter.taken.packets,
                   counter.total.bytes - counter.taken.bytes};
    });
    std::erase_if(all, [](const Series& series) { return series.packets == 0; });
    for (Counters* const counters : {&incoming_, &outgoing_, &failures_}) {
        for (auto& [kind, counter] : *counters) counter.taken = counter.total;
    }
    return all;
}

Outcome<control::gossiperl::StatisticsView> view_of(const Statistics& statistics, Instant now,
                                                    const std::string& window) {
    auto series = statistics.view(now, window);
    if (!series) {
        return refuse(Refusal::Code::invalid, "there is no such window",
                      "use total, 1d, 12h, 6h, 3h, 1h, 30m, 10m or 1m", "window");
    }
    return control::gossiperl::StatisticsView{window, *std::move(series)};
}

}  // namespace grapevine::overlay
