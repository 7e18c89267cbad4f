#pragma once

#include "control/log.hpp"
#include "control/members.hpp"
#include "protocol/events/causal.hpp"
#include "protocol/events/stream_marks.hpp"

// Gaps and marks as items of the log. `lead` is how far the log's clock is ahead of the overlay's.
namespace grapevine::overlay {

inline control::LogItem::Gap log_gap_of(const protocol::Causal::Gap& gap, Duration lead) {
    return {.publisher = control::id_text(gap.stream.publisher),
            .epoch = gap.stream.epoch.value(),
            .first = gap.first.value(),
            .last = gap.last.value(),
            .channel = gap.stream.channel,
            .is_by_restart = gap.ended_at.has_value(),
            .existed_at = gap.ended_at ? *gap.ended_at + lead : kNever};
}

inline control::LogItem::Gap log_gap_of(const protocol::StreamMark& mark, Duration lead) {
    using From = protocol::StreamMark::Kind;
    using To = control::LogItem::Gap::Kind;
    return {.publisher = control::id_text(mark.stream.publisher),
            .epoch = mark.stream.epoch.value(),
            .first = 1,
            .last = mark.last,
            .kind = mark.kind == From::broken  ? To::broken
                    : mark.kind == From::ended ? To::ended
                                               : To::expired,
            .is_by_restart = !mark.is_before_start,
            .existed_at = mark.existed_at + lead};
}

}  // namespace grapevine::overlay
