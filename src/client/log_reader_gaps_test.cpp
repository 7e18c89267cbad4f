// Transcripts of what a reader reports for a gap or a mark in its log: testdata/gaps.txt.

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "client/event_log.hpp"
#include "client/log_reader.hpp"
#include "client/stream_break.hpp"
#include "support/transcript.hpp"

namespace grapevine::client::log_reader_gaps_test {
namespace {

using namespace std::chrono_literals;
using control::LogItem;
using Kind = LogItem::Gap::Kind;

constexpr const char* kPublisher = "00000000000000aa";

struct Notices final : LogReader::Sink {
    void take(const LogItem& item, std::string_view /*cursor*/) override {
        const auto& gap = std::get<LogItem::Gap>(item.what);
        text += fmt::format("gap {}-{}{}, ", gap.first, gap.last,
                            gap.is_by_restart ? " by restart" : "");
    }
    void take(const Missed& missed, std::string_view /*cursor*/) override {
        if (missed.cause == Missed::Cause::publisher_restart) text += "missed publisher_restart, ";
        if (missed.cause == Missed::Cause::late_contact) text += "missed late_contact, ";
    }

    std::string text;
};

struct Subscriber {
    const char* name;
    const char* cursor;  ///< Empty for a subscriber that begins "now".
    LogReader::Memory memory = LogReader::Memory::sequences;
};

std::string outcome_of(const Subscriber& subscriber, LogItem::Gap gap, Duration age) {
    const Instant now{1h};
    const auto log = std::make_shared<EventLog>(EventLog::Limits(), "log", [now] { return now; });
    ReaderStart start;
    if (*subscriber.cursor != '\0') start.cursor = SessionCursor::parse(subscriber.cursor).value();
    LogReader reader(log, {{"t"}}, start, subscriber.memory);
    Notices notices;
    reader.read(64, SIZE_MAX, notices);
    gap.existed_at = now - age;
    log->append(now, {0, {}, gap});
    reader.read(64, SIZE_MAX, notices);
    constexpr std::array kPositions{"told", "due", "doubtful"};
    return fmt::format("{}position {}{}", notices.text,
                       kPositions.at(std::to_underlying(reader.take_position())),
                       reader.has_untold_sequences() ? ", held back" : "");
}

/// A command names the kind of the item, and may add "by restart" and "old".
std::string play(std::string_view command) {
    LogItem::Gap gap{kPublisher, 1, 1, 9};
    if (command.starts_with("expired")) gap.kind = Kind::expired;
    if (command.starts_with("ended")) gap.kind = Kind::ended;
    if (command.starts_with("broken")) gap = {kPublisher, 1, 1, 0, 0, Kind::broken};
    gap.is_by_restart = command.contains("by restart");
    const std::string passed_all =
        fmt::format("at:old-9,{0}-1-0:9,{0}-1-{1}:1", kPublisher, wire::kStateChannel);
    std::string lines;
    for (const Subscriber& each : std::initializer_list<Subscriber>{
             {"began now", ""},
             {"began now, no sequences", "", LogReader::Memory::nothing},
             {"resumed", "at:old-9"},
             {"resumed, passed some", "at:old-9,00000000000000aa-1-0:4"},
             {"resumed, passed all", passed_all.c_str()}}) {
        lines += fmt::format("{:<25}{}\n", each.name,
                             outcome_of(each, gap, command.contains("old") ? 1s : 0s));
    }
    return lines;
}

TEST(LogReaderGaps, transcripts) {
    grapevine::testing::run_transcripts("src/client/testdata", "gaps", [] { return play; });
}

}  // namespace
}  // namespace grapevine::client::log_reader_gaps_test
