#include "overlay/admin/trial.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::overlay {
namespace {

/// The tolerated multiple of the rate before the trial.
constexpr double kOrdinary = 2;

}  // namespace

Vitals vitals_of(const protocol::Node& node) {
    const auto& counters = node.membership().counters();
    return {counters.suspicions, counters.deaths + counters.deaths_heard, counters.refutations,
            node.bus().counters().lost, node.detector().local_health()};
}

void TrafficMeter::count(Instant now, std::uint64_t total) {
    newer_.time += now - at_.value_or(now);
    newer_.bytes += total - total_;
    if (newer_.time >= kWindow) older_ = std::exchange(newer_, {});
    skip(now, total);
}

void TrafficMeter::skip(Instant now, std::uint64_t total) {
    at_ = now;
    total_ = total;
}

std::optional<double> TrafficMeter::rate() const {
    const std::chrono::duration<double> time = older_.time + newer_.time;
    if (time < std::chrono::seconds(1)) return std::nullopt;
    return static_cast<double>(older_.bytes + newer_.bytes) / time.count();
}

bool TrafficTrial::has_risen(Instant now, std::uint64_t total) {
    if (now - since_ < interval_) return false;
    const std::chrono::duration<double> time = now - std::exchange(since_, now);
    const auto sent = static_cast<double>(total - std::exchange(total_, total));
    const bool is_high = sent > (kFactor * rate_ * time.count()) + kBytesAllowed;
    return std::exchange(was_high_, is_high) && is_high;
}

Trial::Trial(Instant begun, const Vitals& before, Duration life, Duration interval)
    : begun_(begun), before_(before), life_(std::max(life, interval)) {}

bool Trial::is_above(Instant now, std::uint64_t before, std::uint64_t after,
                     std::uint64_t allowed) const {
    const double share =
        static_cast<double>((now - begun_).count()) / static_cast<double>(life_.count());
    const double ordinary = kOrdinary * share * static_cast<double>(before);
    return static_cast<double>(after - before) > ordinary + static_cast<double>(allowed);
}

RolloutState::Reason Trial::judge(Instant now, const Vitals& vitals) {
    using Reason = RolloutState::Reason;
    const bool is_slow = vitals.local_health >= kLocalHealthMax;
    if (std::exchange(was_slow_, is_slow) && is_slow) return Reason::slow;
    if (is_above(now, before_.lost_events, vitals.lost_events, kLostEventsAllowed)) {
        return Reason::lost_events;
    }
    if (is_above(now, before_.refutations, vitals.refutations, kRefutationsAllowed)) {
        return Reason::suspected;
    }
    if (is_above(now, before_.deaths, vitals.deaths, kDeathsAllowed)) return Reason::deaths;
    if (is_above(now, before_.suspicions, vitals.suspicions, kSuspicionsAllowed)) {
        return Reason::suspects;
    }
    return Reason::none;
}

}  // namespace grapevine::overlay
