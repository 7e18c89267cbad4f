#include "runtime/loop.hpp"

#include <csignal>
#include <gtest/gtest.h>
#include <optional>
#include <thread>
#include <vector>

#include "runtime/testing.hpp"
#include "runtime/turn_meter.hpp"

namespace grapevine::runtime::loop_test {
namespace {

using namespace std::chrono_literals;

TEST(Loop, a_posted_task_runs_later_and_in_order) {
    Loop loop;
    std::vector<int> order;
    loop.post([&] {
        order.push_back(1);
        loop.post([&] {
            order.push_back(3);
            loop.stop();
        });
        order.push_back(2);
    });
    EXPECT_TRUE(order.empty());
    loop.run();
    EXPECT_EQ(order, (std::vector<int>{1, 2, 3}));
}

TEST(Loop, other_threads_may_post) {
    Loop loop;
    int sum = 0;
    std::vector<std::jthread> threads;
    for (int thread = 0; thread < 4; ++thread) {
        threads.emplace_back([&] {
            for (int task = 0; task < 1000; ++task) {
                loop.post([&] {
                    if (++sum == 4000) loop.stop();
                });
            }
        });
    }
    loop.run();
    EXPECT_EQ(sum, 4000);
}

TEST(Loop, a_stop_before_the_run_ends_that_run_only) {
    Loop loop;
    bool ran = false;
    loop.stop();
    loop.post([&] {
        ran = true;
        loop.stop();
    });
    loop.run();
    EXPECT_FALSE(ran);
    loop.run();
    EXPECT_TRUE(ran);
}

TEST(Loop, a_task_that_never_ran_is_destroyed_with_the_loop) {
    auto witness = std::make_shared<int>(0);
    {
        Loop loop;
        loop.post([witness] {});
        EXPECT_EQ(witness.use_count(), 2);
    }
    EXPECT_EQ(witness.use_count(), 1);
}

TEST(Loop, a_signal_arrives_on_the_loop_every_time) {
    Loop loop;
    std::vector<int> seen;
    loop.on_signal({SIGUSR1, SIGUSR2}, [&](int signal_number) {
        seen.push_back(signal_number);
        if (seen.size() == 1) ::raise(SIGUSR2);
        if (seen.size() == 2) loop.stop();
    });
    ::raise(SIGUSR1);
    loop.run();
    EXPECT_EQ(seen, (std::vector<int>{SIGUSR1, SIGUSR2}));
}

TEST(Timer, it_fires_once_and_not_before_its_instant) {
    Loop loop;
    std::vector<Instant> fired;
    Timer timer(loop, [&] { fired.push_back(loop.now()); });
    const Instant at = loop.now() + 20ms;
    timer.arm(at);
    EXPECT_TRUE(timer.is_armed());
    run_past(loop, 60ms);
    ASSERT_EQ(fired.size(), 1U);
    EXPECT_GE(fired[0], at);
    EXPECT_FALSE(timer.is_armed());
}

TEST(Timer, an_instant_in_the_past_fires_when_the_loop_turns) {
    Loop loop;
    int fired = 0;
    Timer timer(loop, [&] {
        ++fired;
        loop.stop();
    });
    timer.arm(Instant());
    EXPECT_EQ(fired, 0);
    loop.run();
    EXPECT_EQ(fired, 1);
}

TEST(Timer, arming_again_replaces_the_earlier_instant) {
    Loop loop;
    std::vector<Instant> fired;
    Timer timer(loop, [&] { fired.push_back(loop.now()); });
    const Instant later = loop.now() + 30ms;
    timer.arm(loop.now() + 5ms);
    timer.arm(later);
    run_past(loop, 60ms);
    ASSERT_EQ(fired.size(), 1U);
    EXPECT_GE(fired[0], later);
}

TEST(Timer, a_cancelled_timer_stays_silent_even_when_already_due) {
    Loop loop;
    bool fired = false;
    Timer timer(loop, [&] { fired = true; });
    // Both expire in the same turn of the loop; the first of them cancels the second.
    Timer canceller(loop, [&] { timer.cancel(); });
    canceller.arm(Instant(1ns));
    timer.arm(Instant(2ns));
    run_past(loop, 10ms);
    EXPECT_FALSE(canceller.is_armed());
    EXPECT_FALSE(fired);
}

TEST(Timer, never_disarms) {
    Loop loop;
    bool fired = false;
    Timer timer(loop, [&] { fired = true; });
    timer.arm(loop.now());
    timer.arm(kNever);
    EXPECT_FALSE(timer.is_armed());
    run_past(loop, 5ms);
    EXPECT_FALSE(fired);
}

TEST(Timer, it_may_destroy_itself_while_firing) {
    Loop loop;
    std::optional<Timer> timer;
    timer.emplace(loop, [&] {
        timer.reset();
        loop.stop();
    });
    timer->arm(Instant());
    loop.run();
    EXPECT_FALSE(timer.has_value());
}

TEST(Timer, it_may_arm_itself_again) {
    Loop loop;
    int fired = 0;
    std::optional<Timer> timer;
    timer.emplace(loop, [&] {
        if (++fired == 3) return loop.stop();
        timer->arm(loop.now());
    });
    timer->arm(loop.now());
    loop.run();
    EXPECT_EQ(fired, 3);
}

TEST(Loop, a_timer_does_not_wait_for_all_yielding_tasks) {
    Loop loop;
    int done = 0;
    Timer timer(loop, [&] { loop.stop(); });
    for (int task = 0; task < 1000; ++task) {
        loop.post_yielding([&, task] {
            EXPECT_EQ(done++, task);
            if (task == 0) timer.arm(loop.now());
            for (const Instant end = loop.now() + 200us; loop.now() < end;) continue;
        });
    }
    TurnMeter meter;
    loop.run(meter);
    EXPECT_LT(done, 500);
    EXPECT_GT(meter.read(loop.now()).longest, 0us);
}

TEST(TurnMeter, keeps_the_longest_turn_for_a_minute) {
    TurnMeter meter;
    meter.add(Instant(), 1001us);
    meter.add(Instant() + 30s, 1000us);
    EXPECT_EQ(meter.read(Instant() + 59s).longest, 1001us);
    EXPECT_EQ(meter.read(Instant() + 60s).longest, 1000us);
    meter.add(Instant() + 90s, 5us);
    EXPECT_EQ(meter.read(Instant() + 90s).longest, 5us);
    EXPECT_EQ(meter.read(Instant() + 90s).turns, 3U);
    EXPECT_EQ(meter.read(Instant() + 90s).long_turns, 1U);
}

TEST(Loop, is_visited_only_while_its_thread_waits) {
    Loop loop;
    const auto visit = [&loop] { return loop.try_visit([] {}); };
    EXPECT_FALSE(visit()) << "it does not run yet";
    loop.post([&] {
        EXPECT_FALSE(visit()) << "by its own thread";
        std::jthread([&] { EXPECT_FALSE(visit()) << "during a task"; }).join();
        loop.stop();
    });
    loop.run();
    EXPECT_FALSE(visit()) << "it has ended";
}

TEST(Loop, a_visit_excludes_tasks_timers_and_other_visits) {
    constexpr int kEach = 2000;
    Loop loop;
    int sum = 0;  // Without a lock: the thread sanitizer sees an overlap.
    int visits = 0;
    Timer timer(loop, [&] { ++sum; });
    const std::jthread runner([&] { loop.run(); });
    const auto work = [&] {
        for (int done = 0; done < kEach;) {
            const bool has_visited = loop.try_visit([&] {
                EXPECT_FALSE(loop.try_visit([] {}));
                ++visits;
                ++sum;
                timer.arm(loop.now());
                loop.post([&] { ++sum; });
            });
            has_visited ? void(++done) : std::this_thread::yield();
        }
    };
    std::jthread other(work);
    work();
    other.join();
    loop.post([&] {
        EXPECT_EQ(visits, 2 * kEach);
        EXPECT_GE(sum, 4 * kEach);
        loop.stop();
    });
}

TEST(Loop, a_visit_does_not_overtake_yielding_tasks) {
    Loop loop;
    const std::jthread runner([&] { loop.run(); });
    int done = 0;
    for (int posted = 1; posted <= 500; ++posted) {
        loop.post_yielding([&done] { ++done; });
        while (!loop.try_visit([&] { EXPECT_EQ(done, posted); })) std::this_thread::yield();
    }
    loop.stop();
}

TEST(Timer, a_timeout_fires_at_its_last_instant_only) {
    Loop loop;
    std::vector<Instant> fired;
    Timer moved(loop, [&] { fired.push_back(loop.now()), loop.stop(); }, Timer::Use::timeout);
    Timer cancelled(loop, [] { ADD_FAILURE() << "it was cancelled"; }, Timer::Use::timeout);
    cancelled.arm(loop.now());
    cancelled.cancel();
    EXPECT_FALSE(cancelled.is_armed());
    moved.arm(loop.now() + 1h);
    moved.arm(loop.now());
    const Instant last = loop.now() + 20ms;
    moved.arm(last);
    loop.run();
    ASSERT_EQ(fired.size(), 1U);
    EXPECT_GE(fired.front(), last);
    EXPECT_FALSE(moved.is_armed());
}

}  // namespace
}  // namespace grapevine::runtime::loop_test
