#include "client/event_run.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits.hpp"

namespace grapevine::client {

std::uint32_t count_of(const control::LogItem& item) {
    const auto* const event = std::get_if<control::LogItem::Event>(&item.what);
    return event != nullptr ? event->entries.count : 1;
}

bool extend_run(control::LogItem::Event& run, const BatchEntry& next) {
    SharedBatch& entries = run.entries;
    if (!fits_run(entries.front(), entries.count, entries.view().size(), next)) return false;
    if (entries.bytes.use_count() > 1) {
        auto own = std::make_shared<Bytes>();
        constexpr std::size_t kExpectedCount = 64;  // Nothing special in this value.
        own->reserve(std::min(kRunBytesMax, kExpectedCount * next.size()));
        own->assign(entries.bytes->begin(), entries.bytes->end());
        entries.bytes = std::move(own);
    }
    append_batch_entry(*std::const_pointer_cast<Bytes>(entries.bytes), next);
    ++entries.count;
    return true;
}

control::LogItem event_of_run(const control::LogItem& run, std::uint32_t index,
                              const BatchEntry& entry) {
    auto event = std::get<control::LogItem::Event>(run.what);
    event.sequence += index;
    event.entries = SharedBatch::of(entry);
    return {run.offset + index, run.seen_at, std::move(event)};
}

void shorten_run(control::LogItem& run, std::uint32_t count) {
    auto& event = std::get<control::LogItem::Event>(run.what);
    run.offset += count;
    event.sequence += count;
    event.entries = event.entries.part(count, event.entries.count - count);
}

}  // namespace grapevine::client
