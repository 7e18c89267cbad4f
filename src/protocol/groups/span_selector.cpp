#include "protocol/groups/span_selector.hpp"

#include <algorithm>
#include <utility>

#include "wire/size.hpp"

namespace grapevine::protocol {
namespace {

/// Adds consecutive spans of `from`, around its end, to the selection. Returns their bytes.
std::size_t take_slice(const std::vector<wire::JobSpan>& from, std::size_t bytes_max,
                       SpanSelector::Selection& selection, Random& random) {
    // A small state needs no choice, so its notes do not depend on the random numbers.
    constexpr std::size_t kSpanBytesMax = 40;
    const std::size_t first =
        from.size() * kSpanBytesMax <= bytes_max ? 0 : random.below(from.size());
    std::size_t bytes = 0;
    for (std::size_t count = 0; count < from.size(); ++count) {
        const wire::JobSpan& span = from[(first + count) % from.size()];
        const std::size_t size = wire::encoded_size(span);
        if (bytes + size > bytes_max) {
            selection.is_whole = false;
            break;
        }
        bytes += size;
        selection.spans.push_back(span);
    }
    return bytes;
}

}  // namespace

void SpanSelector::advance(const JobStream& state) {
    if (++round_ % kRoundsOfSnapshot != 0 || older_.version == state.version()) return;
    older_ = std::exchange(newer_, {state.version(), state.spans()});
}

SpanSelector::Selection SpanSelector::select(const JobStream& state, Budget budget,
                                             Random& random) const {
    Selection selection;
    std::vector<wire::JobSpan> recent;
    std::vector<wire::JobSpan> old;
    auto earlier = older_.spans.begin();
    for (const wire::JobSpan& span : state.spans()) {
        while (earlier != older_.spans.end() && earlier->first < span.first) ++earlier;
        if (span.row.turn > 0 && !(span.row.failures > 0 && span.row.is_resting)) {
            selection.spans.push_back(span);
            budget.bytes -= std::min(budget.bytes, wire::encoded_size(span));
        } else {
            (earlier != older_.spans.end() && *earlier == span ? old : recent).push_back(span);
        }
    }
    budget.bytes -= take_slice(recent, budget.bytes, selection, random);
    take_slice(old, std::min(budget.bytes, budget.old_bytes), selection, random);
    std::ranges::sort(selection.spans, {}, &wire::JobSpan::first);
    return selection;
}

bool SpanSelector::is_idle(const JobStream& state) const {
    return older_.version == state.version() && round_ % kRoundsOfSnapshot != 0 &&
           state.parked_count() > 0 && state.parked_count() == state.count_unfinished() &&
           state.load().empty();
}

}  // namespace grapevine::protocol
