#include "daemon/host/news.hpp"

#include <gtest/gtest.h>

#include "daemon/host/entrance.hpp"

namespace grapevine::daemon::news_test {
namespace {

std::vector<control::LogItem> events(std::size_t count, std::size_t bytes = 0) {
    control::LogItem::Event event;
    event.entries = SharedBatch::of({"", Bytes(bytes)});
    return std::vector<control::LogItem>(count, {0, {}, event});
}

TEST(News, wakes_whoever_takes_them_once) {
    News news;
    EXPECT_TRUE(news.put(events(1)));
    EXPECT_FALSE(news.put(events(1)));
    EXPECT_EQ(news.take().items.size(), 2U);
    EXPECT_TRUE(news.put(events(1)));
}

TEST(News, above_the_limit_they_are_counted_until_all_are_taken) {
    News news;
    (void)news.put(events(kNewsWaitingMax + 1));
    EXPECT_EQ(news.waiting(), kNewsWaitingMax);
    EXPECT_EQ(news.dropped(), 1U);
    News::Taken taken = news.take();
    EXPECT_EQ(taken.items.size(), kNewsWaitingMax);
    EXPECT_EQ(taken.lost, 1U);
    (void)news.put(events(1));
    taken = news.take();
    EXPECT_EQ(taken.items.size(), 1U);
    EXPECT_EQ(taken.lost, 0U);
}

TEST(News, their_bytes_have_a_limit_too) {
    News news;
    (void)news.put(events(1, kNewsBytesMax + 1));
    EXPECT_EQ(news.dropped(), 0U) << "one may be larger";
    (void)news.put(events(1));
    EXPECT_EQ(news.dropped(), 1U);
}

TEST(Entrance, refuses_above_its_limit) {
    Entrance entrance(2);
    EXPECT_TRUE(entrance.enter());
    EXPECT_TRUE(entrance.enter());
    EXPECT_FALSE(entrance.enter());
    EXPECT_EQ(entrance.refused(), 1U);
    entrance.leave();
    EXPECT_TRUE(entrance.enter());
    EXPECT_EQ(entrance.waiting(), 2U);
}

}  // namespace
}  // namespace grapevine::daemon::news_test
