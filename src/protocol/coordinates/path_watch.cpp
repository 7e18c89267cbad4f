#include "protocol/coordinates/path_watch.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::protocol {
namespace {

constexpr std::uint32_t kSeriesSequences = 16;
/// Most bursts are over before this ping, and then need no witness.
constexpr std::uint32_t kWitnessesFromPing = 4;
/// That of `lan`. A daemon that is busy for a moment must not lose its requests.
constexpr Duration kWatchTimeoutMin = std::chrono::milliseconds(300);
constexpr Duration kRoundTripsInterval = std::chrono::seconds(5);

}  // namespace

PathWatch::PathWatch(const ProtocolConfig& config, const Peers& zone, const Peers& all,
                     std::uint64_t seed)
    : zone_(zone), all_(all), random_(seed) {
    configure(config);
}

void PathWatch::configure(const ProtocolConfig& config) {
    timeout_ = std::max(config.ping_timeout, kWatchTimeoutMin);
    overload_.configure(config);
    gap_ = timeout_ * 3 / 25;
    lateness_max_ = std::max(config.lateness_max, timeout_ / 3);
}

// -- Members --

void PathWatch::watch(Instant now, const std::vector<MemberId>& members) {
    std::map<MemberId, Watched> next;
    for (const MemberId member : members) {
        if (next.size() < kPathsMax) next.try_emplace(member);
    }
    std::erase_if(probes_, [&](const auto& probe) { return !next.contains(probe.first); });
    std::swap(members_, next);
    std::uint32_t first_pings = 0;
    for (auto& [member, watched] : members_) {
        if (const auto known = next.find(member); known != next.end()) {
            watched = known->second;
        } else if (first_pings < kFirstPings && budget_ > kBudgetPings - kFirstBudget && spend(1)) {
            // Its first requests are on their way.
            ++first_pings;
            begin_probe(now, member);
        }
    }
    turn_at_ = members_.empty() ? kNever : std::min(turn_at_, now + kTurnGap);
    ++version_;
}

std::vector<PathWatch::Verdict> PathWatch::verdicts() const {
    std::vector<Verdict> all;
    for (const auto& [member, watched] : members_) {
        if (!watched.is_silent && !is_cut_off_ && !watched.is_overdue) continue;
        all.push_back({member, watched.is_silent == true, watched.round_trip, is_cut_off_,
                       watched.is_overdue});
    }
    return all;
}

void PathWatch::judge(Watched& watched, bool is_silent) {
    if (std::exchange(watched.is_silent, is_silent) != is_silent) ++version_;
    if (std::exchange(watched.is_overdue, false)) ++version_;
    watched.has_answered_once = false;
}

// -- Pings --

PathWatch::Series PathWatch::begin_series(Instant now) {
    const Series series{.first = next_sequence_, .began = now, .due = now};
    next_sequence_ += kSeriesSequences;
    if (next_sequence_ >= kSequencesEnd) next_sequence_ = kSequencesFrom;
    return series;
}

void PathWatch::ping(MemberId member, Series& series) {
    outbox_.push(SendProbe{member, wire::Ping{ProbeSequence(series.first + series.sent++), {}}});
    ++pings_;
}

bool PathWatch::spend(std::uint32_t pings) {
    if (budget_ < pings) return false;
    budget_ -= pings;
    return true;
}

void PathWatch::begin_probe(Instant now, MemberId member) {
    Series& probe = probes_[member] = begin_series(now);
    ping(member, probe);
    const Watched& watched = members_.at(member);
    const Duration expected = watched.round_trip.value_or(Duration()) * 3 / 2;
    probe.due = now + (watched.is_silent == true ? 3 * timeout_ : std::max(timeout_ / 2, expected));
}

bool PathWatch::continue_probe(Instant now, MemberId member, Series& probe) {
    Watched& watched = members_.at(member);
    if (watched.is_silent == true) {
        watched.has_answered_once = false;
        return false;
    }
    // We were asleep, and the answer may wait in our socket.
    if (now - probe.due > lateness_max_) return false;
    if (probe.sent > kBurstPings) {
        probe.due = std::max(probe.began + overload_.patience(now, zone_.peer_count()),
                             overload_.excused_until(member, probe.began));
        if (now < probe.due) return true;
        if (witnessed_at_ > probe.began + timeout_) judge(watched, /*is_silent=*/true);
        if (heard_at_ < probe.began && !std::exchange(is_cut_off_, true)) ++version_;
        return false;
    }
    // The verdict can take long in an overload, and may never come while packets are lost.
    if (probe.sent > kBurstPings / 2 && !std::exchange(watched.is_overdue, true)) ++version_;
    if (!spend(1)) return false;
    ping(member, probe);
    const Duration expected = watched.round_trip.value_or(Duration()) * 3 / 2;
    probe.due += probe.sent > kBurstPings ? std::max(timeout_, expected) : gap_;
    const bool needs_witness =
        probe.sent >= kWitnessesFromPing && witnessed_at_ <= probe.began + timeout_;
    if (needs_witness) call_witnesses(now);
    return true;
}

