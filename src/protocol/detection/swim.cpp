#include "protocol/detection/swim.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "protocol/detection/ring_sequence.hpp"
#include "protocol/find.hpp"
#include "protocol/limits.hpp"
#include "protocol/membership/pick_members.hpp"
#include "protocol/random_times.hpp"

namespace grapevine::protocol {

namespace {

/// When a helper sends its nack: early enough to arrive before the asker's timeout. Lifeguard,
/// section IV-A: 80% of the timeout.
Duration nack_delay(Duration ping_timeout) {
    return ping_timeout * 4 / 5;
}

void check_probe_times(const ProtocolConfig& config) {
    // An indirect ack needs four trips. They must fit into the period after `ping_timeout`.
    assert(config.probe_period > 2 * config.ping_timeout);
    assert(config.ping_timeout > Duration::zero());
}

}  // namespace

Swim::Swim(MemberId self, const ProtocolConfig& config, std::uint64_t seed, Rounds rounds)
    : self_(self),
      config_(config),
      rounds_(rounds),
      random_(seed),
      health_(config.local_health_max) {
    assert(self != kNobody);
    check_probe_times(config);
}

void Swim::configure(const ProtocolConfig& config) {
    check_probe_times(config);
    assert(config.local_health_max == config_.local_health_max);
    config_ = config;
}

// -- The list of the rounds ----------------------------------------------------------------------

void Swim::add(MemberId member) {
    if (member == self_ || member == kNobody || round_.find(member)) return;
    // SWIM, section 4.3: a new member gets a random position. Both parts of the list, those that
    // had their turn and those that still wait, are in random order. So a swap within one part is
    // as random as an insertion, and no member loses its turn.
    const std::size_t position = random_.below(round_.size() + 1);
    round_.push_back(member);
    const std::size_t last = round_.size() - 1;
    if (position < next_) {
        round_.swap(next_, last);
        ++next_;
    } else {
        round_.swap(position, last);
    }
}

void Swim::remove(MemberId member) {
    const auto found = round_.find(member);
    if (!found) return;
    std::size_t position = *found;
    if (position < next_) {
        --next_;
        round_.swap(position, next_);
        position = next_;
    }
    round_.erase(position);

    if (probe_.is_open() && probe_.target == member) probe_.stage = Stage::settled;
    // Wait for no nack of a helper that was removed.
    std::erase(probe_.silent_helpers, member);
    std::erase_if(last_chances_, [&](const LastChance& chance) { return chance.member == member; });
    std::erase(waiting_, member);
    // Without members no probe can lower it, and it would slow the first probes after a partition.
    if (round_.empty()) health_ = LocalHealth(config_.local_health_max);
}

MemberId Swim::next_target() {
    assert(!round_.empty());
    if (next_ >= round_.size()) {
        // Fisher-Yates in place, so that the index stays correct.
        for (std::size_t count = round_.size(); count > 1; --count) {
            round_.swap(count - 1, random_.below(count));
        }
        next_ = 0;
    }
    return round_[next_++];
}

std::vector<MemberId> Swim::pick_helpers(MemberId target) {
    return pick_members(random_, round_.all(), config_.indirect_count, std::span(&target, 1));
}

void Swim::add_near_helpers(MemberId target, std::vector<MemberId>& helpers) {
    // Replace all but one random helper, because members near us use the same network links.
    std::vector<MemberId> near;
    for (const MemberId member : near_) {
        const bool is_kept = !helpers.empty() && helpers.front() == member;
        if (member != target && !is_kept && round_.find(member)) near.push_back(member);
    }
    if (near.empty()) return;
    random_.shuffle(std::span(near));
    for (std::size_t at = 1; at < helpers.size() && at <= near.size(); ++at) {
        helpers[at] = near[at - 1];
    }
}

ProbeSequence Swim::next_sequence() {
    last_sequence_ = ProbeSequence((last_sequence_.value() + 1) % kRingSequences);
    return last_sequence_;
}

// -- The period ----------------------------------------------------------------------------------

void Swim::begin_period(Instant now) {
    if (round_.empty()) {
        probe_ = {};
        return;
    }
    begin_probe(now, next_target(), next_sequence());
    ++counters_.probes;
}

void Swim::begin_probe(Instant now, MemberId target, ProbeSequence sequence) {
    send(target, wire::Ping{sequence, {}});
    probe_ = {Stage::direct, target, sequence, now, now + health_.stretch(config_.ping_timeout)};
    period_end_ = now + health_.stretch(config_.probe_period);
}

void Swim::end_period(Instant now) {
    if (probe_.stage == Stage::indirect) {
        ++counters_.missed;
        if (!probe_.silent_helpers.empty()) ++counters_.nacks_missed;
        if (rounds_ != Rounds::backstop) {
            health_.probe_failed();
            if (!probe_.silent_helpers.empty()) health_.nack_missed();
        }
        outbox_.push(Missed{probe_.target});
    }
    begin_period(now);
}

void Swim::ask_helpers(Instant now) {
    std::vector<MemberId> helpers = pick_helpers(probe_.target);
    add_near_helpers(probe_.target, helpers);
    for (const MemberId helper : helpers) {
        send(helper, wire::PingReq{probe_.sequence, probe_.target});
    }
    if (helpers.size() < config_.indirect_count) {
        send(probe_.target, wire::Ping{probe_.sequence, {}});
    }
    // If we ask late, the helpers still get their whole time.
    period_end_ =
        std::max(period_end_, now + health_.stretch(config_.probe_period - config_.ping_timeout));
    probe_.stage = Stage::indirect;
    probe_.silent_helpers = helpers;
    probe_.helpers = std::move(helpers);
    ++counters_.indirect;
}

void Swim::unreachable(Instant now, MemberId member) {
    if (probe_.stage == Stage::direct && probe_.target == member) ask_helpers(now);
    for (Favour& favour : favours_) {
        if (favour.target != member || favour.nack_at == kNever) continue;
        send(favour.asker, wire::Nack{favour.asker_sequence});
        favour.nack_at = kNever;
    }
}

// -- Messages ------------------------------------------------------------------------------------

void Swim::handle(Instant now, MemberId from, const ProbeMessage& message) {
    if (const auto* ping = std::get_if<wire::Ping>(&message)) {
        send(from, wire::Ack{ping->sequence});
    } else if (const auto* ack = std::get_if<wire::Ack>(&message)) {
        handle_ack(now, from, ack->sequence);
    } else if (const auto* request = std::get_if<wire::PingReq>(&message)) {
        do_favour(now, from, *request);
    } else if (const auto* nack = std::get_if<wire::Nack>(&message)) {
        handle_nack(from, nack->sequence);
    } else {
        ++counters_.dropped_unexpected;  // From another detector: configurations differ.
    }
}

void Swim::handle_ack(Instant now, MemberId from, ProbeSequence sequence) {
    if (settle_round_probe(now, from, sequence)) return;
    if (settle_last_chance(now, from, sequence)) return;
    if (settle_favour(from, sequence)) return;
    ++counters_.dropped_unexpected;
}

bool Swim::settle_round_probe(Instant now, MemberId from, ProbeSequence sequence) {
    if (!probe_.is_open() || probe_.sequence != sequence) return false;
    // A late answer of the target counts like any other, and so does that of a helper that has sent
    // a nack before.
    const bool is_relayed = from != probe_.target;
    if (is_relayed && !contains(probe_.helpers, from)) return false;
    health_.probe_succeeded();
    outbox_.push(
        Answered{probe_.target, is_relayed ? Duration{} : now - probe_.sent_at, is_relayed});
    probe_.stage = Stage::settled;
    return true;
}

bool Swim::settle_last_chance(Instant now, MemberId from, ProbeSequence sequence) {
    const auto chance = std::ranges::find(last_chances_, sequence, &LastChance::sequence);
    if (chance == last_chances_.end()) return false;
    const MemberId member = chance->member;
    const bool is_helper = contains(chance->helpers, from);
    if (from != member && !is_helper) return false;
    const Duration round_trip = from == member ? now - chance->sent_at : Duration::zero();
    last_chances_.erase(chance);
    outbox_.push(Answered{member, round_trip, from != member});
    outbox_.push(Confirmed{member, true});
    begin_waiting_last_chances(now);
    return true;
}

bool Swim::settle_favour(MemberId from, ProbeSequence sequence) {
    const auto favour = std::ranges::find(favours_, sequence, &Favour::sequence);
    if (favour == favours_.end() || favour->target != from) return false;
    send(favour->asker, wire::Ack{favour->asker_sequence});
    favours_.erase(favour);
    return true;
}

void Swim::handle_nack(MemberId from, ProbeSequence sequence) {
    if (probe_.stage == Stage::indirect && probe_.sequence == sequence &&
        std::erase(probe_.silent_helpers, from) > 0) {
        return;
    }
    // Ignore nacks of a last-chance probe: its result does not change our local health.
    if (std::ranges::find(last_chances_, sequence, &LastChance::sequence) != last_chances_.end()) {
        return;
    }
    ++counters_.dropped_unexpected;
}

void Swim::do_favour(Instant now, MemberId asker, const wire::PingReq& request) {
    if (request.target == self_) {
        // A member asks whether we are alive.
        send(asker, wire::Ack{request.sequence});
        return;
    }
    if (favours_.size() >= kFavoursMax) {
        favours_.erase(favours_.begin());
        ++counters_.favours_displaced;
    }
    const ProbeSequence sequence = next_sequence();
    send(request.target, wire::Ping{sequence, {}});
    // Our local health does not extend this time, because the asker waits only until its period
    // ends. We still forward an ack that arrives after the nack.
    favours_.push_back({asker, request.sequence, request.target, sequence,
                        now + nack_delay(config_.ping_timeout), now + config_.probe_period});
    ++counters_.favours;
}

// -- Last chances --------------------------------------------------------------------------------

void Swim::confirm(Instant now, MemberId member) {
    if (member == self_ || member == kNobody) return;
    const auto is_under_way = [&](const LastChance& chance) { return chance.member == member; };
    if (std::ranges::any_of(last_chances_, is_under_way)) return;
    if (contains(waiting_, member)) return;
    waiting_.push_back(member);
    begin_waiting_last_chances(now);
}

void Swim::begin_waiting_last_chances(Instant now) {
    while (!waiting_.empty() && last_chances_.size() < kLastChancesMax) {
        const MemberId member = waiting_.front();
        waiting_.pop_front();
        begin_last_chance(now, member);
    }
}

void Swim::begin_last_chance(Instant now, MemberId member) {
    const ProbeSequence sequence = next_sequence();
    const Duration timeout = health_.stretch(config_.ping_timeout);
    std::vector<MemberId> helpers = pick_helpers(member);
    send(member, wire::Ping{sequence, {}});
    for (const MemberId helper : helpers) send(helper, wire::PingReq{sequence, member});
    last_chances_.push_back(
        {member, sequence, now, now + timeout, now + 2 * timeout, std::move(helpers)});
    ++counters_.last_chances;
}

void Swim::advance_last_chances(Instant now, bool is_late) {
    for (auto chance = last_chances_.begin(); chance != last_chances_.end();) {
        const Duration timeout = health_.stretch(config_.ping_timeout);
        if (is_late && chance->verdict_at <= now) {
            // Its answer may wait in our socket: send all pings again, and give it the whole time.
            send(chance->member, wire::Ping{chance->sequence, {}});
            for (const MemberId helper : chance->helpers) {
                send(helper, wire::PingReq{chance->sequence, chance->member});
            }
            chance->repeat_at = now + timeout;
            chance->verdict_at = now + 2 * timeout;
        }
        if (chance->verdict_at <= now) {
            outbox_.push(Confirmed{chance->member, false});
            chance = last_chances_.erase(chance);
            continue;
        }
        if (chance->repeat_at <= now) {
            send(chance->member, wire::Ping{chance->sequence, {}});
            chance->repeat_at = kNever;
        }
        ++chance;
    }
    begin_waiting_last_chances(now);
}

void Swim::advance_favours(Instant now, bool is_late) {
    for (Favour& favour : favours_) {
        if (favour.nack_at > now) continue;
        // After a long sleep nobody waits for our nacks any more.
        if (!is_late) send(favour.asker, wire::Nack{favour.asker_sequence});
        favour.nack_at = kNever;
    }
    std::erase_if(favours_, [&](const Favour& favour) { return favour.forget_at <= now; });
}

// -- Timers --------------------------------------------------------------------------------------

void Swim::advance(Instant now) {
    const Instant due = deadline();
    if (due > now) return;
    if (probe_.stage == Stage::idle && !round_.empty() && rounds_ != Rounds::off) {
        period_end_ = now + random_below(random_, config_.probe_period);
        probe_.stage = Stage::settled;
    }
    // Not if `deadline` returned "at once", because the driver cannot be late for that.
    const bool is_late = due != Instant{} && now - due > config_.lateness_max;
    if (is_late) ++counters_.late_wakeups;
    advance_favours(now, is_late);
    advance_last_chances(now, is_late);
    const bool asks = probe_.stage == Stage::direct && probe_.ask_at <= now;
    const bool ends = probe_.stage != Stage::idle && period_end_ <= now;
    if (is_late && (asks || ends) && probe_.is_open()) {
        // With the same sequence: an answer that waited in our socket while we slept still counts.
        begin_probe(now, probe_.target, probe_.sequence);
    } else if (asks) {
        ask_helpers(now);
    } else if (ends) {
        end_period(now);
    }
}

Instant Swim::deadline() const {
    // At once: `remove` may have freed a place for a last chance, but does not get the time.
    if (!waiting_.empty() && last_chances_.size() < kLastChancesMax) return Instant{};
    // At once: `add` does not get the time, so `advance` draws the phase.
    const bool is_idle = probe_.stage == Stage::idle;
    if (is_idle && !round_.empty() && rounds_ != Rounds::off) return Instant{};
    Instant due = is_idle ? kNever : period_end_;
    if (probe_.stage == Stage::direct) due = std::min(due, probe_.ask_at);
    for (const Favour& favour : favours_) {
        due = std::min({due, favour.nack_at, favour.forget_at});
    }
    for (const LastChance& chance : last_chances_) {
        due = std::min({due, chance.repeat_at, chance.verdict_at});
    }
    return due;
}

void Swim::check_invariants() const {
    assert(next_ <= round_.size());
    for (std::size_t at = 0; at < round_.size(); ++at) {
        assert(round_[at] != self_ && round_.find(round_[at]) == at);
    }
    assert(favours_.size() <= kFavoursMax);
    assert(last_chances_.size() <= kLastChancesMax);
    assert(health_.multiplier() <= config_.local_health_max);
    // A probe ends when its member is removed.
    assert(!probe_.is_open() || round_.find(probe_.target));
}

}  // namespace grapevine::protocol
