#include <gtest/gtest.h>

#include "protocol/map/map_network.hpp"

// Single stories of long absences. sim/testing/map_months.hpp mixes them at random.
namespace grapevine::protocol::map_deletions_test {
namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using Keys = std::set<std::string>;

void pass(MapNetwork& net, Duration duration) {
    net.run_long(duration, hours(1));
    EXPECT_TRUE(net.converge(minutes(1)));
}

Cell value_cell(std::string key, std::uint64_t stamp, MemberId writer = MemberId(1)) {
    return {{std::move(key), CellKind::value, {}},
            Stamp(stamp),
            ValueContent{Stamp(stamp), writer, false, 0, {}}};
}

TEST(MapAbsence, a_second_host_that_comes_days_later_gets_all_and_keeps_its_own) {
    MapNetwork net(2, 1);
    net.at(1).side = 1;
    net.put(0, "first", "x");
    net.put(1, "second", "x");
    pass(net, days(3));
    net.at(1).side = 0;
    pass(net, hours(1));
    for (const std::size_t host : {0U, 1U}) {
        EXPECT_EQ(net.map(host).cells().count(), 2U);
        EXPECT_EQ(net.at(host).returned, Keys());
    }
}

TEST(MapAbsence, a_partition_of_a_week_keeps_writes_and_deletions_of_both_sides_without_a_report) {
    MapNetwork net(4, 2);
    for (const char* key : {"left", "right", "again"}) net.put(0, key, "old");
    net.count(2, "hits", 10);
    net.change_set(0, "set", {"a", "b"}, {});
    pass(net, days(2));
    net.at(2).side = net.at(3).side = 1;
    for (const char* key : {"left", "again", "hits"}) net.erase(0, key);
    net.put(0, "new", "x");
    pass(net, hours(1));
    net.erase(2, "right");
    net.put(2, "again", "later");
    net.count(2, "hits", 3);
    net.change_set(2, "set", {"c"}, {"a"});
    pass(net, days(7));
    for (const std::size_t host : {0U, 1U}) net.start(host);
    ASSERT_EQ(net.map(0).dormant().count(), 3U);
    net.at(2).side = net.at(3).side = 0;
    pass(net, hours(1));
    for (std::size_t host = 0; host < net.size(); ++host) {
        EXPECT_FALSE(net.find(host, "left") || net.find(host, "right"));
        EXPECT_EQ(net.value(host, "again") + net.value(host, "new"), "laterx");
        EXPECT_EQ(net.find(host, "hits")->count, 3);
        EXPECT_EQ(net.find(host, "set")->elements, (std::vector<std::string>{"b", "c"}));
        EXPECT_EQ(net.at(host).returned, Keys());
    }
}

TEST(MapAbsence, a_deletion_is_remembered_up_to_the_limit_of_days_and_then_its_return_is_reported) {
    for (const std::size_t away : {kDormantDaysMax - 1, kDormantDaysMax + 1}) {
        MapNetwork net(2, 3);
        for (const char* key : {"kept", "gone"}) net.put(0, key, "x");
        pass(net, hours(1));
        net.stop(1);
        net.erase(0, "gone");
        pass(net, days(away));
        net.start(1);
        pass(net, hours(1));
        const bool is_forgotten = away > kDormantDaysMax;
        EXPECT_EQ(net.find(1, "gone").has_value(), is_forgotten);
        EXPECT_EQ(net.at(0).returned, is_forgotten ? Keys{"gone"} : Keys());
    }
}

TEST(MapAbsence, a_successor_reports_a_return_until_the_key_changes_or_a_day_has_passed) {
    MapNetwork net(3, 4);
    net.stop(2);
    for (const char* key : {"kept", "a", "b", "c"}) net.put(0, key, "x");
    pass(net, hours(1));
    net.stop(1);
    for (const char* key : {"a", "b", "c"}) net.erase(0, key);
    pass(net, days(2));
    net.start(2);
    net.run(minutes(1));
    net.stop(0);
    for (const std::size_t host : {1U, 2U}) net.start(host);
    pass(net, hours(1));
    EXPECT_EQ(net.at(2).returned, (Keys{"a", "b", "c"}));
    net.erase(1, "a");
    net.put(1, "b", "wanted");
    pass(net, hours(21));
    EXPECT_EQ(net.map(2).returned().count(), 1U);
    pass(net, hours(3));
    EXPECT_EQ(net.map(2).returned().count(), 0U);
}

TEST(MapAbsence, newcomers_date_no_tombstone_again) {
    MapNetwork net(3, 5);
    for (const char* key : {"kept", "gone"}) net.put(0, key, "x");
    net.erase(0, "gone");
    for (int round = 0; round < 4; ++round) {
        net.replace(2);
        pass(net, hours(8));
    }
    EXPECT_EQ(net.map(0).cells().count(), 1U);
}

TEST(MapAbsence, a_damaged_cell_is_reported_until_a_member_brings_it) {
    MapNetwork net(2, 6);
    net.put(0, "key", "x");
    pass(net, days(2));
    net.stop(1);
    net.at(0).disk.begin()->second.clear();
    net.start(0);
    EXPECT_EQ(net.map(0).damaged().count(), 1U);
    net.start(1);
    pass(net, hours(1));
    EXPECT_EQ(net.value(0, "key"), "x");
    EXPECT_EQ(net.map(0).damaged().count() + net.map(0).returned().count(), 0U);
}

TEST(MapAbsence, a_damaged_key_can_be_deleted) {
    MapNetwork net(1, 6);
    net.count(0, "key", 1);
    net.at(0).disk.begin()->second.clear();
    net.start(0);
    net.erase(0, "key");
    net.start(0);
    EXPECT_EQ(net.map(0).damaged().count(), 0U);
}

TEST(MapExpiry, an_expired_value_frees_its_bytes_and_still_replaces_the_one_before) {
    MapNetwork net(3, 7);
    net.put(0, "key", "for ever");
    pass(net, hours(1));
    net.stop(2);
    net.put(0, "key", std::string(kStateValueBytesMax, 'x'), {1000, std::nullopt});
    net.run(seconds(2));
    net.at(1).changed.clear();
    net.run(std::chrono::milliseconds(SharedMap::kStripAfterMs));
    EXPECT_LT(net.map(1).cells().bytes(), kStateCellFrameMax);
    EXPECT_LT(net.at(1).disk.begin()->second.size(), kStateCellFrameMax);
    EXPECT_EQ(net.at(1).changed, Keys());
    pass(net, days(3));
    net.start(2);
    pass(net, hours(1));
    EXPECT_FALSE(net.find(2, "key"));
}

TEST(MapExpiry, a_clock_that_is_ahead_ends_no_value_for_good) {
    MapNetwork net(2, 8);
    net.put(0, "key", "x", {3'600'000, std::nullopt});
    net.run(seconds(1));
    net.at(1).skew_ms = 7'200'000;
    net.run(seconds(20));
    ASSERT_TRUE(net.map(1).cells().expiries().empty());
    EXPECT_EQ(net.value(0, "key"), "x");
    net.at(1).skew_ms = 0;
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.value(1, "key"), "x");
}

