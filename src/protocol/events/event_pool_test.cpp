#include "protocol/events/event_pool.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <utility>
#include <vector>

namespace grapevine::protocol::event_pool_test {
namespace {

/// Whether the pool keeps the event.
bool is_kept(EventPool& pool, SharedEvent event) {
    const std::weak_ptr<const Event> watched = event;
    pool.give_back(std::move(event));
    return !watched.expired();
}

TEST(EventPool, a_reused_event_shows_nothing_of_the_earlier_one) {
    EventPool pool;
    auto first = pool.make(Bytes(1000, 1));
    const Event* const address = first.get();
    first->topic = "t";
    first->is_traced = true;
    first->after.emplace_back();
    first->dependency_bytes = 20;
    pool.give_back(std::move(first));
    const SharedEvent second = pool.make(as_bytes("new"));
    EXPECT_EQ(second.get(), address);
    EXPECT_EQ(as_text(*content_of(*second)), "new");
    EXPECT_LT(second->payload->capacity(), 100U);
    EXPECT_TRUE(second->topic.empty() && second->after.empty() && !second->is_traced);
}

TEST(EventPool, an_event_or_payload_that_somebody_holds_does_not_change) {
    EventPool pool;
    const SharedEvent held = pool.make(as_bytes("event"));
    pool.give_back(held);
    SharedEvent other = pool.make(as_bytes("payload"));
    const auto payload = other->payload;
    pool.give_back(std::move(other));
    EXPECT_NE(pool.make(as_bytes("new")), held);
    EXPECT_EQ(as_text(*held->payload), "event");
    EXPECT_EQ(as_text(*payload), "payload");
}

TEST(EventPool, keeps_a_limited_number_of_small_events) {
    EventPool pool;
    EXPECT_FALSE(is_kept(pool, pool.make(Bytes(EventPool::kReusedBytesMax + 1))));
    std::vector<SharedEvent> events(EventPool::kSparesMax);
    for (SharedEvent& event : events) event = pool.make(Bytes(EventPool::kReusedBytesMax));
    SharedEvent one_more = pool.make(Bytes(1));
    for (SharedEvent& event : events) EXPECT_TRUE(is_kept(pool, std::move(event)));
    EXPECT_FALSE(is_kept(pool, std::move(one_more)));
}

}  // namespace
}  // namespace grapevine::protocol::event_pool_test
