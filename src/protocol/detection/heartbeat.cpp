#include "protocol/detection/heartbeat.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "protocol/detection/heartbeat_model.hpp"
#include "protocol/limits.hpp"
#include "protocol/random_times.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {

namespace {

/// The parameters to compute T_fail if it is not configured.
constexpr double kMistake = 1e-6;
constexpr double kArrival = 0.95;
/// Gossip across subnets takes at most 64% more rounds than without them (256 members, 16 subnets:
/// 24.0 against 14.7).
constexpr double kTwoLevels = 1.64;
/// Up to this size the exact chain is fast (30 rounds of 50 steps of 50 additions). Above it, the
/// approximation is good.
constexpr std::size_t kChainMembersMax = 50;

/// Whether counter `first` is after `second`; RFC 1982, so that counters may wrap around.
bool is_after(std::uint32_t first, std::uint32_t second) {
    return static_cast<std::int32_t>(first - second) > 0;
}

/// FNV-1a. It needs no secret: an attacker gains nothing by two labels with the same hash.
std::uint32_t hash_of(std::string_view text) {
    std::uint32_t hash = 2'166'136'261U;
    for (const char c : text) {
        hash ^= static_cast<unsigned char>(c);
        hash *= 16'777'619U;
    }
    return hash;
}

double rounds_for(std::size_t members) {
    const HeartbeatGroup group{members, 0, kArrival};
    return members <= kChainMembersMax ? heartbeat_rounds(group, kMistake)
                                       : heartbeat_rounds_approximate(group, kMistake);
}

}  // namespace

Heartbeat::Heartbeat(MemberId self, const ProtocolConfig& config, std::uint64_t seed)
    : CourteousDetector(self, config, seed), subnet_(hash_of({})) {
    assert(config.heartbeat_interval > Duration::zero());
    assert(config.heartbeat_fail >= Duration::zero());
    update_fail_time();
}

void Heartbeat::configure(const ProtocolConfig& config) {
    assert(config.heartbeat_interval > Duration::zero());
    assert(config.heartbeat_subnet_label == config_.heartbeat_subnet_label);
    config_ = config;
    courtesies_.configure(config);
    fail_time_members_ = 0;
    update_fail_time();
}

// -- The members ---------------------------------------------------------------------------------

std::optional<std::uint32_t> Heartbeat::counter_of(MemberId member) const {
    if (member == self_) return counter_;
    const auto position = entries_.find(member);
    if (!position || !entries_[*position].is_counted) return std::nullopt;
    return entries_[*position].counter;
}

void Heartbeat::add(MemberId member) {
    if (member == self_ || member == kNobody || entries_.find(member)) return;
    courtesies_.add(member);
    Entry entry{member, kNever, 0, hash_of({})};
    // The paper, section 2: we remember a failed member for T_cleanup. Otherwise it would return by
    // gossip from members that have not noticed the failure yet.
    if (const auto departed = departed_.find(member); departed != departed_.end()) {
        entry.counter = departed->second.counter;
        entry.is_counted = true;
        departed_.erase(departed);
    }
    entries_.push_back(entry);
}

void Heartbeat::remove(MemberId member) {
    courtesies_.remove(member);
    const auto position = entries_.find(member);
    if (!position) return;
    if (entries_[*position].is_counted) {
        if (departed_.size() >= kHeartbeatsDepartedMax) {
            departed_.erase(std::ranges::min_element(
                departed_, {}, [](const auto& item) { return item.second.until; }));
        }
        departed_[member] = {entries_[*position].counter, now_ + 2 * fail_time_};
    }
    entries_.erase(*position);
    if (entries_.empty()) is_idle_ = true;
}

void Heartbeat::place(MemberId member, std::string_view subnet) {
    if (member == self_) {
        subnet_ = hash_of(subnet);
    } else if (const auto position = entries_.find(member)) {
        entries_[*position].subnet = hash_of(subnet);
    }
}

void Heartbeat::forget_departed(Instant now) {
    std::erase_if(departed_, [now](const auto& item) { return item.second.until <= now; });
}

// -- The round -----------------------------------------------------------------------------------

void Heartbeat::update_fail_time() {
    const std::size_t members = std::max<std::size_t>(entries_.size() + 1, 2);
    if (members == fail_time_members_) return;
    fail_time_members_ = members;
    const std::size_t others = members - 1;
    const auto parts =
        static_cast<double>((others + kHeartbeatsPerRoundMax - 1) / kHeartbeatsPerRoundMax);
    auto fail = static_cast<double>(config_.heartbeat_fail.count());
    if (config_.heartbeat_fail == Duration::zero()) {
        const double stretch = config_.heartbeat_subnet_label.empty() ? 1 : kTwoLevels;
        fail =
            static_cast<double>(config_.heartbeat_interval.count()) * rounds_for(members) * stretch;
    }
    fail_time_ = Duration(static_cast<Duration::rep>(fail * parts));
}

void Heartbeat::begin_round(Instant now, bool is_late) {
    update_fail_time();
    forget_departed(now);
    for (Entry& entry : entries_) {
        if (entry.risen == kNever) entry.risen = now;
    }
    if (!is_late) find_silent(now);
    ++counter_;
    ++counters_.rounds;
    if (const auto target = pick_target()) send_list(*target);
}

void Heartbeat::find_silent(Instant now) {
    for (Entry& entry : entries_) {
        if (now - entry.risen <= fail_time_) continue;
        entry.is_failed = true;
        // A member that refutes the suspicion and then stays silent is reported again.
        entry.risen = now;
        ++counters_.missed;
        outbox_.push(Missed{entry.member});
    }
}

