// Frontiers: we report the events that we have, and learn what others have. See events.hpp.

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "protocol/events/events.hpp"
#include "protocol/find.hpp"
#include "wire/size.hpp"

namespace grapevine::protocol {

void Events::take(Instant now, MemberId from, const wire::EventFrontier& frontier) {
    for (const Frontier& item : frontier.items) learn(now, from, item);
    if (frontier.wants_reply) reply(from, frontier);
}

void Events::learn(Instant now, MemberId from, const Frontier& item) {
    const std::uint64_t lowest = item.lowest.value();
    const std::uint64_t highest = item.highest.value();
    if (lowest == 0 || lowest - 1 > highest || item.stream.publisher == kNobody)
        return drop_input(counters_.dropped_conflict);
    Flow* flow = find(item.stream);
    if (item.stream == own_) {
        // No member can have more events of our stream than we have.
        if (highest > flow->stream.highest()) return drop_input(counters_.dropped_conflict);
        if (unconfirmed_ && highest == flow->stream.highest()) std::erase(*unconfirmed_, from);
        return window_.confirmed(from, highest);
    }
    const bool is_empty = lowest > highest;
    if (flow == nullptr && (highest == 0 || (is_empty && is_superseded(item.stream)))) return;
    if (flow == nullptr) flow = open(now, item.stream, &item);
    if (flow == nullptr) return;
    const std::uint64_t known = flow->stream.known();
    if (!flow->stream.learn(highest)) return drop_input(counters_.dropped_conflict);
    if (highest > known) {
        flow->repair.revealed_first = known + 1;
        flow->repair.revealed_last = highest;
    }
    flow->repair.note_claim(from, lowest, highest);
    note_publisher(now, from, *flow);
    settle(now, *flow);
    turn_from(now, *flow, from);
}

template <typename IsWanted>
std::vector<Events::Frontier> Events::page(const std::vector<const Flow*>& flows,
                                           IsWanted is_wanted) {
    std::vector<Frontier> items;
    std::size_t left = kFrontierPageBytes;
    for (const Flow* flow : flows) {
        const Frontier item = frontier_of(*flow);
        if (!is_wanted(*flow, item)) continue;
        const std::size_t size = wire::encoded_size(item);
        if (size > left) break;
        left -= size;
        items.push_back(item);
        cursor_ = item.stream;
    }
    return items;
}

void Events::reply(MemberId to, const wire::EventFrontier& theirs) {
    std::map<wire::StreamId, EventSequence> known;
    std::size_t bytes = 0;
    for (const Frontier& item : theirs.items) {
        known.emplace(item.stream, item.highest);
        bytes += wire::encoded_size(item);
    }
    // A digest that leaves space in its page is complete: its sender does not know the other
    // streams. Otherwise it may be one page of several, and we add only recently active streams.
    const bool is_complete = config_.has_frontier_digests && bytes < kFrontierPageBytes * 3 / 4;
    // A newcomer never lists the streams that have ended. They must not displace those it needs.
    std::vector<const Flow*> flows = listing();
    std::ranges::stable_partition(flows, [this](const Flow* flow) { return !has_ended(*flow); });
    auto news = page(flows, [&](const Flow& flow, const Frontier& item) {
        const auto found = known.find(item.stream);
        return found == known.end() ? is_complete || is_recent(flow) : item.highest > found->second;
    });
    if (!news.empty()) outbox_.push(Send{to, wire::EventFrontier{false, std::move(news)}});
}

void Events::exchange(Instant now, MemberId peer) {
    exchange_allowed_at_ = now + config_.frontier_interval / 2;
    ++counters_.exchanges;
    wire::EventFrontier digest{true,
                               page(listing(), [](const Flow&, const Frontier&) { return true; })};
    // A digest without streams would not show to which channel it belongs.
    if (digest.items.empty() && own_.channel != 0) {
        digest.items.push_back({own_, EventSequence{1}, EventSequence{0}});
    }
    outbox_.push(Send{peer, std::move(digest)});
}

void Events::offer_newest(Instant now, MemberId peer) {
    if (now < exchange_allowed_at_) return;
    const Duration newest = 2 * config_.frontier_interval;
    wire::EventFrontier offer{true, page(listing(), [&](const Flow& flow, const Frontier&) {
                                  return now - flow.active_at < newest;
                              })};
    if (offer.items.empty()) return;
    exchange_allowed_at_ = now + config_.frontier_interval / 10;
    outbox_.push(Send{peer, std::move(offer)});
}

void Events::exchange_soon(Instant now, MemberId peer) {
    touch(now);
    if (!config_.has_frontier_digests || now < exchange_allowed_at_) return;
    exchange(now, peer);
}

void Events::peer_joined(Instant now, MemberId peer) {
    spreader_->peer_joined(now, peer);
    exchange_soon(now, peer);
    spread(now);
}

void Events::peer_left(Instant now, MemberId peer) {
    spreader_->peer_left(now, peer);
    window_.forget(peer);
    if (unconfirmed_) std::erase(*unconfirmed_, peer);
    if (const auto gathered = gathered_.find(peer); gathered != gathered_.end()) {
        gathered_count_ -= gathered->second.size();
        gathered_.erase(gathered);
        if (gathered_.empty()) gathered_at_ = kNever;
    }
    spread(now);
}

bool Events::is_superseded(wire::StreamId id) const {
    // Our own flow exists from our start, but others know of it only when it has an event.
    for (auto next = flows_.upper_bound(id); next != flows_.end(); ++next) {
        if (next->first.publisher != id.publisher) return false;
        if (next->second.stream.known() > 0) return true;
    }
    return false;
}

// Present epochs are always listed, because a member may lack their last events. Older epochs are
// listed while a member may still retain missing events.
bool Events::is_listed(const Flow& flow) const {
    if (flow.stream.known() == 0) return false;
    if (!is_superseded(flow.stream.id())) return true;
    return now_ - flow.active_at < config_.retention_age;
}

bool Events::is_recent(const Flow& flow) const {
    return now_ - flow.active_at < 10 * config_.frontier_interval;
}

Events::Frontier Events::frontier(const wire::StreamId& stream) const {
    const Flow* const flow = find_value(flows_, stream);
    return flow != nullptr ? frontier_of(*flow)
                           : Frontier{stream, EventSequence{1}, EventSequence{0}};
}

Events::Frontier Events::frontier_of(const Flow& flow) {
    return {flow.stream.id(), EventSequence{flow.stream.lowest()},
            EventSequence{flow.stream.highest()}};
}

std::vector<const Events::Flow*> Events::listing() const {
    std::vector<const Flow*> recent;
    std::vector<const Flow*> others;
    const auto list = [&](Flows::const_iterator first, Flows::const_iterator last) {
        for (auto flow = first; flow != last; ++flow) {
            if (!is_listed(flow->second)) continue;
            (is_recent(flow->second) ? recent : others).push_back(&flow->second);
        }
    };
    const auto middle = flows_.upper_bound(cursor_);
    list(middle, flows_.end());
    list(flows_.begin(), middle);
    // Recent flows differ most and come first, but some others follow: a page holds about 50.
    constexpr std::size_t kRecentMax = 25;
    std::vector<const Flow*> all;
    const auto head = static_cast<std::ptrdiff_t>(std::min(recent.size(), kRecentMax));
    all.insert(all.end(), recent.begin(), recent.begin() + head);
    all.insert(all.end(), others.begin(), others.end());
    all.insert(all.end(), recent.begin() + head, recent.end());
    return all;
}

std::uint64_t Events::summary() const {
    std::uint64_t sum = 0;
    for (const auto& [id, flow] : flows_) {
        if (flow.stream.highest() == 0 || is_superseded(id) || has_ended(flow)) continue;
        sum += mix64(mix64(mix64(id.publisher.value()) + id.epoch.value()) + flow.stream.highest());
    }
    return sum;
}

}  // namespace grapevine::protocol
