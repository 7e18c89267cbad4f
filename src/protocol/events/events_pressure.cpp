// Reports about members that cannot keep up with a stream. They go along its tree to the publisher.
// Also the questions of a publisher about its window. See events.hpp, pressure.hpp,
// send_window.hpp.

#include <algorithm>

#include "protocol/events/events.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

Instant Events::publish_at(Instant now) {
    // An answer can open the window at any time.
    constexpr Duration kWindowPause = std::chrono::milliseconds(1);
    if (now < own_past_until_ && !has_own_past()) return now + kWindowPause;
    const Instant paced = pace_.ready_at(now);
    return window_.is_closed(now) ? std::max(paced, now + kWindowPause) : paced;
}

void Events::held_up() {
    pace_.held_up();
    if (const auto cause = pressure(now_)) hold_up_.note(now_, cause->slowest.slowest);
}

std::optional<Pace::State> Events::pressure(Instant now) const {
    const auto paced = pace_.state(now);
    const auto waiting = window_.state(now);
    return waiting && (!paced || waiting->limit < paced->limit) ? waiting : paced;
}

void Events::configure_window() {
    window_.configure({window_bytes(), std::min(Pace::kPatience, config_.retention_age / 2),
                       config_.repair_retry});
    retention_.reserve(own_, window_bytes());
}

void Events::ask_receivers(Instant now) {
    constexpr std::size_t kSampleCount = kWindowMembersMax / 2;
    if (window_.watched_count() < std::min(kSampleCount, peers_.peer_count())) {
        for (const MemberId peer : peers_.pick(random_, kSampleCount, kNobody)) {
            if (window_.watched_count() < kSampleCount) window_.watch(peer);
        }
    }
    // Among many publishers, the other members may retain less than a window of each. A receiver
    // would believe them that an event is gone. Otherwise it should fetch from them, not from us.
    const auto flood = retention_.flood(now);
    const bool is_only_source = flood && flood->bytes < 2 * window_bytes();
    for (const MemberId member : window_.advance(now)) {
        if (is_only_source) announce(member, {own_});
        ask_for_frontier(member);
    }
}

void Events::ask_for_frontier(MemberId member) {
    // A member answers a request for an event that it lacks with its frontier.
    const EventSequence unpublished{kFirstSequenceMax};
    outbox_.push(Send{member, wire::EventRequest{own_, {{unpublished, unpublished, 0, 1}}}});
}

void Events::watch_backlog(Instant now, Flow& flow) {
    // A member that fetches the past after its start must not slow the present of the others.
    if (flow.stream.highest() < flow.known_when_opened) return;
    const std::uint64_t missing = flow.stream.lacking();
    const std::size_t event_bytes = flow.mean_size.bytes().value_or(flow.event_bytes);
    // A member for which the publisher waits is at most one window and one event behind.
    const std::uint64_t beyond_window =
        2 + 2 * window_bytes() / (event_bytes + kEventOverheadBytes);
    // A feed brings nothing while its source is busy, and then a whole window. A report of such a
    // pause would slow the publisher to a few events a second. The backlog that a slow feed has
    // left to the datagrams is not worth a report either.
    const bool is_busy = flow.feed.is_running() || !flow.trial.allows_feed(now);
    const std::uint64_t missing_min =
        is_busy ? beyond_window : std::min(Backlog::kMissingMin, beyond_window);
    const auto shortfall = flow.backlog.sample(now, pressure_interval(), self_, missing,
                                               flow.stream.known() - missing, missing_min);
    if (!shortfall) return;
    // Such a feed will yield, so its rate need not be the best that this member can do.
    if (flow.feed.is_running() &&
        shortfall->rate * std::uint64_t{event_bytes} < flow.trial.rate_min(now))
        return;
    relay(now, flow.stream.id(), *shortfall);
}

void Events::take(Instant now, MemberId from, const wire::EventPressure& pressure) {
    const wire::StreamId& stream = pressure.stream;
    // A report about us, or from the member to which we send ours, has gone in a circle.
    if (pressure.slowest == self_ || find(stream) == nullptr) return;
    const Shortfall shortfall{pressure.slowest, pressure.backlog, pressure.rate};
    if (stream.publisher == self_) {
        const bool is_heard = pace_.heard(now, shortfall);
        ++(is_heard ? counters_.pressure_heard : counters_.pressure_ignored);
        if (is_heard && window_.watched_count() > 0)
            window_.watch(shortfall.slowest, SendWindow::Reason::report);
        return;
    }
    if (from == spreader_->upstream(stream)) return;
    relay(now, stream, shortfall);
}

// Each member on the path sends one report per interval, however many it receives: the slowest
// member sets the rate, and a thousand slow members must not overload the publisher.
void Events::relay(Instant now, const wire::StreamId& stream, const Shortfall& shortfall) {
    if (!relayed_.contains(stream) && relayed_.size() >= kPressuredStreamsMax) {
        relayed_.erase(std::ranges::min_element(
            relayed_, {}, [](const auto& entry) { return entry.second.heard_at; }));
    }
    const auto [entry, is_new] = relayed_.try_emplace(stream, Relayed{shortfall, now, {}});
    Relayed& relayed = entry->second;
    const bool is_over = now - relayed.heard_at > Pace::kWordIntervals * pressure_interval();
    const bool is_same = relayed.worst.slowest == shortfall.slowest;
    if (is_over || is_same || shortfall.rate < relayed.worst.rate) {
        relayed.worst = shortfall;
        relayed.heard_at = now;
    }
    // A little less than an interval, so that we do not drop every second report of a member.
    if (!is_new && now - relayed.told_at < pressure_interval() * 3 / 4) return;
    relayed.told_at = now;
    const MemberId upstream = spreader_->upstream(stream);
    const MemberId to = upstream == kNobody ? stream.publisher : upstream;
    if (to == self_) return;  // An earlier epoch of ours, in which we no longer publish.
    ++counters_.pressure_told;
    const Shortfall& worst = relayed.worst;
    outbox_.push(Send{to, wire::EventPressure{stream, worst.slowest, worst.backlog, worst.rate}});
}

}  // namespace grapevine::protocol
