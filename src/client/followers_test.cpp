#include "client/followers.hpp"

#include <array>
#include <deque>
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "base/topics.hpp"
#include "client/event_log.hpp"
#include "client/log_reader.hpp"
#include "support/seeds.hpp"

namespace grapevine::client::followers_test {
namespace {

using control::LogItem;
using Memory = LogReader::Memory;

/// A reader, and all that it has got, as text.
struct Subscriber final : LogReader::Sink {
    Subscriber(const std::shared_ptr<EventLog>& log, const control::Log::Filter& filter,
               const ReaderStart& start = {}, Memory memory = Memory::sequences)
        : reader(log, filter, start, memory) {
        reader.account({});
    }
    void take(const LogItem& item, std::string_view cursor) override {
        seen += fmt::format("kind {} at {}", item.what.index(), cursor);
        if (const auto* const gap = std::get_if<LogItem::Gap>(&item.what))
            seen += fmt::format(" gap {}-{}", gap->first, gap->last);
        seen += '\n';
    }
    void take(const Missed& missed, std::string_view cursor) override {
        seen += fmt::format("missed {} {} at {}\n", missed.count.value_or(0), missed.is_covered,
                            cursor);
    }
    void read() {
        while (reader.read(64, SIZE_MAX, *this)) continue;
    }
    void follow() {
        reader.wake_with([this] {
            ++wakes;
            if (!is_stalled) read();
        });
        read();
    }

    LogReader reader;
    std::string seen;
    int wakes = 0;
    bool is_stalled = false;
};

std::shared_ptr<EventLog> small_log(const std::string& life = "aa") {
    return std::make_shared<EventLog>(EventLog::Limits{.bytes_max = 8192}, life);
}

void append_run(EventLog& log, const control::EventId& first,
                const std::vector<std::string_view>& topics) {
    auto bytes = std::make_shared<Bytes>();
    for (const std::string_view topic : topics) append_batch_entry(*bytes, {topic, {}});
    const SharedBatch entries{bytes, static_cast<std::uint32_t>(topics.size())};
    log.append({}, {0,
                    {},
                    LogItem::Event{
                        first.publisher, first.epoch, first.sequence, {}, entries, first.channel}});
}

constexpr const char* kPublisher = "00000000000000aa";

TEST(Followers, an_idle_one_beside_a_flood_is_not_woken_and_resumes_without_a_gap) {
    const auto log = small_log();
    append_run(*log, {kPublisher, 1, 1}, {"busy"});
    Subscriber idle(log, {.topics = {"quiet"}});
    idle.follow();
    for (std::uint64_t sequence = 2; sequence <= 1000; ++sequence)
        append_run(*log, {kPublisher, 1, sequence}, {"busy"});
    ASSERT_GT(log->oldest(), 900U);
    EXPECT_EQ(idle.wakes, 0);
    EXPECT_GE(idle.reader.backlog()->offset, log->next());
    idle.read();
    EXPECT_EQ(idle.seen, "");
    EXPECT_EQ(log->overrun_count(), 0U);

    const auto restarted = small_log("bb");
    append_run(*restarted, {kPublisher, 1, 1001}, {"quiet"});
    Subscriber again(restarted, {.topics = {"quiet"}},
                     {.cursor = SessionCursor::parse(idle.reader.cursor()).value()});
    again.follow();
    EXPECT_EQ(again.seen,
              "missed 0 true at at:bb-1\nkind 0 at at:bb-2,00000000000000aa-1-0:1001\n");
}

TEST(Followers, the_backlog_of_one_that_has_ended_while_idle_counts_its_losses) {
    const auto log = small_log();
    auto idle = std::make_unique<Subscriber>(log, control::Log::Filter{.topics = {"t"}});
    idle->follow();
    const auto backlog = idle->reader.backlog();
    for (std::uint64_t sequence = 1; sequence <= 200; ++sequence) {
        if (sequence == 101) idle.reset();
        append_run(*log, {kPublisher, 1, sequence}, {sequence == 101 ? "t" : "other"});
    }
    EXPECT_EQ(backlog->missed_events, 1U);
}

TEST(Followers, a_gap_in_a_channel_is_found_by_an_event_of_another_topic) {
    const auto log = small_log();
    append_run(*log, {kPublisher, 1, 1, 7}, {"t"});
    const std::string cursor = Subscriber(log, {.topics = {"t"}}).reader.cursor();
    append_run(*log, {kPublisher, 1, 2, 7}, {"t"});
    log->expire(Instant(std::chrono::hours(1)));
    Subscriber late(log, {.topics = {"t"}}, {.cursor = SessionCursor::parse(cursor).value()});
    late.follow();
    append_run(*log, {kPublisher, 1, 3, 7}, {"other"});
    EXPECT_TRUE(late.seen.ends_with("gap 2-2\n")) << late.seen;
}

TEST(Followers, a_waking_that_is_out_of_time_goes_on_with_the_others) {
    const auto log = small_log();
    Subscriber one(log, {.topics = {}, .with_members = true});
    Subscriber two(log, {.topics = {}, .with_members = true});
    one.follow();
    two.follow();
    std::vector items(1, LogItem{0, {}, LogItem::View()});
    log->append({}, items, [] { return true; });
    EXPECT_EQ(one.wakes + two.wakes, 1);
    log->wake_readers();
    EXPECT_EQ(one.wakes, 1);
    EXPECT_EQ(two.wakes, 1);
}

constexpr std::array<std::string_view, 8> kTopics = {"a",     "b",    "a.b", "a.c",
                                                     "a.b.c", "a..c", "a.*", "b."};
constexpr std::array<std::string_view, 10> kPatterns = {"a",     "a.b", "a.*", "a.>",   "*",
                                                        "*.b.c", ">",   "b.>", "a.*.c", "x"};

TEST(TopicIndex, finds_what_the_plain_matcher_finds_and_forgets_what_is_removed) {
    TopicIndex<std::string_view> index;
    for (const std::string_view pattern : kPatterns) index.add(pattern, pattern);
    for (std::span<const std::string_view> left(kPatterns); !left.empty(); left = left.subspan(1)) {
        for (const std::string_view topic : kTopics) {
            std::set<std::string_view> found;
            std::set<std::string_view> expected;
            index.match(topic, [&](const auto& some) { found.insert(some.begin(), some.end()); });
            for (const std::string_view pattern : left) {
                if (topic_matches(pattern, topic)) expected.insert(pattern);
            }
            EXPECT_EQ(found, expected) << topic;
        }
        index.remove(left.front(), left.front());
    }
    EXPECT_TRUE(index.is_empty());
}

/// Pairs of subscribers of one log. One of each is woken by the index, and one reads every item.
class Pairs {
public:
    explicit Pairs(std::uint64_t seed) : random_(seed) {}

