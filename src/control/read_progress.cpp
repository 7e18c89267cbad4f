#include "control/read_progress.hpp"

#include <algorithm>

#include "control/limits.hpp"

namespace grapevine::control {

void ReadProgress::add(const Range& range) {
    const bool continues = !unread_.empty() && unread_.back().end == range.first;
    if (!continues && unread_.size() < kUnreadRangesMax) return unread_.push_back(range);
    unread_.back().end = range.end;
    unread_.back().count += range.count;
}

void ReadProgress::read_to(Instant now, std::uint64_t offset) {
    if (unread_.empty() || offset <= unread_.front().first) return;
    has_read_ = true;
    moved_at_ = now;
    std::erase_if(unread_, [&](const Range& range) { return range.end <= offset; });
    if (unread_.empty() || offset <= unread_.front().first) return;
    Range& begun = unread_.front();
    begun = {offset, begun.end, std::min(begun.count, begun.end - offset)};
}

void ReadProgress::rewind(std::uint64_t offset) {
    std::erase_if(unread_, [&](const Range& range) { return range.first >= offset; });
    if (unread_.empty() || unread_.back().end <= offset) return;
    Range& last = unread_.back();
    last = {last.first, offset, std::min(last.count, offset - last.first)};
}

std::uint64_t ReadProgress::waiting_count() const {
    std::uint64_t count = 0;
    for (const Range& range : unread_) count += range.count;
    return count;
}

std::optional<std::uint64_t> ReadProgress::waiting_from() const {
    return unread_.empty() ? std::nullopt : std::optional(unread_.front().first);
}

}  // namespace grapevine::control
