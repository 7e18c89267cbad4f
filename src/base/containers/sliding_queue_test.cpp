#include "base/containers/sliding_queue.hpp"

#include <algorithm>
#include <deque>
#include <gtest/gtest.h>
#include <memory>

#include "base/random.hpp"

namespace grapevine::sliding_queue_test {
namespace {

TEST(SlidingQueue, holds_what_a_deque_holds_while_it_grows_and_shrinks) {
    Random random(1);
    SlidingQueue<int> queue;
    std::deque<int> model;
    for (int step = 0; step < 6000; ++step) {
        const bool is_growing = step % 3000 < 1200;
        const bool is_adding = model.empty() || random.next() % 4 < (is_growing ? 3U : 1U);
        const bool is_at_end = random.next() % 2 == 0;
        const auto at = static_cast<int>(random.next() % std::max<std::size_t>(model.size(), 1));
        if (is_adding && is_at_end) {
            queue.push_back(step);
            model.push_back(step);
        } else if (is_adding) {
            queue.insert(queue.begin() + at, step);
            model.insert(model.begin() + at, step);
        } else if (is_at_end) {
            queue.pop_front();
            model.pop_front();
        } else {
            queue.erase(queue.begin() + at);
            model.erase(model.begin() + at);
        }
        ASSERT_TRUE(std::ranges::equal(queue, model)) << "at step " << step;
    }
}

TEST(SlidingQueue, releases_an_element_when_it_is_removed) {
    const auto element = std::make_shared<int>();
    SlidingQueue<std::shared_ptr<int>> queue;
    queue.push_back(element);
    queue.push_back(nullptr);
    queue.pop_front();
    EXPECT_EQ(element.use_count(), 1);
}

}  // namespace
}  // namespace grapevine::sliding_queue_test
