#!/usr/bin/env python3
"""What the comparison does with bytes and numbers, without any system running."""

import pathlib
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent.parent / "tests")]

# pylint: disable=wrong-import-position
from sidebyside import calls, command, msgpack, page, report, samples, web
from sidebyside.bad_day import callers, day, judge, table
from sidebyside.bad_day.judge import Absence, Caller, Outcome, Request
from sidebyside.system import SERVICES, Deliveries, System, payload_of
from sidebyside.systems import grapevine, nats, serf


class FakeSystem(System):
    """Four members that never start."""

    def __init__(self):  # pylint: disable=super-init-not-called
        self.count, self.killed, self.deaths = 4, set(), []
        self.alive = [set() for _ in range(4)]
        self.gone_at = [{} for _ in range(4)]
        self.complete_at = [None] * 4


class SamplesTest(unittest.TestCase):
    def test_percentiles_are_samples_that_so_many_do_not_exceed(self):
        hundred = list(range(1, 101))
        self.assertEqual(samples.percentile(hundred, 0.99), 99)
        self.assertEqual(samples.percentile(hundred, 0.5), 50)
        self.assertEqual(samples.percentile([7], 0.99), 7)
        self.assertIsNone(samples.percentile([], 0.5))


class MsgpackTest(unittest.TestCase):
    def test_a_request_is_what_the_agent_of_serf_reads(self):
        self.assertEqual(msgpack.encode({"Command": "handshake", "Seq": 0}),
                         b"\x82\xa7Command\xa9handshake\xa3Seq\x00")
        self.assertEqual(msgpack.encode({"Coalesce": False}), b"\x81\xa8Coalesce\xc2")
        self.assertEqual(msgpack.encode(b"x" * 64), b"\xda\x00\x40" + b"x" * 64)


class DeliveriesTest(unittest.TestCase):
    def test_a_marker_is_found_however_the_stream_is_cut(self):
        stream = b"".join(b"data: " + payload_of(number) + b"\n" for number in (1, 2, 3))
        for cut in range(1, len(stream)):
            deliveries = Deliveries()
            feed = deliveries.feeder(0)
            feed(10, stream[:cut])
            feed(20, stream[cut:])
            arrived, duplicates = deliveries.take()
            self.assertEqual((sorted(arrived), duplicates), ([1, 2, 3], 0), cut)

    def test_a_second_copy_is_a_duplicate_and_not_a_delivery(self):
        deliveries = Deliveries()
        deliveries.feeder(0)(10, payload_of(5) * 2)
        deliveries.feeder(1)(30, payload_of(5))
        arrived, duplicates = deliveries.take()
        self.assertEqual((arrived, duplicates), ({5: {0: 10, 1: 30}}, 1))
        self.assertEqual(deliveries.take(), ({}, 0))


