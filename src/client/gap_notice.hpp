#pragma once

#include <cstdint>

#include "control/log.hpp"

namespace grapevine::client {

/// Whether a subscriber should get the whole cursor soon, because it has moved without an item.
enum class ReaderPosition : std::uint8_t {
    told,
    due,
    /// The cursor has moved over events from before the daemon's start that it did not name. A
    /// subscriber that is older than the daemon has lost them.
    doubtful,
};

/// What one reader knows about a gap or a mark (protocol/events/stream_marks.hpp) in its log.
struct GapCase {
    /// How many events of the stream the reader's cursor has passed, up to the end of the gap.
    enum class Passed : std::uint8_t { none, some, all };

    control::LogItem::Gap::Kind kind = control::LogItem::Gap::Kind::lost;
    bool is_by_restart = false;  ///< The publisher has restarted.
    Passed passed = Passed::none;
    /// The reader began "now", and the events existed before that.
    bool is_before_begin = false;
    /// The events existed before the reader was opened, or before its last `late_contact`.
    bool is_before_notice = false;
};

/// What the subscriber receives.
struct GapNotice {
    enum class Item : std::uint8_t { none, gap, gap_by_restart, publisher_restart, late_contact };

    Item item = Item::none;
    ReaderPosition position = ReaderPosition::told;
};

/// Decides whether a gap or a mark is a loss for a reader. The first line that applies counts.
/// testdata/gaps.txt shows all cases.
constexpr GapNotice notice_for(const GapCase& of) {
    using enum GapNotice::Item;
    using enum ReaderPosition;
    using Kind = control::LogItem::Gap::Kind;
    using Passed = GapCase::Passed;
    const ReaderPosition moved = of.is_by_restart ? due : doubtful;

    if (of.passed == Passed::all) return {none, told};
    if (of.kind == Kind::broken && of.is_before_notice) return {none, moved};
    if (of.kind == Kind::broken) return {publisher_restart, moved};
    if (of.is_before_begin) return {none, due};
    if (of.kind == Kind::lost || of.passed == Passed::some) return {gap, told};
    if (of.is_before_notice) return {none, moved};
    if (of.kind == Kind::ended) return {gap_by_restart, moved};
    return {late_contact, told};
}

}  // namespace grapevine::client
