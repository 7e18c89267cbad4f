#include "protocol/map/map.hpp"

#include <gtest/gtest.h>

#include "base/limits.hpp"
#include "protocol/limits.hpp"
#include "protocol/map/map_network.hpp"
#include "wire/limits.hpp"

namespace grapevine::protocol::map_test {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

TEST(SharedMap, what_one_writes_all_read) {
    MapNetwork net(5, 1);
    net.put(0, "color", "green");
    net.run(MapNetwork::kStep);
    for (std::size_t i = 0; i < 5; ++i) EXPECT_EQ(net.value(i, "color"), "green");
    EXPECT_EQ(net.find(3, "color")->writer, MemberId(1));
    EXPECT_EQ(net.at(3).changed, std::set<std::string>{"color"});
}

TEST(SharedMap, members_that_begin_at_once_agree_on_one_salt) {
    MapNetwork net(4, 1);
    for (std::size_t i = 0; i < 4; ++i) net.put(i, "key" + std::to_string(i), "x");
    EXPECT_TRUE(net.converge(seconds(5)));
    for (std::size_t i = 1; i < 4; ++i) EXPECT_EQ(net.map(i).meta().salt, net.map(0).meta().salt);
}

TEST(SharedMap, the_later_write_wins_on_both_sides_of_a_partition) {
    MapNetwork net(4, 2);
    net.at(2).side = net.at(3).side = 1;
    net.put(0, "k", "older");
    net.run(seconds(1));
    net.put(2, "k", "newer");
    net.run(seconds(1));
    net.at(2).side = net.at(3).side = 0;
    ASSERT_TRUE(net.converge(seconds(10)));
    for (std::size_t i = 0; i < 4; ++i) EXPECT_EQ(net.value(i, "k"), "newer");
}

TEST(SharedMap, a_write_that_has_seen_another_wins_though_its_clock_is_behind) {
    MapNetwork net(2, 3);
    net.at(0).skew_ms = 30'000;
    net.put(0, "k", "first");
    net.run(seconds(1));
    net.put(1, "k", "second");
    net.run(seconds(1));
    EXPECT_EQ(net.value(0, "k"), "second");
}

TEST(SharedMap, a_write_dated_more_than_a_minute_ahead_is_refused) {
    MapNetwork net(2, 3);
    net.at(0).skew_ms = 60'500;
    net.put(0, "k", "far ahead");
    net.run(MapNetwork::kStep * 2);
    EXPECT_EQ(net.value(1, "k"), "nothing");
    EXPECT_GE(net.map(1).counters().dropped_future, 1U);
    net.run(seconds(5));  // By then it is less than a minute.
    EXPECT_EQ(net.value(1, "k"), "far ahead");
}

TEST(SharedMap, a_restarted_member_gets_the_newest_writes_from_the_first_member_that_answers) {
    MapNetwork net(2, 3);
    net.put(0, "web", "passing");
    net.run(seconds(2));
    net.stop(1);
    net.put(0, "web", "ended");
    net.run(MapNetwork::kStep);
    net.start(1);
    ASSERT_EQ(net.value(1, "web"), "passing");
    net.introduce(1, 0);
    net.run(MapNetwork::kStep * 6);
    EXPECT_EQ(net.value(1, "web"), "ended");
}

TEST(SharedMap, a_second_after_a_restart_comparisons_leave_the_newest_writes_out_again) {
    MapNetwork net(2, 3);
    net.put(0, "old", "x");
    net.run(seconds(2));
    net.start(1);
    net.introduce(1, 0);
    net.run(seconds(1));
    net.lose_spreads(true);
    net.put(0, "new", "x");
    net.introduce(1, 0);
    net.run(seconds(1) - MapNetwork::kStep);
    EXPECT_EQ(net.value(1, "new"), "nothing");
    EXPECT_TRUE(net.converge(seconds(5)));
}

TEST(SharedMap, newcomers_that_agree_with_each_other_have_not_caught_up) {
    constexpr std::size_t kMembers = 8;
    constexpr std::size_t kKeys = 20;
    MapNetwork net(kMembers, 3);
    net.lose_spreads(true);
    for (std::size_t key = 0; key < kKeys; ++key)
        net.put(0, std::to_string(key), std::string(2000, 'x'));
    net.sleep(seconds(2));
    for (std::size_t index = 1; index < kMembers; ++index) net.introduce(index, 0);
    for (int step = 0; step < 500; ++step) {
        net.run(MapNetwork::kStep);
        for (std::size_t index = 1; index < kMembers; ++index)
            ASSERT_TRUE(!net.map(index).has_caught_up() || net.map(index).cells().count() == kKeys);
    }
    for (std::size_t index = 1; index < kMembers; ++index)
        EXPECT_TRUE(net.map(index).has_caught_up());
}

TEST(SharedMap, a_newcomer_whose_first_member_is_silent_catches_up_with_another) {
    MapNetwork net(3, 3);
    net.put(0, "key", "value");
    net.run(seconds(2));
    net.replace(2);
    net.introduce(2, 0);
    net.stop(0);
    net.run(seconds(1));
    EXPECT_FALSE(net.map(2).has_caught_up());
    net.run(seconds(10));
    EXPECT_TRUE(net.map(2).has_caught_up());
    EXPECT_EQ(net.value(2, "key"), "value");
}

TEST(SharedMap, newcomers_find_out_without_a_message_that_the_map_is_empty) {
    MapNetwork net(3, 3);
    net.introduce(2, 0);
    net.stop(0);
    net.run(seconds(3));
    EXPECT_FALSE(net.map(2).has_caught_up());
    net.run(seconds(30));
    EXPECT_TRUE(net.map(2).has_caught_up());
    EXPECT_EQ(net.at(2).sent_bytes, 0U);
}

TEST(SharedMap, increments_from_anywhere_add_up) {
    MapNetwork net(3, 4, 0.2);
    for (int round = 0; round < 50; ++round) {
        for (std::size_t i = 0; i < 3; ++i) net.count(i, "hits", round % 5 == 0 ? -1 : 2);
        net.run(MapNetwork::kStep);
    }
    net.set_loss(0);
    ASSERT_TRUE(net.converge(seconds(20)));
    for (std::size_t i = 0; i < 3; ++i) EXPECT_EQ(net.find(i, "hits")->count, 3 * (40 * 2 - 10));
}

TEST(SharedMap, a_deleted_counter_counts_what_its_deleter_had_not_seen) {
    MapNetwork net(2, 5);
    net.count(0, "hits", 10);
    net.run(seconds(1));
    net.at(1).side = 1;
    net.erase(0, "hits");
    net.count(1, "hits", 3);
    net.run(seconds(1));
    net.at(1).side = 0;
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.find(0, "hits")->count, 3);
}