std::optional<MemberId> Heartbeat::pick_target() {
    candidates_.clear();
    bool has_others = false;
    for (std::uint32_t at = 0; at < entries_.size(); ++at) {
        const Entry& entry = entries_[at];
        if (entry.is_failed) continue;
        if (entry.subnet == subnet_) candidates_.push_back(at);
        has_others |= entry.subnet != subnet_;
    }
    // The paper, section 4: 1/n, and n includes us: alone in a subnet, it is each round.
    const std::size_t neighbours = candidates_.size();
    if (has_others && random_.below(neighbours + 1) == 0) {
        ++counters_.rounds_abroad;
        return pick_abroad();
    }
    if (neighbours == 0) {
        // All others seem to have failed. The cause may be on our side, so continue to gossip.
        if (entries_.empty()) return std::nullopt;
        return entries_[random_.below(entries_.size())].member;
    }
    return entries_[candidates_[random_.below(neighbours)]].member;
}

std::optional<MemberId> Heartbeat::pick_abroad() {
    const auto is_abroad = [this](const Entry& entry) {
        return !entry.is_failed && entry.subnet != subnet_;
    };
    std::vector<Subnet> subnets;
    for (const Entry& entry : entries_) {
        if (is_abroad(entry)) subnets.push_back(entry.subnet);
    }
    std::ranges::sort(subnets);
    const auto repeated = std::ranges::unique(subnets);
    subnets.erase(repeated.begin(), repeated.end());
    const Subnet subnet = subnets[random_.below(subnets.size())];
    candidates_.clear();
    for (std::uint32_t at = 0; at < entries_.size(); ++at) {
        if (is_abroad(entries_[at]) && entries_[at].subnet == subnet) candidates_.push_back(at);
    }
    return entries_[candidates_[random_.below(candidates_.size())]].member;
}

void Heartbeat::send_list(MemberId target) {
    const std::size_t count = std::min(entries_.size(), kHeartbeatsPerRoundMax);
    wire::Heartbeats heartbeats;
    const auto begin = [&] {
        heartbeats = {};
        heartbeats.items.push_back({self_, counter_});
    };
    begin();
    if (cursor_ >= entries_.size()) cursor_ = 0;
    for (std::size_t done = 0; done < count; ++done) {
        const Entry& entry = entries_[cursor_];
        cursor_ = (cursor_ + 1) % entries_.size();
        // Skip members whose counter we never received, and failed members.
        if (!entry.is_counted || entry.is_failed) continue;
        if (heartbeats.items.size() == kHeartbeatsPerPacketMax) {
            outbox_.push(SendProbe{target, std::move(heartbeats)});
            begin();
        }
        heartbeats.items.push_back({entry.member, entry.counter});
    }
    outbox_.push(SendProbe{target, std::move(heartbeats)});
}

// -- Messages ------------------------------------------------------------------------------------

void Heartbeat::handle(Instant now, MemberId from, const ProbeMessage& message) {
    now_ = now;
    if (const auto* heartbeats = std::get_if<wire::Heartbeats>(&message)) {
        merge(now, *heartbeats, from);
    } else if (std::holds_alternative<wire::BurstRequest>(message) ||
               std::holds_alternative<wire::BurstVerdict>(message)) {
        ++counters_.dropped_unexpected;  // From another detector: configurations differ.
    } else {
        courtesies_.handle(now, from, message);
    }
}

void Heartbeat::merge(Instant now, const wire::Heartbeats& heartbeats, MemberId from) {
    for (const wire::Heartbeats::Item& item : heartbeats.items) {
        if (item.member == self_) {
            // Our counter from before a restart: the others wait for a higher one.
            if (is_after(item.counter, counter_)) counter_ = item.counter;
            continue;
        }
        const auto position = entries_.find(item.member);
        if (!position) {
            ++counters_.dropped_unknown;
            continue;
        }
        Entry& entry = entries_[*position];
        if (entry.is_counted && !is_after(item.counter, entry.counter)) continue;
        if (entry.is_failed) {
            outbox_.push(Answered{item.member, Duration::zero(), item.member != from});
        }
        entry.is_counted = true;
        entry.is_failed = false;
        entry.counter = item.counter;
        entry.risen = now;
    }
}

// -- Timers --------------------------------------------------------------------------------------

void Heartbeat::advance(Instant now) {
    now_ = now;
    courtesies_.advance(now);
    if (entries_.empty()) return;
    if (is_idle_) {
        is_idle_ = false;
        next_round_ = now + random_below(random_, config_.heartbeat_interval);
        for (Entry& entry : entries_) entry.risen = kNever;
        return;
    }
    if (next_round_ > now) return;
    const Duration lateness = now - next_round_;
    const bool is_late = lateness > config_.lateness_max;
    if (is_late) {
        ++counters_.late_wakeups;
        for (Entry& entry : entries_) {
            if (entry.risen != kNever) entry.risen = std::min(entry.risen + lateness, now);
        }
    }
    begin_round(now, is_late);
    next_round_ += config_.heartbeat_interval;
    if (next_round_ <= now) next_round_ = now + config_.heartbeat_interval;
}

Instant Heartbeat::deadline() const {
    if (entries_.empty()) return courtesies_.deadline();
    // At once: `add` does not get the time, so `advance` draws the phase.
    if (is_idle_) return Instant{};
    return std::min(next_round_, courtesies_.deadline());
}

void Heartbeat::check_invariants() const {
    for (std::uint32_t at = 0; at < entries_.size(); ++at) {
        assert(entries_[at].member != self_ && entries_.find(entries_[at].member) == at);
        assert(!departed_.contains(entries_[at].member));
    }
    assert(departed_.size() <= kHeartbeatsDepartedMax);
    courtesies_.check_invariants();
}

}  // namespace grapevine::protocol