void PathWatch::handle(Instant now, MemberId from, const ProbeMessage& message) {
    const auto* const ack = std::get_if<wire::Ack>(&message);
    if (ack == nullptr) return;
    heard_at_ = now;
    if (std::exchange(is_cut_off_, false)) ++version_;
    const auto place_in = [&](const Series& series) {
        return ack->sequence.value() - series.first;
    };
    if (const auto witness = witnesses_.find(from);
        witness != witnesses_.end() && place_in(witness->second) < witness->second.sent) {
        Series& series = witness->second;
        series.answered |= 1U << place_in(series);
        if (series.answered != (1U << kWitnessPings) - 1) return;
        witnessed_at_ = series.began + (kWitnessPings - 1) * gap_;
        last_answerer_ = from;
        return witnesses_.clear();
    }
    const auto probe = probes_.find(from);
    // It was only slow. In a large service its next turn is many seconds away.
    if (const auto late = members_.find(from); probe == probes_.end() && late != members_.end() &&
                                               late->second.is_silent == true && spend(1))
        return begin_probe(now, from);
    if (probe == probes_.end() || place_in(probe->second) >= probe->second.sent) return;
    if (place_in(probe->second) == 0) {
        const Duration sample = now - probe->second.began;
        std::optional<Duration>& kept = members_.at(from).round_trip;
        const Duration usual = std::max(timeout_ / 2, 2 * kept.value_or(timeout_ / 2));
        if (sample > usual) overload_.answered_late(now, from, sample - usual);
        // A busy host makes a round trip longer, and nothing makes it shorter.
        kept = !kept || sample < *kept ? sample : *kept + (sample - *kept) / 8;
        outbox_.push(Measured{from, sample});
    }
    last_answerer_ = from;
    answered(now, from);
}

void PathWatch::answered(Instant now, MemberId member) {
    probes_.erase(member);
    Watched& watched = members_.at(member);
    if (watched.is_silent != true || watched.has_answered_once)
        return judge(watched, /*is_silent=*/false);
    watched.has_answered_once = true;
    if (spend(1)) begin_probe(now, member);
}

// -- Witnesses --

/// From our zone and from anywhere, because either can be what has failed.
void PathWatch::call_witnesses(Instant now) {
    const auto is_asking = [](const auto& witness) { return witness.second.sent < kWitnessPings; };
    if (std::ranges::any_of(witnesses_, is_asking)) return;
    std::vector<MemberId> called = all_.pick(random_, 4);
    std::ranges::copy(zone_.pick(random_, 1), std::inserter(called, called.begin()));
    if (last_answerer_ != kNobody) called.insert(called.begin(), last_answerer_);
    constexpr std::size_t kWitnessesMax = 4;
    std::size_t count = 0;
    for (const MemberId member : called) {
        const auto watched = members_.find(member);
        const auto probe = probes_.find(member);
        const bool is_failing = (watched != members_.end() && watched->second.is_silent == true) ||
                                (probe != probes_.end() && probe->second.sent > 1);
        // The answers of an earlier call may still be on their way.
        if (is_failing || witnesses_.contains(member)) continue;
        if (count++ == kWitnessesMax || !spend(kWitnessPings)) break;
        witnesses_.emplace(member, begin_series(now));
    }
}

void PathWatch::ask_witnesses(Instant now) {
    std::erase_if(witnesses_, [&](const auto& witness) {
        return witness.second.sent == kWitnessPings && witness.second.due <= now;
    });
    for (auto& [member, series] : witnesses_) {
        if (series.due > now) continue;
        ping(member, series);
        series.due = now + (series.sent == kWitnessPings ? timeout_ : gap_);
    }
}

// -- Time --

void PathWatch::take_turn(Instant now) {
    const auto count = static_cast<std::int64_t>(members_.size());
    const Duration gap = std::max(kTurnGap, kRoundMin / count);
    // From the planned time, so that the lateness of the driver does not add up in a round.
    turn_at_ = std::max(turn_at_, now - gap / 2) + gap;
    budget_ = std::min(kBudgetPings, budget_ + static_cast<std::uint32_t>(gap / kTurnGap));
    const auto next = members_.upper_bound(last_turn_);
    last_turn_ = (next == members_.end() ? members_.begin() : next)->first;
    if (!probes_.contains(last_turn_)) begin_probe(now, last_turn_);
    if (now < report_at_) return;
    report_at_ = now + kRoundTripsInterval;
    ++version_;
}

void PathWatch::advance(Instant now) {
    overload_.woke(now, deadline());
    for (auto probe = probes_.begin(); probe != probes_.end();) {
        const bool goes_on =
            probe->second.due > now || continue_probe(now, probe->first, probe->second);
        probe = goes_on ? std::next(probe) : probes_.erase(probe);
    }
    ask_witnesses(now);
    if (now >= turn_at_) take_turn(now);
}

Instant PathWatch::deadline() const {
    Instant due = turn_at_;
    for (const auto& [member, probe] : probes_) due = std::min(due, probe.due);
    for (const auto& [member, series] : witnesses_) due = std::min(due, series.due);
    return due;
}

}  // namespace grapevine::protocol
