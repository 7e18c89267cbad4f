#include "service/pending_writes.hpp"

#include <gtest/gtest.h>

namespace grapevine::service::pending_writes_test {
namespace {

using Ids = std::set<std::string>;
using enum storage::Durability;

struct PendingWritesTest : ::testing::Test {
    PendingWrites writes;
    const Instant now{std::chrono::seconds(5)};

    /// Begins the write of a registration that replaces the one with this number.
    PendingWrites::Number replace(const std::string& id, std::uint32_t former) {
        writes.mark_dirty(id);
        const PendingWrites::Number number = writes.begin(flush)->number;
        writes.set_undo(number, {id, PendingWrites::Former{{.spec = {}, .number = former}}});
        return number;
    }
};

TEST_F(PendingWritesTest, the_rows_of_a_failed_write_wait_for_the_retry_or_a_flushed_write) {
    EXPECT_EQ(writes.begin(lazy), nullptr);
    writes.mark_dirty("web");
    EXPECT_FALSE(writes.complete(now, writes.begin(lazy)->number, false));
    EXPECT_EQ(writes.retry_at(), now + PendingWrites::kRetryPause);
    writes.mark_dirty("db");
    EXPECT_EQ(writes.begin(lazy), nullptr);
    EXPECT_EQ(writes.begin(flush)->ids, (Ids{"db", "web"}));
    EXPECT_EQ(writes.retry_at(), kNever);
}

TEST_F(PendingWritesTest, only_a_failed_write_is_undone) {
    EXPECT_FALSE(writes.complete(now, replace("web", 1), true));
    EXPECT_FALSE(writes.has_dirty());
    EXPECT_EQ(writes.complete(now, replace("web", 2), false).value().id, "web");
}

TEST_F(PendingWritesTest, a_later_write_of_the_same_id_inherits_the_undo) {
    const auto first = replace("web", 1);
    const auto other = replace("db", 2);
    const auto second = replace("web", 3);
    const auto undone = [&](PendingWrites::Number number) {
        return writes.complete(now, number, false).value().replaced.value().registration.number;
    };
    EXPECT_FALSE(writes.complete(now, first, false));
    EXPECT_EQ(undone(other), 2U);
    EXPECT_EQ(undone(second), 1U);
}

TEST_F(PendingWritesTest, a_dropped_undo_leaves_the_row_to_be_written_again) {
    const auto number = replace("web", 1);
    writes.drop_undos("web");
    EXPECT_FALSE(writes.complete(now, number, false));
    EXPECT_TRUE(writes.has_dirty());
}

}  // namespace
}  // namespace grapevine::service::pending_writes_test
