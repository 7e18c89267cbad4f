// Every member answers the question for a trace with its clock. So a member asks for the trace of
// an event of epoch 0, which no stream has, and puts its own clock in the place of the sequence.

#include "protocol/map/wall_clock.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "protocol/traces/trace_bodies.hpp"

namespace grapevine::protocol {
namespace {

constexpr std::int64_t kMicrosPerMilli = 1000;

Clocks::Members clock_members(const Membership& membership, const Zones& zones,
                              std::uint64_t seed) {
    const auto referees = [&membership] {
        std::vector<MemberId> ids = membership.ids();
        std::erase_if(
            ids, [&](MemberId id) { return id != membership.self() && !membership.is_peer(id); });
        ids.resize(std::min(ids.size(), Clocks::kRefereesMax));
        return ids;
    };
    const auto any_peer = [&membership, &zones, random = Random(seed)]() mutable {
        const std::vector<MemberId> near = zones.pick(random, 1);
        return near.empty() ? membership.pick(random, 1) : near;
    };
    return {.referees = referees, .any_peer = any_peer};
}

}  // namespace

WallClock::WallClock(const Membership& membership, const Zones& zones, Gather& gather,
                     SharedMap& state, std::uint64_t seed)
    : membership_(membership),
      gather_(gather),
      state_(state),
      clocks_(membership.self(), clock_members(membership, zones, seed)) {}

void WallClock::set(Instant now, std::int64_t unix_us) {
    const std::int64_t zero_us = unix_us - now.time_since_epoch() / std::chrono::microseconds(1);
    const std::int64_t step_ms = (zero_us - zero_us_) / kMicrosPerMilli;
    if (zero_us_ != 0 && std::abs(step_ms) > Clocks::kToleranceMs) clocks_.stepped(now, step_ms);
    zero_us_ = zero_us;
}

std::int64_t WallClock::host_ms(Instant now) const {
    return (zero_us_ + now.time_since_epoch() / std::chrono::microseconds(1)) / kMicrosPerMilli;
}

Moment WallClock::moment(Instant now) const {
    const std::int64_t unix_ms = host_ms(now) + clocks_.correction_ms();
    return {now, static_cast<std::uint64_t>(std::max<std::int64_t>(unix_ms, 0))};
}

bool WallClock::ask(Instant now) {
    const std::optional<Clocks::Ask> wanted = clocks_.poll();
    if (!wanted) return false;
    const auto clock_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(host_ms(now), 1));
    const EventKey question{{membership_.self(), Epoch(0)}, EventSequence(clock_ms)};
    const auto number = gather_.ask(now, wanted->members, QuestionKind::trace,
                                    encode_trace_question(question), now + Clocks::kTimeout);
    // Users have too many questions open.
    if (!number) {
        clocks_.measured(now, {});
        return true;
    }
    question_ = *number;
    for (const MemberId member : wanted->members) {
        if (!membership_.is_peer(member)) gather_.peer_left(now, member);
    }
    return true;
}

void WallClock::hear(Instant now, const Gather::Asked& asked) {
    const auto event = decode_trace_question(asked.body);
    if (!event || event->stream.epoch != Epoch(0) || zero_us_ == 0) return;
    if (event->sequence.value() > kTraceWallMaxUs / kMicrosPerMilli) return;
    clocks_.heard(now, asked.from,
                  static_cast<std::int64_t>(event->sequence.value()) - host_ms(now));
}

bool WallClock::handle(Instant now, const Gather::Gathered& gathered) {
    if (question_ != gathered.number) return false;
    question_.reset();
    Clocks::OffsetsMs offsets;
    for (const Gather::Answer& answer : gathered.answers) {
        const auto said = decode_trace_answer(answer.body);
        if (!said || said->wall_us == 0) continue;
        offsets[answer.member] = said->wall_us / kMicrosPerMilli - host_ms(answer.answered_at);
    }
    clocks_.measured(now, offsets);
    apply(now);
    return true;
}

void WallClock::apply(Instant now) {
    if (zero_us_ == 0) return;
    state_.use_lead(moment(now), clocks_.lead_ms());
    if (!state_.is_ahead()) return;
    // Until other members agree with our time, it may be our clock that is behind.
    if (clocks_.is_confirmed()) return state_.redate(moment(now));
    if (!std::exchange(has_doubted_dates_, true)) clocks_.doubt(now, kNobody);
}

}  // namespace grapevine::protocol
