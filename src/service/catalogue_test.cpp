#include "service/catalogue.hpp"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/overloaded.hpp"

namespace grapevine::service::catalogue_test {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kSelf{1};
constexpr MemberId kOther{2};

std::vector<control::ServiceHost> hosts_of(const Catalogue& catalogue) {
    std::vector<control::ServiceHost> all;
    catalogue.host_table().visit_hosts([&](const control::HostBrief& host) {
        if (host.is_known) all.push_back(catalogue.host(host.id).value());
    });
    return all;
}

/// A catalogue and its clock.
struct CatalogueTest : ::testing::Test {
    Catalogue catalogue{WallTime{1'000'000}};
    Instant now{1s};
    Stamp version{1};
    std::vector<std::string> wakes;  ///< Those that the last `drain` found.

    CatalogueTest() {
        catalogue.set_self(kSelf);
        catalogue.settle(now);
    }

    void take(MemberId host, const std::string& id, std::optional<ByteView> content,
              Duration age = {}) {
        const EntryKind kind = id.empty() ? EntryKind::statuses : EntryKind::instance;
        catalogue.take_entry(now, {{host, kind, id}, content, version = version.next(), age});
    }
    [[nodiscard]] std::vector<control::ServiceInstance> all(const std::string& name) const {
        return control::ServiceView{catalogue.find(name), now}.instances();
    }

