#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "control/log.hpp"

namespace grapevine::client {

/// How far each publisher's stream has come in one log. It outlasts the items, so a new cursor can
/// name all streams, and a restarted daemon can compare it with what other members have.
///
/// Memory: kCursorStreamsMax streams.
class StreamTails {
public:
    StreamTails() = default;
    StreamTails(const StreamTails&) = delete;
    StreamTails& operator=(const StreamTails&) = delete;

    /// The item has its offset. A mark gets the first sequence that is new here.
    void add(control::LogItem& item);
    void drop(const control::LogItem& item);
    /// Whether this event or gap has been added before.
    [[nodiscard]] bool has(const control::LogItem& item) const;
    /// Shortens a run of which only the first events have been added before.
    void remove_repeats(control::LogItem& item) const;
    /// Those of channel 0. Other channels pause while nobody reads them.
    [[nodiscard]] std::vector<control::Log::StreamTail> list() const;
    /// Appends the last event of each stream that has an item at or after `offset`. It takes a time
    /// that grows only with their number.
    void append_since(std::uint64_t offset, std::vector<control::EventId>& last_events) const;
    /// Whether no reader at the end of the log can find a gap before these events.
    [[nodiscard]] bool is_continued_by(const control::LogItem::Event& run) const;
    /// See control::Log.
    void expect_gaps(const std::function<bool(const control::EventId&)>& is_behind);

private:
    struct Tail;
    /// Epoch, publisher and channel.
    using Name = std::tuple<std::uint32_t, std::string, std::uint32_t>;
    using Recent = std::list<std::pair<const Name*, const Tail*>>;
    struct Tail {
        std::uint64_t last = 0;
        std::uint64_t offset = 0;
        std::uint64_t dropped = 0;
        WallTime seen_at;
        bool is_broken = false;
        std::uint64_t first = 0;
        std::uint64_t first_offset = 0;
        bool is_gap_expected = false;  ///< By a reader that is behind `last`.
        Recent::iterator place;
    };

    void forget_idle();

    std::map<Name, Tail, std::less<>> tails_;
    Recent recent_;  ///< All of `tails_`, by offset.
};

}  // namespace grapevine::client
