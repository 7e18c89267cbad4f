#include "client/event_run.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "client/event_log.hpp"
#include "client/limits.hpp"
#include "client/log_reader.hpp"
#include "control/subscription_cursor.hpp"
#include "support/seeds.hpp"

namespace grapevine::client::event_run_test {
namespace {

using control::LogItem;

LogItem::Event single(std::uint64_t sequence, std::string_view topic, std::size_t bytes) {
    return {"00000000000000aa",
            1,
            sequence,
            {},
            SharedBatch::of({topic, Bytes(bytes, static_cast<std::uint8_t>(sequence))})};
}

/// Appends the events as runs that are as long as possible.
void append_runs(EventLog& log, const std::vector<LogItem::Event>& events) {
    std::vector<LogItem> items;
    for (const LogItem::Event& event : events) {
        if (items.empty() ||
            !extend_run(std::get<LogItem::Event>(items.back().what), event.entries.front()))
            items.push_back({0, {}, event});
    }
    std::erase_if(items, [&](const LogItem& item) { return log.is_repeated(item); });
    log.append({}, items);
    log.check_invariants();
}

/// Notes each item with the whole cursor after it, as a client computes that.
struct Story final : LogReader::Sink {
    void take(const LogItem& item, std::string_view cursor) override {
        kept.merge(cursor);
        const auto* const event = std::get_if<LogItem::Event>(&item.what);
        lines.emplace_back(kept.text(),
                           event ? std::string(event->topic()) + to_hex(event->payload()) : "gap");
    }
    void take(const Missed& missed, std::string_view /*cursor*/) override {
        lines.emplace_back("missed", std::to_string(missed.count.value_or(0)));
    }
    [[nodiscard]] bool wants_batches() const override { return has_batches; }
    void take_batch(const LogItem& item, ByteView batch, std::string_view cursor) override {
        ++batch_count;
        kept.merge(cursor);
        std::uint32_t index = 0;
        for_each_entry(batch, [&](const BatchEntry& entry) {
            const LogItem one = event_of_run(item, index++, entry);
            if (entry.topic.empty()) return;
            take(one, fmt::format("at:life-{},00000000000000aa-1-0:{}", one.offset + 1,
                                  std::get<LogItem::Event>(one.what).sequence));
        });
    }

    bool has_batches = false;
    std::size_t batch_count = 0;
    control::SubscriptionCursor kept;
    std::vector<std::pair<std::string, std::string>> lines;
};

auto story_of(const std::shared_ptr<EventLog>& log, const std::string& cursor,
              LogReader::Memory memory, bool has_batches) {
    Story story;
    story.has_batches = has_batches;
    LogReader reader(log, {{"a"}}, {.cursor = SessionCursor::parse(cursor).value()}, memory);
    while (!reader.is_at_end()) reader.read(7, 3000, story);
    EXPECT_EQ(story.batch_count > 0, has_batches);
    return story.lines;
}

TEST(EventRun, readers_get_the_same_events_and_cursors_as_without_runs) {
    grapevine::testing::for_each_seed(12, [](std::uint64_t seed) {
        Random random(seed);
        const auto plain = std::make_shared<EventLog>(EventLog::Limits(), "life");
        const auto packed = std::make_shared<EventLog>(EventLog::Limits(), "life");
        std::vector<LogItem::Event> together;
        for (std::uint64_t sequence = 1; sequence <= 150; ++sequence) {
            together.push_back(
                single(sequence, random.chance(0.6) ? "a" : "b",
                       random.chance(0.03) ? kRunPayloadBytesMax + 1 : random.below(4)));
            plain->append({}, {0, {}, together.back()});
            if (!random.chance(0.15)) continue;
            append_runs(*packed, together);
            // Otherwise they come again, as when an overlay is opened again.
            if (random.chance(0.7)) together.clear();
        }
        append_runs(*packed, together);
        using enum LogReader::Memory;
        const std::uint64_t at = 1 + random.below(50);
        for (const std::string& cursor :
             {fmt::format("life-{}", at), fmt::format("at:old-9,00000000000000aa-1-0:{}", at)}) {
            const auto expected = story_of(plain, cursor, sequences, false);
            EXPECT_EQ(story_of(packed, cursor, sequences, false), expected);
            EXPECT_EQ(story_of(packed, cursor, sequences, true), expected);
            EXPECT_EQ(story_of(packed, cursor, nothing, false),
                      story_of(plain, cursor, nothing, false));
        }
    });
}

TEST(EventRun, ends_at_its_limits) {
    const auto longest = [](std::size_t bytes) {
        LogItem::Event run = single(1, "abc", bytes);
        const Bytes payload(bytes);
        while (extend_run(run, {"abc", payload})) continue;
        return run.entries.count;
    };
    EXPECT_EQ(longest(0), kRunEventsMax);
    EXPECT_EQ(longest(1016), kRunBytesMax / 1024);
    EXPECT_EQ(longest(kRunPayloadBytesMax + 1), 1U);
}

TEST(EventRun, a_reader_that_is_overrun_gets_the_exact_number) {
    const auto log = std::make_shared<EventLog>(EventLog::Limits{.bytes_max = 3000}, "life");
    std::vector<LogItem::Event> events;
    for (std::uint64_t sequence = 1; sequence <= 3 * kRunEventsMax; ++sequence)
        events.push_back(single(sequence, "a", 1));
    append_runs(*log, events);
    const auto story =
        story_of(log, "at:life-2,00000000000000aa-1-0:1", LogReader::Memory::sequences, false);
    ASSERT_EQ(story.size(), 2 + kRunEventsMax);
    EXPECT_EQ(story[0].second, "511");
    EXPECT_EQ(story[1].first, "at:life-513,00000000000000aa-1-0:512");
    EXPECT_EQ(log->overrun_count(), 511U);
}

TEST(EventRun, a_message_of_gossiperl_keeps_a_topic_that_no_batch_could_hold) {
    const std::string topic(kOldTextBytesMax, 't');
    const LogItem::Event event = single(1, topic, 3);
    EXPECT_EQ(event.topic(), topic);
    EXPECT_EQ(to_hex(event.payload()), "010101");
}

}  // namespace
}  // namespace grapevine::client::event_run_test
