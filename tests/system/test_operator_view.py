"""An operator finds the program that loses events, and the earlier values of a flag."""

import contextlib
import json
import os
import re
import signal
import socket
import sqlite3
import subprocess
import sys

import pytest

from harness.agents import Follower
from harness.daemons import BINARY, CHECKOUT, NOT_FOUND, end_with_parent, environment, run
from harness.overlays import Overlay, events, history
from harness.waiting import PATIENCE, eventually


def subscriber(stack, host, file, *topics):
    process = subprocess.Popen([BINARY, "subscribe", "--lines", *topics, "--url",
                                f"unix:{host.state}/api.sock"], stderr=subprocess.DEVNULL,
                               stdout=stack.enter_context(file.open("w")), env=environment(),
                               preexec_fn=end_with_parent)
    stack.callback(process.wait, PATIENCE)
    stack.callback(process.kill)
    return process


def open_session(stack, host, **options):
    """Subscribes to `orders` on the Unix socket. Returns the session's path, and its reader."""
    connection = stack.enter_context(socket.socket(socket.AF_UNIX))
    connection.settimeout(PATIENCE)
    connection.connect(str(host.state / "api.sock"))
    connection.sendall(f"POST /v1/overlays/demo/sessions HTTP/1.0\r\nContent-Length: 0\r\n"
                       f"Authorization: Bearer {host.token}\r\n\r\n".encode())
    items = (json.loads(line[5:]) for line in stack.enter_context(connection.makefile())
             if line.startswith("data:"))

    def read(kind):
        return next(item for item in items if item["type"] == kind)
    path = f"/sessions/{read('session')['id']}"
    wanted = {"topics": ["orders"], **options}
    assert host.ask_overlay("PUT", f"{path}/subscriptions/1", wanted).status == 200
    return path, read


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


def test_events_wait_for_a_session_until_it_reports_that_they_were_read():
    with Overlay() as overlay:
        one = overlay.add("one")
        path, read = open_session(overlay, one, reports_progress=True)
        overlay.callback(Follower(one, "topic=orders").close)
        for topic in ("orders", "other"):
            one.ok("publish", "--lines", topic, stdin="x\n" * 30)
        cursors = [read("event")["cursor"] for _ in range(30)]

        def behind():
            return re.findall(r" orders +(\S+)", one.ok("clients"))
        assert behind() == ["30", "unknown"]
        for cursor, left in ((cursors[9], "20"), (cursors[-1], "0")):
            position = dict(each.split(":") for each in cursor.split(","))["at"]
            body = {"positions": {"1": position, "gone": position}}
            assert one.ask_overlay("PUT", f"{path}/progress", body).status == 204
            assert sorted(behind()) == [left, "unknown"]


def test_a_program_that_stops_taking_events_is_a_warning_until_it_goes_on():
    with Overlay() as overlay:
        one = overlay.add("one", shift_seconds=1)
        one.variables["CLOCK_SHIFT_UPTIME"] = "1"
        one.restart()
        path, read = open_session(overlay, one, reports_progress=True)
        one.ok("publish", "--lines", "orders", stdin="x\ny\n")

        def take():
            position = dict(each.split(":") for each in read("event")["cursor"].split(","))["at"]
            one.ask_overlay("PUT", f"{path}/progress", {"positions": {"1": position}})
        take()
        assert "subscriber_stuck" not in one.run("status")[1]

        def is_warned():
            one.clock.shift_seconds += 4  # A longer step would look like a suspended machine.
            return "subscriber_stuck" in one.run("status")[1]
        eventually(is_warned)
        assert one.clock.shift_seconds > 100
        take()
        eventually(lambda: "subscriber_stuck" not in one.run("status")[1])


@pytest.mark.scenario
def test_a_frozen_subscriber_stays_listed_with_the_reason_after_the_write_timeout():
    with Overlay() as overlay:
        one = overlay.add("one")
        path, _ = open_session(overlay, one)
        registration = {"name": "worker", "port": 80}
        assert one.ask_overlay("PUT", f"{path}/registrations/2", registration).status == 204
        one.ok("publish", "--lines", "orders", stdin=("x" * 1000 + "\n") * 2000)
        eventually(lambda: clients(one)[os.getpid()].get("reason") == "not_reading")
        assert "ago: it did not read" in one.ok("clients")
        assert clients(one)[os.getpid()]["behind_items"] > 0
        eventually(lambda: "does not read from the" in " ".join(one.run("status")[1].split()))


@pytest.mark.scenario
def test_a_frozen_worker_keeps_losing_events_after_it_was_disconnected():
    with Overlay() as overlay:
        one = overlay.add("one", "--retention-bytes", "4MiB")
        program = "import grapevine\nfor item in grapevine.Client().subscribe('orders'): pass"
        worker = subprocess.Popen(
            [sys.executable, "-Bc", program], preexec_fn=end_with_parent,
            env=environment(GRAPEVINE_STATE=one.state, PYTHONPATH=CHECKOUT / "clients/python"))
        overlay.callback(worker.wait, PATIENCE)
        overlay.callback(worker.kill)
        eventually(lambda: clients(one).get(worker.pid, {}).get("topics"))
        worker.send_signal(signal.SIGSTOP)
        megabyte = ("x" * 1000 + "\n") * 1000
        one.ok("publish", "--lines", "orders", stdin=megabyte)
        eventually(lambda: clients(one)[worker.pid].get("reason") == "not_reading")
        assert clients(one)[worker.pid]["missed_events"] == 0
        one.ok("publish", "--lines", "orders", stdin=6 * megabyte)
        eventually(lambda: "subscriber_losing" in one.run("status")[1])
        assert clients(one)[worker.pid]["missed_events"] > 0
        worker.kill()
        worker.wait(PATIENCE)
        eventually(lambda: clients(one)[worker.pid]["behind_items"] == 0)


def test_the_drain_of_a_host_has_its_own_time_also_for_an_instance_with_a_check():
    with Overlay() as overlay, socket.create_server(("127.0.0.1", 0)) as server:
        one = overlay.add("one")
        one.register("web", server.getsockname()[1], "--tcp")
        eventually(lambda: one.ports("web"))
        one.ok("service", "drain")
        drained = eventually(lambda: history(one, "kind=drain"))[0]
        one.ok("service", "restore")
        eventually(lambda: one.ports("web") and "restored" in events(one, "kind=drain"))
        entries = history(one, "kind=drain")
        assert {each["at_ms"] for each in entries if each["event"] == "drained"} == {
            drained["at_ms"]}


def test_a_history_marks_what_was_written_while_its_daemon_was_down():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        one.ok("state", "put", "flags/a", "first")
        eventually(lambda: values(two, "flags/a") == ["first"])
        two.stop()
        for value in ("unseen", "away"):
            one.ok("state", "put", "flags/a", value)
        two.start()
        eventually(lambda: values(two, "flags/a")[0] == "away")
        two.ok("state", "put", "flags/a", "last")
        rows = two.ok("state", "history", "flags/a").splitlines()
        assert "may be missing" in rows[-2] and "may be missing" not in rows[-1]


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
        rows = re.findall(r"UTC +(\S+) +(\S+)", two.ok("state", "history", "flags/checkout"))
        assert list(map(list, rows)) == [["one", "good"], ["two", "bad"], ["two", "(deleted)"]]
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
