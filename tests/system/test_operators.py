"""Rotations and wipes outlive changes of the configuration file: its keys and its operators."""

import contextlib
import json
import pathlib
import sqlite3
import tempfile
import unittest
from typing import Any

import pytest

from harness.daemons import NO_DEATHS, Daemon, run
from harness.waiting import eventually


class Operators(unittest.TestCase):
    """Each test begins with two daemons that have rotated the key of their files away."""

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gv-ops-")))
        self.old_key = self.ok(run("keys", "generate"))
        self.key = self.ok(run("keys", "generate", "--id", 2))
        self.one = self.add("one", keys=[self.old_key])
        self.two = self.add("two", keys=[self.old_key], seeds=self.addresses(self.one))
        self.meet(self.one, self.two)
        self.ok(self.one.run("keys", "rotate", "--key", self.key, "--wait"))

    def ok(self, result: tuple[int, str, str]) -> str:
        self.assertEqual(result[0], 0, result[2])
        return result[1].strip()

    def ask(self, daemon: Daemon, *command: str) -> Any:
        return json.loads(self.ok(daemon.run(*command, "--json")))

    def addresses(self, daemon: Daemon) -> list[str]:
        return list(self.ask(daemon, "overlay", "show", "demo")["advertise"])

    def configure(self, daemon: Daemon, **settings: list[str]) -> None:
        lines = [f"{name} = {json.dumps(value)}\n" for name, value in settings.items()]
        (daemon.folder / "grapevine.toml").write_text("".join(["[overlay.demo]\n", *lines]))

    def add(self, name: str, **settings: list[str]) -> Daemon:
        daemon = Daemon("--name", name, "--overlay", "demo", "--bind", "127.0.0.1:0", *NO_DEATHS)
        self.addCleanup(daemon.__exit__)
        self.configure(daemon, **settings)
        daemon.start()
        return daemon

    def meet(self, *daemons: Daemon) -> None:
        eventually(lambda: all(
            self.ask(daemon, "overlay", "show", "demo")["members_alive"] == len(daemons)
            for daemon in daemons))

    def restart_both(self, **settings: list[str]) -> None:
        for daemon, other in ((self.one, self.two), (self.two, self.one)):
            daemon.stop()
            self.configure(daemon, seeds=self.addresses(other), **settings)
            daemon.start()
            self.assertEqual(self.ask(daemon, "keys", "status")["held"], [2])
            self.meet(daemon, other)

    def wait_for(self, daemon: Daemon, condition: str, is_present: bool = True) -> None:
        eventually(lambda: (condition in daemon.run("status")[1]) == is_present,
                   lambda: daemon.run("status"))

    @pytest.mark.smoke
    def test_a_new_operator_undoes_nothing_and_adopts_everything(self) -> None:
        first, second = (self.folder / name for name in ("first.key", "second.key"))
        self.restart_both(keys=[self.old_key],
                          operators=[self.ok(run("operator", "new", "--out", first))])
        for command in (("wipe", "records"), ("wipe", "state:cache/"),
                        ("config", "propose", "retention_age=10m")):
            self.ok(self.one.run(*command, "--operator-key", first))
        self.ok(self.one.run("record", "set", "later", "1"))
        eventually(lambda: len(self.ask(self.two, "operator", "decisions")["decisions"]) == 4)
        operators = [self.ok(run("operator", "new", "--out", second))]
        self.restart_both(keys=[self.old_key], operators=operators)
        self.wait_for(self.one, "decisions_unadopted")
        self.assertIn("not an operator",
                      self.two.run("operator", "adopt", "--operator-key", first)[2])

        adopt = ("operator", "adopt", "--operator-key", str(second))
        adopted = self.ask(self.two, *adopt)
        self.assertEqual([each["signer"] for each in adopted["decisions"]], 4 * operators)
        self.assertEqual(self.ask(self.two, *adopt), adopted, "a second run changes nothing")
        self.wait_for(self.one, "decisions_unadopted", is_present=False)
        new = self.add("new", keys=[self.key], operators=operators, seeds=self.addresses(self.one))
        eventually(lambda: self.ask(new, "operator", "decisions") == adopted)
        self.assertIn("later", self.ok(self.one.run("record", "list")))

    def test_a_host_with_an_outdated_invitation_is_named_until_it_is_corrected(self) -> None:
        invitation = self.ok(self.one.run("invite"))
        key = self.folder / "ops.key"
        operator = self.ok(run("operator", "new", "--out", key))
        self.restart_both(operators=[operator])
        self.ok(self.one.run("operator", "adopt", "--operator-key", key))
        self.ok(self.one.run("wipe", "state:cache/", "--operator-key", key))
        late = self.enterContext(
            Daemon("--name", "late", "--bind", "127.0.0.1:0", "--join", invitation))
        # The members have other ports since their restart.
        self.ok(late.run("join", self.ok(self.one.run("invite"))))
        self.wait_for(self.one, "decisions_refused on late")
        late.stop()
        self.configure(late, operators=[operator], seeds=self.addresses(self.one))
        late.start()
        self.wait_for(self.one, "decisions_refused", is_present=False)
        decisions = self.ask(self.one, "operator", "decisions")
        eventually(lambda: self.ask(late, "operator", "decisions") == decisions)

    def test_a_file_needs_no_keys_only_after_a_rotation(self) -> None:
        self.restart_both()
        self.ok(self.one.run("reload"))
        self.ok(self.one.run("keys", "rotate", "--wait"))
        other = self.add("other")
        self.configure(other, seeds=self.addresses(self.one))
        self.assertIn("has seeds but no keys", other.run("reload")[2])
        self.assertIn("has seeds but no keys",
                      run("agent", "--check", "--config", other.folder / "grapevine.toml",
                          "--state", other.state)[2])
        other.stop()
        self.assertRaisesRegex(AssertionError, "the daemon ended with 1", other.start)

    def test_a_new_key_in_the_file_is_reported_until_it_is_removed_or_used(self) -> None:
        key = self.ok(run("keys", "generate", "--id", 7))
        for settings in ({"keys": [key]}, {}, {"keys": [key]}):
            self.configure(self.one, **settings)
            self.ok(self.one.run("reload"))
            self.wait_for(self.one, "key_overruled", is_present=bool(settings))
        self.assertEqual(self.ask(self.one, "keys", "rotate", "--key", key, "--wait")["held"], [7])
        self.wait_for(self.one, "key_overruled", is_present=False)

    def test_a_rotation_names_a_member_that_it_locks_out(self) -> None:
        self.two.stop()
        self.meet(self.one)
        self.assertNotIn("two", self.ok(self.one.run("keys", "status")))
        for waiting in ((), ("--wait",)):
            self.assertIn("without the new key: two",
                          self.ok(self.one.run("keys", "rotate", "--without", "two", *waiting)))

    def test_a_damaged_notice_does_not_revive_the_old_key(self) -> None:
        self.two.stop()
        with contextlib.closing(sqlite3.connect(self.two.state / "state.db")) as store, store:
            store.execute("update entries set value = x'00' where key = 'notice/1/'")
        self.two.start()
        self.wait_for(self.two, "key_missing")
        self.add("thief", keys=[self.old_key], seeds=self.addresses(self.two))
        self.wait_for(self.two, "join_refused")
        self.ok(self.two.run("join", self.ok(self.one.run("invite")), "--timeout", 50))
        self.meet(self.one, self.two)
        self.wait_for(self.two, "key_missing", is_present=False)
