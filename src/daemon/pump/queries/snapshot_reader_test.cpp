#include "daemon/pump/queries/snapshot_reader.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <initializer_list>

#include "daemon/pump/testing.hpp"

namespace grapevine::daemon::snapshot_reader_test {
namespace {

class SnapshotReaderTest : public PumpTest {
protected:
    sql::Snapshot read(std::initializer_list<sql::Table> wanted) {
        sql::TableSet tables;
        for (const sql::Table table : wanted) tables.add(table);
        sql::Snapshot rows;
        bool is_read = false;
        pump_->snapshot(tables, {}, [&](Outcome<sql::Snapshot> snapshot) {
            rows = std::move(snapshot).value();
            is_read = true;
        });
        until([&] { return is_read; });
        return rows;
    }
};

TEST_F(SnapshotReaderTest, reads_only_the_tables_that_are_asked_for) {
    ASSERT_TRUE(pump_->set_record("load", "3"));
    ASSERT_TRUE(pump_->map().put_state({.key = "color", .value = "red"}));
    const sql::Snapshot some = read({sql::Table::members, sql::Table::records});
    ASSERT_EQ(some.members.size(), 1U);
    EXPECT_EQ(some.members[0].name, "here");
    EXPECT_NE(std::ranges::find(some.records, "load", &sql::RecordRow::key), some.records.end());
    EXPECT_TRUE(some.state.empty() && some.metrics.empty());
    const sql::Snapshot others = read({sql::Table::state, sql::Table::metrics});
    EXPECT_EQ(others.state.size(), 1U);
    EXPECT_FALSE(others.metrics.empty());
    EXPECT_TRUE(others.members.empty() && others.records.empty());
}

TEST_F(SnapshotReaderTest, shows_a_counter_by_its_value) {
    ASSERT_TRUE(pump_->map().count_state({"visits", 12}));
    const sql::Snapshot rows = read({sql::Table::state});
    ASSERT_EQ(rows.state.size(), 1U);
    EXPECT_EQ(rows.state[0].type, "counter");
    EXPECT_EQ(rows.state[0].value, "12");
}

}  // namespace
}  // namespace grapevine::daemon::snapshot_reader_test
