"""Each score becomes bad when it should, and not before. These tests need no daemon."""

import itertools
import unittest

from journal import Alert, Journal, Outcome, Poll, Reading, Request, Way, Write
from plan import KINDS, Plan
from scorecard import Scorecard
from truth import Damage, Drain, Health, History, Instance, LinkFault, Obstacle, Power, World

HOSTS = ("caller", "one", "two")
WEB_ONE, WEB_TWO = Instance("one", "web"), Instance("two", "web")
API_ONE, API_TWO = Instance("one", "api"), Instance("two", "api")
DB = Instance("one", "db")
DB_DOWN = Alert("ServiceDown", "db")
ITEM = frozenset(["key value"])
NOTHING: frozenset[str] = frozenset()


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.history = History(World(
            dict.fromkeys(HOSTS, Power.ON), dict.fromkeys(HOSTS, True),
            dict.fromkeys([WEB_ONE, WEB_TWO, API_ONE, API_TWO, DB], Health.WORKING)))
        self.journal = Journal(self.history, scraped=("two",), faults_overlap=False)
        for instance in self.history.now.health:
            self.call(0, instance, Outcome.SERVED)

    def call(self, at: float, target: Instance, outcome: Outcome = Outcome.FAILED,
             way: Way = Way.DNS) -> None:
        self.journal.requests.append(
            Request(at, at, "caller", target.service, way, (target.host,), target.host, outcome))

    def find(self, at: float, listed: tuple[()] | None, way: Way = Way.DNS) -> None:
        self.journal.requests.append(
            Request(at, at, "caller", "db", way, listed, None, Outcome.FAILED))

    def expect(self, **totals: int) -> None:
        found = Scorecard(self.journal).totals
        self.assertEqual({name: total for name, total in found.items() if total}, totals)