TEST(MapExpiry, a_value_that_was_dated_ahead_keeps_its_lifetime_and_not_its_end) {
    MapNetwork net(1, 10);
    net.at(0).skew_ms = kTestDayMs;
    net.put(0, "key", "x", {20'000, std::nullopt});
    net.at(0).skew_ms = 0;
    net.map(0).redate(net.moment(0));
    EXPECT_EQ(net.find(0, "key")->expires_ms, net.moment(0).unix_ms + 20'000);
}

TEST(DormantTombstones, each_kind_loses_its_own_oldest_at_one_more) {
    DormantTombstones dormant;
    const auto fill = [&](const std::string& prefix, const ValueContent& content,
                          std::size_t count_max) {
        for (std::size_t index = 1; index <= count_max + 1; ++index) {
            ASSERT_FALSE(dormant.pop_excess({}));
            Cell cell = value_cell(prefix + std::to_string(index), index);
            cell.content = content;
            dormant.put(cell);
        }
        EXPECT_EQ(dormant.pop_excess({}).value().id.key, prefix + "1");
    };
    fill("deleted", {{}, {}, true, 0, {}}, kDormantCellsMax);
    fill("expired", {{}, {}, false, 1, {}}, kDormantCellsMax / 10);
    fill(std::string(kServiceKeyPrefix), {{}, {}, true, 0, {}}, kDormantCellsMax / 10);
}

TEST(ReportedCells, one_more_than_the_limit_is_only_counted) {
    ReportedCells cells(hours(1));
    for (std::size_t index = 0; index <= kReportedCellsMax; ++index)
        ASSERT_EQ(cells.add({}, std::to_string(index)), index < kReportedCellsMax);
    EXPECT_EQ(cells.count(), kReportedCellsMax + 1);
}

TEST(MapRoom, services_have_room_when_the_rest_is_full_and_the_noisy_host_is_refused_first) {
    CellMap cells([](ByteView bytes) { return test_hash({}, bytes); });
    ASSERT_TRUE(cells.put(value_cell("a", 1), {1, 100}));
    EXPECT_FALSE(cells.put(value_cell("b", 1), {1, 100}));
    const auto publish = [&](MemberId host, std::size_t number) {
        const Cell cell =
            value_cell(std::string(kServiceKeyPrefix) + std::to_string(number), number, host);
        return cells.put(cell, room_for(cells, host, cell.id.key, CellOrigin::write));
    };
    for (std::size_t number = 0; number <= kStateServiceCellsMax; ++number)
        ASSERT_EQ(publish(MemberId(1), number), number < kStateServiceCellsMax);
    EXPECT_TRUE(publish(MemberId(1), 0)) << "it can still change what it has";
    EXPECT_TRUE(publish(MemberId(2), kStateServiceCellsMax));
    EXPECT_TRUE(cells.put(value_cell("b", 1), {2, 100}));
}

}  // namespace
}  // namespace grapevine::protocol::map_deletions_test
