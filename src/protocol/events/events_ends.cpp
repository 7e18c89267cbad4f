// Where streams begin and end for this member. See events.hpp and stream_marks.hpp.

#include <algorithm>
#include <utility>

#include "base/mutant.hpp"
#include "protocol/events/events.hpp"

namespace grapevine::protocol {

void Events::take_ends(Instant now, MemberId publisher, std::vector<StreamEnd> ends) {
    now_ = std::max(now_, now);
    std::erase_if(ends, [&](const StreamEnd& end) {
        return end.last > kFirstSequenceMax || (publisher == self_ && end.epoch >= own_.epoch);
    });
    marks_.take_ends(now, publisher, ends, is_catching_up());
    // At once, so that the publisher's next stream waits for what the last one lacks.
    if (!is_catching_up()) follow_ends(now);
}

void Events::follow_ends(Instant now) {
    for (auto next = marks_.ends().begin(); next != marks_.ends().end();) {
        const auto [stream, end] = *next++;
        if (approach_end(now, stream, end)) marks_.reach_end(stream);
    }
    if (is_catching_up()) return;
    for (auto next = marks_.starts().begin(); next != marks_.starts().end();) {
        const wire::StreamId stream = *next++;
        const Flow* const flow = find(stream);
        if (flow != nullptr ? flow->stream.is_behind() : marks_.ends().contains(stream)) continue;
        mark_start(now, stream, flow ? flow->stream.highest() : expired_.last_of(stream));
    }
}

bool Events::approach_end(Instant now, wire::StreamId stream, const StreamMarks::End& end) {
    const bool is_started = !marks_.starts().contains(stream);
    if (Flow* const flow = find(stream)) {
        if (flow->stream.known() < end.last) {
            if (!flow->stream.learn(end.last)) return drop_input(counters_.dropped_conflict, true);
            settle(now, *flow);
        }
        return is_started && flow->stream.highest() >= end.last;
    }
    if (is_started && expired_.last_of(stream) >= end.last) return true;
    // A member that starts learns many old ends, and requests for all would be in vain. If another
    // member retains events of this stream, the next digests show it.
    quiet_rounds_ = 0;
    const int patiences = is_catching_up() ? kUnreachablePatience : 1;
    if (now - end.learned_at < patiences * config_.gap_patience) return false;
    mark_start(now, stream, end.last);
    expired_.add(now, stream, end.last);
    return true;
}

void Events::mark_start(Instant now, wire::StreamId stream, std::uint64_t last,
                        Instant next_existed_at) {
    if (Flow* const flow = find(stream)) flow->stream.report_losses();
    // Which of the streams of stopped publishers a new member meets is a matter of chance.
    const bool is_live = !has_departed(stream.publisher) && !is_superseded(stream);
    marks_.report({.stream = stream,
                   .last = last,
                   .existed_at = std::min(next_existed_at, now - config_.retention_age),
                   .is_before_start = is_live});
}

bool Events::has_own_past() const {
    const auto first = flows_.lower_bound({self_, Epoch()});
    const auto own = flows_.find(own_);
    return first != own && std::none_of(first, own, [](const auto& earlier) {
               return earlier.second.stream.is_behind();
           });
}

std::optional<EventKey> Events::unfinished_before(wire::StreamId stream) const {
    // An event of ours is in the log when its publisher gets the answer, so it does not wait
    // here. See `await_own_past`.
    if (stream.channel != 0 || stream == own_) return std::nullopt;
    for (auto flow = flows_.lower_bound({stream.publisher, Epoch()});
         flow != flows_.end() && flow->first < stream; ++flow) {
        const EventKey last{flow->first, EventSequence(flow->second.stream.highest())};
        if (!causal_.is_told(last)) return last;
    }
    return std::nullopt;
}

// A backlog would exceed the limits of `Causal` in time and size. So while an earlier epoch is
// behind and advances, the events of `flow` stay in their stream, and with the members that retain
// them. The earlier epoch may have waited for its publisher, so it also gets that time once when
// `flow` begins. Returns Instant::min() if no earlier epoch is behind.
Instant Events::epoch_wait_end(const Flow& flow) const {
    const wire::StreamId id = flow.stream.id();
    Instant end = Instant::min();
    if (id.channel != 0) return end;
    for (auto each = flows_.lower_bound({id.publisher, Epoch()}); each->first < id; ++each) {
        const Flow& earlier = each->second;
        if (!earlier.stream.is_behind()) continue;
        const Instant advanced_at =
            GV_MUTANT(overtake_old_epoch) ? flow.opened_at : earlier.repair.hole().since;
        end = std::max(end, std::max(advanced_at, flow.opened_at) + config_.causal_patience);
    }
    return end;
}

void Events::mark_overtaken(Instant now, const Flow& flow) {
    const wire::StreamId id = flow.stream.id();
    for (auto each = flows_.lower_bound({id.publisher, Epoch()}); each->first < id; ++each) {
        Flow& earlier = each->second;
        if (earlier.stream.is_behind() && !std::exchange(earlier.is_overtaken, true))
            marks_.report_break(each->first, now);
    }
}

void Events::hand_over(Instant now) {
    now_ = std::max(now_, now);
    push_gathered();
    if (!retains({own_, EventSequence(flows_.at(own_).stream.highest())})) return;
    if (!unconfirmed_) unconfirmed_ = peers_.pick(random_, kHandOverCount, kNobody);
    for (const MemberId member : *unconfirmed_) {
        announce(member, {own_});
        ask_for_frontier(member);
    }
}

}  // namespace grapevine::protocol
