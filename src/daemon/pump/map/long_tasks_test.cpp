#include "daemon/pump/map/long_tasks.hpp"

#include <gtest/gtest.h>
#include <vector>

namespace grapevine::daemon::long_tasks_test {
namespace {

using Progress = LongTasks::Progress;

TEST(LongTasks, take_turns_and_one_above_the_limit_waits_for_the_end_of_another) {
    runtime::Loop loop;
    LongTasks tasks(loop);
    std::vector<int> steps(kLongTasksMax + 1);
    std::vector<std::vector<int>> at_ends;
    for (int& taken : steps) {
        tasks.run([&taken] { return ++taken == 5 ? Progress::done : Progress::more; },
                  [&](const Outcome<void>&) {
                      at_ends.push_back(steps);
                      if (at_ends.size() == steps.size()) loop.stop();
                  });
    }
    loop.run();
    EXPECT_EQ(at_ends.front()[kLongTasksMax - 1], 4);
    EXPECT_EQ(at_ends.front()[kLongTasksMax], 1);
    EXPECT_EQ(steps.back(), 5);
}

TEST(LongTasks, are_refused_when_the_overlay_ends) {
    runtime::Loop loop;
    Outcome<void> answer;
    LongTasks(loop).run([] { return Progress::more; },
                        [&](Outcome<void> ended) { answer = ended; });
    loop.post_yielding([&] { loop.stop(); });
    loop.run();
    EXPECT_FALSE(answer);
}

}  // namespace
}  // namespace grapevine::daemon::long_tasks_test