class Requests(Case):
    def expect_allowance(self, target: Instance, end: float) -> None:
        self.call(end - 0.1, target)
        self.expect()
        self.call(end + 0.1, target)
        self.expect(harmed=1)

    def test_a_dead_host_may_get_requests_for_three_seconds(self) -> None:
        self.history.change(10, power={"one": Power.OFF})
        self.expect_allowance(WEB_ONE, 13)

    def test_a_hanging_program_may_get_requests_for_seven_seconds(self) -> None:
        self.history.change(10, health={API_ONE: Health.HANGING})
        self.expect_allowance(API_ONE, 17)

    def test_a_watched_process_may_get_requests_for_a_second_after_its_end(self) -> None:
        self.history.change(10, health={API_ONE: Health.ENDED})
        self.expect_allowance(API_ONE, 11)

    def test_the_allowance_begins_again_when_the_daemon_falls_silent(self) -> None:
        self.history.change(10, health={WEB_ONE: Health.SICK})
        self.history.change(30, daemon_runs={"one": False})
        self.expect_allowance(WEB_ONE, 37)

    def test_a_silent_daemon_alone_has_no_allowance(self) -> None:
        self.history.change(10, daemon_runs={"one": False})
        self.find(10.1, ())
        self.expect(harmed=1)

    def test_nobody_is_harmed_while_no_instance_works(self) -> None:
        self.history.change(10, health={DB: Health.ENDED})
        self.find(30, ())
        self.expect()

    def test_an_instance_that_nobody_lists_counts_after_45_seconds(self) -> None:
        self.history.change(5, health={DB: Health.ENDED})
        self.history.change(10, health={DB: Health.WORKING})
        self.find(57, ())
        self.find(59, ())
        self.expect(harmed=1)

    def test_only_a_daemon_that_is_away_may_give_no_answer(self) -> None:
        self.history.change(10, daemon_runs={"caller": False})
        self.find(9, None)
        self.find(11, None)
        self.expect(harmed=1, unanswered=1)

    def test_a_kept_list_may_be_old_but_not_emptied(self) -> None:
        self.call(9, DB, Outcome.SERVED)
        self.history.change(10, daemon_runs={"caller": False}, health={WEB_ONE: Health.ENDED})
        self.call(30, WEB_ONE, way=Way.SESSION)
        self.find(30, (), Way.SESSION)
        self.expect(untold=1, harmed=1)

    def test_a_restart_under_the_shipped_unit_excuses_nothing(self) -> None:
        self.history.change(10, daemon_runs={"caller": False}, restarts={"caller": True})
        self.call(10.1, DB, Outcome.SERVED)
        self.expect()
        self.find(10.2, None)
        self.expect(harmed=1)

    def test_a_flapping_instance_is_owed_three_seconds_after_each_recovery(self) -> None:
        self.history.change(10, health={DB: Health.SICK})
        self.history.change(14, health={DB: Health.WORKING})
        self.find(16.9, ())
        self.expect()
        self.find(17.1, ())
        self.expect(harmed=1)

    def test_an_obstacle_excuses_only_requests_to_its_instance(self) -> None:
        self.history.change(10, obstacles={WEB_ONE: Obstacle.FIREWALL, API_ONE: Obstacle.LOCALHOST})
        self.history.change(30, obstacles={WEB_ONE: None})
        self.call(20, WEB_ONE)
        self.call(20, API_ONE)
        self.expect(blocked=2)
        self.find(20, ())
        self.call(31, WEB_ONE)
        self.expect(blocked=2, harmed=2)

    def test_an_instance_on_localhost_is_not_owed(self) -> None:
        self.history.change(10, obstacles={DB: Obstacle.LOCALHOST})
        self.find(9, ())
        self.find(11, ())
        self.expect(harmed=1)

    def start_daemon_before_its_renderer(self) -> None:
        self.history.change(10, daemon_runs={"caller": False}, renderer_waits={"caller": True})
        self.history.change(20, daemon_runs={"caller": True})
        self.call(20, DB, Outcome.SERVED)

    def test_a_template_counts_from_the_first_answer_to_its_renderer(self) -> None:
        self.start_daemon_before_its_renderer()
        self.history.change(25, renderer_waits={"caller": None})
        self.find(27.9, None, Way.TEMPLATE)
        self.expect(untold=1)
        self.find(27.9, None, Way.SESSION)
        self.find(28.1, None, Way.TEMPLATE)
        self.expect(untold=1, harmed=2)

    def test_a_renderer_may_not_wait_for_ever(self) -> None:
        self.start_daemon_before_its_renderer()
        self.find(32.9, None, Way.TEMPLATE)
        self.find(33.1, None, Way.TEMPLATE)
        self.expect(untold=1, harmed=1)

    def test_a_request_to_another_program_is_misrouted(self) -> None:
        self.history.change(10, health={DB: Health.ENDED})
        self.call(20, DB, Outcome.FOREIGN)
        self.expect(misrouted=1)

    def test_a_request_after_a_confirmed_drain_is_misrouted_unless_the_drain_warned(self) -> None:
        self.history.change(10, drains={DB: Drain()})
        self.history.change(20, drains={DB: Drain(is_confirmed=True)})
        self.history.change(30, drains={DB: Drain(True, frozenset(["caller"]))})
        for at in (19.9, 20.1, 30.1):
            self.call(at, DB, Outcome.SERVED)
        self.expect(misrouted=1, warned=1)

    def test_the_story_shows_the_first_bad_point_after_its_cause(self) -> None:
        self.journal.story += [(10, "a fault"), (30, "its repair")]
        self.find(20, ())
        card = Scorecard(self.journal)
        self.assertTrue(card.is_bad)
        self.assertIn("HARMED  caller: a request for db", list(card.explanation())[1])


