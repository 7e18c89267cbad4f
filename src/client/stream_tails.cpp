#include "client/stream_tails.hpp"

#include <algorithm>
#include <optional>

#include "client/event_run.hpp"
#include "client/limits.hpp"
#include "client/stream_break.hpp"

namespace grapevine::client {
namespace {

struct StreamPlace {
    std::tuple<const std::uint32_t&, const std::string&, const std::uint32_t&> stream;
    std::uint64_t sequence = 0;
    bool is_broken = false;
};

/// Of an event, or of the last event of a gap. Sequences of a gossiperl overlay name no event.
std::optional<StreamPlace> place_of(const control::LogItem& item) {
    using Gap = control::LogItem::Gap;
    if (const auto* const gap = std::get_if<Gap>(&item.what)) {
        return StreamPlace{std::tie(gap->epoch, gap->publisher, gap->channel), gap->last,
                           gap->kind == Gap::Kind::broken};
    }
    const auto* const event = std::get_if<control::LogItem::Event>(&item.what);
    if (event == nullptr || event->epoch == 0) return std::nullopt;
    return StreamPlace{std::tie(event->epoch, event->publisher, event->channel),
                       event->sequence + event->entries.count - 1};
}

}  // namespace

void StreamTails::add(control::LogItem& item) {
    const auto place = place_of(item);
    if (!place) return;
    auto known = tails_.find(place->stream);
    if (known == tails_.end()) {
        known = tails_.try_emplace(place->stream).first;
        known->second.place = recent_.emplace(recent_.end(), &known->first, &known->second);
    }
    Tail& tail = known->second;
    recent_.splice(recent_.end(), recent_, tail.place);
    auto* const gap = std::get_if<control::LogItem::Gap>(&item.what);
    if (gap != nullptr && gap->kind != control::LogItem::Gap::Kind::lost)
        gap->first = tail.last + 1;
    if (gap == nullptr && tail.first_offset == 0) {
        tail.first = place->sequence + 1 - count_of(item);
        tail.first_offset = item.offset;
    }
    if (gap == nullptr) tail.is_gap_expected = false;
    tail.last = std::max(tail.last, place->sequence);
    tail.offset = item.offset + count_of(item) - 1;
    tail.seen_at = item.seen_at;
    tail.is_broken |= place->is_broken;
    if (tails_.size() > kCursorStreamsMax) forget_idle();
}

void StreamTails::forget_idle() {
    for (std::size_t count = 0; count < kCursorStreamsMax / 4; ++count) {
        tails_.erase(tails_.find(*recent_.front().first));
        recent_.pop_front();
    }
}

void StreamTails::drop(const control::LogItem& item) {
    const auto place = place_of(item);
    const auto known = place ? tails_.find(place->stream) : tails_.end();
    if (known != tails_.end())
        known->second.dropped = std::max(known->second.dropped, place->sequence);
}

bool StreamTails::has(const control::LogItem& item) const {
    const auto place = place_of(item);
    const auto known = place ? tails_.find(place->stream) : tails_.end();
    if (known == tails_.end()) return false;
    return place->is_broken ? known->second.is_broken : place->sequence <= known->second.last;
}

void StreamTails::remove_repeats(control::LogItem& item) const {
    const auto place = count_of(item) > 1 ? place_of(item) : std::nullopt;
    const auto known = place ? tails_.find(place->stream) : tails_.end();
    if (known == tails_.end() || known->second.last >= place->sequence) return;
    const std::uint64_t fresh = place->sequence - known->second.last;
    if (fresh < count_of(item))
        shorten_run(item, count_of(item) - static_cast<std::uint32_t>(fresh));
}

std::vector<control::Log::StreamTail> StreamTails::list() const {
    std::vector<control::Log::StreamTail> all;
    for (const auto& [stream, tail] : tails_) {
        const auto& [epoch, publisher, channel] = stream;
        if (tail.is_broken)
            all.push_back({break_of(publisher, epoch), tail.offset, 0, tail.seen_at});
        if (channel == 0 && tail.last > 0)
            all.push_back({{publisher, epoch, tail.last},
                           tail.offset,
                           tail.dropped,
                           tail.seen_at,
                           tail.first,
                           tail.first_offset});
    }
    return all;
}

void StreamTails::append_since(std::uint64_t offset,
                               std::vector<control::EventId>& last_events) const {
    for (auto each = recent_.rbegin(); each != recent_.rend() && each->second->offset >= offset;
         ++each) {
        const auto& [epoch, publisher, channel] = *each->first;
        last_events.push_back({publisher, epoch, each->second->last, channel});
    }
}

bool StreamTails::is_continued_by(const control::LogItem::Event& run) const {
    if (run.epoch == 0) return true;
    const auto known = tails_.find(std::tie(run.epoch, run.publisher, run.channel));
    return known != tails_.end() && known->second.last + 1 == run.sequence &&
           !known->second.is_gap_expected;
}

void StreamTails::expect_gaps(const std::function<bool(const control::EventId&)>& is_behind) {
    for (auto& [stream, tail] : tails_) {
        const auto& [epoch, publisher, channel] = stream;
        tail.is_gap_expected |= is_behind({publisher, epoch, tail.last, channel});
    }
}

}  // namespace grapevine::client
