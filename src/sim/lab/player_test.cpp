#include "sim/lab/player.hpp"

#include <algorithm>
#include <chrono>
#include <gtest/gtest.h>
#include <string>
#include <vector>

namespace grapevine::sim::lab::player_test {
namespace {

using namespace std::chrono_literals;

/// A driver whose clock is a variable. Its run has no rumor, and goes on for two minutes.
struct Driver {
    Driver() {
        obey(control::LabStart{"experiment=rumor&members=5&source=-1&actions=119000:kill:1"});
    }
    void obey(const control::LabCommand& command) {
        player.obey(now, command);
        drain();
    }
    void drain() {
        while (const auto message = player.poll()) {
            messages.push_back(message->value());
            if (is_reading) player.ready();
        }
    }
    /// Returns the number of calls of `advance`, each of which takes `cost`.
    int run_for(Duration duration, Duration cost) {
        const Instant end = now + duration;
        int calls = 0;
        for (; std::max(now, player.deadline()) <= end; ++calls) {
            now = std::max(now, player.deadline());
            player.advance(now);
            drain();
            now += cost;
        }
        now = std::max(now, end);
        return calls;
    }
    [[nodiscard]] auto frames() const {
        return std::ranges::count_if(messages, [](const std::string& message) {
            return message.starts_with(R"({"type":"frame")");
        });
    }

    Player player;
    Instant now{};
    bool is_reading = true;
    std::vector<std::string> messages;
};

TEST(LabPlayer, a_paused_run_has_no_deadline) {
    Driver driver;
    EXPECT_EQ(driver.player.deadline(), kNever);
    driver.obey(control::LabPlay{1});
    EXPECT_EQ(driver.player.deadline(), driver.now);
    driver.obey(control::LabPause{});
    EXPECT_EQ(driver.player.deadline(), kNever);
}

TEST(LabPlayer, a_run_plays_at_its_speed_with_a_frame_every_33_ms) {
    Driver driver;
    driver.obey(control::LabPlay{10});
    driver.run_for(990ms, 0ms);
    EXPECT_EQ(driver.frames(), 1 + 30);
    driver.obey(control::LabPause{});
    EXPECT_EQ(driver.messages.back(), R"({"type":"paused","at_ms":9900})");
}

TEST(LabPlayer, a_run_that_was_held_up_catches_up_only_100_ms) {
    Driver driver;
    driver.obey(control::LabPlay{1});
    driver.now += 50s;
    driver.run_for(0ms, 0ms);
    driver.obey(control::LabPause{});
    EXPECT_EQ(driver.messages.back(), R"({"type":"paused","at_ms":100})");
}

TEST(LabPlayer, chunks_grow_while_they_are_quick_and_shrink_while_they_are_slow) {
    const auto calls_for_a_step = [](Duration cost) {
        Driver driver;
        driver.obey(control::LabStep{});
        const int calls = driver.run_for(1h, cost);
        EXPECT_EQ(driver.messages.back(), R"({"type":"paused","at_ms":200})");
        return calls;
    };
    // Two calls for each chunk. 1 + 2 + ... + 128 ms are the first sum above 200 ms.
    EXPECT_EQ(calls_for_a_step(1ms), 2 * 8);
    EXPECT_EQ(calls_for_a_step(3ms), 2 * 200);
    EXPECT_GT(calls_for_a_step(6ms), 2 * 1900);
}

TEST(LabPlayer, frames_are_merged_until_the_viewer_is_ready) {
    Driver driver;
    driver.is_reading = false;
    driver.obey(control::LabPlay{1});
    driver.run_for(5 * 33ms, 0ms);
    EXPECT_EQ(driver.frames(), 2);
    driver.player.ready();
    driver.run_for(33ms, 0ms);
    EXPECT_TRUE(driver.messages.back().contains(R"("thinned":4)")) << driver.messages.back();
}

TEST(LabPlayer, an_action_with_a_moment_takes_the_run_there_and_pauses) {
    Driver driver;
    driver.obey(control::LabPlay{1});
    driver.obey(control::LabAct{.action = "kill:3", .at_ms = 7000});
    EXPECT_TRUE(driver.messages.back().contains("actions=7000:kill:3;119000:kill:1"));
    driver.run_for(1s, 0ms);
    EXPECT_EQ(driver.messages.back(), R"({"type":"paused","at_ms":7000})");
    EXPECT_TRUE(driver.messages.end()[-2].contains(R"({"at_ms":7000,"kind":"killed","member":3})"));
}

TEST(LabPlayer, an_action_at_the_beginning_is_shown) {
    Driver driver;
    driver.obey(control::LabAct{.action = "kill:3", .at_ms = 0});
    driver.run_for(1s, 0ms);
    EXPECT_TRUE(driver.messages.end()[-2].contains(R"({"at_ms":0,"kind":"killed","member":3})"));
}

TEST(LabPlayer, a_dry_run_changes_nothing) {
    Driver driver;
    driver.obey(control::LabAct{.action = "kill:3", .at_ms = 7000, .is_dry_run = true});
    EXPECT_TRUE(driver.messages.back().contains("actions=7000:kill:3;119000:kill:1"));
    EXPECT_EQ(driver.player.deadline(), kNever);
    driver.obey(control::LabAct{.action = "heal", .at_ms = 8000});
    EXPECT_TRUE(driver.messages.back().contains("actions=8000:heal;119000:kill:1"));
}

}  // namespace
}  // namespace grapevine::sim::lab::player_test
