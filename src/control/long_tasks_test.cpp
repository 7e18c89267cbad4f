#include "control/long_tasks.hpp"

#include <gtest/gtest.h>
#include <vector>

namespace grapevine::control::long_tasks_test {
namespace {

using Progress = LongTasks::Progress;
constexpr std::size_t kSideBySide = 4;

struct LongTasksTest : ::testing::Test {
    std::deque<std::function<void()>> turns;
    LongTasks::Defer defer = [this](std::function<void()> turn) { turns.push_back(turn); };

    void run_turns() {
        for (; !turns.empty(); turns.pop_front()) turns.front()();
    }
};

TEST_F(LongTasksTest, take_turns_and_one_above_the_limit_waits_for_the_end_of_another) {
    LongTasks tasks(defer, kSideBySide);
    std::vector<int> steps(kSideBySide + 1);
    std::vector<std::vector<int>> at_ends;
    for (int& taken : steps) {
        tasks.run([&taken] { return ++taken == 5 ? Progress::done : Progress::more; },
                  [&](const Outcome<void>&) { at_ends.push_back(steps); });
    }
    run_turns();
    EXPECT_EQ(at_ends.front()[kSideBySide - 1], 4);
    EXPECT_EQ(at_ends.front()[kSideBySide], 1);
    EXPECT_EQ(steps.back(), 5);
}

TEST_F(LongTasksTest, are_refused_when_the_overlay_ends) {
    Outcome<void> answer;
    LongTasks(defer, kSideBySide)
        .run([] { return Progress::more; }, [&](Outcome<void> ended) { answer = ended; });
    run_turns();
    EXPECT_FALSE(answer);
}

}  // namespace
}  // namespace grapevine::control::long_tasks_test
