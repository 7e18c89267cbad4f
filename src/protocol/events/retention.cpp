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

void Retention::add(Instant now, SharedEvent event) {
    const EventSequence sequence = event->sequence;
    const std::size_t cost = cost_of(*event);
    const auto stream = streams_.try_emplace(event->stream).first;
    SlidingQueue<Slot>& slots = stream->second;
    const auto next = slot_from(slots, sequence);
    if (next != slots.end() && next->sequence == sequence) return;
    slots.insert(next, {sequence, std::move(event)});
    bytes_ += cost;
    offered_bytes_ += cost;
    order_.push_back({now, stream, sequence, cost});
}

std::optional<EventKey> Retention::withdraw(Instant now) {
    // The newest event is kept and offered whatever its size, but no event after its age limit.
    if (withdrawn_count_ < order_.size()) {
        const Entry& oldest = order_[withdrawn_count_];
        const bool is_old = oldest.stored_at + age_ - notice_ <= now;
        const bool is_newest = withdrawn_count_ + 1 == order_.size();
        if (is_old || (!is_newest && offered_bytes_ > bytes_max_ / 8 * 7)) {
            offered_bytes_ -= oldest.cost;
            ++withdrawn_count_;
            return EventKey{oldest.stream->first, oldest.sequence};
        }
    }
    drop(now);
    return std::nullopt;
}

void Retention::drop(Instant now) {
    while (withdrawn_count_ > 0) {
        const bool is_old = order_.front().stored_at + age_ <= now;
        if (!is_old && bytes_ <= bytes_max_) break;
        remove(order_.front());
        order_.pop_front();
        --withdrawn_count_;
    }
}

void Retention::remove(const Entry& entry) {
    SlidingQueue<Slot>& slots = entry.stream->second;
    const auto slot = slot_from(slots, entry.sequence);
    assert(slot != slots.end() && slot->sequence == entry.sequence);
    bytes_ -= entry.cost;
    pool_.give_back(std::move(slot->event));
    slots.erase(slot);
    if (slots.empty()) streams_.erase(entry.stream);
}

template <typename IsKept>
std::vector<EventKey> Retention::filter(IsKept is_kept) {
    std::vector<EventKey> dropped;
    SlidingQueue<Entry> kept;
    std::size_t withdrawn = 0;
    for (std::size_t at = 0; at < order_.size(); ++at) {
        const Entry& entry = order_[at];
        const bool is_offered = at >= withdrawn_count_;
        if (is_kept(*slot_from(entry.stream->second, entry.sequence)->event)) {
            kept.push_back(entry);
            if (!is_offered) ++withdrawn;
            continue;
        }
        if (is_offered) offered_bytes_ -= entry.cost;
        dropped.push_back({entry.stream->first, entry.sequence});
        remove(entry);
    }
    order_ = std::move(kept);
    withdrawn_count_ = withdrawn;
    // Wiped payloads must not stay in memory.
    pool_ = {};
    return dropped;
}

void Retention::keep_only(wire::StreamId stream) {
    filter([stream](const Event& event) { return event.stream == stream; });
}

std::vector<EventKey> Retention::drop_published_before(WallTime before) {
    auto dropped = filter([before](const Event& event) { return event.published_at >= before; });
    std::ranges::sort(dropped);
    return dropped;
}

Instant Retention::deadline() const {
    Instant deadline = kNever;
    if (withdrawn_count_ > 0) deadline = order_.front().stored_at + age_;
    if (withdrawn_count_ < order_.size()) {
        deadline = std::min(deadline, order_[withdrawn_count_].stored_at + age_ - notice_);
    }
    // Otherwise each event of a stream would wake the daemon twice more when it is old.
    const Duration step = notice_ / 4;
    if (deadline == kNever || step == Duration::zero()) return deadline;
    return deadline + (step - deadline.time_since_epoch() % step) % step;
}

const Event* Retention::at_or_after(wire::StreamId stream, EventSequence sequence) const {
    const SlidingQueue<Slot>* slots = find_value(streams_, stream);
    if (slots == nullptr) return nullptr;
    const auto slot = slot_from(*slots, sequence);
    return slot == slots->end() ? nullptr : slot->event.get();
}

void Retention::check_invariants() const {
    std::size_t count = 0;
    for (const auto& [stream, slots] : streams_) {
        assert(!slots.empty());
        count += slots.size();
    }
    assert(order_.size() == count);
    assert(withdrawn_count_ <= count);
    assert(bytes_ <= bytes_max_ || count - withdrawn_count_ <= 1);
    assert(offered_bytes_ <= bytes_);
    assert(streams_.empty() == (bytes_ == 0));
}

}  // namespace grapevine::protocol