class OverlappingRequests(Case):
    def setUp(self) -> None:
        super().setUp()
        self.journal.faults_overlap = True

    def fill_to(self, count: int) -> None:
        for number in range(len(self.journal.requests), count):
            self.call(1000 + number, API_TWO, Outcome.SERVED, Way.SESSION)

    def test_wrong_answers_may_fail_one_request_in_a_thousand(self) -> None:
        self.find(10, ())
        self.fill_to(999)
        self.expect(harmed=1)
        self.fill_to(1000)
        self.expect(brief=1)
        card = Scorecard(self.journal)
        self.assertFalse(card.is_bad)
        self.assertIn("brief 1", card.summary()[1])
        self.assertIn("excused as brief:  caller: a request for db", next(card.explanation()))
        self.journal.faults_overlap = False
        self.expect(harmed=1)

    def test_a_wrong_answer_may_last_five_seconds(self) -> None:
        self.fill_to(3000)
        self.find(10, ())
        self.find(15, ())
        self.expect(brief=2)
        self.find(15.1, ())
        self.expect(harmed=3)
        self.call(12, DB, Outcome.SERVED)
        self.expect(brief=3)

    def test_a_lucky_choice_does_not_end_a_wrong_answer(self) -> None:
        self.fill_to(1000)
        self.history.change(10, power={"one": Power.OFF})
        self.call(20, WEB_ONE)
        self.expect(brief=1)
        self.journal.requests.append(
            Request(26, 26, "caller", "web", Way.DNS, ("one", "two"), "two", Outcome.SERVED))
        self.expect(harmed=1)

    def test_the_five_seconds_count_only_while_the_daemon_runs(self) -> None:
        self.fill_to(2000)
        self.call(9, DB, Outcome.SERVED)
        self.find(10, (), Way.SESSION)
        self.find(20, (), Way.SESSION)
        self.expect(harmed=2)
        self.history.change(11, daemon_runs={"caller": False})
        self.expect(brief=2)

    def test_no_misrouted_request_is_brief(self) -> None:
        self.fill_to(3000)
        self.history.change(10, health={DB: Health.ENDED}, drains={WEB_ONE: Drain(True)})
        self.call(20, DB, Outcome.FOREIGN)
        self.call(20, WEB_ONE, Outcome.SERVED)
        self.expect(misrouted=2)

    def expect_owed_after_a_report(self) -> None:
        self.find(30, ())
        self.expect(unreported=1)
        self.history.change(40, daemon_runs={"one": True})
        self.history.change(50, daemon_runs={"one": False})
        self.find(60, ())
        self.expect(unreported=1, harmed=1)

    def test_an_instance_that_was_out_of_reach_is_owed_after_a_report(self) -> None:
        self.history.change(10, power={"one": Power.OFF}, daemon_runs={"one": False})
        self.history.change(20, power={"one": Power.ON})
        self.expect_owed_after_a_report()

    def test_an_instance_that_has_ended_is_owed_after_a_report(self) -> None:
        self.history.change(10, health={DB: Health.ENDED}, daemon_runs={"one": False})
        self.history.change(20, health={DB: Health.WORKING})
        self.call(21, DB, Outcome.SERVED)
        self.expect_owed_after_a_report()


class Alerts(Case):
    def poll_until(self, end: int, *firing: Alert) -> None:
        self.journal.polls += [Poll(at, frozenset(firing))
                               for at in range(len(self.journal.polls), end + 1)]

    def break_db(self) -> None:
        self.history.change(10, health={DB: Health.ENDED})
        self.find(10, ())

    def test_an_outage_is_missed_after_three_minutes_until_its_page(self) -> None:
        self.break_db()
        self.poll_until(195)
        self.poll_until(250, DB_DOWN)
        self.expect(missed=5)

    def test_a_warning_or_the_page_of_another_service_is_not_enough(self) -> None:
        self.break_db()
        self.history.change(10, health={API_ONE: Health.ENDED})
        self.poll_until(100)
        self.poll_until(200, Alert("InstancesBroken", "db"), Alert("ServiceShort", "api"))
        self.expect(missed=10)

    def test_a_shortage_is_missed_after_five_minutes(self) -> None:
        self.history.change(10.5, health={API_ONE: Health.ENDED})
        self.poll_until(320)
        self.expect(missed=10)

    def test_callers_that_no_scraped_daemon_hears_are_counted_apart(self) -> None:
        self.break_db()
        self.history.change(10, links={1: LinkFault(Damage.CUT, ("caller",), ("two",))})
        self.poll_until(200)
        self.expect(unwatched=10)

    def test_only_the_time_without_a_scraped_daemon_is_counted_apart(self) -> None:
        self.break_db()
        self.history.change(50, daemon_runs={"two": False})
        self.history.change(70, daemon_runs={"two": True})
        self.poll_until(215)
        self.expect(unwatched=20, missed=5)

    def test_a_page_without_a_cause_is_needless(self) -> None:
        self.poll_until(10)
        self.poll_until(20, DB_DOWN, Alert("MemberDead", "member:one"))
        self.expect(needless=2)

    def test_an_alert_may_outlast_its_cause_by_90_seconds(self) -> None:
        self.break_db()
        self.history.change(80, health={DB: Health.WORKING})
        self.poll_until(70)
        self.poll_until(169, DB_DOWN)
        self.expect()
        self.poll_until(171, DB_DOWN)
        self.expect(needless=1)

    def test_a_second_page_for_one_outage_is_needless(self) -> None:
        self.break_db()
        for end in (70, 100):
            self.poll_until(end)
            self.poll_until(end + 10, DB_DOWN)
        self.expect(needless=1)

    def test_status_must_show_an_obstacle_within_90_seconds(self) -> None:
        self.history.change(10, obstacles={DB: Obstacle.FIREWALL, WEB_ONE: Obstacle.LOCALHOST})
        shown = frozenset(["condition:port_unreachable:db", "condition:service_on_loopback:web"])
        self.journal.statuses += [Reading(99.9, "two", NOTHING), Reading(100.1, "two", shown)]
        self.expect()
        self.journal.statuses.append(Reading(100.1, "one", frozenset(["failing:web"])))
        self.expect(missed=2)

    def interrupt(self, host: str, at: int) -> None:
        self.history.change(at, daemon_runs={host: False})
        self.history.change(at + 1, daemon_runs={host: True})

    def test_under_overlapping_faults_a_page_needs_a_steady_scraped_daemon(self) -> None:
        self.journal.faults_overlap = True
        self.break_db()
        self.interrupt("two", 50)
        self.poll_until(230)
        self.expect(unwatched=40)
        self.poll_until(235)
        self.expect(unwatched=40, missed=5)
        self.journal.scraped = ("one", "two")
        self.expect(missed=45)

    def test_a_page_needs_a_steady_witness(self) -> None:
        self.journal.faults_overlap = True
        self.break_db()
        self.poll_until(200)
        self.expect(missed=10)
        self.interrupt("caller", 50)
        self.find(55, ())
        self.expect()

    def page_twice(self) -> None:
        self.journal.faults_overlap = True
        self.find(60, ())
        for end in (70, 100):
            self.poll_until(end)
            self.poll_until(end + 10, DB_DOWN)

    def test_under_overlapping_faults_a_page_may_repeat_after_its_witness_was_away(self) -> None:
        self.history.change(10, links={1: LinkFault(Damage.CUT, ("caller",), ("one",))})
        self.page_twice()
        self.interrupt("one", 72)
        self.expect(needless=1)
        self.interrupt("caller", 75)
        self.expect(repeated=1)
        self.journal.faults_overlap = False
        self.expect(needless=1)

    def test_each_scraped_daemon_is_a_witness_of_a_crash(self) -> None:
        self.journal.scraped = ("caller", "two")
        self.history.change(0, health={DB: Health.ENDED})
        self.page_twice()
        self.interrupt("caller", 72)
        self.expect(needless=1)
        self.interrupt("two", 75)
        self.expect(repeated=1)


