#include "protocol/events/retention.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <vector>

namespace grapevine::protocol::retention_test {
namespace {

using namespace std::chrono_literals;

constexpr wire::StreamId kA{MemberId{1}, Epoch{1}};
constexpr wire::StreamId kB{MemberId{2}, Epoch{1}};

Instant at(Duration since_start) {
    return Instant{} + since_start;
}

SharedRun event(wire::StreamId stream, std::uint64_t sequence, std::size_t size = 10) {
    return std::make_shared<Run>(
        Run{stream, EventSequence{sequence}, WallTime{}, SharedBatch::of({"t", Bytes(size)})});
}

std::vector<std::uint64_t> withdrawn(Retention& retention, Instant now) {
    std::vector<std::uint64_t> sequences;
    while (const auto key = retention.withdraw(now)) sequences.push_back(key->sequence.value());
    retention.check_invariants();
    return sequences;
}

TEST(Retention, finds_the_next_event_of_one_stream) {
    Retention retention(80s, 1U << 20U, 1s);
    retention.add(at(0s), event(kA, 3));
    retention.add(at(0s), event(kB, 4));
    EXPECT_EQ(retention.at_or_after(kA, EventSequence{1})->sequence, EventSequence{3});
    EXPECT_EQ(retention.at_or_after(kA, EventSequence{4}), nullptr);
    EXPECT_EQ(retention.at_or_after(kB, EventSequence{4})->sequence, EventSequence{4});
}

TEST(Retention, events_that_arrive_out_of_order_are_dropped_in_the_order_of_arrival) {
    Retention retention(80s, 1U << 20U, 1s);
    const std::vector<std::uint64_t> arrivals = {4, 7, 1, 5, 2, 9};
    Instant now{};
    for (const std::uint64_t sequence : arrivals) retention.add(now += 2s, event(kA, sequence));
    retention.add(now, event(kA, 5));
    EXPECT_EQ(retention.count(), arrivals.size());
    EXPECT_EQ(retention.at_or_after(kA, EventSequence{3})->sequence, EventSequence{4});
    now = at(80s);
    for (const std::uint64_t sequence : arrivals) {
        EXPECT_NE(retention.find({kA, EventSequence{sequence}}), nullptr);
        EXPECT_EQ(withdrawn(retention, now += 2s), std::vector{sequence});
        EXPECT_EQ(retention.find({kA, EventSequence{sequence}}), nullptr);
    }
}

TEST(Retention, an_event_is_withdrawn_before_it_is_dropped_and_neither_too_early) {
    Retention retention(80s, 1U << 20U, 2s);
    retention.add(at(0s), event(kA, 1));
    EXPECT_EQ(retention.deadline(), at(78s));
    EXPECT_TRUE(withdrawn(retention, at(78s) - 1ns).empty());
    EXPECT_EQ(withdrawn(retention, at(78s)), (std::vector<std::uint64_t>{1}));
    EXPECT_NE(retention.at_or_after(kA, EventSequence{1}), nullptr) << "still given";
    EXPECT_EQ(retention.deadline(), at(80s));
    EXPECT_TRUE(withdrawn(retention, at(80s) - 1ns).empty());
    EXPECT_EQ(retention.count(), 1U);
    EXPECT_TRUE(withdrawn(retention, at(80s)).empty());
    EXPECT_EQ(retention.count(), 0U);
    EXPECT_EQ(retention.bytes(), 0U);
    EXPECT_EQ(retention.deadline(), kNever);
}

TEST(Retention, events_of_about_the_same_age_share_a_deadline) {
    Retention retention(80s, 1U << 20U, 2s);
    retention.add(at(1ms), event(kA, 1));
    retention.add(at(500ms), event(kA, 2));
    retention.add(at(501ms), event(kA, 3));
    ASSERT_EQ(retention.deadline(), at(78500ms));
    EXPECT_EQ(withdrawn(retention, at(78500ms)), (std::vector<std::uint64_t>{1, 2}));
    EXPECT_EQ(retention.deadline(), at(79s));
}

TEST(Retention, the_oldest_of_the_largest_stream_go_first) {
    const std::size_t cost = cost_of(*event(kA, 1));
    Retention retention(80s, 8 * cost, 1s);
    for (std::uint64_t i = 1; i <= 7; ++i) retention.add(at(0s), event(i % 2 ? kA : kB, i));
    EXPECT_TRUE(withdrawn(retention, at(1s)).empty());
    retention.add(at(1s), event(kA, 8));
    EXPECT_EQ(withdrawn(retention, at(1s)), (std::vector<std::uint64_t>{1}));
    EXPECT_EQ(retention.count(), 8U) << "withdrawn at seven eighths, dropped when full";
    retention.add(at(1s), event(kA, 9));
    EXPECT_EQ(withdrawn(retention, at(1s)), (std::vector<std::uint64_t>{3}));
    EXPECT_EQ(retention.count(), 8U);
    EXPECT_LE(retention.bytes(), 8 * cost);
}

TEST(Retention, the_newest_is_kept_whatever_its_size) {
    Retention retention(80s, 1000, 1s);
    retention.add(at(0s), event(kA, 1));
    retention.add(at(0s), event(kA, 2, 5000));
    EXPECT_EQ(withdrawn(retention, at(0s)), (std::vector<std::uint64_t>{1}));
    EXPECT_EQ(retention.count(), 1U);
    EXPECT_NE(retention.at_or_after(kA, EventSequence{2}), nullptr);
}

TEST(Retention, a_flood_costs_only_its_own_stream_and_is_named_while_it_lasts) {
    Retention retention(80s, 100'000, 1s);
    for (std::uint64_t i = 1; i <= 100; ++i) retention.add(at(0s), event(kA, i));
    EXPECT_FALSE(retention.flood(at(0s)));
    for (std::uint64_t i = 1; i <= 1000; ++i) {
        retention.add(at(1s), event(kB, i, 2000));
        withdrawn(retention, at(1s));
    }
    EXPECT_NE(retention.find({kA, EventSequence{1}}), nullptr);
    EXPECT_EQ(retention.flood(at(9s) - 1ns).value().stream, kB);
    EXPECT_FALSE(retention.flood(at(9s)));
}

TEST(Retention, a_stream_that_fills_it_slowly_is_no_flood) {
    Retention retention(80s, 100'000, 1s);
    Instant now{};
    for (std::uint64_t i = 1; i <= 100; ++i) {
        retention.add(now += 1s, event(kB, i, 5000));
        withdrawn(retention, now);
        EXPECT_FALSE(retention.flood(now));
    }
    EXPECT_LT(retention.count(), 20U);
}

}  // namespace
}  // namespace grapevine::protocol::retention_test
