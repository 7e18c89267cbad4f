// Connects a node with the comparison of clocks. See map/clocks.hpp.
//
// Every member answers the question for a trace with its clock. So a member asks for the trace of
// an event of epoch 0, which no stream has, and puts its own clock in the place of the sequence.

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "protocol/node.hpp"
#include "protocol/traces/trace_bodies.hpp"

namespace grapevine::protocol {
namespace {

constexpr std::int64_t kMicrosPerMilli = 1000;

}  // namespace

void Node::set_wall(Instant now, std::int64_t unix_us) {
    const std::int64_t zero_us = unix_us - now.time_since_epoch() / std::chrono::microseconds(1);
    const std::int64_t step_ms = (zero_us - wall_zero_us_) / kMicrosPerMilli;
    if (wall_zero_us_ != 0 && std::abs(step_ms) > Clocks::kToleranceMs)
        clocks_.stepped(now, step_ms);
    wall_zero_us_ = zero_us;
    slow_deadline_.reset();
}

std::int64_t Node::host_clock_ms(Instant now) const {
    return (wall_zero_us_ + now.time_since_epoch() / std::chrono::microseconds(1)) /
           kMicrosPerMilli;
}

Moment Node::moment(Instant now) const {
    const std::int64_t unix_ms = host_clock_ms(now) + clocks_.correction_ms();
    return {now, static_cast<std::uint64_t>(std::max<std::int64_t>(unix_ms, 0))};
}

Clocks::Members Node::clock_members(std::uint64_t seed) {
    const auto referees = [this] {
        std::vector<MemberId> ids = membership_.ids();
        std::erase_if(ids, [&](MemberId id) { return id != membership_.self() && !is_peer(id); });
        ids.resize(std::min(ids.size(), Clocks::kRefereesMax));
        return ids;
    };
    const auto any_peer = [this, random = Random(seed)]() mutable {
        const std::vector<MemberId> near = zones_.pick(random, 1);
        return near.empty() ? membership_.pick(random, 1) : near;
    };
    return {.referees = referees, .any_peer = any_peer};
}

bool Node::settle_clocks(Instant now) {
    const std::optional<Clocks::Ask> ask = clocks_.poll();
    if (!ask) return false;
    const auto clock_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(host_clock_ms(now), 1));
    const EventKey question{{membership_.self(), Epoch(0)}, EventSequence(clock_ms)};
    const auto number = gather_.ask(now, ask->members, QuestionKind::trace,
                                    encode_trace_question(question), now + Clocks::kTimeout);
    // Users have too many questions open.
    if (!number) {
        clocks_.measured(now, {});
        return true;
    }
    clock_question_ = *number;
    for (const MemberId member : ask->members) {
        if (!is_peer(member)) gather_.peer_left(now, member);
    }
    return true;
}

void Node::hear_clock(Instant now, const Gather::Asked& asked) {
    // In an overload, a question can have waited so long that its clock seems to be behind.
    if (slowdown_ > 1) return;
    const auto event = decode_trace_question(asked.body);
    if (!event || event->stream.epoch != Epoch(0) || wall_zero_us_ == 0) return;
    if (event->sequence.value() > kTraceWallMaxUs / kMicrosPerMilli) return;
    clocks_.heard(now, asked.from,
                  static_cast<std::int64_t>(event->sequence.value()) - host_clock_ms(now));
}

bool Node::take_clocks(Instant now, const Gather::Gathered& gathered) {
    if (clock_question_ != gathered.number) return false;
    clock_question_.reset();
    Clocks::OffsetsMs offsets;
    for (const Gather::Answer& answer : gathered.answers) {
        const auto said = decode_trace_answer(answer.body);
        if (!said || said->wall_us == 0) continue;
        offsets[answer.member] =
            said->wall_us / kMicrosPerMilli - host_clock_ms(answer.answered_at);
    }
    clocks_.measured(now, offsets);
    use_clocks(now);
    return true;
}

void Node::use_clocks(Instant now) {
    if (wall_zero_us_ == 0) return;
    state_.use_lead(moment(now), clocks_.lead_ms());
    if (!state_.is_ahead()) return;
    // Until other members agree with our time, it may be our clock that is behind.
    if (clocks_.is_confirmed()) return state_.redate(moment(now));
    if (!std::exchange(has_doubted_dates_, true)) clocks_.doubt(now, kNobody);
}

}  // namespace grapevine::protocol