TEST(SharedMap, an_element_added_and_removed_at_once_stays) {
    MapNetwork net(2, 6);
    net.change_set(0, "hosts", {"a", "b"}, {});
    net.run(seconds(1));
    net.at(1).side = 1;
    net.change_set(0, "hosts", {}, {"a"});
    net.change_set(1, "hosts", {"a"}, {});
    net.run(seconds(1));
    net.at(1).side = 0;
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.find(0, "hosts")->elements, (std::vector<std::string>{"a", "b"}));
    net.change_set(0, "hosts", {}, {"a"});
    net.run(seconds(1));
    EXPECT_EQ(net.find(1, "hosts")->elements, std::vector<std::string>{"b"});
    EXPECT_EQ(net.find(1, "hosts")->element_count, 1U);
}

TEST(SharedMap, an_entry_with_a_lifetime_ends_everywhere_without_a_word) {
    MapNetwork net(3, 7);
    net.put(0, "lease", "mine", {5000, std::nullopt});
    net.run(seconds(4));
    EXPECT_EQ(net.value(2, "lease"), "mine");
    net.at(2).changed.clear();
    const std::uint64_t sent = net.at(0).sent_bytes;
    net.run(seconds(2));
    EXPECT_EQ(net.value(2, "lease"), "nothing");
    EXPECT_EQ(net.at(2).changed, std::set<std::string>{"lease"});
    EXPECT_EQ(net.at(0).sent_bytes, sent);
}

TEST(SharedMap, what_the_stream_lost_is_found_by_comparing) {
    MapNetwork net(4, 8);
    net.put(0, "k0", "x");
    net.run(seconds(1));
    net.lose_spreads(true);
    for (int i = 1; i < 40; ++i) net.put(0, "k" + std::to_string(i), "x");
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 0U);
    EXPECT_EQ(net.value(3, "k39"), "x");
    EXPECT_LE(net.at(0).largest_section, kPacketBytesMax - kProofBytesMax);
}