    void step() {
        if (random_.chance(0.05)) subscribe();
        append();
        for (Pair& pair : pairs_) {
            // A stall begins with a waking. Before it, only the plain reader could be overrun.
            const bool was_woken = std::exchange(pair.indexed->wakes, 0) > 0;
            if (pair.stalled_steps > 0) {
                --pair.stalled_steps;
                continue;
            }
            if (was_woken && random_.chance(0.05)) {
                pair.stalled_steps = random_.below(std::uint64_t{80});
                pair.has_stalled = true;
                continue;
            }
            pair.plain->read();
            const bool is_read = std::exchange(pair.has_stalled, false) || was_woken;
            if (is_read || random_.chance(0.05)) compare_cursors(pair);
            ASSERT_EQ(std::exchange(pair.indexed->seen, {}), std::exchange(pair.plain->seen, {}));
            ASSERT_EQ(pair.indexed->reader.backlog()->missed_events,
                      pair.plain->reader.backlog()->missed_events);
        }
    }

private:
    struct Pair {
        std::unique_ptr<Subscriber> indexed;
        std::unique_ptr<Subscriber> plain;
        std::uint64_t stalled_steps = 0;
        bool has_stalled = false;
    };

    void compare_cursors(const Pair& pair) {
        pair.indexed->read();
        cursors_.push_back(pair.plain->reader.cursor());
        EXPECT_EQ(pair.indexed->reader.cursor(), cursors_.back());
    }

    void subscribe() {
        control::Log::Filter filter{.topics = {}, .with_members = random_.chance(0.3)};
        while (random_.chance(0.7) && filter.topics.size() < 3)
            filter.topics.emplace_back(kPatterns.at(random_.below(kPatterns.size())));
        if (random_.chance(0.3)) filter.state_prefixes = {"k"};
        ReaderStart start;
        if (!cursors_.empty() && random_.chance(0.5))
            start.cursor = SessionCursor::parse(cursors_[random_.below(cursors_.size())]).value();
        const Memory memory = random_.chance(0.7) ? Memory::sequences : Memory::nothing;
        Pair& pair = pairs_.emplace_back(std::make_unique<Subscriber>(log_, filter, start, memory),
                                         std::make_unique<Subscriber>(log_, filter, start, memory));
        pair.indexed->follow();
        pair.indexed->is_stalled = true;  // `step` decides when it reads.
        pair.plain->read();
        if (pairs_.size() > 8) pairs_.pop_front();
    }

    void append() {
        // The first stream is a flood, the last two are rare channels.
        const std::uint32_t stream =
            random_.chance(0.8) ? 0 : static_cast<std::uint32_t>(random_.below(last_.size()));
        std::uint64_t& last = last_.at(stream);
        const control::EventId first{fmt::format("00000000000000a{}", stream), 1,
                                     last + (random_.chance(0.01) ? 3 : 1), stream / 3};
        if (random_.chance(0.01)) {
            log_->lose(2);
        } else if (random_.chance(0.03)) {
            log_->append({}, {0, {}, LogItem::View()});
        } else if (random_.chance(0.03)) {
            log_->append({}, {0, {}, LogItem::State{random_.chance(0.5) ? "k" : "other", {}}});
        } else if (random_.chance(0.02)) {
            last = first.sequence + 1;
            log_->append(
                {}, {0, {}, LogItem::Gap{first.publisher, 1, first.sequence, last, first.channel}});
        } else {
            std::vector<std::string_view> topics(random_.chance(0.7) ? 1 : 5, "flood.x.y.z");
            for (std::string_view& topic : topics) {
                if (random_.chance(0.1)) topic = kTopics.at(random_.below(kTopics.size()));
            }
            last = first.sequence + topics.size() - 1;
            append_run(*log_, first, topics);
        }
    }

    Random random_;
    std::shared_ptr<EventLog> log_ = small_log();
    std::deque<Pair> pairs_;
    std::array<std::uint64_t, 5> last_{};
    std::vector<std::string> cursors_;
};

TEST(Followers, get_the_items_cursors_and_losses_of_a_reader_that_matches_every_item) {
    testing::for_each_seed(60, [](std::uint64_t seed) {
        Pairs pairs(seed);
        for (int step = 0; step < 1000 && !HasFailure(); ++step) pairs.step();
    });
}

}  // namespace
}  // namespace grapevine::client::followers_test
