#include "protocol/events/repair.hpp"

#include <gtest/gtest.h>

#include "protocol/limits.hpp"

namespace grapevine::protocol::repair_test {
namespace {

TEST(RepairClaims, one_above_the_limit_displaces_the_oldest_but_not_that_of_the_publisher) {
    constexpr MemberId kPublisher{100};
    Repair repair(kPublisher);
    repair.note_claim(kPublisher, 1, 6);
    for (std::uint64_t id = 1; id <= kSourcesMax; ++id) repair.note_claim(MemberId(id), 5, 6);
    EXPECT_EQ(repair.claims().size(), kSourcesMax);
    EXPECT_EQ(repair.claim_of(MemberId(1)), nullptr);
    EXPECT_EQ(repair.holders(2), std::vector{kPublisher});
}

TEST(RepairWindow, a_part_that_was_pushed_or_requested_twice_is_not_the_shortest_round_trip) {
    using namespace std::chrono_literals;
    using enum RequestWindow::Sample;
    const auto window_after = [](RequestWindow::Sample sample, bool has_expired) {
        Repair repair(MemberId(1));
        Load load;
        Instant now;
        repair.asked(now, {1, 0}, load);
        if (has_expired) {
            repair.expire(now, load);
            repair.asked(now, {1, 0}, load);
        }
        repair.arrived(now += 1ms, {1, 0}, load, sample);
        for (std::uint64_t sequence = 2; sequence < 100; ++sequence) {
            repair.asked(now, {sequence, 0}, load);
            repair.arrived(now += 40ms, {sequence, 0}, load);
        }
        return repair.window.size();
    };
    EXPECT_EQ(window_after(certain, false), kRequestRangesMax);
    EXPECT_GT(window_after(ambiguous, false), kBufferedPartsMax);
    EXPECT_GT(window_after(certain, true), kBufferedPartsMax);
}

}  // namespace
}  // namespace grapevine::protocol::repair_test
