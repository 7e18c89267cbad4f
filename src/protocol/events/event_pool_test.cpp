#include "protocol/events/event_pool.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <utility>
#include <vector>

namespace grapevine::protocol::event_pool_test {
namespace {

/// Whether the pool keeps the event.
bool is_kept(EventPool& pool, SharedRun event) {
    const std::weak_ptr<const Run> watched = event;
    pool.give_back(std::move(event));
    return !watched.expired();
}

TEST(EventPool, a_reused_event_shows_nothing_of_the_earlier_one) {
    EventPool pool;
    auto first = pool.make({"old", Bytes(1000, 1)});
    const auto* const address = first.get();
    first->is_traced = true;
    first->after.emplace_back();
    first->dependency_bytes = 20;
    pool.give_back(std::move(first));
    const SharedRun second = pool.make({"t", as_bytes("new")});
    EXPECT_EQ(second.get(), address);
    EXPECT_EQ(as_text(content_of(*second).front().payload), "new");
    EXPECT_LT(second->entries.bytes->capacity(), 100U);
    EXPECT_TRUE(second->entries.front().topic == "t" && second->after.empty() &&
                !second->is_traced);
}

TEST(EventPool, an_event_or_payload_that_somebody_holds_does_not_change) {
    EventPool pool;
    const SharedRun held = pool.make({"t", as_bytes("event")});
    pool.give_back(held);
    SharedRun other = pool.make({"t", as_bytes("payload")});
    const auto entries = other->entries;
    pool.give_back(std::move(other));
    EXPECT_NE(pool.make({"t", as_bytes("new")}), held);
    EXPECT_EQ(as_text(held->entries.front().payload), "event");
    EXPECT_EQ(as_text(entries.front().payload), "payload");
}

TEST(EventPool, keeps_a_limited_number_of_small_events) {
    EventPool pool;
    EXPECT_FALSE(is_kept(pool, pool.make(Bytes(EventPool::kReusedBytesMax + 1), 1)));
    std::vector<SharedRun> events(EventPool::kSparesMax);
    for (SharedRun& event : events) event = pool.make(Bytes(EventPool::kReusedBytesMax), 1);
    SharedRun one_more = pool.make(Bytes(1), 1);
    for (SharedRun& event : events) EXPECT_TRUE(is_kept(pool, std::move(event)));
    EXPECT_FALSE(is_kept(pool, std::move(one_more)));
}

}  // namespace
}  // namespace grapevine::protocol::event_pool_test