class Writes(Case):
    def end_with(self, items: frozenset[str]) -> None:
        self.journal.last_readings = [Reading(100, "two", items)]

    def test_an_acknowledged_write_must_reach_every_host(self) -> None:
        self.journal.writes.append(Write(10, "one", is_acknowledged=True, adds=ITEM))
        self.end_with(ITEM)
        self.expect()
        self.end_with(NOTHING)
        self.expect(lost=1)

    def test_a_write_without_an_answer_may_hold_or_not(self) -> None:
        self.journal.writes.append(Write(10, "one", is_acknowledged=False, adds=ITEM))
        for items in (ITEM, NOTHING):
            self.end_with(items)
            self.expect()

    def test_a_deleted_item_must_not_return(self) -> None:
        self.journal.writes += [Write(10, "one", is_acknowledged=True, adds=ITEM),
                                Write(20, "one", is_acknowledged=True, removes=ITEM)]
        self.end_with(NOTHING)
        self.expect()
        self.end_with(ITEM)
        self.expect(lost=1)

    def test_a_write_may_vanish_only_with_its_last_disk(self) -> None:
        self.journal.writes.append(Write(10, "one", is_acknowledged=True, adds=ITEM))
        self.history.change(20, disk_losses={"one": 1})
        self.end_with(NOTHING)
        self.expect()
        self.journal.readings.append(Reading(15, "two", ITEM))
        self.expect(lost=1)

    def test_an_item_that_nobody_wrote_counts(self) -> None:
        self.end_with(ITEM)
        self.expect(lost=1)


class Plans(unittest.TestCase):
    def test_a_seed_repeats_its_faults(self) -> None:
        self.assertEqual(Plan(1, 300).faults, Plan(1, 300).faults)

    def test_every_kind_of_fault_begins_during_another_fault(self) -> None:
        kinds = {later.kind for seed in range(0, 40, 2)
                 for earlier, later in itertools.pairwise(Plan(seed, 300).faults)
                 if later.at < earlier.at + earlier.seconds}
        self.assertEqual(kinds, set(KINDS))

    def test_an_odd_seed_has_the_everyday_faults_each_on_one_host(self) -> None:
        for seed in range(1, 40, 2):
            plan = Plan(seed, 300)
            self.assertFalse(plan.faults_overlap)
            self.assertLess({"flap", "restart_callers", "block_port", "listen_on_localhost"},
                            {each.kind for each in plan.faults})
            self.assertEqual({len(each.hosts) for each in plan.faults}, {1})


if __name__ == "__main__":
    unittest.main()
