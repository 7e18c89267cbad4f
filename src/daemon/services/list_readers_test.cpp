#include "daemon/services/list_readers.hpp"

#include <gtest/gtest.h>

#include "runtime/testing.hpp"

namespace grapevine::daemon::list_readers_test {
namespace {

TEST(ListReaders, each_is_woken_once_for_several_changes_and_others_get_a_turn_between) {
    runtime::Loop loop;
    ListReaders readers(loop);
    std::size_t woken = 0;
    std::vector<std::shared_ptr<void>> handles;
    handles.resize(3 * ListReaders::kWokenAtOnce + 1);
    for (auto& handle : handles) handle = readers.add("web", [&] { ++woken; });
    const auto other = readers.add("db", [] { ADD_FAILURE(); });
    readers.wake("web");
    readers.wake("web");
    handles.pop_back();
    std::size_t woken_at_turn = 0;
    loop.post_yielding([&] { woken_at_turn = woken; });
    ASSERT_TRUE(runtime::run_until(loop, [&] { return woken == handles.size(); }));
    EXPECT_EQ(woken_at_turn, ListReaders::kWokenAtOnce);
}

TEST(ListReaders, a_handle_may_outlive_them) {
    runtime::Loop loop;
    bool is_woken = false;
    std::shared_ptr<void> handle;
    {
        ListReaders readers(loop);
        handle = readers.add("web", [&] { is_woken = true; });
        readers.wake_all_now();
    }
    EXPECT_TRUE(is_woken);
}

}  // namespace
}  // namespace grapevine::daemon::list_readers_test
