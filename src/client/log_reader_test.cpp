#include "client/log_reader.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "client/event_log.hpp"
#include "client/limits.hpp"

namespace grapevine::client::log_reader_test {
namespace {

using namespace std::chrono_literals;
using control::LogItem;

constexpr const char* kPublisher = "00000000000000aa";

struct Readers : ::testing::Test, LogReader::Sink {
    void take(const LogItem& item, std::string_view /*cursor*/) override {
        const auto* const gap = std::get_if<LogItem::Gap>(&item.what);
        seen += gap ? fmt::format("gap {}-{};", gap->first, gap->last)
                    : fmt::format("{};", std::get<LogItem::Event>(item.what).sequence);
    }
    void take(const Missed& missed, std::string_view /*cursor*/) override {
        seen += missed.is_covered ? "covered;" : "missed;";
    }
    LogReader open(const std::string& cursor = {}) const {
        ReaderStart start;
        if (!cursor.empty()) start.cursor = SessionCursor::parse(cursor).value();
        return {log, {{"t"}}, start, LogReader::Memory::sequences};
    }
    std::string read(LogReader reader) {
        while (!reader.is_at_end()) reader.read(64, SIZE_MAX, *this);
        return std::exchange(seen, {});
    }
    void add(std::uint64_t sequence, Duration age = {}, std::uint32_t epoch = 1) {
        LogItem::Event event{kPublisher, epoch, sequence, {}, SharedBatch::of({"t", {}})};
        event.existed_at = now - age;
        log->append(now, {0, {}, event});
    }

    Instant now{1h};
    std::shared_ptr<EventLog> log =
        std::make_shared<EventLog>(EventLog::Limits(), "life", [this] { return now; });
    std::string seen;
};

TEST_F(Readers, only_one_that_begins_now_leaves_out_older_events) {
    const LogReader reader = open();
    now += 3s;
    add(1, 3001ms);
    add(2, 3000ms);
    EXPECT_EQ(read(reader), "2;");
    EXPECT_EQ(read(open("life-1")), "1;2;");
    EXPECT_EQ(read({log, {{"t"}}, {ReaderStart::From::oldest, {}}, LogReader::Memory::nothing}),
              "1;2;");
}

TEST_F(Readers, an_overrun_is_covered_if_no_unread_event_has_left_the_log) {
    add(1);
    const std::string cursor = open().cursor();
    log->append(now, {0, {}, LogItem::View()});
    log->expire(now += 1h);
    EXPECT_EQ(read(open(cursor)), "covered;");
    add(2);
    log->expire(now += 1h);
    EXPECT_EQ(read(open(cursor)), "missed;gap 2-2;");
}

TEST_F(Readers, an_overrun_names_the_events_of_streams_that_began_within_it) {
    add(1);
    const LogReader reader = open();
    for (const std::uint32_t epoch : {2U, 3U}) {
        add(5, {}, epoch);
        add(6, {}, epoch);
    }
    log->expire(now += 1h);
    add(7, {}, 3);
    EXPECT_EQ(read(reader), "missed;gap 5-6;gap 5-6;7;");
}

TEST_F(Readers, a_late_return_after_a_restart_is_covered_if_it_has_had_what_is_gone) {
    add(1);
    add(2);
    log->expire(now += 1h);
    EXPECT_EQ(read(open(fmt::format("at:old-9,{}-1-0:2", kPublisher))), "covered;");
    EXPECT_EQ(read(open(fmt::format("at:old-9,{}-1-0:1", kPublisher))), "missed;gap 2-2;");
    EXPECT_EQ(read(open("at:old-9")), "missed;");
}

TEST_F(Readers, the_log_forgets_its_idle_streams_above_the_limit) {
    for (std::uint32_t epoch = 1; epoch <= kCursorStreamsMax; ++epoch) add(1, {}, epoch);
    EXPECT_EQ(log->tails().size(), kCursorStreamsMax);
    add(1, {}, kCursorStreamsMax + 1);
    EXPECT_EQ(log->tails().front().last.epoch, kCursorStreamsMax / 4 + 1);
}

}  // namespace
}  // namespace grapevine::client::log_reader_test
