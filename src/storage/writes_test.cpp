#include "storage/writes.hpp"

#include <deque>
#include <gtest/gtest.h>

#include "storage/limits.hpp"
#include "storage/state_image.hpp"

namespace grapevine::storage::writes_test {
namespace {

using namespace std::chrono_literals;

const Refusal kFull{Refusal::Code::unavailable, "the disk is full", "", ""};

Batch flushed(const std::string& key) {
    return {{{"overlay/a", key, Bytes{1}}}, Durability::flush};
}
Batch cell(const std::string& key, std::uint8_t value) {
    return {{{state_bucket_of("a"), key, Bytes{value}}}, Durability::lazy};
}

/// A disk that answers when it is told to.
struct WritesTest : ::testing::Test, Writes::Driver {
    [[nodiscard]] Instant now() const override { return time; }
    void wake_at(Instant at) override { deadline = at; }
    void persist(Batch batch, Writes::Reply done) override {
        disk.emplace_back(std::move(batch), std::move(done));
    }
    void persist_map(std::shared_ptr<const BucketChanges> changes, Writes::Reply done) override {
        persist(changes->to_batch(), std::move(done));
    }
    void released() override {}

    void pass(Duration duration) {
        time += duration;
        if (deadline <= time) writes.advance();
        writes.check_invariants();
    }
    void begin() {
        writes.write(flushed("identity"));
        answer({});
    }
    void answer(const Outcome<void>& outcome) {
        auto [batch, done] = std::move(disk.front());
        disk.pop_front();
        done(outcome);
    }
    /// What a user asks for, and what it is answered.
    void change(const Batch& batch) {
        writes.collect([&] { writes.write(batch); });
        writes.when_written([this](Outcome<void> outcome) { answers.push_back(outcome); });
    }

