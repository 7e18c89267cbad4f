#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "client/cursor.hpp"
#include "control/event_id.hpp"

namespace grapevine::client {

/// A position that is valid at every daemon of an overlay, also after restarts: a position in one
/// log, and the last sequence that the reader has passed in each publisher's stream.
///
///     at:LIFE-OFFSET,PUBLISHER-EPOCH-CHANNEL:SEQUENCE,...
///
/// The entries have no order. Bounds: `kCursorStreamsMax`.
class SessionCursor {
public:
    /// Also takes a position alone, `LIFE-OFFSET`, as plain streams give it.
    [[nodiscard]] static Outcome<SessionCursor> parse(std::string_view text);

    /// Notes that the reader has passed `id`. Returns the last sequence of its stream before this
    /// call, or 0 if the stream was not known.
    std::uint64_t pass(const control::EventId& id);

    /// The reader gets no item for `id`, which it has passed. The next `change` names its stream:
    /// otherwise a reader that continues from there would see a jump, and be told of a gap.
    void hold_back(const control::EventId& id);
    /// The last sequence that was passed in the stream of `id`, or 0.
    [[nodiscard]] std::uint64_t passed(const control::EventId& id) const;
    [[nodiscard]] bool has_held_back() const { return !held_back_.empty(); }
    [[nodiscard]] bool has_streams() const { return !streams_.empty(); }

    [[nodiscard]] std::string text() const;
    /// Only the entries that an item changes: `at`, the streams held back, and the stream of `id`.
    /// Valid until the next of these calls.
    [[nodiscard]] const std::string& change();
    [[nodiscard]] const std::string& change(const control::EventId& id);

    Cursor at;

private:
    struct Passed {
        std::uint64_t sequence = 0;
        std::uint64_t offset = 0;  ///< `at` when it last changed.
    };
    /// Epoch, publisher, channel: the oldest streams come first.
    using StreamName = std::tuple<std::uint32_t, std::string, std::uint32_t>;

    void forget_idle_streams();

    std::map<StreamName, Passed, std::less<>> streams_;
    std::set<StreamName, std::less<>> held_back_;  ///< Each is in `streams_`.
    std::string change_;
};

}  // namespace grapevine::client
