#include <fmt/core.h>
#include <gtest/gtest.h>

#include "service/address_finder.hpp"
#include "service/offer/off_hosts.hpp"
#include "service/offer/testing.hpp"

namespace grapevine::service::offer_test {
namespace {

using namespace std::chrono_literals;
using enum control::MemberStatus;

struct OfferTest : ::testing::Test, offer_testing::Reader {};

TEST_F(OfferTest, the_probes_that_decide_a_rank_run_only_during_a_suspicion) {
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

TEST_F(OfferTest, the_reserve_is_used_only_while_it_outnumbers_the_others) {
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

TEST_F(OfferTest, a_machine_is_off_after_five_silent_seconds_until_its_daemon_returns) {
    add({2, 3});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    report(3, {}, Status::maintenance);
    used(3900ms);
    ports[2] = PortAnswer::accepts;
    EXPECT_EQ(used(2s), "2");
    ports[2] = PortAnswer::silent;
    used(6s);
    ports[2] = PortAnswer::accepts;
    const std::size_t asked = probes.size();
    EXPECT_EQ(used(1min), "");
    EXPECT_EQ(probes.size(), asked) << "that address may be a stranger's";
    restart({2});
    EXPECT_EQ(used(0s) + used(5s), "");
    become({2}, alive);
    EXPECT_EQ(used(0s), "2");
}

TEST_F(OfferTest, a_host_that_was_off_is_greeted_while_it_is_needed_and_must_answer_this_one) {
    add({2, 3});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    used(10s);
    EXPECT_TRUE(off_hosts_to_greet(now, catalogue, selector).empty());
    report(3, {}, Status::maintenance);
    EXPECT_EQ(off_hosts_to_greet(now, catalogue, selector), std::vector{address(0, 2)});
    report(3);
    become({2}, alive);
    EXPECT_EQ(used(0s) + used(3s), "33") << "only other members reach it";
    ports[2] = PortAnswer::accepts;
    EXPECT_EQ(used(2s), "23");
}

TEST_F(OfferTest, of_one_more_off_host_than_the_limit_each_is_greeted_in_turn) {
    for (int host = 100; host <= 100 + static_cast<int>(kHellosPerSecondMax); ++host) {
        add({host});
        ports[static_cast<std::uint64_t>(host)] = PortAnswer::silent;
        become({host}, dead);
    }
    used(10s);
    std::set<Endpoint> greeted;
    for (const Instant at : {now, now + 1s}) {
        const std::vector<Endpoint> some = off_hosts_to_greet(at, catalogue, selector);
        EXPECT_EQ(some.size(), kHellosPerSecondMax);
        greeted.insert(some.begin(), some.end());
    }
    EXPECT_EQ(greeted.size(), kHellosPerSecondMax + 1);
}

TEST_F(OfferTest, a_pause_of_this_daemon_does_not_count_as_silence_of_another_machine) {
    add({2});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    used(1500ms);
    now += 50s;
    step();
    ports[2] = PortAnswer::accepts;
    EXPECT_EQ(used(2s), "2");
}

TEST_F(OfferTest, the_loss_of_one_member_does_not_cut_this_host_off) {
    become({9}, dead);
    now += 1h;
    add({1, 2});
    become({2}, dead);
    cut_off();
    EXPECT_EQ(used(), "1");
    become({8}, alive);
    EXPECT_EQ(used(), "12") << "it takes its reserve for available";
}

TEST_F(OfferTest, members_that_have_announced_their_end_do_not_cut_this_host_off) {
    add({2, 3});
    for (const int host : {2, 3}) report(host, {.is_restarting = true});
    become({2, 3}, left);
    cut_off();
    ports[2] = PortAnswer::silent;
    ports[3] = PortAnswer::refuses;
    EXPECT_EQ(used(kRestartGrace + 1s), "");
}

TEST_F(OfferTest, a_host_that_loses_its_link_keeps_the_machines_whose_daemons_went_earlier) {
    add({2, 3});
    become({2, 3}, dead);
    EXPECT_EQ(used(1min), "23");
    ports = {{2, PortAnswer::silent}, {3, PortAnswer::silent}};
    used(3s);
    become({9}, dead);
    cut_off();
    used(1min);
    ports.clear();
    EXPECT_EQ(used(2s), "23");
}

TEST_F(OfferTest, a_check_that_is_forbidden_to_this_host_says_nothing_unless_there_was_a_break) {
    check_path("/health");
    add({2}, {{std::string(control::kWhenSilentKey), "prefer"}});
    add({3});
    checks[2] = CheckAnswer::forbidden;
    become({2}, dead);
    EXPECT_EQ(used(5s), "23");
    ports[2] = PortAnswer::refuses;
    used(1s);
    ports.clear();
    report(3, {}, Status::maintenance);
    EXPECT_EQ(used(5s), "");
}

TEST_F(OfferTest, another_program_that_was_found_by_the_check_is_remembered_over_our_restart) {
    check_path("/health");
    add({2});
    checks[2] = CheckAnswer::not_found;
    become({2}, dead);
    EXPECT_EQ(used(), "");
    restart({2});
    EXPECT_EQ(used(0s), "");
}

TEST_F(OfferTest, a_refusal_outlasts_a_silence_that_was_too_short_for_a_death) {
    check_path("/health");
    add({2, 3});
    used(1min);
    selector.take_paths(now, {{{.host = id(2), .is_silent = true}, {id(3)}}});
    ports[2] = PortAnswer::refuses;
    used(1s);
    ports.clear();
    checks[2] = CheckAnswer::not_found;
    selector.take_paths(now, {{{id(2)}, {id(3)}}});
    EXPECT_EQ(used(7s), "3");
}

TEST_F(OfferTest, a_new_member_with_the_same_name_ends_the_reserve_and_one_on_loopback_does_not) {
    const auto on_loopback = [&](int host, control::MemberStatus status) {
        const Endpoint place = Endpoint::parse(fmt::format("127.0.0.1:{}", host)).value();
        catalogue.take_member(now, {id(host), std::to_string(host), status, 0, {place}});
    };
    add({2});
    on_loopback(3, alive);
    publish({3});
    become({2}, dead);
    on_loopback(3, dead);
    EXPECT_EQ(used(), "23");
    catalogue.take_member(now, {id(7), "2", alive, 0, {address(0, 7)}});
    on_loopback(8, alive);
    EXPECT_EQ(used(), "3");
}

TEST_F(OfferTest, an_external_instance_outlives_the_machine_that_has_checked_it) {
    adjust = [](PublishedInstance& one) {
        one.address = "10.9.9.9";
        one.is_external = true;
    };
    add({2});
    report(2, {.is_restarting = true, .is_shutting_down = true});
    become({2}, left);
    step();
    now += 1s;
    step();
    const auto outlook = selector.read(now, "web");
    const auto list = catalogue.find("web");
    const std::vector rows{list->rows().at(0).get()};
    EXPECT_EQ(control::Choice(*outlook, outlook->policy, rows).used().size(), 1U);
}

TEST_F(OfferTest, an_instance_without_a_port_has_no_reserve_unless_this_host_is_cut_off) {
    adjust = [](PublishedInstance& one) { one.port = 0; };
    add({2});
    add({3}, {{"grapevine_when_silent", "drop"}});
    become({2, 3}, dead);
    EXPECT_EQ(used(), "");
    cut_off();
    EXPECT_EQ(used(), "2");
}

TEST_F(OfferTest, a_refusal_after_an_unannounced_end_leaves_a_last_resort_that_may_use_udp) {
    add({2, 3});
    ports[2] = PortAnswer::refuses;
    selector.take_paths(now, {{{.host = id(2), .is_overdue = true}, {id(3)}}});
    EXPECT_EQ(used(), "23") << "its daemon is only slow";
    control::MemberView crashed{id(2), "2", dead, 0, {address(0, 2), address(1, 2)}};
    crashed.is_refused = true;
    catalogue.take_member(now, crashed);
    EXPECT_EQ(used(), "3");
    report(3, {}, Status::maintenance);
    EXPECT_EQ(used(), "2");
}

TEST_F(OfferTest, an_instance_that_may_use_udp_stays_in_whatever_order_a_restart_is_heard) {
    add({2, 3});
    report(2);
    ports[2] = PortAnswer::refuses;
    become({2}, left);
    EXPECT_EQ(used(), "23") << "the farewell has overtaken the announcement";
    report(2, {.is_restarting = true});
    EXPECT_EQ(used(), "23");
    report(2);
    EXPECT_EQ(used(), "23") << "the new statuses have overtaken the return";
}

TEST_F(OfferTest, after_a_break_a_daemon_that_has_returned_is_believed_as_a_last_resort) {
    check_path("/health");
    add({2});
    become({2}, dead);
    ports[2] = PortAnswer::refuses;
    used(1s);
    ports.clear();
    checks[2] = CheckAnswer::fails;
    EXPECT_EQ(used(1s), "");
    become({2}, alive);
    EXPECT_EQ(used(1s), "2");
}

TEST_F(OfferTest, a_break_ends_when_its_daemon_answers_although_the_probes_ended_earlier) {
    check_path("/");
    add({2, 3, 4});
    selector.take_paths(now,
                        {{{.host = id(2), .is_silent = true}, {.host = id(3), .is_silent = true}}});
    ports = {{2, PortAnswer::refuses}, {3, PortAnswer::refuses}};
    EXPECT_EQ(used(1s), "4");
    for (const int host : {2, 3}) report(host, {}, Status::maintenance);
    used();
    ports.clear();
    selector.take_paths(now, {{{id(2)}, {.host = id(3), .is_silent = true}}});
    for (const int host : {2, 3}) report(host);
    used(1min);
    for (const int host : {2, 3}) report(host, {.is_restarting = true});
    become({2, 3}, left);
    EXPECT_EQ(used(0s), "24");
    EXPECT_EQ(used(5s), "24") << "the daemon of 3 has not answered since its break";
}

TEST_F(OfferTest, a_first_lookup_does_not_prefer_a_primary_that_had_a_break_or_was_silent) {
    add({3}, {{std::string(control::kWhenSilentKey), "prefer"}});
    adjust = [](PublishedInstance& one) { one.is_tcp = true; };
    add({2}, {{std::string(control::kWhenSilentKey), "prefer"}});
    add({4});
    become({2, 3}, dead);
    ports = {{2, PortAnswer::refuses}, {3, PortAnswer::silent}};
    EXPECT_EQ(used(3s), "4");
    under_way.clear();
    now += 2 * kReadLife;
    selector.advance(now);
    EXPECT_EQ(used(0s), "4");
}

TEST_F(OfferTest, a_broken_link_is_remembered_when_the_pings_begin_again) {
    add({2, 3});
    ports[2] = PortAnswer::silent;
    selector.take_paths(now, {.verdicts = {{.host = id(2), .is_silent = true}}});
    EXPECT_EQ(used(2s), "3");
    selector.start();
    EXPECT_EQ(used(), "3");
    selector.take_paths(now, {.verdicts = {{.host = id(2)}}});
    EXPECT_EQ(used(), "23");
}

TEST_F(OfferTest, a_broken_link_stays_broken_for_a_new_member_at_its_address) {
    add({2, 3});
    ports[2] = ports[7] = PortAnswer::silent;
    selector.take_paths(now, {.verdicts = {{.host = id(2), .is_silent = true}}});
    EXPECT_EQ(used(2s), "3");
    become({2}, dead);
    become({7}, alive, 2);
    publish({7});
    EXPECT_EQ(used(0s), "3");
    EXPECT_EQ(used(2s), "3");
    ports.clear();
    selector.take_paths(now, {.verdicts = {{.host = id(7)}}});
    EXPECT_EQ(used(2s), "37");
    selector.start();
    selector.advance(now);
    EXPECT_EQ(used(0s), "37") << "the doubt does not return when the pings begin again";
}

TEST_F(OfferTest, the_link_to_a_failing_instance_is_watched_from_the_first_lookup) {
    add({2, 3, 4});
    report(2, {}, Status::critical);
    report(4, {}, Status::critical);
    become({4}, dead);
    (void)selector.read(now, "web");
    selector.advance(now);
    EXPECT_EQ(std::get<Selector::WatchPaths>(selector.poll().value()).hosts,
              (std::vector{id(2), id(3)}));
}

TEST_F(OfferTest, a_new_member_at_an_address_that_answered_is_used_at_once) {
    add({2, 3});
    become({2}, dead);
    used(2s);
    become({7}, alive, 2);
    used();
    publish({7});
    EXPECT_EQ(used(0s), "37");
}

TEST_F(OfferTest, a_machine_that_was_off_before_our_restart_must_answer_this_host) {
    add({2});
    become({2}, dead);
    ports[2] = PortAnswer::silent;
    used(10s);
    restart({2});
    add({3});
    EXPECT_EQ(used(), "3");
    become({2}, alive);
    EXPECT_EQ(used(), "3") << "only the other members reach it";
    ports.clear();
    EXPECT_EQ(used(2s), "23");
}

TEST_F(OfferTest, old_news_that_an_off_machine_lives_sends_no_request_to_its_reused_address) {
    adjust = [](PublishedInstance& instance) { instance.is_tcp = true; };
    add({2, 3});
    become({2}, dead);
    ports[2] = PortAnswer::silent;
    used(10s);
    ports.clear();
    become({2}, alive);
    EXPECT_EQ(used(2s), "3");
    selector.take_paths(now, {.verdicts = {{.host = id(2)}}});
    EXPECT_EQ(used(), "23");
}

TEST_F(OfferTest, answers_that_arrive_together_wake_the_readers_once) {
    add({2, 3, 4});
    become({2, 3, 4}, dead);
    EXPECT_EQ(used(0s), "234");
    selector.advance(now);
    const std::uint64_t index = catalogue.index_of("web");
    while (const auto action = selector.poll()) {
        if (const auto* const ask = std::get_if<Probes::Ask>(&*action))
            selector.take_answer(now, *ask, PortAnswer::refuses);
        selector.advance(now += 1ms);
    }
    EXPECT_EQ(catalogue.index_of("web"), index);
    EXPECT_EQ(used(50ms), "");
    EXPECT_GT(catalogue.index_of("web"), index);
}

TEST_F(OfferTest, a_shutdown_has_no_grace_and_no_reserve) {
    add({2, 3});
    report(2, {.is_restarting = true, .is_shutting_down = true});
    report(3, {.is_restarting = true});
    become({2, 3}, left);
    EXPECT_EQ(used(0s) + listed(), "33");
    EXPECT_EQ(used(kRestartGrace), "3");
}

TEST_F(OfferTest, a_member_that_gets_the_address_ends_the_reserve_also_after_its_own_end) {
    add({2, 3});
    become({2, 3}, dead);
    EXPECT_EQ(used(), "23");
    Endpoint other_port = address(0, 2);
    ++other_port.port;
    catalogue.take_member(now, {id(7), "7", alive, 0, {other_port}});
    EXPECT_EQ(used(0s), "3");
    catalogue.take_member(now, {id(7), "7", dead, 0, {other_port}});
    EXPECT_EQ(used(), "3");
}

TEST_F(OfferTest, a_daemon_that_has_lost_its_state_hands_its_instances_over) {
    add({2});
    report(2, {.is_restarting = true});
    become({2}, left);
    catalogue.take_member(now, {id(7), "2", alive, 0, {address(0, 2), address(1, 2)}});
    EXPECT_EQ(used(2900ms), "2");
    EXPECT_EQ(used(200ms), "");
}

TEST_F(OfferTest, a_reserve_is_handed_over_too_but_not_to_another_host) {
    add({2, 3});
    become({2, 3}, dead);
    EXPECT_EQ(used(10s), "23");
    catalogue.take_member(now, {id(7), "2", alive, 0, {address(0, 2), address(1, 2)}});
    catalogue.take_entry(now, {{id(2), EntryKind::retirement}, encode(Retirement{})});
    become({8}, alive, 3);
    EXPECT_EQ(used(2900ms), "2");
    EXPECT_EQ(used(200ms), "");
    EXPECT_TRUE(catalogue.host_table().records().at(id(2)).is_off());
    EXPECT_TRUE(catalogue.host_table().records().at(id(2)).hides_instances());
}

TEST_F(OfferTest, a_host_can_be_forgotten_while_it_hands_over) {
    become({2}, alive);
    become({2}, dead);
    catalogue.take_member(now, {id(7), "2", alive, 0, {address(0, 2), address(1, 2)}});
    catalogue.forget_member(now, id(2));
    EXPECT_FALSE(catalogue.host_table().records().contains(id(2)));
    EXPECT_EQ(catalogue.deadline(), kNever);
}

TEST_F(OfferTest, a_port_that_opens_again_is_only_a_last_resort_also_after_our_restart) {
    add({2, 3, 4});
    become({2, 3}, dead);
    EXPECT_EQ(used(), "234");
    ports[2] = PortAnswer::refuses;
    used(1s);
    ports[2] = PortAnswer::accepts;
    EXPECT_EQ(used(5s), "4");
    restart({2, 3});
    add({4});
    EXPECT_EQ(used(5s), "4");
    report(4, {}, Status::maintenance);
    EXPECT_EQ(used(), "3");
    ports[3] = PortAnswer::refuses;
    EXPECT_EQ(used(1s), "2");
}

TEST_F(OfferTest, a_check_mends_a_break_unless_every_program_would_pass_it) {
    check_path("/health");
    add({2, 3});
    check_path("/");
    add({4, 5});
    for (const int host : {2, 3, 4}) report(host, {.is_restarting = true});
    become({2, 3, 4}, left);
    ports = {{2, PortAnswer::refuses}, {3, PortAnswer::refuses}, {4, PortAnswer::refuses}};
    EXPECT_EQ(used(), "5");
    ports.clear();
    checks[3] = CheckAnswer::fails;
    EXPECT_EQ(used(1s), "25");
    ports[2] = PortAnswer::refuses;
    report(5, {}, Status::maintenance);
    EXPECT_EQ(used(1s), "4");
    checks[4] = CheckAnswer::fails;
    EXPECT_EQ(used(3s), "");
}

TEST_F(OfferTest, frozen_hosts_lose_their_requests_when_their_checks_fail_from_here) {
    check_path("/health");
    add({2, 3, 4});
    checks = {{2, CheckAnswer::fails}, {3, CheckAnswer::not_found}};
    become({2, 3}, dead);
    EXPECT_EQ(used(), "4");
    report(4, {}, Status::maintenance);
    EXPECT_EQ(used(), "2") << "it may only refuse checks from other hosts";
    report(4);
    become({2}, alive);
    EXPECT_EQ(used(14s), "4") << "its daemon has not noticed it yet";
    EXPECT_EQ(used(1100ms), "24");
}

TEST_F(OfferTest, an_instance_that_was_failing_returns_only_if_its_published_check_was_why) {
    check_path("/health");
    add({2});
    check = {.path = "/health", .interval_ms = 2000, .timeout_ms = 1000};
    add({3});
    check.reset();
    add({4});
    for (const int host : {2, 3, 4}) report(host, {.failing = {0}}, Status::critical);
    become({2, 3, 4}, dead);
    EXPECT_EQ(used(0s), "");
    EXPECT_EQ(used(), "2");
    const InstanceNote of_host{.status = Status::critical,
                               .check = control::ListedCheck{.id = "disk"}};
    const std::string note_id = std::string(control::kHostCheckPrefix) + "disk";
    report(2, {.failing = {0}}, Status::critical);
    catalogue.take_entry(now, {note_name(id(2), note_id), encode(of_host).value()});
    EXPECT_EQ(used(), "") << "a check of its host fails too";
}

TEST_F(OfferTest, an_instance_that_has_recovered_stays_while_its_returned_daemon_finds_that_out) {
    check_path("/health");
    add({2});
    report(2, {.failing = {0}}, Status::critical);
    become({2}, dead);
    EXPECT_EQ(used(), "2");
    become({2}, alive);
    EXPECT_EQ(used(0s) + used(14s), "22");
    EXPECT_EQ(used(2s), "") << "then its daemon is believed";
}

TEST_F(OfferTest, a_short_restart_costs_no_check_and_many_readers_share_four_a_second) {
    check_path("/health");
    add({2});
    report(2, {.is_restarting = true});
    become({2}, left);
    used(1900ms);
    EXPECT_TRUE(checks_run.empty());
    used(200ms);
    EXPECT_EQ(checks_run.size(), 1U);
    for (int host = 100; host < 499; ++host) {
        become({host}, alive);
        report(host, {.reads = std::vector{read_mark("web")}});
    }
    used(5s);
    checks_run.clear();
    probes.clear();
    used(200s);
    EXPECT_EQ(checks_run.size(), 2U);
    EXPECT_EQ(probes.size(), 100U);
}

TEST_F(OfferTest, an_instance_whose_checks_only_time_out_is_a_last_resort) {
    add({2, 3});
    add({4}, {{"grapevine_fail_open", "true"}});
    report(2, {.failing = {0}, .unconfirmed = {0}}, Status::critical);
    report(4, {.failing = {0}}, Status::critical);
    EXPECT_EQ(used(), "3");
    report(3, {.failing = {0}}, Status::critical);
    EXPECT_EQ(used(), "2");
    report(2, {.failing = {0}}, Status::critical);
    EXPECT_EQ(used(), "4");
    EXPECT_TRUE(probes.empty());
}

TEST_F(OfferTest, an_instance_that_the_statuses_of_a_backup_lack_is_a_last_resort) {
    add({2});
    now += 1min;
    catalogue.take_entry(
        now, {{id(2), EntryKind::statuses}, encode(PublishedStatuses()).value(), Stamp(1)});
    EXPECT_EQ(used(0s), "2");
    add({3});
    EXPECT_EQ(used(0s), "3");
}

TEST_F(OfferTest, the_address_of_a_host_behind_a_nat_is_offered_once_it_has_answered) {
    add({2, 3, 4});
    ports[3] = PortAnswer::silent;
    selector.take_paths(now, {.translated = {id(2), id(3)}});
    EXPECT_EQ(used(0s), "4");
    EXPECT_EQ(used(3s), "24");
    EXPECT_EQ(selector.misaddressed(), std::set{id(3)});
    ports[3] = PortAnswer::refuses;
    EXPECT_EQ(used(2s), "234");
    probes.clear();
    used(1min);
    EXPECT_TRUE(probes.empty() && selector.misaddressed().empty());
}

TEST_F(OfferTest, the_first_lookup_of_a_preferred_primary_gets_it_at_any_time) {
    add({2}, {{std::string(control::kWhenSilentKey), "prefer"}}, "primary");
    add({3}, {}, "standby");
    become({2}, dead);
    now += 1h;
    EXPECT_EQ(used(0s, "tag:primary,tag:standby"), "2");
}

TEST_F(OfferTest, an_instance_fails_open_behind_a_silent_daemon_too) {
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

TEST_F(OfferTest, the_last_instance_stays_while_a_farewell_may_be_that_of_a_restart) {
    add({2, 3});
    report(3, {.has_left = true});
    become({2, 3}, left);
    EXPECT_EQ(used(0s), "2");
    EXPECT_EQ(used(1900ms), "2");
    report(2, {.has_left = true});
    EXPECT_EQ(used(1200ms), "");
}

TEST_F(OfferTest, a_farewell_without_an_explanation_leaves_a_reserve) {
    add({2});
    report(2);
    become({2}, left);
    EXPECT_EQ(used(2 * kRestartGrace), "2");
    report(2, {.has_left = true});
    EXPECT_EQ(used(), "");
}

TEST_F(OfferTest, during_an_overload_the_port_tells_a_dead_host_from_a_slow_one) {
    add({2, 3, 4});
    ports[3] = PortAnswer::silent;
    EXPECT_EQ(used(3s), "234");
    selector.take_paths(
        now, {{{.host = id(2), .is_overdue = true}, {.host = id(3), .is_overdue = true}, {id(4)}}});
    EXPECT_EQ(used(2s), "24");
    selector.take_paths(now, {{{id(2)}, {id(3)}, {id(4)}}});
    EXPECT_EQ(used(), "234");
}

TEST_F(OfferTest, a_preferred_primary_stays_until_its_port_has_answered) {
    add({2}, {{std::string(control::kWhenSilentKey), "prefer"}});
    add({3});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    EXPECT_EQ(used(0s), "23");
    EXPECT_EQ(used(2s), "3");
}

TEST_F(OfferTest, a_host_that_is_off_leaves_the_whole_list_too) {
    add({2, 3, 4});
    for (const int host : {2, 3}) report(host, {.is_restarting = true, .listening = {0}});
    report(4, {.is_restarting = true});
    ports[2] = ports[4] = PortAnswer::silent;
    become({2, 3, 4}, left);
    used(3s);
    EXPECT_EQ(listed(), "34");
    used(2 * kOffAfter);
    EXPECT_EQ(listed(), "34") << "a firewall may drop connections to a port of UDP";
}

TEST_F(OfferTest, the_last_instance_stays_until_its_port_was_silent_twice) {
    add({2});
    ports[2] = PortAnswer::silent;
    become({2}, dead);
    EXPECT_EQ(used(0s), "2");
    EXPECT_EQ(used(1900ms), "2");
    EXPECT_EQ(used(), "");
}

TEST_F(OfferTest, a_host_that_is_cut_off_keeps_all_that_do_not_refuse) {
    add({2, 3});
    ports = {{2, PortAnswer::silent}, {3, PortAnswer::refuses}};
    become({2, 3, 9}, dead);
    cut_off();
    EXPECT_EQ(used(6min), "2");
    ports[3] = PortAnswer::accepts;
    EXPECT_EQ(used(2s), "3");
}

TEST_F(OfferTest, a_drain_a_leave_a_retirement_a_successor_and_time_end_the_reserve) {
    selector.set_reserve_time(1min);
    add({2, 3, 4, 5, 6});
    become({2, 3, 4, 5, 6}, dead);
    EXPECT_EQ(used(), "23456");
    report(2, {}, Status::maintenance);
    report(3, {.has_left = true});
    become({3}, left);
    catalogue.take_entry(now, {{id(4), EntryKind::retirement}, encode(Retirement{1})});
    become({7}, alive, 5);
    EXPECT_EQ(used(59s), "6");
    EXPECT_EQ(used(2s), "");
}

TEST_F(OfferTest, in_a_restart_a_refusal_counts_only_for_a_port_of_tcp) {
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
    EXPECT_EQ(used(9s), "35") << "nor that another program has the port";
    EXPECT_EQ(used(1100ms), "235");
}

TEST_F(OfferTest, a_standby_precedes_a_primary_in_reserve_unless_that_is_preferred) {
    add({2, 3}, {}, "primary");
    add({4}, {{"grapevine_when_silent", "prefer"}}, "stubborn");
    add({5}, {}, "standby");
    become({2, 3, 4}, dead);
    EXPECT_EQ(used(1s, "tag:primary,tag:standby"), "5");
    EXPECT_EQ(used(1s, "tag:stubborn,tag:standby"), "4");
}

TEST_F(OfferTest, an_instance_that_opts_out_gets_no_connection) {
    add({2}, {{"grapevine_when_silent", "keep"}});
    add({3}, {{"grapevine_when_silent", "drop"}});
    become({2, 3}, dead);
    EXPECT_EQ(used(1min), "2");
    EXPECT_TRUE(probes.empty());
}

TEST_F(OfferTest, only_running_instances_fail_open_and_only_when_nothing_is_left) {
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

TEST_F(OfferTest, a_thousand_silent_instances_get_fifty_connections_a_second) {
    for (int host = 1000; host < 2000; ++host) {
        add({host});
        become({host}, dead);
    }
    EXPECT_EQ(used().size(), 4000U) << "those that were asked first get all requests";
    EXPECT_EQ(used(20s).size(), 4000U);
    ASSERT_GE(probes.size(), 1000U);
    for (std::size_t at = 50; at < probes.size(); ++at) ASSERT_GE(probes[at] - probes[at - 50], 1s);
}

TEST_F(OfferTest, the_first_address_is_given_up_after_three_misses_and_taken_back_at_once) {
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

TEST_F(OfferTest, an_open_port_proves_an_instance_only_if_its_daemon_has_ended) {
    add({2, 3});
    add({4}, {{std::string(control::kRoleCheckKey), "script"}});
    for (const int host : {3, 4}) report(host, {.is_restarting = true});
    become({2, 3, 4}, dead);
    EXPECT_EQ(used(kRestartGrace + 1s), "234");
    EXPECT_EQ(selector.proven(), (std::set<Probes::Key>{{id(3), "web"}}));
}

TEST_F(OfferTest, a_check_proves_an_instance_while_it_passes) {
    check_path("/health");
    add({2});
    become({2}, dead);
    used(2s);
    EXPECT_EQ(selector.proven().size(), 1U);
    checks[2] = CheckAnswer::fails;
    EXPECT_EQ(used(3s), "2");
    EXPECT_TRUE(selector.proven().empty());
}

TEST_F(OfferTest, a_primary_whose_role_check_fails_from_here_is_out) {
    check_path("/primary");
    add({2}, {{std::string(control::kRoleCheckKey), "http"}});
    become({2}, dead);
    EXPECT_EQ(used(2s), "2");
    checks[2] = CheckAnswer::fails;
    EXPECT_EQ(used(3s), "");
}

TEST_F(OfferTest, a_service_that_is_only_inspected_is_probed_and_uses_no_reserve) {
    is_read = false;
    check_path("/health");
    add({2});
    become({2}, dead);
    selector.inspect(now, "web");
    for (const Instant end = now + 10s; now < end;) step();
    EXPECT_EQ(selector.proven().size(), 1U);
    EXPECT_TRUE(selector.reserves_in_use(now).empty());
    is_read = true;
    used(10s);
    EXPECT_EQ(selector.reserves_in_use(now).size(), 1U);
}

TEST_F(OfferTest, inspected_services_take_half_of_the_room_at_most) {
    for (std::size_t count = 0; count <= kChosenServicesMax / 2; ++count) {
        const PublishedInstance instance{.name = fmt::format("s{}", count), .address = ""};
        catalogue.take_entry(
            now, {{id(9), EntryKind::instance, instance.name}, encode(instance).value()});
        selector.inspect(now, instance.name);
    }
    EXPECT_EQ(selector.names().size(), kChosenServicesMax / 2);
}

}  // namespace
}  // namespace grapevine::service::offer_test