TEST(SharedMap, a_large_value_that_was_lost_is_fetched) {
    MapNetwork net(2, 9);
    net.put(0, "small", "x");
    net.run(seconds(1));
    net.lose_spreads(true);
    net.put(0, "large", std::string(kStateValueBytesMax, 'y'));
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.value(1, "large").size(), kStateValueBytesMax);
    EXPECT_EQ(net.map(1).counters().fetched, 1U);
}

TEST(SharedMap, many_large_values_that_were_lost_do_not_wait_for_pings) {
    MapNetwork net(2, 9);
    net.put(0, "small", "x");
    net.run(seconds(1));
    net.lose_spreads(true);
    for (std::size_t i = 0; i < SharedMap::kCopyCellsMin; ++i)
        net.put(0, std::to_string(i), std::string(kStateInlineBytesMax, 'y'));
    // Both members ping in each round, and each comparison brings one batch.
    constexpr int kRounds = SharedMap::kCopyCellsMin / kStateFetchesMax / 2;
    EXPECT_TRUE(net.converge(kRounds * MapNetwork::kRound));
    EXPECT_EQ(net.copies(), 0U);
}

TEST(SharedMap, a_newcomer_takes_a_full_copy) {
    MapNetwork net(2, 10);
    net.stop(1);
    for (int i = 0; i < 2000; ++i) net.put(0, "k" + std::to_string(i), "x");
    net.run(seconds(1));
    net.start(1);
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 1U);
    EXPECT_EQ(net.map(1).cells().count(), 2000U);
    EXPECT_EQ(net.at(1).reloads, 1U);
    EXPECT_TRUE(net.at(1).changed.empty());
}

TEST(SharedMap, a_member_that_was_away_copies_only_the_newest_cells) {
    for (const std::size_t missed : {SharedMap::kCopyCellsMin, SharedMap::kCopyCellsMin + 1}) {
        MapNetwork net(2, 10);
        const std::string value(100, 'x');
        for (int i = 0; i < 5000; ++i) net.put(0, "old" + std::to_string(i), value);
        net.run(seconds(2));
        net.stop(1);
        for (std::size_t i = 0; i < missed; ++i) net.put(0, "new" + std::to_string(i), value);
        net.run(seconds(2));
        net.at(0).sent_bytes = 0;
        const std::uint64_t copies = net.copies();
        net.start(1);
        ASSERT_TRUE(net.converge(seconds(10)));
        EXPECT_EQ(net.copies() - copies, missed - SharedMap::kCopyCellsMin);
        EXPECT_LE(net.at(0).sent_bytes, 2 * missed * value.size());
    }
}

constexpr std::size_t kLargeBytes = 30'000;

void put_many(MapNetwork& net, const std::string& prefix, std::size_t count, std::size_t bytes) {
    for (std::size_t i = 0; i < count; ++i)
        net.put(0, prefix + std::to_string(i), std::string(bytes, 'v'));
    net.run(seconds(2));
}

/// Member 0 writes `missed` large values that member 1 does not get, and then `later` that it gets.
void miss_large_values(MapNetwork& net, std::size_t missed, std::size_t later = 0) {
    net.stop(1);
    put_many(net, "large", missed, kLargeBytes);
    net.start(1);
    net.at(0).sent_bytes = 0;
    put_many(net, "later", later, kLargeBytes);
}

TEST(SharedMap, missed_bytes_decide_between_fetches_and_a_copy) {
    // One value is fetched before the size of the others can be estimated.
    constexpr std::size_t kMost = (SharedMap::kCopyBytesMin / kLargeBytes) + 1;
    for (const std::size_t missed : {kMost, kMost + 1}) {
        MapNetwork net(2, 10);
        miss_large_values(net, missed);
        ASSERT_TRUE(net.converge(seconds(10)));
        EXPECT_EQ(net.copies(), missed - kMost);
    }
}

TEST(SharedMap, a_copy_of_overwritten_large_values_leaves_out_the_older_ones) {
    MapNetwork net(2, 10);
    put_many(net, "large", 300, kLargeBytes);
    miss_large_values(net, 200);
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 1U);
    EXPECT_LE(net.map(1).counters().fetched, 4 * kStateFetchesMax);
    EXPECT_LE(net.at(0).sent_bytes, 205 * kLargeBytes);
}

TEST(SharedMap, large_values_are_copied_also_if_a_newer_one_has_arrived) {
    MapNetwork net(2, 10);
    miss_large_values(net, SharedMap::kCopyCellsMin + 10, 1);
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_LE(net.map(1).counters().fetched, 4 * kStateFetchesMax);
}

