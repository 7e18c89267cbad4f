"""SQL, aggregates and samples with real daemons: what one member measures, the others compute."""

import http.client
import json
import select
import subprocess
import unittest

import pytest

from harness.daemons import BINARY, FAILED, NOT_FOUND, NO_DEATHS, USAGE, Daemon, environment
from harness.waiting import PATIENCE, eventually

pytestmark = pytest.mark.alone

ENDLESS = "with recursive n(i) as (select 1 union all select i + 1 from n) select count(*) from n"


class Members(unittest.TestCase):
    detection = NO_DEATHS

    def setUp(self):
        """Three members in two datacenters; the last one samples."""
        self.one = self.start("--name", "one", "--overlay", "demo", "--bind", "127.0.0.1:0",
                              *self.detection, "--label", "dc=fra")
        token = self.one.ok("invite").strip()
        self.two = self.start("--name", "two", "--join", token, "--bind", "127.0.0.1:0",
                              *self.detection, "--label", "dc=ams")
        self.three = self.start("--name", "three", "--join", token, "--bind", "127.0.0.1:0",
                                *self.detection, "--label", "dc=ams",
                                "--sample", "free=disk:/", "--sample", "answer=exec:echo 42",
                                "--sample-interval", "1s")
        self.all = (self.one, self.two, self.three)
        for daemon in self.all:
            eventually(lambda d=daemon: self.sql(d, "select count(*) from members "
                                                    "where status='alive'") == [[3]])

    def start(self, *arguments):
        daemon = Daemon(*arguments)
        self.addCleanup(daemon.__exit__)
        return daemon.start()

    def sql(self, daemon, statement, *more):
        return json.loads(daemon.ok("sql", statement, "--json", *more))["rows"]

    def counter(self, daemon, name):
        return json.loads(daemon.ok("overlay", "show", "demo", "--json"))[
            "counters"][name]

    def send_endless(self):
        """Returns the connection, without waiting for the answer."""
        token = (self.one.state / "token").read_text().strip()
        connection = http.client.HTTPConnection(self.one.run_file["http"], timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST", "/v1/overlays/demo/sql", json.dumps({"sql": ENDLESS}),
                           {"Authorization": "Bearer " + token, "Content-Type": "application/json"})
        return connection


def answered(connections, seconds):
    ready = select.select([connection.sock for connection in connections], [], [], seconds)[0]
    return [connection for connection in connections if connection.sock in ready]


