#include <gtest/gtest.h>

#include "protocol/detection/rings_testing.hpp"

namespace grapevine::protocol::rings_pause_test {
namespace {

using namespace std::chrono_literals;
using testing::Stage;

ProtocolConfig with_pause() {
    ProtocolConfig config = profile_config(Profile::fast);
    config.ring_pause = 3s;
    return config;
}

TEST(RingPause, a_silent_member_is_declared_dead_after_it_and_not_before) {
    Stage stage(5, 1, with_pause());
    stage.silent = {stage.subject(0)};
    stage.run_for(3s);
    EXPECT_TRUE(stage.times_of<Detector::Declared>().empty());
    EXPECT_TRUE(stage.times_of<Detector::Missed>().empty());
    stage.run_for(stage.config.ring_period);
    EXPECT_EQ(stage.times_of<Detector::Declared>().size(), 1U);
}

TEST(RingPause, a_member_that_answers_within_it_is_not_accused) {
    Stage stage(5, 1, with_pause());
    stage.silent = {stage.subject(0)};
    stage.run_for(3s);
    stage.silent.clear();
    stage.run_for(10s);
    EXPECT_TRUE(stage.times_of<Detector::Declared>().empty());
    EXPECT_TRUE(stage.times_of<Detector::Missed>().empty());
}

TEST(RingPause, port_unreachable_neither_ends_it_nor_causes_more_pings) {
    Stage stage(5, 1, with_pause());
    const MemberId subject = stage.subject(0);
    stage.silent = {subject};
    while (stage.now < Instant(3s)) {
        stage.run_for(10ms);
        stage.rings.unreachable(stage.now, subject);
        stage.settle();
    }
    EXPECT_TRUE(stage.times_of<Detector::Declared>().empty());
    EXPECT_EQ(stage.pings(subject, false).size(), 6U) << "one in each period";
}

}  // namespace
}  // namespace grapevine::protocol::rings_pause_test
