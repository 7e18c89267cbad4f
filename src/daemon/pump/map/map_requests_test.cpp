#include "daemon/pump/map/map_requests.hpp"

#include <gtest/gtest.h>
#include <string>

#include "daemon/pump/testing.hpp"

namespace grapevine::daemon::map_requests_test {
namespace {

class MapRequestsTest : public PumpTest {
protected:
    control::OverlayMap& map() { return pump_->map(); }
    control::StatePage list(const control::ListState& wanted) {
        return wait<control::StatePage>([&](const auto& reply) { map().list_state(wanted, reply); })
            .value();
    }
};

TEST_F(MapRequestsTest, a_write_is_readable_and_reported) {
    ASSERT_TRUE(map().put_state({.key = "color", .value = "red"}));
    ASSERT_TRUE(written());
    EXPECT_EQ(map().state("color", "").value().value, "red");
    const auto changes = reported<control::LogItem::State>();
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].key, "color");
}

TEST_F(MapRequestsTest, a_write_that_expects_an_older_version_is_refused) {
    const auto first = map().put_state({.key = "color", .value = "red"}).value().version;
    ASSERT_TRUE(map().put_state({.key = "color", .value = "green", .expected = first}));
    const auto late = map().put_state({.key = "color", .value = "blue", .expected = first});
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code, Refusal::Code::conflict);
    EXPECT_EQ(map().state("color", "").value().value, "green");
}

TEST_F(MapRequestsTest, an_increment_with_an_id_counts_once) {
    disk_ = refuse(Refusal::Code::unavailable, "the disk is full");
    ASSERT_TRUE(map().count_state({"orders", 2, "first"}));
    ASSERT_FALSE(written());
    disk_ = {};
    until([&] { return map().count_state({"orders", 2, "first"}).has_value(); });
    ASSERT_TRUE(written());
    EXPECT_EQ(map().state("orders", "").value().count, 2);
    EXPECT_EQ(map().count_state({"orders", 3, "first"}).error().code, Refusal::Code::conflict);
    EXPECT_EQ(map().count_state({"orders", 2, "second"}).value().count, 4);
    EXPECT_EQ(map().count_state({"other", 2, "first"}).value().count, 2);
    EXPECT_EQ(list({}).entries.size(), 2U) << "the receipts are hidden";
}

TEST_F(MapRequestsTest, a_refused_increment_does_not_use_its_id_up) {
    ASSERT_TRUE(map().put_state({.key = "orders", .value = "no counter"}));
    ASSERT_FALSE(map().count_state({"orders", 1, "first"}));
    ASSERT_TRUE(map().erase_state("orders", std::nullopt));
    EXPECT_EQ(map().count_state({"orders", 1, "first"}).value().count, 1);
}

TEST_F(MapRequestsTest, a_list_ends_at_its_limit_and_says_where_to_continue) {
    for (const char* key : {"a", "b", "c"}) ASSERT_TRUE(map().put_state({.key = key}));
    const control::StatePage first = list({.limit = 2});
    EXPECT_EQ(first.entries.size(), 2U);
    const control::StatePage rest = list({.after = first.next, .limit = 2});
    ASSERT_EQ(rest.entries.size(), 1U);
    EXPECT_EQ(rest.entries[0].key, "c");
    EXPECT_EQ(rest.next, "");
}

TEST_F(MapRequestsTest, a_large_set_is_gone_when_its_deletion_is_written) {
    control::ChangeStateSet change{.key = "large"};
    for (std::size_t index = 0; index <= 3 * protocol::SharedMap::kStepCells; ++index) {
        change.added.push_back(std::to_string(index));
    }
    const auto set = wait<control::StateEntryView>(
        [&](const auto& reply) { map().change_state_set(change, reply); });
    ASSERT_EQ(set.value().element_count, change.added.size());
    ASSERT_TRUE(map().erase_state("large", std::nullopt));
    ASSERT_TRUE(written());
    EXPECT_FALSE(map().state("large", ""));
}

TEST_F(MapRequestsTest, the_map_is_read_only_while_the_disk_fails) {
    disk_ = refuse(Refusal::Code::unavailable, "the disk is full");
    ASSERT_TRUE(map().put_state({.key = "first"}));
    ASSERT_FALSE(written());
    EXPECT_FALSE(map().put_state({.key = "second"}));
    EXPECT_FALSE(map().state("second", ""));
    disk_ = {};
    until([&] { return map().state("second", "") || map().put_state({.key = "second"}); });
}

}  // namespace
}  // namespace grapevine::daemon::map_requests_test
