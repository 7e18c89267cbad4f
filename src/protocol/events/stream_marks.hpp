#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/containers/sliding_queue.hpp"
#include "protocol/events/stream_ends.hpp"
#include "wire/messages.hpp"

namespace grapevine::protocol {

/// Events of a stream that this member has never followed, and will not get. Unlike a gap, a mark
/// is no loss by itself: a subscriber may have had them before a restart, or have begun after them.
struct StreamMark {
    enum class Kind : std::uint8_t {
        expired,  ///< No member retained the events up to `last` when we met the stream.
        ended,    ///< The same, and the publisher has said where the stream ended.
        broken,   ///< The publisher has restarted, and its last events are unknown or overtaken.
    };
    Kind kind = Kind::expired;
    wire::StreamId stream;
    std::uint64_t last = 0;  ///< 0 if it is broken.
    Instant existed_at;      ///< They were published by then.
    /// We lack them because we were not running, and not because their publisher has stopped.
    bool is_before_start = false;
};

/// What `Events` still has to report about the starts and ends of streams. It does not know how
/// far a stream is: `Events` says when a mark is due.
///
/// Memory: kStreamsMax starts, as many ends, and an epoch for each member that has announced ends.
class StreamMarks {
public:
    struct End {
        std::uint64_t last = 0;
        Instant existed_at;
        Instant learned_at;
        bool is_before_start = false;
    };

    /// Takes each end once. One that is not known gives its mark at once.
    void take_ends(Instant now, MemberId publisher, const std::vector<StreamEnd>& ends,
                   bool is_before_start);
    void forget(MemberId publisher) { newest_ends_.erase(publisher); }
    /// The stream is older than this member, and its first events may be left out.
    void expect_start(wire::StreamId stream);
    /// Emits `mark`, with what is known of its end, unless it covers no event.
    void report(StreamMark mark);
    /// Emits a mark that says only that events of `stream` may be lost or late.
    void report_break(wire::StreamId stream, Instant now) {
        outbox_.push_back(StreamMark{StreamMark::Kind::broken, stream, 0, now});
    }
    /// All events up to the end were delivered or reported.
    void reach_end(wire::StreamId stream) { ends_.erase(stream); }

    [[nodiscard]] const std::set<wire::StreamId>& starts() const { return starts_; }
    [[nodiscard]] const std::map<wire::StreamId, End>& ends() const { return ends_; }
    [[nodiscard]] std::optional<StreamMark> poll();
    [[nodiscard]] bool has_actions() const { return !outbox_.empty(); }

private:
    std::set<wire::StreamId> starts_;
    std::map<wire::StreamId, End> ends_;
    std::map<MemberId, Epoch> newest_ends_;
    SlidingQueue<StreamMark> outbox_;
};

}  // namespace grapevine::protocol
