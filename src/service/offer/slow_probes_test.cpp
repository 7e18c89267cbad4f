#include "service/offer/slow_probes.hpp"

#include <gtest/gtest.h>
#include <numeric>

#include "service/offer/testing.hpp"
#include "service/testimony/caller_watch.hpp"

namespace grapevine::service::slow_probes_test {
namespace {

using namespace std::chrono_literals;
using enum control::MemberStatus;
using enum PortAnswer;

std::vector<int> hosts_from(int first, std::size_t count) {
    std::vector<int> hosts(count);
    std::iota(hosts.begin(), hosts.end(), first);
    return hosts;
}

/// A program asks for "web" once a second.
struct SlowProbesTest : ::testing::Test, offer_testing::Reader {
    OverlayTime time{{{}, {1'000'000}}};
    SlowProbes slow{catalogue, selector};
    CallerWatch watch{catalogue, selector, slow, time};
    std::map<std::uint64_t, std::size_t> tries;  ///< By port.
    std::size_t most_in_a_second = 0;            ///< Of both kinds of probes.

    SlowProbesTest() {
        adjust = [](PublishedInstance& instance) { instance.is_tcp = true; };
    }
    void run_slow() {
        const std::vector<Probes::Ask> asks = slow.tick(now);
        for (const Probes::Ask& ask : asks) {
            ++tries[ask.port];
            slow.answered(ask, ports[ask.port]);
        }
        most_in_a_second =
            std::max(most_in_a_second, asks.size() + std::exchange(probes, {}).size());
    }
    void pass(Duration duration) {
        for (const Instant end = now + duration; now < end;) {
            now += 950ms;
            step();
            if (is_read) watch.note(now, "web", {}, control::Asking::once, {});
            run_slow();
            watch.tick(now, [](const std::string&) { return false; });
            watch.check_invariants();
        }
    }
    void remove(int host) { catalogue.take_entry(now, {{id(host), EntryKind::instance, "web"}}); }
    [[nodiscard]] std::string warning() const {
        std::vector<control::Condition> found;
        slow.add_conditions("demo", found);
        EXPECT_LE(found.size(), 1U);
        return found.empty() ? "" : found.front().subject + ": " + found.front().text;
    }
    [[nodiscard]] bool testifies() const { return !watch.testimonies().empty(); }
};

TEST_F(SlowProbesTest, a_port_is_probed_at_the_first_read_at_a_change_and_every_30_seconds) {
    add({2});
    pass(1s);
    EXPECT_EQ(tries[2], 1U);
    pass(29s);
    EXPECT_EQ(tries[2], 1U);
    pass(1s);
    EXPECT_EQ(tries[2], 2U);
    publish({2}, {}, "other");
    pass(1s);
    EXPECT_EQ(tries[2], 3U);
}

TEST_F(SlowProbesTest, a_blocked_port_is_a_warning_that_changes_no_list_and_ends_by_itself) {
    add({2, 3});
    pass(1s);
    const std::uint64_t index = catalogue.index_of("web");
    ports[2] = silent;
    pass(59s);
    EXPECT_EQ(warning(), "");
    pass(1s);
    EXPECT_TRUE(warning().starts_with("web: 10.0.0.2:2 on 2 does not answer")) << warning();
    EXPECT_EQ(tries[2], 17U);
    pass(1min);
    EXPECT_FALSE(testifies());
    EXPECT_EQ(used(0s), "23");
    EXPECT_EQ(catalogue.index_of("web"), index);
    ports[2] = accepts;
    pass(2s);
    EXPECT_EQ(warning(), "");
}

TEST_F(SlowProbesTest, a_host_testifies_only_if_all_ports_fail_and_one_has_accepted) {
    add({2, 3});
    ports = {{2, silent}, {3, refuses}};
    pass(2min);
    EXPECT_TRUE(warning().ends_with("2 ports fail"));
    EXPECT_FALSE(testifies());
    ports[3] = accepts;
    pass(2s);
    ports[3] = refuses;
    pass(125s);
    ASSERT_TRUE(testifies());
    EXPECT_TRUE(watch.testimonies().front().is_insistent);
    ports[2] = accepts;
    pass(2s);
    EXPECT_FALSE(testifies());
}

TEST_F(SlowProbesTest, testimony_outlasts_a_restart_and_a_deploy_until_it_is_dismissed) {
    add({2});
    ports = {{2, silent}, {3, silent}};
    watch.resume(now, {.service = "web", .cause = Testimony::Cause::unreachable});
    for (int second = 0; second < 90; ++second) {
        if (second == 45) add({3});
        if (second == 50) remove(2);
        pass(1s);
        ASSERT_TRUE(testifies()) << second;
    }
    watch.forget("web");
    pass(2min);
    EXPECT_FALSE(testifies());
}

TEST_F(SlowProbesTest, what_a_daemon_or_the_members_report_is_no_warning) {
    const std::vector<int> all{2, 3, 4, 5, 6, 7, 8};
    add(all);
    for (const int host : all) ports[static_cast<std::uint64_t>(host)] = silent;
    pass(31s);
    ASSERT_TRUE(warning().ends_with("7 ports fail"));
    report(2, {}, Status::critical);
    report(3, {}, Status::maintenance);
    remove(4);
    become({5}, dead);
    become({6}, suspect);
    report(7, {.is_restarting = true, .exceptions = {}, .is_shutting_down = true});
    selector.take_paths(now, {.verdicts = {{.host = id(8), .is_silent = true}}});
    for (int look = 0; look < 30; ++look) {
        pass(3s);
        ASSERT_EQ(warning(), "") << look;
    }
}

TEST_F(SlowProbesTest, a_jump_of_the_clock_is_no_long_failure) {
    add({2});
    ports[2] = refuses;
    pass(3s);
    now += 4h;
    pass(20s);
    EXPECT_EQ(warning(), "");
}

TEST_F(SlowProbesTest, it_skips_what_must_not_be_probed_or_is_not_known_to_be_tcp) {
    add({2}, {{"grapevine_when_silent", "keep"}});
    add({3}, {{"grapevine_when_silent", "drop"}});
    adjust = [](PublishedInstance& one) {
        one.is_tcp = one.port != 6;
        one.is_external = one.port == 4;
        one.address = one.port == 5 ? "127.0.0.1" : "192.0.2.1";
    };
    add({1, 4, 5, 6});
    pass(1min);
    EXPECT_TRUE(tries.empty());
    report(6, {.exceptions = {}, .tcp = {0}});
    pass(30s);
    EXPECT_EQ(tries[6], 1U);
}

TEST_F(SlowProbesTest, it_ends_with_the_setting_and_with_the_last_reader) {
    add({2});
    pass(1s);
    ports[2] = silent;
    pass(65s);
    ASSERT_TRUE(testifies());
    slow.set_enabled(false);
    tries.clear();
    pass(1min);
    EXPECT_TRUE(tries.empty() && warning().empty() && !testifies());
    slow.set_enabled(true);
    pass(1s);
    is_read = false;
    pass(CallerWatch::kQuestionLife - 1s);
    EXPECT_NE(warning(), "");
    pass(1s);
    EXPECT_EQ(warning(), "");
}

TEST_F(SlowProbesTest, ports_that_have_accepted_are_remembered_up_to_a_limit) {
    const std::vector<int> all = hosts_from(10, kFormerPortsMax + 1);
    add(all);
    pass(10s);
    for (const int host : all) {
        remove(host);
        ports[static_cast<std::uint64_t>(host)] = silent;
    }
    pass(31s);
    publish(all);
    pass(1s);
    EXPECT_EQ(std::ranges::count_if(catalogue.find("web")->rows(),
                                    [&](const auto& row) { return slow.has_accepted(*row); }),
              kFormerPortsMax);
}

TEST_F(SlowProbesTest, both_kinds_of_probes_share_one_limit) {
    add(hosts_from(10, 100));
    become(hosts_from(10, kPortProbesPerSecondMax - 3), dead);
    pass(10s);
    EXPECT_FALSE(tries.empty());
    EXPECT_EQ(most_in_a_second, kPortProbesPerSecondMax);
}

TEST_F(SlowProbesTest, a_reader_of_5000_hosts_reaches_all_and_spares_its_table_of_neighbours) {
    add(hosts_from(10, 5000));
    ports[10] = silent;
    slow.want("web", kNever);
    run_slow();
    const auto is_waiting = [&](const auto& row) {
        return slow.reach_of(*row) == SlowProbes::Reach::unproven || slow.has_accepted(*row);
    };
    EXPECT_EQ(std::ranges::count_if(catalogue.find("web")->rows(), is_waiting),
              kSlowInstancesPerTickMax);
    for (int second = 1; second <= 540; ++second) {
        now += 1s;
        run_slow();
        ASSERT_EQ(warning().empty(), second < 30) << second;
    }
    EXPECT_EQ(tries.size(), 5000U);
    EXPECT_EQ(most_in_a_second, kSlowProbesPerSecondMax);
    EXPECT_LE(5 * most_in_a_second, 1024U / 2) << "half of the table in five seconds";
}

TEST_F(SlowProbesTest, an_instance_gets_at_most_200_probes_a_second_from_5000_readers) {
    const std::vector<int> readers = hosts_from(10, 5000);
    add({2});
    become(readers, alive);
    for (const int host : readers)
        report(host, {.exceptions = {}, .reads = std::vector{read_mark("web")}});
    // The readers are played one after the other. Each begins at its second 0, and finds the port
    // blocked from second 60.
    std::array<std::size_t, 110> by_second{};
    for (const int host : readers) {
        catalogue.set_self(id(host));
        slow.forget("web");
        slow.want("web", kNever);
        for (std::size_t second = 0; second < by_second.size(); ++second) {
            now += 1s;
            for (const Probes::Ask& ask : slow.tick(now)) {
                ++by_second.at(second);
                slow.answered(ask, second < 60 ? accepts : silent);
            }
        }
    }
    EXPECT_EQ(std::ranges::max(by_second), 200U);
}

}  // namespace
}  // namespace grapevine::service::slow_probes_test