TEST(SharedMap, large_values_are_fetched_if_a_copy_would_repeat_more_than_it_brings) {
    MapNetwork net(2, 10);
    miss_large_values(net, 100, 101);
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 0U);
}

TEST(SharedMap, a_few_large_values_among_many_small_ones_cause_no_copy) {
    MapNetwork net(2, 10);
    net.stop(1);
    put_many(net, "small", 400, 10);
    miss_large_values(net, 2 * kStateFetchesMax);
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 0U);
}

TEST(SharedMap, large_values_that_are_offered_after_a_copy_do_not_repeat_it) {
    MapNetwork net(2, 10);
    miss_large_values(net, 200);
    ASSERT_TRUE(net.converge(seconds(10)));
    net.lose_spreads(true);
    const RangeTree& tree = net.map(0).cells().tree();
    wire::StateCells offer;
    for (std::size_t i = 0; i < kStateFetchesMax; ++i) {
        net.put(0, std::to_string(i), std::string(2 * kLargeBytes, 'v'));
        offer.large.push_back(tree.from_index(tree.count() - 1).next()->position());
    }
    net.map(1).handle(net.moment(1), MemberId(1), offer);
    net.put(1, "own", "x");  // Makes the network send the fetches before the next comparison.
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 1U);
}

TEST(SharedMap, large_values_are_fetched_after_their_copy_has_failed) {
    MapNetwork net(2, 10);
    net.block_copies();
    miss_large_values(net, 200);
    ASSERT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.copies(), 1U);
}

// Member 1 refuses the cells of member 0, which are older than its wipe, so it stays behind.
TEST(SharedMap, a_member_that_stays_behind_still_passes_on_its_older_cells) {
    MapNetwork net(2, 10);
    for (int i = 0; i < 200; ++i) net.put(0, "common" + std::to_string(i), "x");
    net.run(seconds(2));
    net.lose_spreads(true);
    net.put(1, "older", "x");
    for (int i = 0; i < 100; ++i) net.put(0, "bad/" + std::to_string(i), "x");
    net.map(1).wipe(net.moment(1), "bad/", stamp_at(net.moment(1).unix_ms + 1));
    // Only member 0 compares, so member 1 sends nothing without a request.
    net.map(1).use_interval(hours(1));
    net.map(1).compare(net.moment(1), MemberId(1), 0);
    net.run(seconds(10));
    EXPECT_EQ(net.value(0, "older"), "x");
}

TEST(SharedMap, a_restart_forgets_nothing) {
    MapNetwork net(1, 11);
    net.put(0, "k", "v");
    net.count(0, "n", 5);
    net.erase(0, "k");
    net.put(0, "k2", "v2");
    const std::uint64_t before = net.map(0).summary();
    net.stop(0);
    net.start(0);
    EXPECT_EQ(net.map(0).summary(), before);
    net.count(0, "n", 1);
    EXPECT_EQ(net.find(0, "n")->count, 6);
    EXPECT_EQ(net.value(0, "k"), "nothing");
}

TEST(SharedMap, a_newcomer_stores_that_it_has_caught_up_as_soon_as_it_says_so) {
    MapNetwork network(2, 1);
    network.stop(1);
    network.put(0, "old", "1");
    network.run(std::chrono::seconds(2));
    network.replace(1);
    network.lose_spreads(true);
    // The maps are never equal, because each has a write that comparisons still leave out.
    for (int step = 0; step < 1000 && !network.map(1).has_caught_up(); ++step) {
        network.put(0, "new", std::to_string(step));
        network.put(1, "own", std::to_string(step));
        EXPECT_EQ(network.at(1).meta.floor.synced, Stamp());
        network.run(MapNetwork::kStep);
    }
    ASSERT_TRUE(network.map(1).has_caught_up());
    EXPECT_NE(network.at(1).meta.floor.synced, Stamp());
}

TEST(SharedMap, a_write_with_a_version_is_refused_if_the_key_has_another) {
    MapNetwork net(1, 12);
    SharedMap& map = net.map(0);
    const auto first = map.put(net.moment(0), "k", "1", {std::nullopt, Stamp{}});
    ASSERT_TRUE(first);
    EXPECT_EQ(map.put(net.moment(0), "k", "2", {std::nullopt, Stamp{}}).error().code,
              Refusal::Code::conflict);
    const auto second = map.put(net.moment(0), "k", "2", {std::nullopt, *first});
    ASSERT_TRUE(second);
    EXPECT_EQ(map.put(net.moment(0), "k", "3", {std::nullopt, *first}).error().message,
              "the key has another version here");
    EXPECT_EQ(map.erase(net.moment(0), "k", *first).error().code, Refusal::Code::conflict);
    EXPECT_TRUE(map.erase(net.moment(0), "k", *second));
    EXPECT_EQ(map.erase(net.moment(0), "k", *second).error().code, Refusal::Code::not_found);
    while (map.poll()) {
    }
}