class ChangesTest(unittest.TestCase):
    def read(self, module, *chunks):
        system = FakeSystem()
        reader = grapevine.change_reader(system, 0) if module is grapevine else \
            system.change_reader(0, module.CHANGE, module.KINDS)
        for at, chunk in enumerate(chunks, 1):
            reader(at, chunk)
        return system

    def test_grapevine_tells_members_in_its_stream(self):
        item = (b'data: {"type":"member","kind":"%s","member":{"id":"ab","name":"m%d",'
                b'"status":"x"}}\n\n')
        stream = item % (b"joined", 2) + item % (b"joined", 3) + item % (b"died", 2)
        for cut in range(1, len(stream)):
            system = self.read(grapevine, stream[:cut], stream[cut:])
            self.assertEqual(system.alive[0], {3}, cut)
            self.assertEqual(set(system.gone_at[0]), {2}, cut)

    def test_grapevine_reports_several_deaths_in_one_item(self):
        joined = b'data: {"type":"member","kind":"joined","member":{"name":"m%d"}}\n\n'
        died = b'data: {"type":"members","kind":"died","members":[{"name":"m1"},{"name":"m3"}]}\n'
        system = self.read(grapevine, joined % 1, joined % 2, joined % 3, died)
        self.assertEqual((system.alive[0], system.gone_at[0]), ({2}, {1: 4, 3: 4}))

    def test_serf_tells_members_in_its_log(self):
        system = self.read(serf, b"[INFO] serf: EventMemberJoin: m1 127.0.1.2",
                           b"[INFO] serf: EventMemberFailed: m1 127.0.1.2")
        self.assertEqual((system.alive[0], system.gone_at[0]), (set(), {1: 2}))

    def test_nats_tells_routes_in_its_log(self):
        found = [(match["last"], match["what"]) for match in nats.ROUTE.finditer(
            b"[INF] 127.0.1.7:6222 - rid:5 - Route connection created\n"
            b"[INF] 127.0.1.7:6222 - rid:5 - Router connection closed: Client Closed\n")]
        self.assertEqual(found, [(b"7", b"created"), (b"7", b"closed")])

    def test_a_list_is_complete_when_all_that_live_are_on_it(self):
        system = FakeSystem()
        for subject in range(4):
            self.assertIsNone(system.complete_at[0])
            system.saw_alive(0, subject, 10 + subject)
        self.assertEqual(system.complete_at[0], 13)
        system.saw_gone(0, 3, 20)
        self.assertIsNone(system.complete_at[0])
        self.assertEqual(system.false_deaths_since(0), {3})

    def test_the_death_of_a_killed_member_is_not_false(self):
        system = FakeSystem()
        system.saw_alive(0, 2, 1)
        system.give_up(2)
        system.saw_gone(0, 2, 9)
        self.assertEqual((system.false_deaths_since(0), system.gone_at[0]), (set(), {2: 9}))


class PlanTest(unittest.TestCase):
    def plan(self, words):
        return [(cluster.kind.name, cluster.run, *cluster.measures)
                for cluster in command.clusters_of(command.parse(["--members=5", *words.split()]))]

    def test_systems_alternate_and_each_run_has_a_fresh_cluster(self):
        self.assertEqual(self.plan("--systems grapevine,nats --runs 2 --measures events,idle"), [
            (name, run, "idle", "events") for run in (1, 2) for name in ("grapevine", "nats")])

    def test_what_hurts_a_cluster_is_done_to_one_of_its_own(self):
        self.assertEqual(self.plan("--systems serf --runs 1"),
                         [("serf", 1, "idle", "events"), ("serf", 1, "detect")])
        self.assertEqual(self.plan("--systems serf --runs 1 --measures partition,loss"),
                         [("serf", 1, "partition"), ("serf", 1, "loss")])

    def test_faults_can_have_fewer_runs(self):
        self.assertEqual(self.plan("--systems serf --runs 2 --fault-runs 1 --measures join,loss"),
                         [("serf", 1, "loss"), ("serf", 2)])

    def test_another_program_is_the_second_column(self):
        planned = self.plan("--systems grapevine,floor --against x --runs 1 --measures events")
        self.assertEqual(planned,
                         [(name, 1, "events") for name in ("grapevine", "against", "floor")])
        with self.assertRaisesRegex(SystemExit, "--against PATH"):
            self.plan("--systems against")

    def test_consul_is_compared_by_the_measures_of_services(self):
        self.assertEqual(self.plan("--systems grapevine,consul --runs 1"),
                         [(name, 1, *SERVICES) for name in ("grapevine", "consul")])
        with self.assertRaisesRegex(SystemExit, "--members: whole numbers from 5"):
            self.plan("--measures quorum --members 4")

    def test_systems_and_measures_select_a_part_of_the_page(self):
        self.assertEqual(self.plan("--page --systems nats,consul --measures calls,dns --runs 1"),
                         [("nats", 1, "calls"), ("consul", 1, "dns")])
        with self.assertRaisesRegex(SystemExit, "none of these systems"):
            self.plan("--page --systems consul --measures calls")

    def test_a_comparison_measures_both_programs_alike(self):
        planned = self.plan("--compare --against x")
        self.assertEqual([cluster[0] for cluster in planned], ["grapevine", "against"] * 4)
        self.assertEqual([cluster[1:] for cluster in planned[::2]],
                         [cluster[1:] for cluster in planned[1::2]])


