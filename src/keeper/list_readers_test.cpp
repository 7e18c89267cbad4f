#include "keeper/list_readers.hpp"

#include <gtest/gtest.h>

namespace grapevine::keeper::list_readers_test {
namespace {

TEST(ListReaders, each_is_woken_once_for_several_changes_and_others_get_a_turn_between) {
    std::deque<std::function<void()>> turns;
    ListReaders readers([&](const std::function<void()>& task) { turns.push_back(task); });
    std::size_t woken = 0;
    std::vector<std::shared_ptr<void>> handles;
    handles.resize(3 * ListReaders::kWokenAtOnce + 1);
    for (auto& handle : handles) handle = readers.add("web", [&] { ++woken; });
    const auto other = readers.add("db", [] { ADD_FAILURE(); });
    readers.wake("web");
    readers.wake("web");
    handles.pop_back();
    std::size_t woken_at_turn = 0;
    turns.emplace_back([&] { woken_at_turn = woken; });
    for (; !turns.empty(); turns.pop_front()) turns.front()();
    EXPECT_EQ(woken, handles.size());
    EXPECT_EQ(woken_at_turn, ListReaders::kWokenAtOnce);
}

TEST(ListReaders, a_handle_may_outlive_them) {
    std::deque<std::function<void()>> turns;
    bool is_woken = false;
    std::shared_ptr<void> handle;
    {
        ListReaders readers([&](const std::function<void()>& task) { turns.push_back(task); });
        handle = readers.add("web", [&] { is_woken = true; });
        readers.wake_all_now();
    }
    EXPECT_TRUE(is_woken);
}

}  // namespace
}  // namespace grapevine::keeper::list_readers_test