TEST(SharedMap, a_key_keeps_its_type_until_it_is_deleted) {
    MapNetwork net(1, 13);
    net.count(0, "k", 1);
    EXPECT_EQ(net.map(0).put(net.moment(0), "k", "v", {}).error().message,
              "the key holds a counter, not a value");
    net.erase(0, "k");
    net.put(0, "k", "v");
    EXPECT_EQ(net.value(0, "k"), "v");
}

TEST(SharedMap, limits_hold_at_one_more) {
    MapNetwork net(1, 14);
    SharedMap& map = net.map(0);
    const auto code = [](const auto& outcome) {
        return outcome ? std::string("fine") : std::string(to_string(outcome.error().code));
    };
    const Moment at = net.moment(0);
    EXPECT_EQ(code(map.put(at, std::string(kStateKeyBytesMax, 'k'), "v", {})), "fine");
    EXPECT_EQ(code(map.put(at, std::string(kStateKeyBytesMax + 1, 'k'), "v", {})), "invalid");
    EXPECT_EQ(code(map.put(at, "a\nb", "v", {})), "invalid");
    EXPECT_EQ(code(map.put(at, "", "v", {})), "invalid");
    EXPECT_EQ(code(map.put(at, "k", std::string(kStateValueBytesMax, 'v'), {})), "fine");
    EXPECT_EQ(code(map.put(at, "k", std::string(kStateValueBytesMax + 1, 'v'), {})), "over limit");
    const std::string longest(kStateElementBytesMax, 'e');
    EXPECT_EQ(code(map.change_set(at, "s", {longest}, {})), "fine");
    EXPECT_EQ(code(map.change_set(at, "s", {longest + "e"}, {})), "invalid");
    EXPECT_EQ(code(map.count(at, "c", std::int64_t{1} << 52)), "fine");
    EXPECT_EQ(code(map.count(at, "c", 1)), "over limit");
    while (map.poll()) {
    }
}

TEST(SharedMap, lists_by_prefix_in_pages) {
    MapNetwork net(1, 15);
    for (const char* key : {"a", "a/1", "a/2", "a/3", "ab", "b"}) net.put(0, key, key);
    net.change_set(0, "a/2s", {"x", "y"}, {});
    const auto keys = [&](std::string_view prefix, std::string_view after, std::size_t most) {
        std::string all;
        for (const auto& entry :
             net.map(0).list(net.moment(0), prefix, after, most, 1'000'000).entries) {
            all += entry.key + " ";
        }
        return all;
    };
    EXPECT_EQ(keys("a/", "", 100), "a/1 a/2 a/2s a/3 ");
    EXPECT_EQ(keys("a/", "", 2), "a/1 a/2 ");
    EXPECT_EQ(keys("a/", "a/2", 2), "a/2s a/3 ");
    EXPECT_EQ(keys("", "a", 3), "a/1 a/2 a/2s ");
    EXPECT_EQ(keys("", "ab", 3), "b ");
    EXPECT_EQ(keys("c", "", 3), "");
}

TEST(SharedMap, a_wipe_drops_what_is_older_and_takes_it_from_nobody) {
    MapNetwork net(3, 16);
    net.put(0, "bad/1", "x");
    net.put(0, "good", "x");
    net.run(seconds(1));
    net.stop(2);
    const Stamp now = stamp_at(net.moment(0).unix_ms + 1);
    for (std::size_t i = 0; i < 2; ++i) net.map(i).wipe(net.moment(i), "bad/", now);
    net.run(seconds(1));
    EXPECT_EQ(net.value(0, "bad/1"), "nothing");
    EXPECT_EQ(net.value(0, "good"), "x");
    net.start(2);
    net.run(seconds(5));
    EXPECT_EQ(net.value(0, "bad/1"), "nothing");
    EXPECT_GE(net.map(0).counters().dropped_wiped + net.map(1).counters().dropped_wiped, 1U);
    net.map(2).wipe(net.moment(2), "bad/", now);
    net.put(1, "bad/1", "written later");
    EXPECT_TRUE(net.converge(seconds(10)));
    EXPECT_EQ(net.value(2, "bad/1"), "written later");
}