    void member(MemberId id, control::MemberStatus status, bool is_refused = false) {
        control::MemberView view;
        view.id = id;
        view.name = fmt::format("host-{}", id.value());
        view.status = status;
        view.addresses = {Endpoint::v4(10, 0, 0, static_cast<std::uint8_t>(id.value()), 9471)};
        view.is_refused = is_refused;
        catalogue.take_member(now, view);
    }
    void named(MemberId id, const std::string& name, control::MemberStatus status) {
        catalogue.take_member(now, {id, name, status});
    }
    void put(MemberId host, const std::string& id, const PublishedInstance& instance) {
        take(host, id, encode(instance).value());
    }
    void say(MemberId host, std::vector<std::pair<std::uint32_t, Status>> statuses,
             bool is_restarting = false, Duration age = {}) {
        PublishedStatuses published;
        published.is_restarting = is_restarting;
        for (const auto& [number, status] : statuses) published.add(number, status);
        take(host, "", encode(published).value(), age);
    }
    void leave(MemberId host) {
        const PublishedStatuses statuses{.next_number = 2, .exceptions = {}, .has_left = true};
        take(host, "", encode(statuses).value());
        member(host, control::MemberStatus::left);
    }
    void pass(Duration duration) {
        now += duration;
        if (catalogue.deadline() <= now) catalogue.advance(now);
    }
    std::vector<std::string> drain() {
        std::vector<std::string> lines;
        wakes.clear();
        while (auto action = catalogue.poll()) {
            std::visit(Overloaded{
                           [&](const Catalogue::Changed& changed) {
                               lines.push_back(changed.instance.id + " " +
                                               std::string(to_string(changed.instance.status)) +
                                               (changed.instance.is_available ? " +" : " -"));
                           },
                           [&](const Catalogue::Removed& removed) {
                               lines.push_back(removed.instance.id + " removed");
                           },
                           [&](const Catalogue::Woken& each) { wakes.push_back(each.name); },
                           [&](const Catalogue::FailingChanged& each) {
                               wakes.push_back("failing " + each.name);
                           },
                           [&](const Catalogue::ExpectationChanged& each) {
                               wakes.push_back("expected " + each.name);
                           },
                           [](const Catalogue::Retired&) {},
                       },
                       *action);
        }
        return lines;
    }
    [[nodiscard]] std::vector<std::string> available(const std::string& name) const {
        std::vector<std::string> ids;
        for (const auto& instance : all(name)) {
            if (instance.is_available) ids.push_back(instance.host + "/" + instance.id);
        }
        return ids;
    }
    void serve(MemberId host) {
        member(host, control::MemberStatus::alive);
        put(host, "web-1", {1, "web", "", 8080, 1, {"blue"}, {}});
        say(host, {{1, Status::passing}});
        drain();
    }
};

using Texts = std::vector<std::string>;

TEST_F(CatalogueTest, a_retirement_ends_with_a_return_and_not_with_late_news_of_the_death) {
    using enum control::MemberStatus;
    const auto is_retired = [&] {
        return catalogue.host_table().records().at(kOther).visible.is_retired;
    };
    member(kOther, alive);
    pass(1min);
    const Bytes retirement = encode(Retirement{1'000'000, false});
    catalogue.take_entry(now, {{kOther, EntryKind::retirement}, retirement, version.next()});
    pass(1min);
    member(kOther, dead);
    EXPECT_TRUE(is_retired());
    member(kOther, alive);
    member(kOther, dead);
    EXPECT_FALSE(is_retired());
}

// This host has joined later, so it knows the other only by its entries. If it missed that host for
// a moment, it would record the loss of its services.
TEST_F(CatalogueTest, a_host_that_has_left_is_not_missed_while_its_entries_are_erased) {
    const auto presence = [&] { return catalogue.host_table().records().at(kOther).presence(); };
    const Bytes description = encode(HostDescription{"host-2", {}, {}}).value();
    catalogue.take_entry(now, {{kOther, EntryKind::host}, description, version.next()});
    put(kOther, "web-1", {1, "web", "", 8080, 1, {}, {}});
    say(kOther, {{1, Status::maintenance}});
    EXPECT_EQ(presence(), Presence::missing);
    PublishedStatuses last;
    last.has_left = true;
    take(kOther, "", encode(last).value());
    EXPECT_EQ(presence(), Presence::left);
    take(kOther, "", std::nullopt);
    EXPECT_EQ(presence(), Presence::forgotten);
}

TEST_F(CatalogueTest, an_external_instance_is_listed_once_and_outlives_each_of_its_checkers) {
    using enum control::MemberStatus;
    const PublishedInstance db{
        .number = 1, .name = "db", .address = "db.example", .port = 5432, .is_external = true};
    for (const std::uint64_t host : {5U, 4U, 6U}) {
        member(MemberId(host), alive);
        say(MemberId(host), {{1, Status::passing}});
        put(MemberId(host), fmt::format("on-{}", host), db);
    }
    EXPECT_EQ(drain(),
              (std::vector<std::string>{"on-5 passing +", "on-4 passing +", "on-5 removed"}));
    EXPECT_EQ(catalogue.list().at(0).instances, 1U);
    member(MemberId(4), dead);
    take(MemberId(5), "on-5", std::nullopt);
    EXPECT_EQ(drain(), (std::vector<std::string>{"on-5 passing +", "on-4 removed", "on-6 passing +",
                                                 "on-5 removed"}));
    member(MemberId(6), dead);
    ASSERT_EQ(all("db").size(), 1U);
    EXPECT_FALSE(all("db").front().is_available);
    EXPECT_EQ(catalogue.size(), 1U);
}

TEST_F(CatalogueTest, an_external_instance_is_available_while_half_of_its_checkers_say_so) {
    const PublishedInstance db{
        .number = 1, .name = "db", .address = "db.example", .is_external = true};
    const auto status_with = [&](std::vector<Status> results) {
        for (std::uint64_t host = 0; host < results.size(); ++host) {
            member(MemberId(host + 4), control::MemberStatus::alive);
            put(MemberId(host + 4), "db", db);
            say(MemberId(host + 4), {{1, results[host]}});
        }
        return all("db").at(0).status;
    };
    using enum control::ServiceStatus;
    EXPECT_EQ(status_with({critical, passing, passing}), passing);
    EXPECT_EQ(status_with({passing, critical, critical}), critical);
    EXPECT_EQ(status_with({critical, maintenance, passing}), passing);
    EXPECT_EQ(status_with({maintenance, maintenance, maintenance}), maintenance);
}

TEST_F(CatalogueTest, an_instance_is_available_when_its_host_says_that_it_passes) {
    member(kOther, control::MemberStatus::alive);
    put(kOther, "web-1", {1, "web", "", 8080, 1, {}, {}});
    EXPECT_EQ(available("web"), Texts());
    EXPECT_EQ(all("web").front().reason, "its checks have no result yet");
    say(kOther, {{1, Status::passing}});
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    const auto instance = all("web").front();
    EXPECT_EQ(instance.address, "10.0.0.2");
    EXPECT_EQ(instance.port, 8080U);
}

TEST_F(CatalogueTest, the_order_of_entries_does_not_matter) {
    say(kOther, {{1, Status::passing}});
    put(kOther, "web-1", {1, "web", "", 8080, 1, {}, {}});
    member(kOther, control::MemberStatus::alive);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
}

TEST_F(CatalogueTest, a_dead_host_takes_its_services_along_at_once) {
    serve(kOther);
    member(kOther, control::MemberStatus::suspect);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    member(kOther, control::MemberStatus::dead);
    EXPECT_EQ(available("web"), Texts());
    EXPECT_EQ(all("web").front().reason, "its host is dead");
    EXPECT_EQ(drain(), Texts{"web-1 critical -"});
}

TEST_F(CatalogueTest, a_host_that_refuses_keeps_them_for_five_seconds) {
    serve(kOther);
    member(kOther, control::MemberStatus::dead, true);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    EXPECT_TRUE(all("web").front().is_unwatched);
    pass(4999ms);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    pass(1ms);
    EXPECT_EQ(available("web"), Texts());
}

TEST_F(CatalogueTest, an_announced_restart_keeps_them_for_thirty_seconds) {
    serve(kOther);
    say(kOther, {{1, Status::passing}}, true);
    member(kOther, control::MemberStatus::left);
    pass(29'999ms);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    pass(1ms);
    EXPECT_EQ(available("web"), Texts());
    member(kOther, control::MemberStatus::alive);
    say(kOther, {{1, Status::passing}});
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    EXPECT_FALSE(all("web").front().is_unwatched);
}

TEST_F(CatalogueTest, a_daemon_that_returns_as_another_member_shortens_its_grace) {
    serve(kOther);
    say(kOther, {{1, Status::passing}}, true);
    member(kOther, control::MemberStatus::left);
    catalogue.take_member(now, {MemberId(9), "host-2", control::MemberStatus::alive});
    pass(5s);
    control::MemberView successor{MemberId(10), "host-2", control::MemberStatus::alive};
    successor.addresses = {Endpoint::v4(10, 0, 0, 2, 9471)};
    catalogue.take_member(now, successor);
    pass(2999ms);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    pass(1ms);
    EXPECT_EQ(available("web"), Texts());
}

TEST_F(CatalogueTest, a_restart_counts_also_if_its_announcement_arrives_after_the_farewell) {
    serve(kOther);
    member(kOther, control::MemberStatus::left);
    pass(1s);
    say(kOther, {{1, Status::passing}}, true);
    pass(28'999ms);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    pass(1ms);
    EXPECT_EQ(available("web"), Texts());
}

TEST_F(CatalogueTest, a_farewell_keeps_them_until_the_host_says_that_it_is_for_good) {
    serve(kOther);
    PublishedStatuses statuses{.next_number = 2, .exceptions = {}};
    take(kOther, "", encode(statuses).value());
    member(kOther, control::MemberStatus::left);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    statuses.has_left = true;
    take(kOther, "", encode(statuses).value());
    EXPECT_EQ(available("web"), Texts());
}

TEST_F(CatalogueTest, the_end_of_a_restart_keeps_them_if_it_arrives_before_the_member) {
    serve(kOther);
    say(kOther, {{1, Status::passing}}, true);
    member(kOther, control::MemberStatus::dead);
    say(kOther, {{1, Status::passing}});
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    member(kOther, control::MemberStatus::alive);
    member(kOther, control::MemberStatus::dead);
    EXPECT_EQ(available("web"), Texts());
}

TEST_F(CatalogueTest, a_host_that_leaves_takes_them_along) {
    serve(kOther);
    leave(kOther);
    EXPECT_EQ(available("web"), Texts());
    EXPECT_EQ(all("web").front().reason, "its host has left the overlay");
}

TEST_F(CatalogueTest, the_same_id_on_two_hosts_is_two_instances) {
    serve(kSelf);
    serve(kOther);
    EXPECT_EQ(available("web"), (Texts{"host-1/web-1", "host-2/web-1"}));
    EXPECT_TRUE(all("web").front().is_own);
    take(kOther, "web-1", std::nullopt);
    EXPECT_EQ(available("web"), Texts{"host-1/web-1"});
    EXPECT_EQ(drain(), Texts{"web-1 removed"});
}

TEST_F(CatalogueTest, an_index_rises_with_each_change_of_its_name_only) {
    const std::uint64_t before = catalogue.index_of("web");
    EXPECT_GT(before, 0U);
    serve(kOther);
    const std::uint64_t served = catalogue.index_of("web");
    EXPECT_GT(served, before);
    put(kOther, "db", {2, "db", "", 5432, 1, {}, {}});
    drain();
    EXPECT_EQ(catalogue.index_of("web"), served);
    say(kOther, {{1, Status::critical}});
    const std::uint64_t failed = catalogue.index_of("web");
    EXPECT_GT(failed, served);
    take(kOther, "web-1", std::nullopt);
    drain();
    EXPECT_GT(catalogue.index_of("web"), failed);
}

TEST_F(CatalogueTest, an_entry_that_says_the_same_changes_nothing) {
    serve(kOther);
    const std::uint64_t index = catalogue.index_of("web");
    put(kOther, "web-1", {1, "web", "", 8080, 1, {"blue"}, {}});
    say(kOther, {{1, Status::passing}});
    member(kOther, control::MemberStatus::alive);
    EXPECT_EQ(catalogue.index_of("web"), index);
    EXPECT_EQ(drain(), Texts());
}

TEST_F(CatalogueTest, an_instance_can_become_one_of_another_service) {
    serve(kOther);
    put(kOther, "web-1", {1, "api", "", 8080, 1, {}, {}});
    EXPECT_EQ(available("web"), Texts());
    EXPECT_EQ(available("api"), Texts{"host-2/web-1"});
    drain();
    EXPECT_EQ(catalogue.list().size(), 1U);
}

TEST_F(CatalogueTest, a_load_replaces_what_was_there) {
    serve(kOther);
    put(kOther, "old", {2, "old", "", 1, 1, {}, {}});
    drain();
    catalogue.begin_load();
    put(kOther, "web-1", {1, "web", "", 8080, 1, {"blue"}, {}});
    say(kOther, {{1, Status::passing}});
    catalogue.end_load(now);
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
    EXPECT_TRUE(all("old").empty());
    EXPECT_EQ(drain(), Texts{"old removed"});
    EXPECT_EQ(catalogue.size(), 1U);
}

TEST_F(CatalogueTest, damaged_entries_count_as_absent) {
    serve(kOther);
    const Bytes garbage{9, 9, 9};
    take(kOther, "web-1", garbage);
    EXPECT_TRUE(all("web").empty());
    take(kOther, "", garbage);
    take(MemberId(9), "x", garbage);
    drain();
    EXPECT_EQ(catalogue.size(), 0U);
}

TEST_F(CatalogueTest, a_forgotten_host_leaves_a_reason) {
    serve(kOther);
    catalogue.forget_member(now, kOther);
    EXPECT_EQ(available("web"), Texts());
    EXPECT_EQ(all("web").front().reason, "its host is not known here");
}

TEST_F(CatalogueTest, the_first_living_host_removes_what_unknown_ones_have_left) {
    serve(kSelf);
    serve(kOther);
    serve(MemberId(3));
    member(MemberId(3), control::MemberStatus::left);
    catalogue.forget_member(now, MemberId(3));
    pass(HostTable::kAbandonedAge - 1ms);
    EXPECT_TRUE(catalogue.host_table().abandoned(now).empty());
    pass(1ms);
    const auto names = catalogue.host_table().abandoned(now);
    ASSERT_EQ(names.size(), 2U);
    EXPECT_EQ(names.front().host, MemberId(3));
    EXPECT_EQ(names.front().id, "web-1");
    catalogue.set_self(kOther);
    EXPECT_TRUE(catalogue.host_table().abandoned(now).empty()) << "another one does it";
}

TEST_F(CatalogueTest, a_host_that_is_expected_back_keeps_its_entries_and_the_time_of_its_stop) {
    serve(kSelf);
    const Bytes description = encode(HostDescription{.name = "other"}).value();
    catalogue.take_entry(now, {{kOther, EntryKind::host}, description});
    say(kOther, {}, /*is_restarting=*/true, 48h);
    const HostFacts facts = catalogue.host_table().facts_of(kOther).value();
    EXPECT_TRUE(facts.is_expected_back);
    EXPECT_EQ(facts.since, now - 48h);
    pass(HostTable::kAbandonedAge);
    EXPECT_TRUE(catalogue.host_table().abandoned(now).empty());
}

TEST_F(CatalogueTest, a_flapping_last_resort_is_only_damped_if_its_host_says_that_it_passes) {
    serve(kOther);
    PublishedStatuses statuses;
    statuses.add(1, Status::flapping);
    statuses.failing = statuses.unconfirmed = {1};
    const auto is_only_damped = [&] {
        take(kOther, "", encode(statuses).value());
        return catalogue.host_table().facts_of(kOther).value().instances.at(0).is_only_damped;
    };
    EXPECT_FALSE(is_only_damped()) << "its checks may time out";
    statuses.checks = {{1, {Status::passing, Status::critical}}};
    EXPECT_FALSE(is_only_damped());
    statuses.checks = {{1, {Status::passing, Status::warning}}};
    EXPECT_TRUE(is_only_damped());
}

TEST_F(CatalogueTest, the_list_counts_and_joins_tags) {
    serve(kSelf);
    serve(kOther);
    put(kOther, "web-2", {2, "web", "", 8081, 1, {"green"}, {}});
    const auto list = catalogue.list();
    ASSERT_EQ(list.size(), 1U);
    EXPECT_EQ(list.front().instances, 3U);
    EXPECT_EQ(list.front().available, 2U);
    EXPECT_EQ(list.front().tags, (Texts{"blue", "green"}));
}

TEST_F(CatalogueTest, hosts_that_share_a_name_get_their_ids_unless_only_one_is_up) {
    constexpr MemberId kTwin{0xabcdef01'00000000};
    serve(kOther);
    const std::uint64_t alone = catalogue.index_of("web");
    named(kTwin, "Host.2", control::MemberStatus::alive);
    EXPECT_GT(catalogue.index_of("web"), alone) << "the name of its host has changed";
    EXPECT_EQ(catalogue.host(kOther).value().name, "host-2-00000000");
    EXPECT_EQ(catalogue.host_named("host-2-abcdef01").value().name, "Host.2-abcdef01");
    EXPECT_FALSE(catalogue.host_named("host-2"));
    member(kOther, control::MemberStatus::dead);
    EXPECT_EQ(catalogue.host_named("host-2").value().name, "Host.2");
    catalogue.forget_member(now, kTwin);
    EXPECT_EQ(catalogue.host(kOther).value().name, "host-2");
}

TEST_F(CatalogueTest, the_longest_names_of_hosts_stay_distinct_as_labels) {
    named(kOther, std::string(63, 'a') + '1', control::MemberStatus::alive);
    named(MemberId(1ULL << 32U), std::string(63, 'a') + '2', control::MemberStatus::alive);
    ASSERT_EQ(hosts_of(catalogue).size(), 2U);
    for (const auto& host : hosts_of(catalogue))
        EXPECT_EQ(catalogue.host_named(host.name).value().id, host.id);
}

TEST_F(CatalogueTest, a_status_leaves_the_indexes_of_hosts_and_registrations) {
    serve(kOther);
    const control::ServiceIndexes before = catalogue.indexes();
    say(kOther, {{1, Status::critical}});
    member(kOther, control::MemberStatus::suspect);
    EXPECT_EQ(catalogue.indexes().registrations, before.registrations);
    put(kOther, "db", {2, "My_DB", "", 1, 1, {}, {}});
    EXPECT_EQ(catalogue.names_like("my-db"), std::vector<std::string>{"My_DB"});
    EXPECT_GT(catalogue.indexes().registrations, before.registrations);
    EXPECT_EQ(catalogue.indexes().hosts, before.hosts);
    const std::uint64_t failing = catalogue.index_of("web");
    member(kOther, control::MemberStatus::dead);
    EXPECT_GT(catalogue.indexes().hosts, before.hosts);
    EXPECT_GT(catalogue.index_of("web"), failing) << "its host fails too now";
}

TEST_F(CatalogueTest, an_index_does_not_go_back_at_a_restart_after_a_burst) {
    serve(kOther);
    for (int change = 0; change < 1000; ++change) {
        say(kOther, {{1, change % 2 == 0 ? Status::critical : Status::passing}});
        drain();
    }
    EXPECT_GT(Catalogue(WallTime{1'000'050}).index_of("web"), catalogue.index_of("web"));
}

TEST_F(CatalogueTest, a_host_is_listed_during_a_restart_that_it_announced_late) {
    serve(kOther);
    leave(kOther);
    const std::uint64_t left = catalogue.indexes().hosts;
    say(kOther, {{1, Status::passing}}, true);
    EXPECT_TRUE(catalogue.host(kOther).value().is_listed());
    const std::uint64_t restarting = catalogue.indexes().hosts;
    EXPECT_GT(restarting, left);
    pass(kRestartGrace);
    EXPECT_FALSE(catalogue.host(kOther).value().is_listed());
    EXPECT_GT(catalogue.indexes().hosts, restarting);
}

TEST_F(CatalogueTest, statuses_that_a_load_finds_before_their_instance_stay) {
    catalogue.begin_load();
    say(kOther, {{1, Status::passing}});
    catalogue.end_load(now);
    member(kOther, control::MemberStatus::alive);
    put(kOther, "web-1", {1, "web", "", 8080, 1, {}, {}});
    EXPECT_EQ(available("web"), Texts{"host-2/web-1"});
}

TEST_F(CatalogueTest, a_member_that_never_knew_a_host_counts_its_grace_from_the_announcement) {
    const HostDescription host{"away", {Endpoint::v4(10, 0, 0, 9, 9471)}};
    put(kOther, "web-1", {1, "web", "", 8080, 1, {}, {}});
    say(kOther, {{1, Status::passing}}, true, 20s);
    EXPECT_EQ(available("web"), Texts()) << "it has no address";
    catalogue.take_entry(now, {{kOther, EntryKind::host}, encode(host).value()});
    pass(9'999ms);
    EXPECT_EQ(available("web"), Texts{"away/web-1"});
    pass(1ms);
    EXPECT_EQ(available("web"), Texts());
    EXPECT_EQ(all("web").front().address, "10.0.0.9");
}

TEST_F(CatalogueTest, the_description_of_a_host_is_opened_once_and_only_when_it_is_no_member) {
    int opened = 0;
    serve(kOther);
    catalogue.take_entry(now,
                         {.name = {kOther, EntryKind::host}, .open = [&] {
                              ++opened;
                              return std::optional(encode(HostDescription{"described"}).value());
                          }});
    member(kOther, control::MemberStatus::dead);
    EXPECT_EQ(opened, 0);
    catalogue.forget_member(now, kOther);
    say(kOther, {{1, Status::warning}});
    EXPECT_EQ(all("web").front().host, "described");
    EXPECT_EQ(opened, 1);
}

TEST_F(CatalogueTest, a_dead_host_is_remembered_for_a_day_or_until_it_is_forgotten) {
    serve(kOther);
    serve(MemberId(3));
    member(kOther, control::MemberStatus::dead);
    member(MemberId(3), control::MemberStatus::dead);
    std::map<MemberId, StoredHost> stored;
    for (const auto& [id, host] : catalogue.take_unsaved()) stored[id] = host.value();
    Catalogue next(WallTime{2'000'000}, stored);
    next.settle(now + 1h);
    EXPECT_EQ(next.host(kOther).value().status, control::MemberStatus::dead);
    next.forget_member(now + 1h, MemberId(3));
    EXPECT_EQ(hosts_of(next).size(), 1U);
    EXPECT_EQ(next.deadline(), now + Catalogue::kRememberedMax);
    next.advance(next.deadline());
    EXPECT_TRUE(hosts_of(next).empty());
    EXPECT_EQ(next.take_unsaved().at(kOther), std::nullopt);
}

TEST_F(CatalogueTest, readers_share_a_list_and_the_next_list_shares_its_unchanged_rows) {
    serve(kSelf);
    serve(kOther);
    const auto before = catalogue.find("web");
    EXPECT_EQ(catalogue.find("web"), before);
    say(kOther, {{1, Status::warning}});
    const auto after = catalogue.find("web");
    EXPECT_EQ(after->rows()[0], before->rows()[0]);
    EXPECT_EQ(before->rows()[1]->instance.status, Status::passing);
    EXPECT_EQ(after->since(before).gone, control::ServiceRows{before->rows()[1]});
    EXPECT_EQ(after->since(before).come, control::ServiceRows{after->rows()[1]});
    int made = 0;
    const auto make = [&] { return std::to_string(++made); };
    const auto answer = after->answer(now, "all", make);
    EXPECT_EQ(after->answer(now + control::ServiceList::kAnswerLife, "all", make), answer);
    EXPECT_EQ(*after->answer(now, "blue", make), "2");
    EXPECT_EQ(*after->answer(now + control::ServiceList::kAnswerLife + 1ms, "all", make), "3");
}

TEST_F(CatalogueTest, a_suspicion_shows_in_the_next_answer_and_wakes_nobody) {
    serve(kOther);
    const std::uint64_t index = catalogue.find("web")->index();
    member(kOther, control::MemberStatus::suspect);
    EXPECT_EQ(all("web").front().host_status, control::MemberStatus::suspect);
    EXPECT_EQ(catalogue.index_of("web"), index);
}

TEST_F(CatalogueTest, checks_of_consuls_clients_and_of_hosts_change_rows_but_no_instance) {
    serve(kOther);
    PublishedInstance instance{1, "web", "", 8080, 1, {}, {}};
    instance.consul = {.given = {}, .checks = {{.id = "a"}, {.id = "b"}}};
    put(kOther, "web-1", instance);
    PublishedStatuses statuses{.next_number = 2,
                               .exceptions = {{1, Status::critical}},
                               .checks = {{1, {Status::critical, Status::critical}}}};
    take(kOther, "", encode(statuses).value());
    drain();
    const auto row = [&] { return catalogue.find("web")->rows().at(0); };
    const auto rises = [&](const auto& change) {
        const std::uint64_t index = row()->index;
        change();
        return row()->index > index && drain().empty();
    };
    const auto note = [&](const std::string& id, const InstanceNote& content) {
        catalogue.take_entry(now, {{kOther, EntryKind::note, id}, encode(content).value()});
    };
    statuses.checks[0].second[0] = Status::passing;
    EXPECT_TRUE(rises([&] { take(kOther, "", encode(statuses).value()); }));
    EXPECT_TRUE(rises([&] { note("web-1", {.number = 1, .text = "refused"}); }));
    EXPECT_EQ(row()->consul->checks,
              (std::vector<control::ListedCheck>{
                  {.id = "a"}, {.id = "b", .status = Status::critical, .output = "refused"}}));
    EXPECT_TRUE(rises([&] {
        note("_check:disk", {.text = "full", .check = control::ListedCheck{.id = "disk"}});
    }));
    EXPECT_EQ(row()->host->checks,
              (std::vector<control::ListedCheck>{
                  {.id = "disk", .status = Status::critical, .output = "full"}}));
    EXPECT_FALSE(rises([&] { take(kOther, "", encode(statuses).value()); }));
}

struct FailingInstances : CatalogueTest {
    /// The status of the instance `web-1` of this host, without its note.
    void report(MemberId host, Status status) {
        say(host, {{1, status}});
        drain();
    }
    void explain(MemberId host, Status status, NoteKind kind) {
        const Bytes note =
            encode(InstanceNote{.number = 1, .status = status, .kind = kind}).value();
        catalogue.take_entry(now,
                             {{host, EntryKind::note, "web-1"}, note, version = version.next()});
        drain();
    }
    [[nodiscard]] bool is_failing() const {
        return catalogue.find("web")->rows().at(0)->is_failing;
    }
};

TEST_F(FailingInstances, only_the_note_says_it_and_wakes_no_reader_of_the_list) {
    serve(kOther);
    report(kOther, Status::critical);
    EXPECT_FALSE(is_failing());
    const std::uint64_t index = catalogue.indexes().all;
    explain(kOther, Status::critical, NoteKind::failing);
    EXPECT_TRUE(is_failing());
    EXPECT_EQ(wakes, Texts{"failing web"});
    explain(kOther, Status::critical, NoteKind::crashed);
    EXPECT_FALSE(is_failing());
    EXPECT_EQ(wakes, Texts{"failing web"});
    EXPECT_EQ(catalogue.indexes().all, index);
}

TEST_F(FailingInstances, other_reasons_are_no_failure) {
    using enum NoteKind;
    serve(kOther);
    report(kOther, Status::critical);
    for (const NoteKind kind : {stopped, drained, starting, standby}) {
        explain(kOther, Status::critical, kind);
        EXPECT_FALSE(is_failing()) << static_cast<int>(kind);
    }
}

TEST_F(FailingInstances, a_drain_or_the_death_of_the_host_ends_a_failure) {
    serve(kOther);
    explain(kOther, Status::flapping, NoteKind::flapping);
    EXPECT_FALSE(is_failing());
    report(kOther, Status::flapping);
    EXPECT_TRUE(is_failing());
    report(kOther, Status::maintenance);
    EXPECT_FALSE(is_failing());
    report(kOther, Status::flapping);
    EXPECT_TRUE(is_failing());
    member(kOther, control::MemberStatus::dead);
    EXPECT_FALSE(is_failing());
}

TEST_F(FailingInstances, the_note_of_any_checker_counts_for_an_external_one) {
    constexpr MemberId kThird{3};
    PublishedInstance external{1, "web", "10.1.1.1", 8080, 1, {}, {}};
    external.is_external = true;
    for (const MemberId host : {kOther, kThird}) {
        member(host, control::MemberStatus::alive);
        put(host, "web-1", external);
        report(host, Status::critical);
    }
    EXPECT_FALSE(is_failing());
    explain(kThird, Status::critical, NoteKind::failing);
    EXPECT_TRUE(is_failing());
    report(kOther, Status::passing);
    EXPECT_FALSE(is_failing());
}

TEST_F(CatalogueTest, a_name_is_a_service_in_any_case_while_it_has_an_instance) {
    member(kOther, control::MemberStatus::alive);
    put(kOther, "one", {1, "My_Web", "", 8080, 1, {}, {}});
    say(kOther, {{1, Status::maintenance}});
    EXPECT_TRUE(catalogue.is_service("my_web"));
    EXPECT_FALSE(catalogue.is_service("my-web"));
    take(kOther, "one", std::nullopt);
    EXPECT_FALSE(catalogue.is_service("my_web"));
}

TEST_F(CatalogueTest, an_expected_name_is_a_service_until_it_is_retired) {
    const auto expect = [&](const ExpectedService& service) {
        catalogue.take_entry(now, {{kNobody, EntryKind::expectation, "Web"}, encode(service)});
        drain();
        return catalogue.is_service("web");
    };
    EXPECT_TRUE(expect({.needs = 2}));
    EXPECT_EQ(wakes, Texts{"expected Web"});
    EXPECT_TRUE(expect({.needs = 3}));
    EXPECT_EQ(wakes, Texts{});
    EXPECT_FALSE(expect({.retired_ms = 1}));
    EXPECT_EQ(wakes, Texts{"expected Web"});
}

TEST_F(CatalogueTest, only_a_namesake_that_appears_after_the_silence_replaces_a_host) {
    using enum control::MemberStatus;
    const auto is_replaced = [&] { return catalogue.host_table().facts_of(kOther)->is_replaced; };
    serve(kOther);
    named(MemberId(3), "host-2", alive);
    pass(HostTable::kSilenceNotice);
    member(kOther, dead);
    named(MemberId(3), "host-2", left);
    pass(1s);
    named(MemberId(3), "host-2", alive);
    EXPECT_FALSE(is_replaced());
    named(MemberId(4), "host-2", alive);
    EXPECT_TRUE(is_replaced());
    member(kOther, alive);
    pass(HostTable::kSilenceNotice);
    member(kOther, dead);
    EXPECT_FALSE(is_replaced()) << "they have lived side by side since";
    member(kOther, alive);
    named(MemberId(5), "host-2", alive);
    pass(1s);
    member(kOther, dead);
    EXPECT_TRUE(is_replaced()) << "its end was noticed after its successor had come";
}

// This host was frozen while the other one lost its state folder, and its new daemon died.
TEST_F(CatalogueTest, a_host_is_not_replaced_by_a_predecessor_whose_death_is_noticed_late) {
    using enum control::MemberStatus;
    constexpr MemberId kSuccessor{3};
    const auto successor = [&] { return catalogue.host_table().facts_of(kSuccessor).value(); };
    serve(kOther);
    pass(5min);
    control::MemberView view{kSuccessor, "host-2", dead};
    view.addresses = catalogue.host(kOther).value().addresses;
    catalogue.take_member(now, view);
    say(kSuccessor, {{1, Status::passing}}, /*is_restarting=*/false, 1min);
    for (const auto status : {alive, suspect, dead}) {
        pass(1s);
        member(kOther, status);
        EXPECT_FALSE(successor().is_replaced);
        EXPECT_FALSE(successor().is_off);
    }
    member(kOther, alive);
    EXPECT_TRUE(successor().is_replaced) << "the old state folder was restored";
}

// A third host was frozen during the replacement, and then reports the former member as alive.
TEST_F(CatalogueTest, a_replaced_host_does_not_serve_beside_its_successor_while_it_is_retired) {
    using enum control::MemberStatus;
    serve(kOther);
    member(kOther, dead);
    const Bytes retirement = encode(Retirement{1'000'000, false});
    catalogue.take_entry(now, {{kOther, EntryKind::retirement}, retirement, version.next()});
    member(kOther, alive);
    EXPECT_EQ(available("web").size(), 1U) << "it has no successor";
    control::MemberView successor{MemberId(3), "host-2", alive};
    successor.addresses = catalogue.host(kOther).value().addresses;
    member(kOther, dead);
    catalogue.take_member(now, successor);
    pass(1min);
    member(kOther, alive);
    EXPECT_EQ(available("web"), Texts());
    for (const auto status : {dead, alive}) {
        successor.status = status;
        catalogue.take_member(now, successor);
        EXPECT_EQ(available("web").empty(), status == alive);
    }
    catalogue.check_invariants();
    catalogue.take_entry(now, {{kOther, EntryKind::retirement}});
    EXPECT_EQ(available("web").size(), 1U);
}

TEST_F(CatalogueTest, a_predecessor_is_replaced_also_if_this_host_hears_of_it_last) {
    serve(kOther);
    pass(5s);
    control::MemberView view{MemberId(3), "host-2", control::MemberStatus::dead};
    view.addresses = catalogue.host(kOther).value().addresses;
    catalogue.take_member(now, view);
    say(view.id, {{1, Status::passing}}, /*is_restarting=*/false, 1min);
    EXPECT_TRUE(catalogue.host_table().facts_of(view.id).value().is_replaced);
    EXPECT_TRUE(catalogue.host_table().facts_of(view.id).value().is_off);
}

TEST_F(CatalogueTest, after_a_restart_a_namesake_replaces_a_host_unless_it_was_there_at_the_start) {
    serve(kOther);
    member(kOther, control::MemberStatus::dead);
    Catalogue next(WallTime{2'000'000}, {{kOther, catalogue.take_unsaved().at(kOther).value()}});
    next.take_member(now, {MemberId(3), "host-2"});
    next.settle(now);
    EXPECT_FALSE(next.host_table().facts_of(kOther)->is_replaced);
    next.take_member(now + 1s, {MemberId(4), "host-2"});
    EXPECT_TRUE(next.host_table().facts_of(kOther)->is_replaced);
}

TEST_F(CatalogueTest, a_namesake_is_reported_while_it_lives_and_a_predecessor_is_not) {
    using enum control::MemberStatus;
    named(kSelf, "ubuntu", alive);
    named(kOther, "ubuntu", alive);
    EXPECT_FALSE(catalogue.host_table().own_namesake(now));
    named(kOther, "ubuntu", suspect);
    pass(HostTable::kNamesakePatience);
    EXPECT_FALSE(catalogue.host_table().own_namesake(now));
    for (const auto status : {alive, suspect, dead}) {
        named(kOther, "ubuntu", status);
        EXPECT_EQ(catalogue.host_table().own_namesake(now).has_value(), status != dead);
    }
}

TEST_F(CatalogueTest, a_registration_touches_only_its_instance_and_a_member_touches_all) {
    member(kOther, control::MemberStatus::alive);
    put(kOther, "db", {.number = 1, .name = "db"});
    take(kOther, "", encode(PublishedStatuses{.next_number = 2}).value());
    EXPECT_EQ(catalogue.take_touched().at(kOther), std::nullopt);
    put(kOther, "web", {.number = 2, .name = "web"});
    take(kOther, "", encode(PublishedStatuses{.next_number = 3}).value());
    EXPECT_EQ(catalogue.take_touched().at(kOther), std::set<std::string>{"web"});
    take(kOther, "db", std::nullopt);
    EXPECT_EQ(catalogue.take_touched().at(kOther), std::set<std::string>{"db"});
}

}  // namespace
}  // namespace grapevine::service::catalogue_test
