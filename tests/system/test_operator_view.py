"""An operator finds the program that loses events, and the earlier values of a flag."""

import contextlib
import json
import os
import signal
import sqlite3
import subprocess

import pytest

from harness.daemons import BINARY, NOT_FOUND, end_with_parent, environment, run
from harness.overlays import Overlay
from harness.waiting import PATIENCE, eventually


def subscriber(stack, host, file, *topics):
    process = subprocess.Popen([BINARY, "subscribe", "--lines", *topics, "--url",
                                f"unix:{host.state}/api.sock"], stderr=subprocess.DEVNULL,
                               stdout=stack.enter_context(file.open("w")), env=environment(),
                               preexec_fn=end_with_parent)
    stack.callback(process.wait, PATIENCE)
    stack.callback(process.kill)
    return process


def clients(host):
    return {each.get("pid"): each for each in json.loads(host.ok("clients", "--json"))["clients"]}


def values(host, key):
    answer = host.ask_overlay("GET", f"/state/{key.replace('/', '%2F')}/history")
    return [None if each["is_deleted"] else each["value"]
            for each in answer.json.get("versions", [])]


def stored_rows(host):
    with contextlib.closing(sqlite3.connect(host.state / "state.db")) as database:
        return [line for line in database.iterdump()
                if "key-histor" in line or b"key-histor".hex().upper() in line]


def test_a_stuck_subscriber_is_named_on_all_hosts_while_it_is_stuck(tmp_path):
    with Overlay() as overlay:
        one, two = overlay.add("one", "--retention-bytes", "1MiB"), overlay.add("two")
        stuck = subscriber(overlay, one, tmp_path / "stuck", "orders.*", "billing.*")
        idle = subscriber(overlay, one, tmp_path / "idle", "mail.*")
        eventually(lambda: sum(bool(each["topics"]) for each in clients(one).values()) == 2)
        for process in stuck, idle:
            os.kill(process.pid, signal.SIGSTOP)
        one.ok("publish", "--lines", "orders.new", stdin=("x" * 1000 + "\n") * 10_000)

        listed = clients(one)
        assert next(iter(listed)) == stuck.pid and "billing.*" in listed[stuck.pid]["command"]
        assert listed[stuck.pid]["user"] == os.getuid() and listed[stuck.pid]["behind_items"] > 0
        assert listed[idle.pid]["missed_events"] == 0
        assert str(stuck.pid) in one.ok("clients").splitlines()[1]
        eventually(lambda: "billing.*, orders.*" in " ".join(two.run("status")[1].split()))
        assert f"process {stuck.pid} " in one.log() and f"process {idle.pid} " not in one.log()

        os.kill(stuck.pid, signal.SIGCONT)
        one.publish("orders.last", "last")
        eventually(lambda: (tmp_path / "stuck").read_text().endswith("last\n"))
        lost = 10_001 - len((tmp_path / "stuck").read_text().splitlines())
        assert clients(one)[stuck.pid]["missed_events"] == lost
        reader = one.ok("token", "create", "reader", "--scope", "read").strip()
        assert one.ask_overlay("GET", "/clients", token=reader).status == 403


@pytest.mark.smoke
def test_a_flag_has_its_earlier_values_and_their_hosts_also_after_a_restart():
    with Overlay() as overlay:
        one = overlay.add("one")
        one.ok("state", "put", "flags/checkout", "good")
        one.ok("state", "put", "color", "red")
        two = overlay.add("two")
        eventually(lambda: two.value("flags%2Fcheckout") == "good")
        two.ok("state", "put", "flags/checkout", "bad")
        two.ok("state", "delete", "flags/checkout")
        two.restart()
        eventually(lambda: two.sees("one"))
        rows = [line.split()[-2:] for line in two.ok("state", "history", "flags/checkout")
                .splitlines()[1:]]
        assert rows == [["one", "good"], ["two", "bad"], ["two", "(deleted)"]]
        assert "flags/checkout was set to 'bad' on two" in two.ok("history", "--kind", "key")
        assert "flags/" not in two.ok("history", "--json")
        assert two.get("/history?kind=key&limit=2")["is_cut"]
        code, _, err = two.run("state", "history", "color")
        assert code == NOT_FOUND and "history_prefixes" in err


def test_a_new_prefix_begins_with_the_present_values_and_the_keys_are_counted():
    with Overlay() as overlay:
        one = overlay.add("one")
        one.ok("state", "put", "app/color", "red")
        one.ok("state", "count", "app/hits", "2")
        one.ok("state", "set-add", "app/hosts", "a", "b")
        one.ok("state", "put", "flags/gone", "on")
        one.register("web", 8080)
        assert one.counters()["state_keys"] == 4
        one.arguments += ["--history-prefixes", "app/"]
        one.restart()
        one.ok("state", "put", "app/color", "blue")
        one.ok("state", "count", "app/hits", "3")
        one.ok("state", "delete", "app/hosts")
        assert [values(one, f"app/{name}") for name in ("color", "hits", "hosts")] == [
            ["blue", "red"], ["5", "2"], [None, "a b"]]
        assert one.counters()["state_keys"] == 3
        prefixes = ",".join(f"p{number}/" for number in range(65))
        assert "history_prefixes" in "".join(run("agent", "--check", "--history-prefixes",
                                                 prefixes)[1:])


def test_a_wipe_and_a_removal_clear_the_history():
    with Overlay() as overlay:
        one = overlay.add("one")
        for key in "flags/secret", "flags/other":
            one.ok("state", "put", key, "old")
        one.ok("state", "delete", "flags/secret")
        one.restart()
        one.ok("wipe", "state:flags/secret", "--operator-key", overlay.operator_key)
        one.restart()
        assert (values(one, "flags/secret"), values(one, "flags/other")) == ([], ["old"])

        one.ok("overlay", "create", "second", "--bind", "127.0.0.1:0")
        one.ok("wipe", "state", "-o", "demo", "--operator-key", overlay.operator_key)
        one.ok("state", "put", "flags/a", "on", "-o", "second")
        one.stop()
        assert len(stored_rows(one)) == 1, "only the flag of the second overlay is stored"
        one.start()
        one.ok("overlay", "remove", "second")
        one.stop()
        assert stored_rows(one) == []
