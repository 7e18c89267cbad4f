"""Requests about much of the shared map: dumps, loads, large sets and SQL."""

import json
import unittest
from typing import Any

import pytest

from harness.agents import Agent, Follower
from harness.waiting import eventually

pytestmark = pytest.mark.scenario

LINE_BYTES_MAX = 1024 * 1024


def lines(*entries: Any) -> str:
    return "".join(json.dumps(entry) + "\n" for entry in entries)


def values(count: int) -> str:
    return lines(*({"key": f"k{number:06}", "value": "v"} for number in range(count)))


class Bulk(unittest.TestCase):
    def setUp(self) -> None:
        self.agent = Agent("--overlay", "demo", "--bind", "127.0.0.1:0", "--label", "rack=7")
        self.addCleanup(self.agent.__exit__)
        self.agent.start()

    def ok(self, *arguments: str, stdin: str = "") -> str:
        code, out, err = self.agent.run(*arguments, stdin=stdin)
        self.assertEqual(code, 0, err)
        return out + err

    def entries(self) -> list[Any]:
        return [{**json.loads(line), "version": None, "writer": None}
                for line in self.ok("state", "dump").splitlines()]

    def test_a_dump_brings_everything_back_however_often_it_is_loaded(self) -> None:
        self.ok("state", "put", "lease", "me", "--ttl", "1h")
        self.ok("state", "put", "empty", "")
        self.agent.ask_overlay("PUT", "/state/bytes", {"value_base64": "/wD+"})
        for key, change in (("debt", "-7"), ("zero", "2"), ("zero", "-2")):
            self.ok("state", "count", key, change)
        for part in "abc":
            self.ok("state", "set-add", "a/set", *(f"{part} {n}" for n in range(900)))
        self.ok("aggregate", "set", "all", "--function", "count")
        self.ok("aggregate", "set", "keys", "--sql", "select count(*) from state")
        dump, entries = self.ok("state", "dump"), self.entries()
        self.assertEqual(sum(len(entry.get("elements", [])) for entry in entries), 2700)
        self.setUp()
        dump += lines({"key": "ended", "value": "x", "expires_at_ms": 1000})
        for text in (dump, "\ufeff" + dump.replace("\n", "\r\n\r\n").strip()):
            self.assertEqual(self.ok("state", "load", stdin=text),
                             "3 values written, 2 counters set (not added to), 1 set added to, "
                             "2 aggregates defined, 1 expired value left out\n")
            self.assertEqual(self.entries(), entries)
            self.ok("state", "count", "debt", "100")

    def test_what_cannot_be_loaded_is_refused_before_anything_is_written(self) -> None:
        self.ok("state", "count", "hits")
        before = self.entries()
        for bad, reason in (
                ("oops", "line 1101 is not an entry"),
                (" " * (LINE_BYTES_MAX + 1), "is longer than"),
                (lines({"key": "hits", "value": "v"}), 'a counter, not a value (key "hits")'),
                (lines({"key": "k000000", "count": 1}), "an earlier value"),
                (lines({"key": "k" * 257, "value": "v"}), "not a valid key"),
                (lines({"key": ".grapevine/x", "value": "v"}), "the daemon's own"),
                (lines({"key": "v", "value": "v" * 65537}), "65536"),
                (lines({"key": "v", "value_base64": "?"}), "base64"),
                (lines({"key": "c", "count": 1.5}), "fraction"),
                (lines({"key": "s", "elements": [""]}), "not a valid element"),
                (lines({"key": "s", "elements": ["a"], "element_count": 2}), "only a part")):
            code, _, err = self.agent.run("state", "load", stdin=values(1100) + bad)
            self.assertNotEqual(code, 0, reason)
            self.assertIn(reason, err)
            self.assertIn("nothing was written", err)
        self.assertIn("is a folder", self.agent.run("state", "load", self.agent.folder)[2])
        self.ok("state", "load", stdin=" " * LINE_BYTES_MAX + "\n")
        self.assertEqual(self.entries(), before)

    def test_after_an_error_in_the_middle_it_says_how_far_it_came(self) -> None:
        for change in (2 ** 52, -5):
            self.ok("state", "count", "full", str(change))
        code, _, err = self.agent.run(
            "state", "load", stdin=values(1100) + lines({"key": "full", "count": 2 ** 52}))
        self.assertEqual(code, 1)
        self.assertRegex(err, "lines 1025 to 1101: .* 76 of the 77 .* the 1024 lines before")
        self.assertEqual(len(self.entries()), 1101)

    def test_a_list_continues_behind_a_megabyte_of_elements_or_tombstones(self) -> None:
        follower = Follower(self.agent, "events=0&state=a")
        self.addCleanup(follower.close)
        parts = [{"key": "a", "elements": [f"{part}{n:0250}" for n in range(1000)]}
                 for part in range(5)]
        self.ok("state", "load", stdin=lines(*parts) + values(1))
        self.assertEqual(self.entries()[-1]["key"], "k000000")
        eventually(lambda: any((item.get("entry") or {}).get("element_count") == 5000
                               for item in list(follower.items)))
        self.assertEqual(self.agent.ask_overlay("DELETE", "/state/a?version=").status, 409)
        self.ok("state", "delete", "a")
        eventually(lambda: follower.items[-1].get("entry") is None)
        self.agent.kill()
        self.agent.start()
        self.assertEqual([entry["key"] for entry in self.entries()], ["k000000"])

    def test_a_statement_reads_the_map_in_many_turns(self) -> None:
        self.ok("state", "load", stdin=values(20_000))
        before = self.agent.metrics()["grapevine_turns_total"]
        self.assertIn("20000", self.ok("sql", "select count(*) from state", "--csv"))
        metrics = self.agent.metrics()
        self.assertGreater(metrics["grapevine_turns_total"] - before, 15)
        self.assertGreater(metrics["grapevine_turn_longest_seconds"], 0)
        page = self.agent.ask_overlay("GET", "/state?limit=1000").json
        self.assertEqual((len(page["entries"]), page["next"]), (1000, "k000999"))

    def test_a_start_restores_the_map_in_many_turns(self) -> None:
        self.ok("state", "load", stdin=values(20_000) + lines({"key": "empty", "value": ""}))
        self.agent.kill()
        self.agent.start()
        self.assertGreater(self.agent.metrics()["grapevine_turns_total"], 100)
        self.assertIn("20001,20000", self.ok(
            "sql", "select count(value), sum(value = 'v') from state", "--csv"))

    def test_a_parameter_finds_the_text_that_was_typed(self) -> None:
        def rows(statement: str, parameter: str) -> Any:
            return json.loads(self.ok("sql", statement, "-p", parameter, "--json"))["rows"]

        texts = ("8080", "01234", "1234", "0", "0.5", "nan", "9" * 20)
        self.ok("state", "load", stdin=lines(*({"key": text, "value": text} for text in texts)))
        for text in texts:
            self.assertEqual(rows("select key from state where value = ?", text), [[text]])
        self.assertEqual(rows("select key from state where key = ?", "8080"), [["8080"]])
        self.assertEqual(rows("select count(*) from members where label('rack') = ?", "7"), [[1]])
        self.assertEqual(rows("select type from state group by type having count(*) > ?", "6"),
                         [["value"]])
