#include <fmt/core.h>
#include <gtest/gtest.h>

#include "service/address_finder.hpp"
#include "service/selector.hpp"

namespace grapevine::service::second_opinions_test {
namespace {

using namespace std::chrono_literals;
using enum control::MemberStatus;

/// This is host 1, and reads "web". Host 9 has no instance. The port of an instance is the number
/// of its host, and accepts unless `ports` says otherwise.
struct SecondOpinionsTest : testing::Test {
    Instant now{1s};
    Catalogue catalogue{WallTime{1'000'000}};
    Selector selector{catalogue};
    std::map<std::uint64_t, PortAnswer> ports;
    std::multimap<Instant, PortProbes::Connect> under_way;
    std::vector<Instant> probes;

    SecondOpinionsTest() {
        catalogue.set_self(MemberId(1));
        catalogue.settle(now);
        become({1, 9}, alive);
    }
    static Endpoint address(int network, int host) {
        return Endpoint::parse(fmt::format("10.{}.{}.{}:9471", network, host / 256, host % 256))
            .value();
    }
    static MemberId id(int host) { return MemberId(static_cast<std::uint64_t>(host)); }
    void become(const std::vector<int>& hosts, control::MemberStatus status, int at = 0) {
        for (const int host : hosts) {
            const int place = at == 0 ? host : at;
            catalogue.take_member(now, {id(host),
                                        std::to_string(host),
                                        status,
                                        0,
                                        {address(0, place), address(1, place)}});
        }
    }
    void report(int host, PublishedStatuses statuses = {}, Status status = Status::passing) {
        statuses.add(0, status);
        catalogue.take_entry(now, {{id(host), EntryKind::statuses}, encode(statuses).value()});
    }
    void add(const std::vector<int>& hosts, const control::Labels& metadata = {},
             const std::string& tag = "any") {
        become(hosts, alive);
        for (const int host : hosts) {
            const PublishedInstance instance{0, "web", "",      static_cast<std::uint16_t>(host),
                                             1, {tag}, metadata};
            catalogue.take_entry(
                now, {{id(host), EntryKind::instance, "web"}, encode(instance).value()});
            report(host);
        }
    }
    void step() {
        now += 50ms;
        catalogue.advance(now);
        (void)selector.read(now, "web");
        while (!under_way.empty() && under_way.begin()->first <= now) {
            const auto done = under_way.extract(under_way.begin());
            selector.take_answer(now, done.mapped(), ports[done.mapped().port]);
        }
        selector.advance(now);
        while (const auto action = selector.poll()) {
            const auto* const connect = std::get_if<PortProbes::Connect>(&*action);
            if (connect == nullptr) continue;
            probes.push_back(now);
            const bool is_silent = ports[connect->port] == PortAnswer::silent;
            under_way.emplace(is_silent ? now + PortProbes::kTimeout : now, *connect);
        }
    }
    /// The hosts that get requests after this time.
    std::string used(Duration after = 500ms, const std::string& policy = "all") {
        for (const Instant end = now + after; now < end;) step();
        const auto outlook = selector.read(now, "web");
        const auto list = catalogue.find("web");
        std::vector<const control::ServiceRow*> rows;
        for (const auto& row : list->rows()) rows.push_back(row.get());
        const control::Choice choice(*outlook, control::Policy::parse(policy, "").value(), rows);
        std::string hosts;
        for (const auto* row : choice.used()) {
            EXPECT_TRUE(row->instance.is_available && row->host->is_up);
            hosts += row->instance.host;
        }
        return hosts;
    }
};

TEST_F(SecondOpinionsTest, a_calm_overlay_makes_no_probe_and_a_suspicion_does) {
    add({2, 3});
    EXPECT_EQ(used(2min), "23");
    EXPECT_TRUE(probes.empty());
    become({2}, suspect);
    used();
    EXPECT_EQ(probes.size(), 1U);
    become({2}, alive);
    EXPECT_EQ(used(1min), "23");
    EXPECT_LE(probes.size(), 2U);
}

TEST_F(SecondOpinionsTest, the_reserve_is_used_only_while_it_outnumbers_the_others) {
    add({2, 3, 4, 5});
    become({2, 3}, dead);
    EXPECT_EQ(used(0s), "45");
    EXPECT_EQ(used(5s), "45");
    EXPECT_TRUE(selector.reserves_in_use(now).empty());
    become({4}, dead);
    EXPECT_EQ(used(5s), "2345");
    EXPECT_EQ(selector.reserves_in_use(now).size(), 1U);
    ports[3] = PortAnswer::refuses;
    EXPECT_EQ(used(1s), "245");
}

TEST_F(SecondOpinionsTest, an_instance_fails_open_behind_a_silent_daemon_too) {
    add({2, 3}, {{std::string(control::kFailOpenKey), "true"}});
    add({4, 5});
    for (const int host : {2, 3, 4}) report(host, {.failing = {0}}, Status::critical);
    become({2, 3, 4}, dead);
    EXPECT_EQ(used(5s), "5");
    report(5, {}, Status::maintenance);
    EXPECT_EQ(used(), "23");
    ports[2] = PortAnswer::refuses;
    EXPECT_EQ(used(5s), "3");
}

TEST_F(SecondOpinionsTest, the_last_instance_stays_while_a_farewell_may_be_that_of_a_restart) {
    add({2, 3});
    report(3, {.has_left = true});
    become({2, 3}, left);
    EXPECT_EQ(used(0s), "2");
    EXPECT_EQ(used(1900ms), "2");
    EXPECT_EQ(used(1200ms), "");
}

TEST_F(SecondOpinionsTest, during_an_overload_the_port_tells_a_dead_host_from_a_slow_one) {
    add({2, 3, 4});
    ports[3] = PortAnswer::silent;
    EXPECT_EQ(used(3s), "234");
    selector.take_verdicts(
        now, {{.host = id(2), .is_overdue = true}, {.host = id(3), .is_overdue = true}, {id(4)}});
    EXPECT_EQ(used(2s), "24");
    selector.take_verdicts(now, {{id(2)}, {id(3)}, {id(4)}});
    EXPECT_EQ(used(), "234");
}

TEST_F(SecondOpinionsTest, a_preferred_primary_stays_until_its_port_has_answered) {
    add({2}, {{std::string(control::kWhenSilentKey), "prefer"}});
    add({3});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    EXPECT_EQ(used(0s), "23");
    EXPECT_EQ(used(2s), "3");
}

TEST_F(SecondOpinionsTest, a_host_that_is_off_leaves_the_whole_list_too) {
    add({2, 3, 4});
    for (const int host : {2, 3}) report(host, {.is_restarting = true, .listening = {0}});
    report(4, {.is_restarting = true});
    ports[2] = ports[4] = PortAnswer::silent;
    become({2, 3, 4}, left);
    used(3s);
    std::string listed;
    for (const auto& row : catalogue.find("web")->rows())
        listed += row->instance.is_available ? row->instance.host : "";
    EXPECT_EQ(listed, "34");
}

TEST_F(SecondOpinionsTest, the_last_instance_stays_until_its_port_was_silent_twice) {
    add({2});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    EXPECT_EQ(used(0s), "2");
    EXPECT_EQ(used(1900ms), "2");
    EXPECT_EQ(used(), "");
    used(PortProbes::kGiveUp);
    ports[2] = PortAnswer::accepts;
    EXPECT_EQ(used(1min), "") << "another machine may have that address by now";
}

TEST_F(SecondOpinionsTest, an_isolated_host_keeps_all_that_do_not_refuse) {
    add({2, 3});
    ports = {{2, PortAnswer::silent}, {3, PortAnswer::refuses}};
    become({2, 3, 9}, dead);
    EXPECT_EQ(used(6min), "2");
    ports[3] = PortAnswer::accepts;
    EXPECT_EQ(used(2s), "3");
}

TEST_F(SecondOpinionsTest, a_drain_a_leave_a_dismissal_a_successor_and_time_end_the_reserve) {
    selector.set_reserve_time(1min);
    add({2, 3, 4, 5, 6});
    become({2, 3, 4, 5, 6}, dead);
    EXPECT_EQ(used(), "23456");
    report(2, {}, Status::maintenance);
    become({3}, left);
    selector.set_retired_hosts({}, {id(4)});
    become({7}, alive, 5);
    EXPECT_EQ(used(59s), "6");
    EXPECT_EQ(used(2s), "");
}

TEST_F(SecondOpinionsTest, in_a_restart_a_refusal_counts_only_for_a_port_of_tcp) {
    add({2, 3, 4, 5});
    ports = {{2, PortAnswer::refuses}, {3, PortAnswer::refuses}, {4, PortAnswer::silent}};
    report(2, {.is_restarting = true, .listening = {0}});
    for (const int host : {3, 4, 5}) report(host, {.is_restarting = true});
    become({2, 3, 4, 5}, left);
    EXPECT_EQ(used(), "345");
    EXPECT_EQ(used(1s), "35");
    become({2}, alive);
    EXPECT_EQ(used(5s), "35") << "its daemon has not noticed the end yet";
    ports[2] = PortAnswer::accepts;
    EXPECT_EQ(used(1s), "235");
}

TEST_F(SecondOpinionsTest, a_standby_precedes_a_primary_in_reserve_unless_that_is_preferred) {
    add({2, 3}, {}, "primary");
    add({4}, {{"grapevine_when_silent", "prefer"}}, "stubborn");
    add({5}, {}, "standby");
    become({2, 3, 4}, dead);
    EXPECT_EQ(used(1s, "tag:primary,tag:standby"), "5");
    EXPECT_EQ(used(1s, "tag:stubborn,tag:standby"), "4");
}

TEST_F(SecondOpinionsTest, an_instance_that_opts_out_gets_no_connection) {
    add({2}, {{"grapevine_when_silent", "keep"}});
    add({3}, {{"grapevine_when_silent", "drop"}});
    become({2, 3}, dead);
    EXPECT_EQ(used(1min), "2");
    EXPECT_TRUE(probes.empty());
}

TEST_F(SecondOpinionsTest, only_running_instances_fail_open_and_only_when_nothing_is_left) {
    add({2, 3, 4}, {{"grapevine_fail_open", "true"}});
    add({5});
    report(2, {.failing = {0}}, Status::critical);
    report(3, {}, Status::critical);
    report(4, {}, Status::maintenance);
    EXPECT_EQ(used(), "5");
    report(5, {.failing = {0}}, Status::critical);
    EXPECT_EQ(used(), "2");
    report(2, {}, Status::critical);
    EXPECT_EQ(used(), "");
}

TEST_F(SecondOpinionsTest, a_thousand_silent_instances_get_fifty_connections_a_second) {
    for (int host = 1000; host < 2000; ++host) {
        add({host});
        become({host}, dead);
    }
    EXPECT_EQ(used().size(), 4000U) << "those that were asked first get all requests";
    EXPECT_EQ(used(20s).size(), 4000U);
    ASSERT_GE(probes.size(), 1000U);
    for (std::size_t at = 50; at < probes.size(); ++at) ASSERT_GE(probes[at] - probes[at - 50], 1s);
}

TEST_F(SecondOpinionsTest,
       the_first_address_is_given_up_after_three_misses_and_taken_back_at_once) {
    add({2});
    AddressFinder finder(catalogue);
    const auto after_round = [&](const std::vector<Endpoint>& working) {
        for (finder.advance(now); !finder.poll(); finder.advance(now)) now = finder.deadline();
        finder.take(now, {{id(2), working}});
        return catalogue.find("web")->rows().front()->instance.address;
    };
    EXPECT_EQ(after_round({address(1, 2)}), "10.0.0.2");
    EXPECT_EQ(after_round({address(1, 2)}), "10.0.0.2");
    EXPECT_EQ(after_round({address(1, 2)}), "10.1.0.2");
    EXPECT_EQ(after_round({}), "10.1.0.2");
    EXPECT_EQ(after_round({address(1, 2), address(0, 2)}), "10.0.0.2");
}

}  // namespace
}  // namespace grapevine::service::second_opinions_test
