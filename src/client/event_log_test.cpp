#include "client/event_log.hpp"

#include <gtest/gtest.h>
#include <limits>
#include <set>
#include <string>
#include <tuple>

namespace grapevine::client::event_log_test {
namespace {

using namespace std::chrono_literals;
using control::Log;
using control::LogItem;

constexpr std::size_t kMany = std::numeric_limits<std::size_t>::max();

Instant at(Duration since_start) {
    return Instant{} + since_start;
}

LogItem event(std::string topic, std::size_t size = 10, std::uint64_t sequence = 1) {
    LogItem::Event what{"00000000000000aa", 1, sequence, WallTime{7},
                        SharedBatch::of({topic, Bytes(size)})};
    return {0, WallTime{8}, std::move(what)};
}
LogItem gap() {
    return {0, WallTime{8}, LogItem::Gap{"00000000000000aa", 1, 3, 5}};
}
LogItem member() {
    return {0, WallTime{8}, LogItem::Member{control::MemberEvent::joined, {}}};
}
LogItem record() {
    return {0, WallTime{8}, LogItem::Record{MemberId(0xaa), {}, 4}};
}

Log::Filter all() {
    return {{">"}, true, true};
}

std::vector<std::uint64_t> offsets(const Log::Page& page) {
    std::vector<std::uint64_t> result;
    for (const auto& item : page.items) result.push_back(item->offset);
    return result;
}

TEST(EventLog, knows_the_events_that_a_reopened_overlay_fetches_again) {
    EventLog log({}, "aa");
    EXPECT_FALSE(log.is_repeated(event("t", 10, 6)));
    log.append(at(0s), event("t", 10, 6));
    log.expire(at(1h));
    EXPECT_TRUE(log.is_repeated(event("t", 10, 6)));
    EXPECT_TRUE(log.is_repeated(gap()));
    EXPECT_FALSE(log.is_repeated(event("t", 10, 7)));
    EXPECT_FALSE(log.is_repeated(member()));
    LogItem of_next_epoch = event("t", 10, 1);
    std::get<LogItem::Event>(of_next_epoch.what).epoch = 2;
    EXPECT_FALSE(log.is_repeated(of_next_epoch));
}

TEST(EventLog, counts_offsets_from_one) {
    EventLog log({}, "aa");
    EXPECT_EQ(log.oldest(), 1U);
    EXPECT_EQ(log.next(), 1U);
    EXPECT_EQ(log.append(at(0s), event("a")), 1U);
    EXPECT_EQ(log.append(at(0s), event("a")), 2U);
    EXPECT_EQ(log.oldest(), 1U);
    EXPECT_EQ(log.next(), 3U);
    EXPECT_EQ(log.life(), "aa");
}

TEST(EventLog, returns_a_change_of_a_service_with_all_its_fields) {
    const auto fields = [](const control::ServiceInstance& of) {
        return std::tie(of.id, of.name, of.address, of.port, of.tags, of.metadata, of.weight,
                        of.status, of.status_age_ms, of.is_available, of.reason, of.is_unwatched,
                        of.host_id, of.host, of.host_status, of.labels, of.is_own,
                        of.has_own_address);
    };
    const auto web = std::make_shared<const control::ServiceInstance>(
        control::ServiceInstance{"web-1",
                                 "web",
                                 "10.0.0.7",
                                 8080,
                                 {"blue", ""},
                                 {{"path", std::string(300, '\0')}},
                                 3,
                                 control::ServiceStatus::critical,
                                 70'000,
                                 false,
                                 "its checks fail",
                                 true,
                                 "00000000000000aa",
                                 "alpha",
                                 control::MemberStatus::dead,
                                 {{"rack", "r1"}},
                                 true,
                                 std::nullopt,
                                 true});
    EventLog log({}, "aa");
    log.append(at(0s), member());
    log.append(at(0s), {0, WallTime{-8}, LogItem::Service{"removed", web}});
    EXPECT_EQ(offsets(log.read(1, all(), 10, kMany)), std::vector<std::uint64_t>{1});
    EXPECT_TRUE(log.read(1, {.services = {"web-1"}}, 10, kMany).items.empty());
    for (const char* name : {"web", "*"}) {
        const Log::Page page = log.read(1, {.services = {name}}, 10, kMany);
        ASSERT_EQ(offsets(page), std::vector<std::uint64_t>{2});
        EXPECT_EQ(page.items[0]->seen_at.unix_ms, -8);
        const auto& change = std::get<LogItem::Service>(page.items[0]->what);
        EXPECT_EQ(change.kind, "removed");
        EXPECT_EQ(fields(*change.instance), fields(*web));
    }
    log.check_invariants();
}

TEST(EventLog, readers_miss_what_was_lost_before_it_came) {
    EventLog log({}, "aa");
    log.append(at(0s), event("a"));
    int woken = 0;
    const auto reader = log.on_append([&] { ++woken; });
    log.lose(5);
    EXPECT_EQ(woken, 1);
    EXPECT_EQ(log.append(at(0s), event("a")), 7U);
    const Log::Page page = log.read(2, all(), 10, kMany);
    EXPECT_EQ(page.missed, 5U);
    EXPECT_EQ(offsets(page), std::vector<std::uint64_t>{7});
    log.check_invariants();
}

TEST(EventLog, a_reader_continues_where_it_stopped) {
    EventLog log({}, "aa");
    for (int i = 0; i < 5; ++i) log.append(at(0s), event("a"));
    const Log::Page first = log.read(1, all(), 2, kMany);
    EXPECT_EQ(offsets(first), (std::vector<std::uint64_t>{1, 2}));
    const Log::Page second = log.read(first.next, all(), kMany, kMany);
    EXPECT_EQ(offsets(second), (std::vector<std::uint64_t>{3, 4, 5}));
    EXPECT_EQ(second.next, 6U);
    EXPECT_EQ(second.missed, 0U);
    EXPECT_TRUE(log.read(6, all(), kMany, kMany).items.empty());
}

TEST(EventLog, a_page_ends_before_its_bytes_are_exceeded_but_is_never_stuck) {
    EventLog log({}, "aa");
    for (int i = 0; i < 3; ++i) log.append(at(0s), event("a", 1000));
    const std::size_t cost = log.bytes() / 3;
    EXPECT_EQ(log.read(1, all(), kMany, 2 * cost).items.size(), 2U);
    EXPECT_EQ(log.read(1, all(), kMany, 2 * cost - 1).items.size(), 1U);
    EXPECT_EQ(log.read(1, all(), kMany, 0).items.size(), 1U);
}

TEST(EventLog, the_filter_chooses_and_the_position_passes_over_the_rest) {
    EventLog log({}, "aa");
    log.append(at(0s), event("orders.eu"));
    log.append(at(0s), member());
    log.append(at(0s), gap());
    log.append(at(0s), record());
    log.append(at(0s), event("other"));
    const Log::Page events = log.read(1, {{"orders.*"}, false, false}, kMany, kMany);
    EXPECT_EQ(offsets(events), (std::vector<std::uint64_t>{1, 3})) << "a gap is of every topic";
    EXPECT_EQ(events.next, 6U);
    EXPECT_EQ(offsets(log.read(1, {{}, true, false}, kMany, kMany)),
              (std::vector<std::uint64_t>{2}));
    EXPECT_EQ(offsets(log.read(1, {{}, false, true}, kMany, kMany)),
              (std::vector<std::uint64_t>{4}));
    EXPECT_TRUE(log.read(1, {{"bad..pattern"}, false, false}, kMany, kMany).items.empty());
}

TEST(EventLog, a_full_page_does_not_pass_over_what_it_could_not_take) {
    EventLog log({}, "aa");
    log.append(at(0s), event("a"));
    log.append(at(0s), event("b"));
    log.append(at(0s), event("a"));
    log.append(at(0s), event("b"));
    const Log::Page page = log.read(1, {{"a"}, false, false}, 1, kMany);
    EXPECT_EQ(offsets(page), (std::vector<std::uint64_t>{1}));
    EXPECT_EQ(page.next, 3U);
}

TEST(EventLog, one_item_above_the_byte_limit_displaces_the_oldest) {
    EventLog probe({}, "aa");
    probe.append(at(0s), event("a", 100));
    const std::size_t cost = probe.bytes();
    EventLog log({3 * cost, 1h}, "aa");
    for (int i = 0; i < 3; ++i) log.append(at(0s), event("a", 100));
    EXPECT_EQ(log.oldest(), 1U);
    log.append(at(0s), event("a", 100));
    EXPECT_EQ(log.oldest(), 2U);
    EXPECT_LE(log.bytes(), 3 * cost);
    log.append(at(0s), event("a", 100 * cost));
    EXPECT_EQ(log.count(), 1U) << "the newest is kept whatever its size";
    log.check_invariants();
}

TEST(EventLog, items_go_at_their_age_and_not_before) {
    EventLog log({1U << 20U, 10s}, "aa");
    log.append(at(0s), event("a"));
    log.expire(at(10s) - 1ns);
    EXPECT_EQ(log.count(), 1U);
    log.expire(at(10s));
    EXPECT_EQ(log.count(), 0U);
    EXPECT_EQ(log.oldest(), 2U);
    EXPECT_EQ(log.next(), 2U);
    log.check_invariants();
}

TEST(EventLog, other_limits_hold_for_what_it_has_already) {
    EventLog log({}, "aa");
    log.append(at(0s), event("a", 1000));
    log.append(at(5s), event("a", 1000));
    log.append(at(6s), event("a", 1000));
    log.limit(at(6s), {1U << 20U, 6s});
    EXPECT_EQ(log.oldest(), 2U);
    log.limit(at(6s), {1500, 6s});
    EXPECT_EQ(log.oldest(), 3U);
    log.check_invariants();
}

TEST(EventLog, a_reader_that_comes_too_late_is_told_how_much_it_missed) {
    EventLog log({1U << 20U, 10s}, "aa");
    for (int i = 0; i < 10; ++i) log.append(at(std::chrono::seconds(i)), event("a"));
    log.expire(at(14s));
    const Log::Page page = log.read(2, all(), kMany, kMany);
    EXPECT_EQ(page.missed, 4U) << "2, 3, 4 and 5";
    EXPECT_EQ(offsets(page), (std::vector<std::uint64_t>{6, 7, 8, 9, 10}));
    EXPECT_EQ(log.read(0, all(), kMany, kMany).missed, 5U) << "0 is before the first, and no item";
    EXPECT_EQ(log.read(99, all(), kMany, kMany).next, 11U);
    EXPECT_EQ(log.read(99, all(), kMany, kMany).missed, 0U);
}

TEST(EventLog, wakes_until_the_handle_is_gone) {
    EventLog log({}, "aa");
    int woken = 0;
    auto handle = log.on_append([&] { ++woken; });
    log.append(at(0s), event("a"));
    EXPECT_EQ(woken, 1);
    handle.reset();
    log.append(at(0s), event("a"));
    EXPECT_EQ(woken, 1);
}

TEST(EventLog, a_waking_ends_when_its_time_is_over_and_can_be_repeated) {
    EventLog log({}, "aa");
    std::string woken;
    const auto first = log.on_append([&] { woken += "a"; });
    const auto second = log.on_append([&] { woken += "b"; });
    std::vector items(1, event("t"));
    log.append(at(0s), items, [] { return true; });
    EXPECT_EQ(woken, "a");
    log.wake_readers();
    EXPECT_EQ(woken, "aab");
}

TEST(EventLog, knows_what_its_readers_want_as_long_as_they_read) {
    EventLog log({}, "aa");
    int changes = 0;
    log.on_want([&] { ++changes; });
    auto first = log.want({"b", "a.>"});
    const auto second = log.want({"b"});
    EXPECT_EQ(log.wanted(), (std::vector<std::string>{"a.>", "b"}));
    EXPECT_EQ(changes, 2);
    first.reset();
    EXPECT_EQ(log.wanted(), (std::vector<std::string>{"b"}));
    EXPECT_EQ(changes, 3);
}

TEST(EventLog, a_reader_may_outlive_it) {
    auto log = std::make_unique<EventLog>(EventLog::Limits{}, "aa");
    auto reader = log->want({"a"});
    log.reset();
    reader.reset();
}

TEST(EventLog, one_who_is_woken_may_end_another_and_read) {
    EventLog log({}, "aa");
    std::shared_ptr<void> second;
    int woken = 0;
    std::size_t seen = 0;
    const auto first = log.on_append([&] {
        second.reset();
        seen = log.read(1, all(), kMany, kMany).items.size();
    });
    second = log.on_append([&] { ++woken; });
    log.append(at(0s), event("a"));
    EXPECT_EQ(seen, 1U);
    EXPECT_EQ(woken, 0);
}

const LogItem::Event& event_at(const Log::Page& page, std::size_t index) {
    return std::get<LogItem::Event>(page.items.at(index)->what);
}

TEST(EventLog, reuses_the_memory_of_dropped_events_but_not_what_a_reader_holds) {
    EventLog log({.bytes_max = 1}, "aa");
    log.append(at(0s), event("held", 10, 1));
    const Log::Page held = log.read(1, all(), kMany, kMany);
    log.append(at(0s), event("payload", 11, 2));
    const auto payload = event_at(log.read(1, all(), kMany, kMany), 0).entries;
    std::set<const LogItem*> places;
    for (std::uint64_t sequence = 3; sequence < 100; ++sequence) {
        log.append(at(0s), event("t", 12, sequence));
        const Log::Page page = log.read(1, all(), kMany, kMany);
        EXPECT_EQ(event_at(page, 0).sequence, sequence);
        EXPECT_EQ(event_at(page, 0).payload().size(), 12U);
        places.insert(page.items.at(0).get());
    }
    EXPECT_EQ(places.size(), 2U);
    EXPECT_EQ(event_at(held, 0).topic(), "held");
    EXPECT_EQ(payload.front().payload.size(), 11U);
    log.check_invariants();
}

TEST(EventLog, copies_a_small_payload_and_shares_a_larger_one) {
    EventLog log({}, "aa");
    const std::size_t size = kCopiedEntriesBytes - BatchEntry::kHeadBytes - 1;
    std::vector items{event("t", size), event("t", size + 1)};
    log.append(at(0s), items);
    const Log::Page page = log.read(1, all(), kMany, kMany);
    EXPECT_NE(event_at(page, 0).entries.bytes,
              std::get<LogItem::Event>(items[0].what).entries.bytes);
    EXPECT_EQ(event_at(page, 1).entries.bytes,
              std::get<LogItem::Event>(items[1].what).entries.bytes);
}

TEST(EventLog, a_batch_wakes_once_unless_a_reader_would_miss_a_part) {
    EventLog log({.bytes_max = 4 * cost_of(event("t"))}, "aa");
    std::vector<std::size_t> sizes;
    const auto reader = log.on_append([&, offset = log.next()]() mutable {
        const Log::Page page = log.read(offset, all(), kMany, kMany);
        EXPECT_EQ(page.missed, 0U);
        sizes.push_back(page.items.size());
        offset = page.next;
    });
    std::vector items(10, event("t"));
    log.append(at(0s), items);
    EXPECT_EQ(sizes, (std::vector<std::size_t>{4, 4, 2}));
}

TEST(EventLog, a_flood_does_not_erase_the_events_of_a_quiet_publisher) {
    EventLog log({100'000, 60s}, "aa");
    LogItem quiet = event("deploy");
    std::get<LogItem::Event>(quiet.what).publisher = "00000000000000bb";
    for (int i = 0; i < 600; ++i) {
        log.append(at(0s), i % 200 == 1 ? quiet : event("noise", 1000));
        log.check_invariants();
    }
    EXPECT_EQ(offsets(log.read(1, {{"deploy"}}, kMany, kMany)),
              (std::vector<std::uint64_t>{2, 202, 402}));
    std::uint64_t accounted = 0;
    for (std::uint64_t offset = 1; offset < log.next();) {
        const Log::Page page = log.read(offset, all(), 2, kMany);
        accounted += page.missed + page.items.size();
        offset = page.next;
    }
    EXPECT_EQ(accounted, 600U) << "each item is read or counted as missed, once";
    log.expire(at(60s));
    EXPECT_EQ(log.bytes(), 0U);
}

TEST(EventLog, many_quiet_publishers_do_not_exceed_its_bytes) {
    EventLog log({100'000, 60s}, "aa");
    for (int i = 0; i < 600; ++i) {
        LogItem item = event("t", 1000);
        std::get<LogItem::Event>(item.what).publisher = std::to_string(i);
        log.append(at(0s), item);
        log.check_invariants();
    }
    EXPECT_EQ(log.oldest(), log.next() - log.count());
}

}  // namespace
}  // namespace grapevine::client::event_log_test
