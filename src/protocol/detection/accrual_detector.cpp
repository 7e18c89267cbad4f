#include "protocol/detection/accrual_detector.hpp"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <utility>

#include "protocol/find.hpp"
#include "protocol/neighbours.hpp"
#include "protocol/random_times.hpp"

namespace grapevine::protocol {

namespace {

constexpr std::uint32_t kOurs = 1U << 31U;

/// Akka's first estimate: the mean is the interval, and the deviation is a quarter of it.
void begin_with_a_guess(ArrivalWindow& window, Duration interval) {
    window.add(interval - interval / 4);
    window.add(interval + interval / 4);
}

}  // namespace

AccrualDetector::AccrualDetector(MemberId self, const ProtocolConfig& config, std::uint64_t seed)
    : CourteousDetector(self, config, seed),
      deviations_(phi_normal_deviations(config.phi_threshold)),
      next_(config.phi_monitors, kNobody) {
    assert(config.phi_interval > Duration::zero());
    assert(config.phi_deviation_min > Duration::zero());
    assert(config.phi_monitors > 0 && config.phi_window > 1);
}

void AccrualDetector::configure(const ProtocolConfig& config) {
    assert(config.phi_interval > Duration::zero() && config.phi_monitors > 0);
    const bool is_paced_anew = config.phi_interval != config_.phi_interval;
    config_ = config;
    deviations_ = phi_normal_deviations(config.phi_threshold);
    courtesies_.configure(config);
    next_.assign(config.phi_monitors, kNobody);
    for (const MemberId member : courtesies_.members()) follow(member);
    // With arrival times of another interval, we would suspect all members, or none.
    if (is_paced_anew) watches_.clear();
    update_watches();
}

// -- Whom we watch -------------------------------------------------------------------------------

std::uint64_t AccrualDetector::distance_to(MemberId member, std::size_t ring) const {
    return ring_place(member, ring) - ring_place(self_, ring);  // This may wrap around.
}

void AccrualDetector::add(MemberId member) {
    if (member == self_ || member == kNobody) return;
    const std::size_t count = courtesies_.member_count();
    courtesies_.add(member);
    if (courtesies_.member_count() == count) return;
    if (follow(member)) update_watches();
}

bool AccrualDetector::follow(MemberId member) {
    bool is_next = false;
    for (std::size_t ring = 0; ring < next_.size(); ++ring) {
        MemberId& next = next_[ring];
        if (next != kNobody && distance_to(next, ring) <= distance_to(member, ring)) continue;
        next = member;
        is_next = true;
    }
    return is_next;
}

void AccrualDetector::remove(MemberId member) {
    courtesies_.remove(member);
    bool was_next = false;
    for (std::size_t ring = 0; ring < next_.size(); ++ring) {
        if (next_[ring] != member) continue;
        was_next = true;
        next_[ring] = kNobody;
        for (const MemberId candidate : courtesies_.members()) {
            MemberId& next = next_[ring];
            if (next == kNobody || distance_to(candidate, ring) < distance_to(next, ring)) {
                next = candidate;
            }
        }
    }
    if (was_next) update_watches();
}

void AccrualDetector::update_watches() {
    std::erase_if(watches_, [this](const Watch& watch) { return !contains(next_, watch.member); });
    for (const MemberId member : next_) {
        const bool is_watched =
            std::ranges::find(watches_, member, &Watch::member) != watches_.end();
        if (member == kNobody || is_watched) continue;
        Watch watch{.member = member, .window = ArrivalWindow(config_.phi_window)};
        watch.ping_at = kNever;
        begin_with_a_guess(watch.window, config_.phi_interval);
        watches_.push_back(std::move(watch));
        has_new_ = true;
    }
}

std::vector<MemberId> AccrualDetector::watched() const {
    std::vector<MemberId> members;
    for (const Watch& watch : watches_) members.push_back(watch.member);
    return members;
}

// -- One watch -----------------------------------------------------------------------------------

double AccrualDetector::deviation_of(const Watch& watch) const {
    return std::max(watch.window.deviation(),
                    static_cast<double>(config_.phi_deviation_min.count()));
}

void AccrualDetector::schedule_miss(Watch& watch, Instant from) const {
    const double patience = watch.window.mean() + deviations_ * deviation_of(watch);
    watch.missed_at = from + config_.phi_pause + Duration(std::llround(patience));
}

std::optional<double> AccrualDetector::level(Instant now, MemberId member) const {
    const auto watch = std::ranges::find(watches_, member, &Watch::member);
    if (watch == watches_.end() || watch->ping_at == kNever) return std::nullopt;
    return phi_normal(static_cast<double>((now - watch->heard_at).count()),
                      watch->window.mean() + static_cast<double>(config_.phi_pause.count()),
                      deviation_of(*watch));
}

void AccrualDetector::begin(Instant now, Watch& watch) {
    watch.ping_at = now + random_below(random_, config_.phi_interval);
    watch.heard_at = watch.ping_at;
    schedule_miss(watch, watch.heard_at);
}

void AccrualDetector::ping(Instant now, Watch& watch) {
    last_sequence_ = (last_sequence_ + 1) % kOurs;
    watch.sequence = ProbeSequence(kOurs + last_sequence_);
    watch.sent_at = now;
    send(watch.member, wire::Ping{watch.sequence, {}});
    ++counters_.pings;
    watch.ping_at += config_.phi_interval;
    if (watch.ping_at <= now) watch.ping_at = now + config_.phi_interval;
}

void AccrualDetector::heard(Instant now, Watch& watch, ProbeSequence sequence) {
    if (watch.sequence == ProbeSequence() || sequence == watch.answered) return;
    const bool is_newest = sequence == watch.sequence;
    watch.answered = sequence;
    // We do not know when an older ping was sent, but its ack counts as an arrival, too.
    outbox_.push(Answered{watch.member, is_newest ? now - watch.sent_at : Duration::zero()});
    if (!watch.is_missed && now > watch.heard_at) watch.window.add(now - watch.heard_at);
    watch.is_missed = false;
    watch.heard_at = now;
    schedule_miss(watch, now);
}

// -- Messages ------------------------------------------------------------------------------------

void AccrualDetector::handle(Instant now, MemberId from, const ProbeMessage& message) {
    // From another detector: the members have different configurations.
    if (std::holds_alternative<wire::Heartbeats>(message) ||
        std::holds_alternative<wire::BurstRequest>(message) ||
        std::holds_alternative<wire::BurstVerdict>(message))
        return drop_input(counters_.dropped_unexpected);
    const auto* ack = std::get_if<wire::Ack>(&message);
    if (ack == nullptr || ack->sequence.value() < kOurs) {
        return courtesies_.handle(now, from, message);
    }
    const auto watch = std::ranges::find(watches_, from, &Watch::member);
    if (watch != watches_.end()) heard(now, *watch, ack->sequence);
}

// -- Timers --------------------------------------------------------------------------------------

void AccrualDetector::forgive(Duration lateness, Instant now) {
    ++counters_.late_wakeups;
    for (Watch& watch : watches_) {
        if (watch.ping_at == kNever) continue;
        watch.heard_at = std::min(watch.heard_at + lateness, now);
        // The member gets the time that it had left before we slept, and at least one interval,
        // because its answer may wait in our socket.
        watch.missed_at = std::max(watch.missed_at + lateness, now + config_.phi_interval);
        watch.ping_at = std::min(watch.ping_at, now);
    }
}

void AccrualDetector::advance(Instant now) {
    courtesies_.advance(now);
    Instant due = kNever;
    for (const Watch& watch : watches_) {
        if (watch.ping_at != kNever) due = std::min({due, watch.ping_at, watch.missed_at});
    }
    if (due < now && now - due > config_.lateness_max) forgive(now - due, now);
    for (Watch& watch : watches_) {
        if (watch.ping_at == kNever) {
            begin(now, watch);
            continue;
        }
        if (watch.missed_at <= now) {
            watch.is_missed = true;
            // A member that refutes the suspicion and then stays silent is reported again.
            schedule_miss(watch, now);
            ++counters_.missed;
            outbox_.push(Missed{watch.member});
        }
        if (watch.ping_at <= now) ping(now, watch);
    }
    has_new_ = false;
}

Instant AccrualDetector::deadline() const {
    // At once: `add` does not get the time, so `advance` draws the phases.
    if (has_new_) return Instant{};
    Instant due = courtesies_.deadline();
    for (const Watch& watch : watches_) due = std::min({due, watch.ping_at, watch.missed_at});
    return due;
}

void AccrualDetector::check_invariants() const {
    for (std::size_t at = 0; at < watches_.size(); ++at) {
        const MemberId member = watches_[at].member;
        assert(member != self_ && contains(next_, member));
        assert(watches_[at].window.count() <= config_.phi_window);
    }
    for (const MemberId member : next_) {
        assert(member == kNobody ? courtesies_.member_count() == 0
                                 : std::ranges::count(watches_, member, &Watch::member) == 1);
    }
    courtesies_.check_invariants();
}

}  // namespace grapevine::protocol
