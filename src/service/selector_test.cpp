#include "service/selector.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace grapevine::service::selector_test {
namespace {

using namespace std::chrono_literals;
using Texts = std::vector<std::string>;

/// Host 1 is ours and in zone fra, as is 2; 3 is in ams. "web" runs on 2 and 3.
struct SelectorTest : ::testing::Test {
    Catalogue catalogue{WallTime{1'000'000}};
    Selector selector{catalogue};
    Instant now{1s};
    std::vector<MemberId> watched;
    Texts shifts;

    SelectorTest() {
        catalogue.set_self(MemberId(1));
        catalogue.settle(now);
        selector.configure("dc", {control::Policy::Kind::near});
        for (const std::uint64_t host : {1U, 2U, 3U}) member(host, control::MemberStatus::alive);
        put(2, "web");
        put(3, "web");
    }
    void member(std::uint64_t host, control::MemberStatus status) {
        catalogue.take_member(now, {.id = MemberId(host),
                                    .name = fmt::format("h{}", host),
                                    .status = status,
                                    .addresses = {},
                                    .labels = {{"dc", host < 3 ? "fra" : "ams"}}});
    }
    void put(std::uint64_t host, const std::string& name, const std::string& policy = "",
             const Texts& tags = {}, Status status = Status::passing) {
        PublishedInstance instance;
        instance.name = name;
        instance.policy = policy;
        instance.tags = tags;
        catalogue.take_entry(
            now, {{MemberId(host), EntryKind::instance, name}, encode(instance).value()});
        PublishedStatuses statuses;
        statuses.add(0, status);
        catalogue.take_entry(now,
                             {{MemberId(host), EntryKind::statuses}, encode(statuses).value()});
    }
    void pass(Duration duration = {}) {
        selector.advance(now += duration);
        while (auto action = selector.poll()) {
            if (const auto* const watch = std::get_if<Selector::WatchPaths>(&*action))
                watched = watch->hosts;
            if (const auto* const shift = std::get_if<Selector::Shift>(&*action))
                shifts.push_back(shift->is_failover ? "over" : "back");
        }
    }
    std::string used() {
        const auto outlook = selector.read(now, "web");
        const auto list = catalogue.find("web");
        std::vector<const control::ServiceRow*> rows;
        for (const auto& row : list->rows()) rows.push_back(row.get());
        std::string hosts;
        for (const auto* row : control::Choice(*outlook, outlook->policy, rows).used())
            hosts += row->instance.host;
        pass();
        return hosts;
    }
    void set_silent(bool is_silent) {
        selector.take_paths(now, {{{MemberId(2), is_silent}}});
        pass();
    }
};

TEST_F(SelectorTest, a_path_stays_watched_through_a_drain_until_its_host_is_gone) {
    used();
    put(2, "web", "", {}, Status::maintenance);
    used();
    EXPECT_EQ(watched.size(), 2U);
    member(2, control::MemberStatus::dead);
    used();
    EXPECT_EQ(watched.size(), 1U);
}

TEST_F(SelectorTest, paths_are_watched_only_while_a_service_is_read) {
    (void)selector.read(now, "unknown");
    pass();
    EXPECT_TRUE(watched.empty());
    used();
    pass(kReadLife - 1ms);
    EXPECT_EQ(watched.size(), 2U);
    pass(1ms);
    EXPECT_TRUE(watched.empty());
    EXPECT_EQ(selector.deadline(), kNever);
}

TEST_F(SelectorTest, a_failover_begins_at_once_and_ends_after_a_calm_and_each_wakes_the_readers) {
    EXPECT_EQ(used(), "h2");
    std::uint64_t index = catalogue.index_of("web");
    set_silent(true);
    EXPECT_LT(std::exchange(index, catalogue.index_of("web")), catalogue.index_of("web"));
    EXPECT_EQ(used(), "h3");
    set_silent(false);
    pass(10s - 1ms);
    EXPECT_EQ(used(), "h3");
    index = catalogue.index_of("web");
    pass(1ms);
    EXPECT_LT(index, catalogue.index_of("web"));
    EXPECT_EQ(used(), "h2");
    EXPECT_EQ(shifts, (Texts{"over", "back"}));
}

TEST_F(SelectorTest, reading_and_verdicts_that_change_nothing_wake_nobody) {
    const std::uint64_t index = catalogue.index_of("web");
    used();
    set_silent(false);
    pass(1s);
    EXPECT_EQ(catalogue.index_of("web"), index);
}

TEST_F(SelectorTest, a_suspected_host_is_in_doubt_until_it_answers_this_one) {
    selector.configure("dc", {});
    member(2, control::MemberStatus::suspect);
    EXPECT_EQ(used(), "h3");
    set_silent(false);
    EXPECT_EQ(used(), "h2h3");
}

TEST_F(SelectorTest, the_policy_that_most_instances_name_wins_over_that_of_the_overlay) {
    put(1, "web", "local");
    EXPECT_EQ(used(), "h1h2");
    put(2, "web", "zone:ams");
    put(3, "web", "zone:ams");
    EXPECT_EQ(used(), "h3");
}

TEST_F(SelectorTest, a_start_that_has_taken_too_long_begins_a_failover_without_another_change) {
    put(1, "web");
    const auto note = [&](NoteKind kind) {
        catalogue.take_entry(now, {{MemberId(2), EntryKind::note, "web"},
                                   encode(InstanceNote{0, Status::critical, kind}).value()});
    };
    note(NoteKind::starting);
    PublishedStatuses statuses;
    statuses.add(0, Status::critical);
    catalogue.take_entry(now, {{MemberId(2), EntryKind::statuses}, encode(statuses).value()});
    EXPECT_EQ(used(), "h1");
    note(NoteKind::failing);
    EXPECT_EQ(used(), "h1h3");
}

TEST_F(SelectorTest, an_order_that_fits_no_instance_is_reported) {
    selector.configure("dc", control::Policy::of_zone("far"));
    EXPECT_EQ(used(), "");
    EXPECT_EQ(selector.unmatched().size(), 1U);
    selector.configure("dc", control::Policy::of_zone("fra"));
    pass();
    EXPECT_EQ(selector.unmatched().size(), 0U);
}

TEST_F(SelectorTest, one_service_more_than_the_limit_still_follows_its_policy) {
    for (std::size_t number = 0; number < kChosenServicesMax; ++number) {
        put(1, std::to_string(number));
        (void)selector.read(now, std::to_string(number));
    }
    EXPECT_EQ(used(), "h2");
    EXPECT_EQ(selector.names().size(), kChosenServicesMax);
}

TEST(ZoneOrder, a_zone_overtakes_another_when_it_has_been_a_fifth_nearer_for_a_while) {
    ZoneOrder order;
    const auto at = [&](Duration time, Duration to_ams) {
        order.take(Instant(time), {{"ams", {to_ams}}, {"lon", {1ms, 100ms, 900ms}}});
        return order.names().front();
    };
    EXPECT_EQ(at(0s, 110ms), "lon");
    for (const Duration time : {10s, 100s}) EXPECT_EQ(at(time, 81ms), "lon");
    for (const Duration time : {101s, 130s}) EXPECT_EQ(at(time, 79ms), "lon");
    EXPECT_EQ(at(131s, 79ms), "ams");
}

TEST(ZoneOrder, of_one_zone_more_than_the_limit_the_farthest_is_forgotten) {
    std::map<std::string, std::vector<Duration>> zones{{"far", {1s}}};
    for (std::size_t number = 0; number < kOrderedZonesMax; ++number)
        zones[std::to_string(number)] = {1ms};
    ZoneOrder order;
    order.take({}, zones);
    EXPECT_EQ(order.names().size(), kOrderedZonesMax);
    EXPECT_NE(order.names().back(), "far");
}

TEST_F(SelectorTest, one_instance_does_not_set_the_policy_for_the_others) {
    put(3, "web", "tag:test", {"test"});
    EXPECT_EQ(used(), "h2") << "a tie";
    put(1, "web");
    EXPECT_EQ(used(), "h1h2");
    put(3, "web", "tag:test", {"test"}, Status::maintenance);
    EXPECT_EQ(used(), "h1h2");
}

TEST_F(SelectorTest, a_standby_follows_the_policy_of_its_primary_also_when_that_is_drained) {
    put(1, "web", "", {"second"});
    put(2, "web", "", {"third"});
    put(3, "web", "tag:first,tag:second,tag:third", {"first"});
    EXPECT_EQ(used(), "h3");
    put(3, "web", "tag:first,tag:second,tag:third", {"first"}, Status::maintenance);
    EXPECT_EQ(used(), "h1");
}

TEST_F(SelectorTest, the_drain_of_a_standby_sends_nothing_to_an_instance_outside_the_policy) {
    put(1, "web", "tag:first,tag:second", {"first"});
    put(2, "web", "tag:first,tag:second", {"second"}, Status::maintenance);
    put(3, "web", "", {"reports"});
    EXPECT_EQ(used(), "h1");
}

TEST_F(SelectorTest, a_disagreement_is_reported_when_it_lasts_and_ends_with_a_drain) {
    put(1, "web", "near");
    pass(Selector::kDisputePatience);
    EXPECT_TRUE(selector.disputes(now).empty()) << "that is the policy of the overlay";
    put(1, "web", "tag:test");
    EXPECT_TRUE(selector.disputes(now).empty());
    pass(Selector::kDisputePatience);
    EXPECT_EQ(selector.disputes(now).at("web").other_policy, "near");
    put(1, "web", "tag:test", {}, Status::maintenance);
    EXPECT_TRUE(selector.disputes(now).empty());
}

}  // namespace
}  // namespace grapevine::service::selector_test
