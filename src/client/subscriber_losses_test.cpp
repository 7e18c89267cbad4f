#include "client/subscriber_losses.hpp"

#include <gtest/gtest.h>

#include "client/event_log.hpp"
#include "client/limits.hpp"
#include "client/log_reader.hpp"

namespace grapevine::client::subscriber_losses_test {
namespace {

using namespace std::chrono_literals;
using control::LogItem;
using From = ReaderStart::From;

struct Discard final : LogReader::Sink {
    void take(const LogItem& /*item*/, std::string_view /*cursor*/) override {}
    void take(const Missed& /*missed*/, std::string_view /*cursor*/) override {}
};

/// Events leave its log by their age.
struct SubscriberLossesTest : ::testing::Test {
    LogReader subscribe(std::vector<std::string> topics, From from = From::now,
                        control::ClientProgram program = {.pid = 7, .user = 1000}) {
        LogReader reader(log, {.topics = std::move(topics)}, {.from = from},
                         LogReader::Memory::sequences);
        reader.account(std::move(program));
        return reader;
    }
    void publish_run(const std::vector<std::string>& topics) {
        auto bytes = std::make_shared<Bytes>();
        for (const std::string& topic : topics) append_batch_entry(*bytes, {topic, {}});
        LogItem::Event run{.publisher = "00000000000000aa", .epoch = 1, .sequence = log->next()};
        run.entries = SharedBatch{bytes, static_cast<std::uint32_t>(topics.size())};
        log->append(now, {0, {}, std::move(run)});
    }
    void drop_all() { log->expire(now += 1min); }
    static void read_all(LogReader& reader) {
        Discard sink;
        while (reader.read(100, SIZE_MAX, sink)) {
        }
    }
    [[nodiscard]] std::string warning() const {
        return log->losses().condition(now, "prod").value_or(control::Condition()).text;
    }

    Instant now;
    std::shared_ptr<EventLog> log = std::make_shared<EventLog>(
        EventLog::Limits{.age_max = 1min}, "0123456789abcdef", [this] { return now; });
};

TEST_F(SubscriberLossesTest, only_the_unread_events_of_its_own_topics_count) {
    LogReader stuck = subscribe({"orders.*"});
    const LogReader other = subscribe({"billing.*"});
    LogReader quick = subscribe({">"});
    publish_run({"orders.new"});
    read_all(stuck);
    publish_run({"orders.new", "chat", "orders.paid", "orders.paid"});
    read_all(quick);
    EXPECT_EQ(warning(), "");
    drop_all();
    EXPECT_EQ(stuck.backlog()->missed_events, 3U);
    EXPECT_EQ(other.backlog()->missed_events, 0U);
    EXPECT_EQ(quick.backlog()->missed_events, 0U);
    EXPECT_TRUE(warning().ends_with("events of orders.*"));
    EXPECT_EQ(log->losses().take_reports(),
              std::vector<std::string>{
                  "process 7 of user 1000 reads too slowly, and loses events of orders.*"});
}

TEST_F(SubscriberLossesTest, a_replay_and_the_dashboard_raise_no_warning) {
    const LogReader page = subscribe({">"}, From::now, {.is_dashboard = true});
    publish_run({"chat"});
    const LogReader replay = subscribe({">"}, From::oldest);
    drop_all();
    EXPECT_EQ(page.backlog()->missed_events, 1U);
    EXPECT_EQ(replay.backlog()->missed_events, 0U);
    EXPECT_EQ(warning(), "");
}

// A library puts its subscription again after each window, always behind the newest events.
TEST_F(SubscriberLossesTest, a_subscription_that_is_put_again_keeps_its_account) {
    auto first = std::make_optional(subscribe({">"}));
    publish_run({"chat"});
    drop_all();
    publish_run({"chat", "chat"});
    LogReader second(log, {.topics = {">"}}, {.from = From::oldest}, LogReader::Memory::sequences);
    second.account({}, first->backlog().get());
    first.reset();
    drop_all();
    EXPECT_EQ(second.backlog()->missed_events, 3U);
    EXPECT_EQ(log->losses().take_reports().size(), 1U);
}

TEST_F(SubscriberLossesTest, the_warning_outlasts_its_program_and_ends_after_the_last_loss) {
    auto stuck = std::make_optional(subscribe({"chat"}));
    for (int loss = 0; loss < 2; ++loss) {
        publish_run({"chat"});
        drop_all();
    }
    stuck.reset();
    publish_run({"chat"});
    log->expire(now += control::kLossWarningTime - 1ms);
    EXPECT_NE(warning(), "");
    now += 1ms;
    EXPECT_EQ(warning(), "");

    const LogReader next = subscribe({"mail"});
    publish_run({"mail"});
    drop_all();
    EXPECT_TRUE(warning().ends_with("events of mail"));
}

TEST_F(SubscriberLossesTest, one_program_more_than_the_limit_is_counted_and_not_named) {
    std::vector<std::string> topics;
    std::vector<LogReader> readers;
    for (std::size_t index = 0; index <= kLossReportsMax; ++index)
        readers.push_back(subscribe({topics.emplace_back("topic" + std::to_string(index))}));
    publish_run(topics);
    drop_all();
    EXPECT_EQ(log->losses().take_reports().size(), kLossReportsMax);
    EXPECT_TRUE(warning().ends_with(topics[kLossReportsMax - 1]));
    EXPECT_EQ(readers.back().backlog()->missed_events, 1U);
}

}  // namespace
}  // namespace grapevine::client::subscriber_losses_test
