#pragma once

#include <cstdint>
#include <functional>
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
    /// The item has its offset. A mark gets the first sequence that is new here.
    void add(control::LogItem& item);
    void drop(const control::LogItem& item);
    /// Whether this event or gap has been added before.
    [[nodiscard]] bool has(const control::LogItem& item) const;
    /// Shortens a run of which only the first events have been added before.
    void remove_repeats(control::LogItem& item) const;
    /// Those of channel 0. Other channels pause while nobody reads them.
    [[nodiscard]] std::vector<control::Log::StreamTail> list() const;

private:
    struct Tail {
        std::uint64_t last = 0;
        std::uint64_t offset = 0;
        std::uint64_t dropped = 0;
        WallTime seen_at;
        bool is_broken = false;
        std::uint64_t first = 0;
        std::uint64_t first_offset = 0;
    };

    void forget_idle();

    /// By epoch, publisher and channel.
    std::map<std::tuple<std::uint32_t, std::string, std::uint32_t>, Tail, std::less<>> tails_;
};

}  // namespace grapevine::client