class Answers(Members):
    @pytest.mark.smoke
    def test_sql_answers_about_all_members_on_each_of_them(self):
        for number, daemon in enumerate(self.all):
            daemon.ok("record", "set", "load", str(number + 0.5))
        statement = ("select label('dc') dc, count(*), avg(record_number('load')) from members "
                     "where status='alive' group by dc")
        for daemon in self.all:
            eventually(lambda d=daemon: self.sql(d, statement) ==
                       [["ams", 2, 2.0], ["fra", 1, 0.5]])
        out = self.two.ok("sql", statement)
        self.assertIn("dc   count(*)  avg(record_number('load'))\n", out)
        self.assertIn("ams         2                           2\n", out)
        out = self.two.ok("sql", "select name, 'a,b' x from members where name = ?", "-p",
                          "one", "--csv")
        self.assertEqual(out.splitlines(), ["name,x", 'one,"a,b"'])

    def test_events_of_the_log_are_a_table(self):
        self.one.ok("publish", "deploy.done", "12345")
        eventually(lambda: self.sql(
            self.two, "select topic, bytes, m.name from events e join members m on "
                      "m.id = e.publisher") == [["deploy.done", 5, "one"]])

    def test_hostile_sql_is_refused_and_counted_and_the_daemon_goes_on(self):
        # A fast processor reaches the limit of instructions before that of time.
        for statement, because in ((ENDLESS, "longer than 1000 ms|more than [0-9]+ instructions"),
                                   ("attach 'x' as y", "cannot be attached"),
                                   ("select load_extension('x')", "no function"),
                                   ("pragma writable_schema=1", "PRAGMA is not allowed"),
                                   ("delete from members", "only SELECT"),
                                   ("select zeroblob(1000000000)", "no function"),
                                   ("select random()", "not allowed")):
            code, _, err = self.one.run("sql", statement)
            self.assertEqual(code, FAILED, statement)
            self.assertRegex(err, because)
            self.assertIn("cure:", err)
        self.assertEqual(self.counter(self.one, "sql_aborted_total"), 1)
        self.assertEqual(self.counter(self.one, "sql_refused_total"), 6)
        self.assertEqual(self.sql(self.one, "select 1"), [[1]])

    def test_more_statements_than_may_wait_are_told_to_come_back(self):
        connections = [self.send_endless() for _ in range(33)]
        # On a slow machine a statement ends before the last one arrives; another replaces it.
        for _ in range(30):
            connections.remove(first := answered(connections, PATIENCE)[0])
            answer = first.getresponse()
            if answer.status != 422:
                break
            connections.append(self.send_endless())
        self.assertEqual(answer.status, 429)
        self.assertEqual(answer.getheader("Retry-After"), "1")
        self.assertEqual(answered(connections, PATIENCE)[0].getresponse().status, 422)

    def test_a_heavy_statement_does_not_stop_the_protocol(self):
        # Each runs for a second. If one stopped the protocol, each query would outlast one.
        connections = [self.send_endless() for _ in range(30)]
        for _ in range(40):
            self.two.ok("query", "version", "--filter", "name=one", "--timeout", "50s")
        self.assertLess(len(answered(connections, 0)), len(connections))

    @pytest.mark.smoke
    def test_an_aggregate_follows_a_change_on_another_member(self):
        self.two.ok("aggregate", "set", "load", "--function", "sum", "--key", "load")
        follower = subprocess.Popen(
            [BINARY, "aggregate", "follow", "load", "--json", "--url", self.two.url,
             "--token-file", str(self.two.state / "token")],
            stdout=subprocess.PIPE, text=True, env=environment())
        self.addCleanup(follower.stdout.close)
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        for number in range(1, 6):
            self.one.ok("record", "set", "load", str(number))
            while True:
                value = json.loads(follower.stdout.readline())
                if value["rows"] == [[number]]:
                    break
            self.assertEqual((value["contributors"], value["lacking"]), (1, 2))

    def test_samples_come_to_all_members_and_what_stays_is_written_once(self):
        eventually(lambda: self.sql(
            self.one, "select value from records where key = 'answer'") == [["42"]])
        eventually(lambda: self.sql(
            self.one, "select name from members where record_number('free') > 0") == [["three"]])
        eventually(lambda: self.counter(self.three, "samples_taken_total") >= 6)
        self.assertLess(self.counter(self.three, "samples_written_total"),
                        self.counter(self.three, "samples_taken_total"))
        self.assertEqual(self.sql(self.three, "select version from records where key = 'answer'"),
                         self.sql(self.one, "select version from records where key = 'answer'"))

    def test_aggregates_are_listed_kept_and_removed(self):
        self.two.ok("aggregate", "set", "n", "--sql", "select count(*) n from members")
        eventually(lambda: "ready" in self.two.ok("aggregate", "list"))
        self.two.stop()
        self.two.start()
        eventually(lambda: self.two.run("aggregate", "get", "n")[1] == "n\n3\n")
        self.assertEqual(self.two.run("aggregate", "set", "x", "--sql", "select ?")[0], FAILED)
        self.assertEqual(self.two.run("aggregate", "set", "x")[0], USAGE)
        self.two.ok("aggregate", "delete", "n")
        self.assertEqual(self.two.run("aggregate", "get", "n")[0], NOT_FOUND)
        self.assertEqual(self.two.run("aggregate", "follow", "n")[0], NOT_FOUND)


class Crash(Members):
    detection = ("--profile", "fast")

    def test_contributors_are_right_while_a_member_crashes(self):
        self.one.ok("aggregate", "set", "free", "--function", "count", "--key", "free")

        def shows(contributors, lacking):
            view = json.loads(self.one.ok("aggregate", "get", "free", "--json"))
            return (view.get("contributors"), view.get("lacking")) == (contributors, lacking)
        eventually(lambda: shows(1, 2))
        self.three.process.kill()
        self.three.process.wait()
        eventually(lambda: shows(0, 2))
        self.three.start()
        eventually(lambda: shows(1, 2))
