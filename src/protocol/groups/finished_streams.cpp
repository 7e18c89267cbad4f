#include "protocol/groups/finished_streams.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "base/mutant.hpp"
#include "protocol/groups/hex_words.hpp"
#include "protocol/groups/limits.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol {
namespace {

/// A stream has more than one range only if all copies of some jobs were lost.
constexpr std::size_t kFinishedRangesMax = 32;

std::string finished_key(wire::GroupId group, const wire::StreamId& stream) {
    return fmt::format("{}{:08x}/{:016x}{:08x}", FinishedStreams::kPrefix, group.value(),
                       stream.publisher.value(), stream.epoch.value());
}

std::string finished_text(const JobStream& state) {
    std::string text;
    std::size_t count = 0;
    for (const wire::JobSpan& span : state.spans()) {
        if (span.row.turn == 0 && count++ < kFinishedRangesMax)
            text += fmt::format("{:x} {:x} ", span.first, span.last);
    }
    return text;
}

}  // namespace

bool FinishedStreams::merge_into(Instant now, wire::GroupId group, const wire::StreamId& stream,
                                 JobStream& state) const {
    const auto entry = map_.find(clock_.moment(now), finished_key(group, stream));
    if (!entry || GV_MUTANT(ignore_finished_streams)) return false;
    bool is_changed = false;
    for (std::string_view text = entry->value; !text.empty();) {
        const JobStream::Range range{pop_hex<std::uint64_t>(text), pop_hex<std::uint64_t>(text)};
        if (range.first > 0 && range.first <= range.last && range.last <= kJobSequenceMax)
            is_changed |= state.finish(range);
    }
    return is_changed;
}

bool FinishedStreams::has(Instant now, wire::GroupId group, const wire::StreamId& stream,
                          const JobStream& state) const {
    const auto entry = map_.find(clock_.moment(now), finished_key(group, stream));
    return (entry ? entry->value : std::string()) == finished_text(state);
}

Outcome<void> FinishedStreams::record(Instant now, wire::GroupId group,
                                      const wire::StreamId& stream, const JobStream& state) {
    const Moment moment = clock_.moment(now);
    // Deleted and expired keys count for `list`, so one page may not have all.
    std::vector<StateEntry> all;
    std::string after;
    do {
        SharedMap::Page page = map_.list(moment, kPrefix, after, kFinishedStreamsMax, SIZE_MAX);
        std::ranges::move(page.entries, std::back_inserter(all));
        after = std::move(page.next);
    } while (!after.empty());
    if (all.size() >= kFinishedStreamsMax) {
        const auto oldest = std::ranges::min_element(all, {}, &StateEntry::version);
        GV_TRY(map_.erase(moment, oldest->key, std::nullopt));
    }
    GV_TRY(map_.put(moment, finished_key(group, stream), finished_text(state),
                    {.lifetime_ms = kLifetime / std::chrono::milliseconds(1)}));
    return {};
}

}  // namespace grapevine::protocol