    Instant time{};
    Instant deadline = kNever;
    std::deque<std::pair<Batch, Writes::Reply>> disk;
    std::vector<Outcome<void>> answers;
    int sent = 0;
    Writes writes{*this, "a"};
};

TEST_F(WritesTest, nothing_is_sent_before_the_first_writes_are_on_the_disk) {
    writes.write(flushed("identity"));
    writes.write(flushed("incarnation"));
    EXPECT_TRUE(writes.must_wait(false));
    writes.hold([this] { ++sent; });
    answer({});
    EXPECT_EQ(sent, 0);
    answer({});
    EXPECT_EQ(sent, 1);
    EXPECT_FALSE(writes.must_wait(true));
}

TEST_F(WritesTest, nothing_is_sent_if_one_of_the_first_writes_fails) {
    writes.write(flushed("identity"));
    writes.write(flushed("incarnation"));
    writes.hold([this] { ++sent; });
    answer(std::unexpected(kFull));
    answer({});
    EXPECT_EQ(sent, 0);
    EXPECT_TRUE(writes.must_wait(false));
}

TEST_F(WritesTest, only_what_depends_on_a_flushed_write_waits_for_it) {
    begin();
    writes.write(cell("k", 1));
    EXPECT_FALSE(writes.must_wait(true));
    writes.write(flushed("incarnation"));
    EXPECT_TRUE(writes.must_wait(true));
    EXPECT_FALSE(writes.must_wait(false));
}

TEST_F(WritesTest, a_change_is_answered_when_it_is_on_the_disk) {
    begin();
    change(flushed("record"));
    EXPECT_TRUE(answers.empty());
    answer({});
    ASSERT_EQ(answers.size(), 1U);
    EXPECT_TRUE(answers[0]);
    change(cell("k", 1));
    answer(std::unexpected(kFull));
    ASSERT_EQ(answers.size(), 2U);
    EXPECT_EQ(answers[1].error(), kFull);
    writes.when_written([this](Outcome<void> outcome) { answers.push_back(outcome); });
    EXPECT_EQ(answers.size(), 3U) << "a question that changes nothing";
}

TEST_F(WritesTest, a_disk_that_does_not_answer_counts_as_one_that_failed) {
    begin();
    change(flushed("record"));
    writes.hold([this] { ++sent; });
    pass(Writes::kPatience - 1ms);
    EXPECT_TRUE(answers.empty());
    pass(1ms);
    EXPECT_FALSE(answers.at(0));
    EXPECT_EQ(sent, 1);
    EXPECT_FALSE(writes.must_wait(true));
    EXPECT_TRUE(writes.failure());
    // It answers again.
    answer({});
    EXPECT_FALSE(writes.failure());
    writes.write(flushed("incarnation"));
    EXPECT_TRUE(writes.must_wait(true));
}

TEST_F(WritesTest, a_disk_that_has_written_nothing_for_a_user_is_asked_first) {
    begin();
    writes.await_disk([this](const Outcome<void>& outcome) { answers.push_back(outcome); });
    ASSERT_EQ(disk.size(), 1U);
    EXPECT_TRUE(answers.empty());
    answer(std::unexpected(kFull));
    EXPECT_EQ(answers.at(0).error(), kFull);
}

TEST_F(WritesTest, changes_of_the_map_are_collected_while_one_write_is_under_way) {
    begin();
    writes.write(cell("k", 1));
    writes.write_map();
    writes.write(cell("k", 2));
    writes.write(cell("k", 3));
    writes.write(cell("l", 4));
    writes.write_map();
    ASSERT_EQ(disk.size(), 1U);
    answer({});
    ASSERT_EQ(disk.size(), 1U);
    EXPECT_EQ(disk.front().first.writes.size(), 2U);
    EXPECT_EQ(disk.front().first.writes[0].value, Bytes{3});
}

TEST_F(WritesTest, changes_of_the_map_that_nobody_waits_for_are_written_together_after_a_pause) {
    begin();
    writes.write(cell("k", 1));
    writes.write(cell("l", 2));
    pass(Writes::kMapPause - 1ms);
    EXPECT_TRUE(disk.empty());
    pass(1ms);
    ASSERT_EQ(disk.size(), 1U);
    EXPECT_EQ(disk.front().first.writes.size(), 2U);
}

TEST_F(WritesTest, a_user_or_many_cells_end_that_pause) {
    begin();
    writes.write(cell("theirs", 1));
    change(cell("ours", 2));
    ASSERT_EQ(disk.size(), 1U);
    EXPECT_EQ(disk.front().first.writes.size(), 2U);
    answer({});
    for (std::size_t count = 0; count < Writes::kMapCellsEnough; ++count) {
        EXPECT_TRUE(disk.empty());
        writes.write(cell(std::to_string(count), 1));
    }
    EXPECT_EQ(disk.size(), 1U);
}

TEST_F(WritesTest, what_the_disk_refused_of_the_map_comes_with_what_came_later) {
    begin();
    writes.write(cell("k", 1));
    writes.write_map();
    writes.write(cell("l", 2));
    answer(std::unexpected(kFull));
    EXPECT_TRUE(disk.empty()) << "not at once";
    writes.write(cell("l", 3));
    ASSERT_EQ(disk.size(), 1U);
    const Batch batch = disk.front().first;
    ASSERT_EQ(batch.writes.size(), 2U);
    EXPECT_EQ(batch.writes[0].value, Bytes{1});
    EXPECT_EQ(batch.writes[1].value, Bytes{3});
}

TEST_F(WritesTest, more_datagrams_than_the_limit_are_dropped_and_counted) {
    begin();
    writes.write(flushed("record"));
    for (std::size_t held = 0; held < kHeldDatagramsMax + 1; ++held) {
        writes.hold([this] { ++sent; });
    }
    EXPECT_EQ(writes.held(), kHeldDatagramsMax);
    EXPECT_EQ(writes.dropped(), 1U);
    answer({});
    EXPECT_EQ(static_cast<std::size_t>(sent), kHeldDatagramsMax);
}

TEST_F(WritesTest, the_map_is_flushed_only_if_a_user_waits) {
    begin();
    writes.write(cell("theirs", 1));
    writes.write_map();
    change(cell("ours", 2));
    EXPECT_EQ(disk.front().first.durability, Durability::lazy);
    answer({});
    EXPECT_EQ(disk.front().first.durability, Durability::flush);
    EXPECT_TRUE(answers.empty());
}

TEST_F(WritesTest, a_change_that_repeats_a_refused_one_is_answered_when_that_is_on_the_disk) {
    begin();
    change(flushed("record"));
    answer(std::unexpected(kFull));
    change({});
    ASSERT_EQ(answers.size(), 1U);
    ASSERT_EQ(disk.size(), 1U);
    EXPECT_EQ(disk.front().first, flushed("record"));
    answer({});
    EXPECT_TRUE(answers.back());
    change({});
    EXPECT_TRUE(disk.empty());
    EXPECT_EQ(answers.size(), 3U);
}

TEST_F(WritesTest, a_change_that_repeats_one_of_the_map_shares_its_outcome_and_its_flush) {
    begin();
    change(cell("k", 1));
    change({});
    EXPECT_TRUE(answers.empty());
    answer(std::unexpected(kFull));
    EXPECT_FALSE(answers.at(1));
    pass(1s);
    change({});
    EXPECT_EQ(answers.size(), 2U);
    EXPECT_EQ(disk.at(0).first.durability, Durability::flush);
    answer({});
    EXPECT_TRUE(answers.at(2));
}

}  // namespace
}  // namespace grapevine::storage::writes_test
