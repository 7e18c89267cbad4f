"""The shared map of real daemons over days, and on a damaged disk."""

import contextlib
import sqlite3

import pytest

from days import check_absences, days, put
from harness.claims import check
from harness.daemons import BINARY
from harness.waiting import eventually


def wait_for_condition(host, name):
    eventually(lambda: name in host.run("status")[1], f"status shows {name}")
    return host.run("status")[1]


def wait_for_end(host, name):
    eventually(lambda: name not in host.run("status")[1], f"{name} ends")


@pytest.mark.smoke
def test_late_and_absent_hosts_erase_nothing():
    check_absences(BINARY)


def test_a_deletion_that_no_running_host_remembers_returns_with_a_condition():
    with days() as group:
        first = group.start("first")
        group.start("absent")
        group.meet()
        for key in ("kept", "deleted"):
            put(first, key)
        group.expect({"kept", "deleted"}, "both have the keys")
        group.stop("absent")
        first.ask_overlay("DELETE", "/state/deleted")
        group.pass_a_day(first)
        successor = group.start("successor")
        group.meet()
        group.expect({"kept"}, "the successor has the map")
        group.hurry_until(lambda: successor.counters()["state_horizon_seconds"] > 0,
                          "the successor has caught up")
        group.stop("first")
        group.start("absent")
        group.meet()
        status = wait_for_condition(successor, "keys_returned")
        check("'deleted'" in status and "'kept'" not in status, "it names the key", status)
        group.start("first")
        group.meet()
        group.expect({"kept"}, "the host that remembers the deletion repeats it")
        wait_for_end(successor, "keys_returned")


def test_a_damaged_key_is_a_condition_until_it_is_written_again():
    with days() as group:
        host = group.start("only")
        for key in ("sound", "broken"):
            put(host, key)
        group.stop("only")
        with contextlib.closing(sqlite3.connect(host.state / "state.db")) as database, database:
            database.execute("UPDATE entries SET value = zeroblob(40) WHERE key LIKE ?",
                             (f"cell/{b'broken'.hex()}%",))
        group.start("only")
        group.stop("only")
        host = group.start("only")
        status = wait_for_condition(host, "keys_damaged")
        check("'broken'" in status, "it names the key, also after a second start", status)
        put(host, "broken")
        wait_for_end(host, "keys_damaged")
