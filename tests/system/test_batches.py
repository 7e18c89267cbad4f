"""Many events in one request, between real daemons."""

import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.agents import Follower, agents, all_see, cluster
from harness.batches import entry
from harness.claims import SOAK
from harness.daemons import BINARY, NO_DEATHS, environment
from harness.waiting import PATIENCE, eventually
from renderers import Renderer

HANDLER = '[handler.h]\ncommand = ["sh", "-c", "cat >> inputs"]\nevents = ["job"]\n'


class Batches(unittest.TestCase):
    def pair(self, *more):
        daemons = self.enterContext(agents(cluster(2, *NO_DEATHS, *more, profile="lan")))
        all_see(daemons)
        return daemons.values()

    def follow(self, daemon, query):
        follower = Follower(daemon, query)
        self.addCleanup(follower.close)
        return follower

    @pytest.mark.smoke
    def test_a_batch_is_published_whole_or_not_at_all(self):
        one, two = self.pair()
        rights = {"scopes": ["publish"], "topics": ["t"]}
        token = one.ask("POST", "/v1/tokens", rights).json["token"]
        good = entry("t", b"x")
        full = good + entry("t", bytes(128 * 1024 - 13))
        for status, body in [(400, b""), (400, good + good[:-1]), (400, good + entry("a b")),
                             (400, good + entry("")), (403, good + entry("u")), (422, good * 1025),
                             (422, entry("t", b"xx") + full[7:]),
                             (413, entry("t", bytes(2**20 + 1)))]:
            answer = one.ask_overlay("POST", "/batches", body, token=token)
            self.assertEqual(answer.status, status, answer.text)
        follower = self.follow(two, "from=oldest")
        runs = [one.ask_overlay("POST", "/batches", body, token=token).json["runs"]
                for body in (good * 1024, full, entry("t", b"x" * 2**20))]
        self.assertEqual(runs, [[{"sequence": first, "count": count}]
                                for first, count in ((1, 1024), (1025, 2), (1027, 1))])
        eventually(lambda: len(follower.events()) >= 1027)
        self.assertEqual([event["sequence"] for event in follower.events()], list(range(1, 1028)))

    def test_the_receipt_names_the_events_of_each_channel(self):
        one, _ = self.pair("--subscriber-topic", "m.>")
        batch = entry("t") + entry("m.a") * 2 + entry("t")
        runs = one.ask_overlay("POST", "/batches", batch).json["runs"]
        self.assertEqual([(run["sequence"], run["count"], "channel" in run) for run in runs],
                         [(1, 1, False), (1, 2, True), (2, 1, False)])

    @pytest.mark.smoke
    def test_lines_are_published_as_people_save_them(self):
        one, two = self.pair()
        follower = self.follow(two, "from=oldest")
        self.assertEqual(one.run("publish", "--lines", "t", stdin="\ufeffa\r\n\nb")[0], 0)
        code, _, error = one.run("publish", "--lines", "t", stdin="c\nd\n" + "x" * (2**20 + 1))
        self.assertEqual(code, 1)
        self.assertRegex(error, "line 3 is longer .* the first 2 lines are published")
        eventually(lambda: "d" in follower.payloads())
        self.assertEqual(follower.payloads(), ["a", "", "b", "c", "d"])

    def test_subscribe_prints_the_lines_again_and_its_notices_elsewhere(self):
        one, two = self.pair()
        lines = "a\n\n\tb \x1b[0m \u00e4\n"
        one.ok("publish", "--lines", "t", stdin=lines)
        wanted = ("subscribe", "t", "--count", 3, "--from", "oldest")
        self.assertEqual(two.ok(*wanted, "--lines"), lines)
        code, out, error = two.run("subscribe", "--lines", "t", "-n", 3, "--cursor", "5f2c-1")
        self.assertEqual((code, out), (0, lines))
        self.assertRegex(error, "^missed: ")
        self.assertEqual(two.run(*wanted, "--lines", "--json")[0], 2)

    @pytest.mark.smoke
    def test_lines_wait_while_the_daemon_restarts(self):
        one, two = self.pair()
        follower = self.follow(two, "from=oldest")
        command = self.enterContext(subprocess.Popen(
            [BINARY, "publish", "--lines", "t"], stdin=subprocess.PIPE, bufsize=0,
            env=environment(GRAPEVINE_STATE=str(one.state))))
        command.stdin.write(b"a\n")
        eventually(follower.payloads)
        one.stop()
        command.stdin.write(b"b\n")
        command.stdin.close()
        one.start()
        self.assertEqual(command.wait(PATIENCE), 0)
        eventually(lambda: "b" in follower.payloads())
        self.assertEqual(follower.payloads(), ["a", "b"])

    @pytest.mark.soak
    def test_clean_restarts_under_a_flow_of_lines_lose_and_double_none(self):
        one, two = self.pair()
        follower = self.follow(two, "from=oldest")
        command = self.enterContext(subprocess.Popen(
            [BINARY, "publish", "--lines", "t"], stdin=subprocess.PIPE, bufsize=0,
            env=environment(GRAPEVINE_STATE=str(one.state))))
        written, is_done = [], threading.Event()

        def write():
            while not is_done.wait(0.001):
                written.append(str(len(written)))
                command.stdin.write(f"{written[-1]}\n".encode())

        def await_next_line():
            count = len(written)
            eventually(lambda: len(follower.payloads()) > count or command.poll() is not None)
            self.assertIsNone(command.poll())

        with ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                for _ in range(50 if SOAK else 5):
                    await_next_line()
                    one.stop()
                    one.start()
            finally:
                is_done.set()
            writing.result()
        command.stdin.close()
        self.assertEqual(command.wait(PATIENCE), 0)
        eventually(lambda: written[-1] in follower.payloads())
        self.assertEqual(follower.payloads(), written)

    def test_a_flood_larger_than_the_log_loses_nothing_and_runs_no_other_handler(self):
        one, two = self.pair()
        render = Renderer(self, two, HANDLER).start()
        render.wait(lambda: render.read("state/handler.h.json"))
        lines = ("x" * 128 + "\n") * 200_000
        self.assertEqual(one.run("publish", "--lines", "flood", stdin=lines)[0], 0)
        one.publish("job", "last")
        render.wait(render.inputs)
        self.assertEqual([(run["reason"], [event["sequence"] for event in run["events"]])
                          for run in render.inputs()], [("events", [200_001])])
