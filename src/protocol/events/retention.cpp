#include "protocol/events/retention.hpp"

#include <cassert>
#include <utility>

#include "protocol/find.hpp"

namespace grapevine::protocol {
namespace {

/// The first slot at or after `sequence`. Most searches are for an end, which needs no others.
auto slot_from(auto& slots, EventSequence sequence) {
    if (slots.empty() || slots.back().sequence < sequence) return slots.end();
    if (slots.back().sequence == sequence) return slots.end() - 1;
    if (slots.front().sequence >= sequence) return slots.begin();
    return std::ranges::partition_point(
        slots, [sequence](const auto& slot) { return slot.sequence < sequence; });
}

}  // namespace

void Retention::add(Instant now, SharedRun run) {
    const EventSequence sequence = run->last();
    const std::size_t cost = cost_of(*run);
    auto& [stream, held] = *streams_.try_emplace(run->stream).first;
    const auto next = slot_from(held.slots, run->sequence);
    if (next != held.slots.end() && next->run->sequence <= sequence) return;
    held.slots.insert(next, {sequence, std::move(run)});
    held.offers.push_back({now, sequence, cost});
    held.offered_bytes += cost;
    offered_bytes_ += cost;
    bytes_ += cost;
    ++count_;
    newest_ = stream;
    oldest_at_ = std::min(oldest_at_, now);
}

std::optional<EventKey> Retention::withdraw(Instant now) {
    auto stream = find_aged(now);
    if (stream == streams_.end() && offered_bytes_ > bytes_max_ / 8 * 7) stream = find_largest();
    if (stream == streams_.end()) {
        drop(now);
        return std::nullopt;
    }
    Held& held = stream->second;
    const Offer offer = held.offers.front();
    held.offers.pop_front();
    held.offered_bytes -= offer.cost;
    offered_bytes_ -= offer.cost;
    withdrawn_.push_back({std::min(offer.stored_at + age_, now + notice_), stream, offer.sequence});
    const Duration soon = std::min<Duration>(age_ / 10, std::chrono::seconds(30));
    if (now - offer.stored_at < soon) flooded_until_ = now + soon;
    return EventKey{stream->first, offer.sequence};
}

Retention::Streams::iterator Retention::find_aged(Instant now) {
    const Instant limit = now - age_ + notice_;
    const auto is_aged = [limit](const Held& held) {
        return !held.offers.empty() && held.offers.front().stored_at <= limit;
    };
    if (oldest_at_ > limit) return streams_.end();
    if (rounded_up(oldest_at_ + age_ - notice_) > now) {
        // Between deadlines only the active stream is checked. It drops its events one by one, so
        // that the pool can reuse each.
        const auto active = streams_.find(newest_);
        return active != streams_.end() && is_aged(active->second) ? active : streams_.end();
    }
    for (auto stream = streams_.lower_bound(aged_cursor_); stream != streams_.end(); ++stream) {
        if (!is_aged(stream->second)) continue;
        aged_cursor_ = stream->first;
        return stream;
    }
    aged_cursor_ = {};
    large_bytes_ = SIZE_MAX;
    oldest_at_ = kNever;
    for (const auto& [id, held] : streams_) {
        if (!held.offers.empty()) oldest_at_ = std::min(oldest_at_, held.offers.front().stored_at);
    }
    return streams_.end();
}

Retention::Streams::iterator Retention::find_largest() {
    const auto is_large = [this](const auto& each) { return yielding_bytes(each) > large_bytes_; };
    auto stream = std::find_if(streams_.lower_bound(largest_cursor_), streams_.end(), is_large);
    if (stream == streams_.end()) {
        std::size_t most = 0;
        for (const auto& each : streams_) most = std::max(most, yielding_bytes(each));
        large_bytes_ = most == 0 ? SIZE_MAX : most / 8 * 7;
        stream = std::ranges::find_if(streams_, is_large);
    }
    if (stream != streams_.end()) largest_cursor_ = stream->first;
    return stream;
}

std::size_t Retention::yielding_bytes(const Streams::value_type& stream) const {
    const auto& [id, held] = stream;
    if (held.offers.empty() || (id == newest_ && held.offers.size() == 1)) return 0;
    // A retention that is smaller than two events has no room for a reserve.
    const bool is_reserved = id == reserved_for_ && held.offered_bytes <= bytes_max_ / 2 &&
                             held.offered_bytes - held.offers.back().cost <= reserved_bytes_;
    return is_reserved ? 0 : held.offered_bytes;
}

std::optional<Retention::Flood> Retention::flood(Instant now) const {
    if (now >= flooded_until_ || streams_.empty()) return std::nullopt;
    const auto largest = std::ranges::max_element(
        streams_, {}, [](const auto& each) { return each.second.offered_bytes; });
    return Flood{largest->first, largest->second.offered_bytes};
}

void Retention::drop(Instant now) {
    while (!withdrawn_.empty() && (withdrawn_.front().drop_at <= now || bytes_ > bytes_max_)) {
        const Withdrawn oldest = withdrawn_.front();
        withdrawn_.pop_front();
        remove(oldest.stream->second, oldest.sequence);
        if (oldest.stream->second.slots.empty()) streams_.erase(oldest.stream);
    }
}

void Retention::remove(Held& held, EventSequence sequence) {
    const auto slot = slot_from(held.slots, sequence);
    assert(slot != held.slots.end() && slot->sequence == sequence);
    bytes_ -= cost_of(*slot->run);
    --count_;
    pool_.give_back(std::move(slot->run));
    held.slots.erase(slot);
}

template <typename IsKept>
std::vector<EventKey> Retention::filter(IsKept is_kept) {
    std::vector<EventKey> dropped;
    const auto keeps = [&](Streams::value_type& stream, EventSequence sequence) {
        if (is_kept(*slot_from(stream.second.slots, sequence)->run)) return true;
        dropped.push_back({stream.first, sequence});
        remove(stream.second, sequence);
        return false;
    };
    for (const Withdrawn& each : std::exchange(withdrawn_, {})) {
        if (keeps(*each.stream, each.sequence)) withdrawn_.push_back(each);
    }
    for (auto& stream : streams_) {
        Held& held = stream.second;
        for (const Offer& offer : std::exchange(held.offers, {})) {
            if (keeps(stream, offer.sequence)) {
                held.offers.push_back(offer);
                continue;
            }
            held.offered_bytes -= offer.cost;
            offered_bytes_ -= offer.cost;
        }
    }
    std::erase_if(streams_, [](const auto& stream) { return stream.second.slots.empty(); });
    large_bytes_ = SIZE_MAX;
    if (!dropped.empty()) flooded_until_ = {};
    // Wiped payloads must not stay in memory.
    pool_ = {};
    return dropped;
}

void Retention::keep_only(wire::StreamId stream) {
    filter([stream](const Run& event) { return event.stream == stream; });
}

std::vector<EventKey> Retention::drop_published_before(WallTime before) {
    auto dropped = filter([before](const Run& event) { return event.published_at >= before; });
    std::ranges::sort(dropped);
    return dropped;
}

Instant Retention::deadline() const {
    const Instant withdraw_at = oldest_at_ == kNever ? kNever : oldest_at_ + age_ - notice_;
    return rounded_up(
        std::min(withdraw_at, withdrawn_.empty() ? kNever : withdrawn_.front().drop_at));
}

// Otherwise each event of a stream would wake the daemon twice more when it is old.
Instant Retention::rounded_up(Instant time) const {
    const Duration step = notice_ / 4;
    if (time == kNever || step == Duration::zero()) return time;
    return time + (step - time.time_since_epoch() % step) % step;
}

const Run* Retention::at_or_after(wire::StreamId stream, EventSequence sequence) const {
    const Held* held = find_value(streams_, stream);
    if (held == nullptr) return nullptr;
    const auto slot = slot_from(held->slots, sequence);
    return slot == held->slots.end() ? nullptr : slot->run.get();
}

void Retention::check_invariants() const {
    std::size_t count = 0;
    std::size_t offered = 0;
    for (const auto& stream : streams_) {
        assert(!stream.second.slots.empty());
        assert(bytes_ <= bytes_max_ || yielding_bytes(stream) == 0);
        count += stream.second.slots.size();
        offered += stream.second.offers.size();
    }
    assert(count_ == count && offered + withdrawn_.size() == count);
    assert(offered_bytes_ <= bytes_);
    assert(streams_.empty() == (bytes_ == 0));
}

}  // namespace grapevine::protocol