TEST(SharedMap, a_page_skips_tombstones_and_continues_behind_expired_values) {
    MapNetwork net(1, 17);
    for (const char* key : {"a", "b", "e"}) net.put(0, key, "v");
    for (const char* key : {"a", "b"}) net.erase(0, key);
    for (const char* key : {"c", "d"}) net.put(0, key, "v", {1, std::nullopt});
    net.run(MapNetwork::kStep);
    const auto first = net.map(0).list(net.moment(0), "", "", 2, 1000);
    EXPECT_TRUE(first.entries.empty());
    EXPECT_EQ(first.next, "d");
    EXPECT_EQ(net.map(0).list(net.moment(0), "", "", 2, 1).next, "c");
    const auto last = net.map(0).list(net.moment(0), "", "d", 1, 1);
    EXPECT_EQ(last.entries.size(), 1U);
    EXPECT_EQ(last.next, "");
}

TEST(SharedMap, the_size_of_a_set_counts_each_element_once_whoever_adds_and_removes) {
    MapNetwork net(3, 18);
    for (int round = 0; round < 300; ++round) {
        const auto element = [&] { return std::string(1 + net.random().below(4), 'e'); };
        const std::string added = element();
        net.change_set(net.random().below(3), "s", {added}, {element()});
        if (round % 17 == 0) net.erase(1, "s");
        if (round % 3 == 0) net.run(MapNetwork::kStep);
        const StateEntry set = net.find(0, "s").value_or(StateEntry());
        ASSERT_EQ(set.element_count, set.elements.size()) << round;
    }
}

TEST(SharedMap, many_cells_expire_and_are_wiped_in_steps) {
    MapNetwork net(1, 19);
    for (int key = 0; key < 500; ++key) net.put(0, std::to_string(key), "v", {5, std::nullopt});
    net.count(0, "hits", 7);
    net.at(0).changed.clear();
    net.run(MapNetwork::kStep);
    EXPECT_LT(net.at(0).changed.size(), 500U);
    EXPECT_LT(net.map(0).deadline(), net.moment(0).now + std::chrono::milliseconds(1));
    net.run(seconds(1));
    EXPECT_EQ(net.at(0).changed.size(), 500U);

    net.map(0).wipe(net.moment(0), "", stamp_at(net.moment(0).unix_ms));
    EXPECT_GT(net.map(0).cells().count(), 400U);
    net.count(0, "hits", 1);
    net.run(seconds(1));
    EXPECT_EQ(net.at(0).disk.size(), 1U);
    EXPECT_EQ(net.at(0).reloads, 1U);
    EXPECT_EQ(net.find(0, "hits")->count, 1) << "a write during the wipe saves nothing older";
}

TEST(CellMap, a_full_map_takes_no_further_byte_but_every_deletion) {
    CellMap cells([](ByteView bytes) { return test_hash({}, bytes); });
    Cell cell{{"k", CellKind::counter, counter_part(MemberId(1), Stamp(1))},
              Stamp(1),
              CounterContent{1000, 0, 0, 0}};
    const std::size_t size = encode(cell).size();
    EXPECT_FALSE(cells.put(cell, {1, size - 1}));
    EXPECT_TRUE(cells.put(cell, {1, size}));
    cell.content = CounterContent{1000, 1000, 0, 0};
    EXPECT_FALSE(cells.put(cell, {1, size}));
    cell.content = CounterContent{1000, 0, 1000, 0};
    EXPECT_TRUE(cells.put(cell, {1, size}));
    EXPECT_GT(cells.bytes(), size);
}

// Each write costs the disk two blocks of 4 KiB, so these are a third of a megabyte.
TEST(SharedMap, an_idle_map_writes_at_most_40_times_a_day) {
    MapNetwork net(1, 20);
    net.put(0, "k", "v");
    SharedMap& map = net.map(0);
    int writes = 0;
    for (int minute = 0; minute < 24 * 60; ++minute) {
        net.sleep(seconds(60));
        map.compare(net.moment(0), MemberId(2), map.summary());
        map.advance(net.moment(0));
        while (const auto action = map.poll()) {
            if (std::holds_alternative<SharedMap::Persist>(*action)) ++writes;
        }
    }
    EXPECT_GE(writes, 24);
    EXPECT_LE(writes, 40);
}

}  // namespace
}  // namespace grapevine::protocol::map_test
