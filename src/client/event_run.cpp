#include "client/event_run.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/limits.hpp"

namespace grapevine::client {

std::uint32_t count_of(const control::LogItem& item) {
    const auto* const event = std::get_if<control::LogItem::Event>(&item.what);
    return event != nullptr ? event->count : 1;
}

bool extend_run(control::LogItem::Event& run, const BatchEntry& next) {
    if (next.payload.size() > kRunPayloadBytesMax) return false;
    if (!run.is_run()) {
        if (run.payload->size() > kRunPayloadBytesMax) return false;
        auto batch = std::make_shared<Bytes>();
        constexpr std::size_t kExpectedCount = 64;  // Nothing special in this value.
        batch->reserve(std::min(kRunBytesMax, kExpectedCount * next.size()));
        append_batch_entry(*batch, {run.topic, *run.payload});
        run.payload = std::move(batch);
        run.topic.clear();
    } else if (run.count == kRunEventsMax || run.payload->size() + next.size() > kRunBytesMax) {
        return false;
    }
    append_batch_entry(*std::const_pointer_cast<Bytes>(run.payload), next);
    ++run.count;
    return true;
}

control::LogItem event_of_run(const control::LogItem& run, std::uint32_t index,
                              const BatchEntry& entry) {
    auto event = std::get<control::LogItem::Event>(run.what);
    event.count = 1;
    event.sequence += index;
    event.topic = entry.topic;
    event.payload = std::make_shared<Bytes>(entry.payload.begin(), entry.payload.end());
    return {run.offset + index, run.seen_at, std::move(event)};
}

void shorten_run(control::LogItem& run, std::uint32_t count) {
    const control::LogItem whole = run;
    std::uint32_t index = 0;
    for_each_entry(*std::get<control::LogItem::Event>(whole.what).payload,
                   [&](const BatchEntry& entry) {
                       if (index == count) run = event_of_run(whole, index, entry);
                       if (index++ > count)
                           extend_run(std::get<control::LogItem::Event>(run.what), entry);
                   });
}

}  // namespace grapevine::client