class WebTest(unittest.TestCase):
    def test_an_answer_is_taken_only_when_it_is_complete(self):
        for rest in (b"Content-Length: 5\r\n\r\nhello",
                     b"Transfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3\r\nllo\r\n0\r\n\r\n"):
            whole = b"HTTP/1.1 200 OK\r\nX-Index: 7\r\n" + rest
            for cut in range(len(whole)):
                self.assertEqual(web.take_answer(whole[:cut]), (None, whole[:cut]))
            answer, left = web.take_answer(whole + b"HTTP")
            self.assertEqual((answer.status, answer.headers["x-index"], answer.body, left),
                             (200, "7", b"hello", b"HTTP"))


class CallsTest(unittest.TestCase):
    def test_calls_are_counted_by_time_role_and_name(self):
        text = "".join(f"  {pid}  {at:.6f}: NR {number} (3, 7ffc, 40, 0, 0, 0)\n"
                       for pid, at, number in ((7, 0.9, 0), (7, 1.5, 0), (8, 1.6, 1), (9, 1.7, 1),
                                               (8, 2.5, 99)))
        self.assertEqual(calls.count_calls(text, [(1, 2), (2, 3)], 7, {0: "read", 1: "write"}), [
            {"publisher": {"read": 1}, "receivers": {"write": 2}},
            {"publisher": {}, "receivers": {"99": 1}}])

    def test_calls_are_divided_by_the_deliveries_of_their_role(self):
        values = {"members": 3, "steps": [{"rate": 300, "published": 10, "calls": {
            "publisher": {"read": 50}, "receivers": {"read": 30, "write": 10}}}]}
        self.assertEqual([report.counted("calls", 300, roles)([values]) for roles in (
            ["publisher"], ["receivers"], ["publisher", "receivers"])], [5, 2, 3])


class ReportTest(unittest.TestCase):
    def entry(self, system, measure, **rest):
        return {"system": system, "members": 5, "measure": measure, **rest}

    def test_ratios_are_to_grapevine_and_what_failed_says_so(self):
        document = {"systems": ["grapevine", "serf", "nats"], "results": [
            self.entry("grapevine", "join", values={"last_ms": 100.0}),
            self.entry("grapevine", "join", values={"last_ms": 300.0}),
            self.entry("serf", "join", values={"last_ms": 250.0}),
            self.entry("nats", "join", trouble="it did not start")]}
        lines = report.table(document).splitlines()
        self.assertEqual(lines[0].split(), ["N", "=", "5", "grapevine", "serf", "nats"])
        self.assertEqual(lines[1].split(", ms")[1].split(), ["100", "250", "(2.5x)", "failed"])
        self.assertIn("nats, N = 5, join: it did not start", lines)

    def cell(self, label, *runs):
        """Of runs of `events`, each given as rate, p50, busy percent and copies lost."""
        text = report.table({"systems": ["grapevine"], "results": [
            self.entry("grapevine", "events", values={
                "rate": rate, "last": {"p50": p50}, "busy_percent": busy, "lost_copies": lost})
            for rate, p50, busy, lost in runs]})
        return next(line for line in text.splitlines() if label in line).split()[-1]

    def test_a_figure_is_the_median_of_the_runs_at_its_rate(self):
        runs = [(10, 9, 0, 0), (10, 1, 0, 4), (10, 2, 0, 0), (300, 50, 0, 0), (300, 50, 0, 0)]
        self.assertEqual(self.cell("10/s: last member, p50", *runs), "2.00")
        self.assertEqual(self.cell("10/s: copies lost", *runs), "4")

    def test_a_delay_is_marked_if_most_runs_were_saturated(self):
        for busy, text in (((90, 90, 10), "1.00*"), ((100, 89.9, 89.9), "1.00")):
            self.assertEqual(self.cell("p50", *((10, 1, each, 0) for each in busy)), text)

    def test_the_page_shows_saturation_losses_and_what_did_not_happen(self):
        events = {"rate": 300, "last": {"p50": 1, "p99": 2}, "busy_percent": 95, "lost_copies": 3}
        quorum = {"read_ms": None, "stale_read_ms": 4, "registration_ms": None}
        lines = page.tables({"systems": ["nats", "consul"], "results": [
            self.entry("nats", "events", values=events),
            self.entry("consul", "quorum", values=quorum)]}).splitlines()
        for line in ("| 5 | 300 | 1.00 / 2.00\\* |", "\\" + report.NOTES["*"],
                     "nats lost 3 copies with 5 hosts at 300 a second.", "| 5 hosts | consul |",
                     "| lost quorum: a read answers, ms | no |",
                     "| lost quorum: a stale read answers, ms | 4.0 |"):
            self.assertIn(line, lines)

    def test_results_of_several_runs_are_one_table(self):
        one = {"systems": ["grapevine"], "results": [1], "versions": {"grapevine": "a"},
               "about": {"grapevine": "b"}, "load_at_end": [1]}
        two = {"systems": ["grapevine", "serf"], "results": [2], "versions": {"serf": "c"},
               "about": {"serf": "d"}, "load_at_end": [2]}
        whole = report.merged([one, two])
        self.assertEqual((whole["systems"], whole["results"], whole["load_at_end"]),
                         (["grapevine", "serf"], [1, 2], [2]))


