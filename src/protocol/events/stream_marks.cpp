#include "protocol/events/stream_marks.hpp"

#include "base/mutant.hpp"
#include "protocol/limits.hpp"

namespace grapevine::protocol {

void StreamMarks::take_ends(Instant now, MemberId publisher, const std::vector<StreamEnd>& ends,
                            bool is_before_start) {
    for (const StreamEnd& end : ends) {
        Epoch& newest = newest_ends_[publisher];
        if (end.epoch <= newest) continue;
        newest = end.epoch;
        const wire::StreamId stream{publisher, end.epoch};
        if (!end.last || ends_.size() >= kStreamsMax) {
            outbox_.push_back(
                StreamMark{StreamMark::Kind::broken, stream, 0, end.existed_at, is_before_start});
        } else if (!GV_MUTANT(forget_known_end)) {
            ends_[stream] = {*end.last, end.existed_at, now, is_before_start};
        }
    }
}

void StreamMarks::expect_start(wire::StreamId stream) {
    if (stream.channel == 0 && starts_.size() < kStreamsMax) starts_.insert(stream);
}

void StreamMarks::report(StreamMark mark) {
    starts_.erase(mark.stream);
    if (const auto end = ends_.find(mark.stream); end != ends_.end()) {
        mark.is_before_start = end->second.is_before_start;
        if (mark.last >= end->second.last) {
            mark.kind = StreamMark::Kind::ended;
            mark.existed_at = end->second.existed_at;
        }
    }
    if (mark.last > 0) outbox_.push_back(mark);
}

std::optional<StreamMark> StreamMarks::poll() {
    if (outbox_.empty()) return std::nullopt;
    const StreamMark mark = outbox_.front();
    outbox_.pop_front();
    return mark;
}

}  // namespace grapevine::protocol