class BadDayTest(unittest.TestCase):
    @staticmethod
    def request(due: float, outcome: Outcome = Outcome.NOT_SERVED) -> Request:
        return Request(Caller.API, due, due, due + 1, outcome)

    @staticmethod
    def result(**counts: tuple[int, int]) -> day.Result:
        return day.Result({system: {caller.value: judge.Score(50, failed, apart, {}, [], 0)
                                    for caller in Caller}
                           for system, (failed, apart) in counts.items()}, [], 1.5, 0.5)

    def test_a_request_counts_if_it_was_due_during_the_row(self) -> None:
        requests = [*map(self.request, (9.9, 10, 19.9, 20)), self.request(15, Outcome.SERVED)]
        score = judge.score(requests, [], 10, 20)
        self.assertEqual((score.sent, score.failed, score.failed_at_seconds), (3, 2, [0, 9.9]))

    def test_only_failures_during_an_absence_for_that_caller_are_apart(self) -> None:
        requests = [*map(self.request, (3.9, 4.1, 7.9, 8.1, 9)), self.request(6, Outcome.SERVED)]
        score = judge.score(requests, [Absence((Caller.API,), 5, 8), Absence((Caller.DNS,), 0)],
                            0, 10)
        self.assertEqual((score.failed, score.apart), (3, 2))

    def test_an_error_of_dns_is_not_an_empty_list(self) -> None:
        def read(code: int, *records: str) -> list[str] | None:
            return callers.read_addresses(bytes.fromhex(
                f"0001 858{code} 0001 000{len(records)} 0000 0000 03776562 00 0001 0001"
                + "".join(records)))
        self.assertIsNone(read(2))
        self.assertEqual(read(3), [])
        self.assertEqual(read(0, "c00c 0001 0001 00000000 0004 0a000004",
                              "c00c 0010 0001 00000000 0002 0161",
                              "03776562 00 0001 0001 00000000 0004 0a000005"),
                         ["10.0.0.4", "10.0.0.5"])

    def test_the_table_shows_lost_equal_and_missing_rows(self) -> None:
        lost, equal, missing = table.markdown(
            {"crash": [self.result(grapevine=(2, 0), consul=(1, 9))] * 2,
             "calm": [self.result(grapevine=(0, 0), consul=(0, 0))], "plug": []},
            ["grapevine", "consul"]).splitlines()[2:]
        self.assertIn("| 100 | 4 / 4 / 4 | 2 (18) / 2 (18) / 2 (18) | Consul | 1.5 |", lost)
        self.assertIn("| 0 / 0 / 0 | - |", equal)
        self.assertIn("| not measured | not measured |", missing)


if __name__ == "__main__":
    unittest.main()
