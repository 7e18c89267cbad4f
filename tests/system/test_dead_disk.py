"""A disk that stops answering, as a network mount whose server has gone: the daemon stays a member
that nobody suspects, its API answers, and it ends when it is asked to.

The disk is played by a library that holds up writes and flushes below the state folder.
"""

import contextlib
import ctypes
import http.client
import os
import pathlib
import select
import signal
import subprocess
import tempfile
import threading
import time

import pytest

from harness.agents import Agent, Follower, agents, all_see, cluster, end
from harness.claims import check
from harness.daemons import tolerating
from harness.waiting import PATIENCE, eventually

pytestmark = pytest.mark.scenario

SOURCE = pathlib.Path(__file__).parent / "stand_ins/dead_disk.c"
# After this time a disk counts as one that failed (Writes::kPatience).
DISK_PATIENCE = 3
REFUSED_WRITES = 20


class Disk:
    """`agent` with a state folder on a disk that can be dead."""

    def __init__(self, folder, arguments):
        library = folder / "dead_disk.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, SOURCE, "-ldl"], check=True)
        (folder / "d1").mkdir()
        self.agent = Agent("--name", "d1", *arguments, folder=folder / "d1")
        self.flag = self.agent.state / "dead"
        self.agent.variables = {"LD_PRELOAD": str(library), "DEAD_DISK": str(self.flag)}

    def __enter__(self):
        self.agent.start()
        return self

    def __exit__(self, *_):
        self.flag.unlink(missing_ok=True)
        end(self.agent)


def put(agent, key, value):
    begun = time.monotonic()
    answer = agent.ask_overlay("PUT", f"/record/{key}", {"value": value})
    return answer, time.monotonic() - begun


def test_a_dead_disk_stops_neither_protocol_nor_api():
    # A protocol that waited for the disk would be silent for longer than this.
    arguments = cluster(2, *tolerating("2s"))
    with tempfile.TemporaryDirectory(prefix="gv-dead-") as folder, \
            Disk(pathlib.Path(folder), arguments.pop("d1")) as disk, \
            agents(arguments) as others:
        one, two = disk.agent, others["d2"]
        all_see({"d1": one, "d2": two})
        check(put(one, "before", "1")[0].status == 200, "a key is written")
        follower = Follower(two, "members=1&events=0")
        disk.flag.touch()
        answer, seconds = put(one, "during", "2")
        check(answer.status == 503 and "does not answer" in answer.text, "a change is refused",
              answer.status, answer.text)
        check(seconds > DISK_PATIENCE * 0.9, "after it has had time", seconds)
        later = [put(one, "again", f"{n}") for n in range(REFUSED_WRITES)]
        check(all(answer.status == 503 for answer, _ in later)
              and sum(seconds for _, seconds in later) < REFUSED_WRITES * DISK_PATIENCE / 2,
              "the next ones do not wait for the disk",
              [(answer.status, seconds) for answer, seconds in later])
        check(one.sees("d1", "d2"), "questions are answered")
        check(one.ask("GET", "/v1/ready").status == 503, "it is not ready")
        listener = Follower(two, "topic=t")
        check(one.publish("t", "hello").status == 202, "events are taken")
        eventually(lambda: listener.payloads() == ["hello"], "and arrive")
        made = one.ask("POST", "/v1/overlays", {"name": "new", "bind": "127.0.0.1:0"})
        check(made.status == 503, "a new overlay is refused", made.status, made.text)
        kinds = [item["kind"] for item in follower.items if item["type"] == "member"]
        check(not {"suspected", "died"} & set(kinds), "nobody suspects it meanwhile", kinds)

        disk.flag.unlink()
        eventually(lambda: put(one, "after", "4")[0].status == 200, "the disk is back", seconds=20)
        eventually(lambda: one.ask("GET", "/v1/ready").status == 200, "it is ready again",
                   seconds=20)
        check(True, "when the disk answers again it writes again, and is ready")
        for reader in (follower, listener):
            reader.close()


def test_a_refused_change_of_an_overlay_is_not_written_later() -> None:
    with tempfile.TemporaryDirectory(prefix="gv-dead-") as folder, \
            Disk(pathlib.Path(folder), cluster(1).pop("d1")) as disk:
        one, path = disk.agent, "/v1/overlays/made"
        one.ask("POST", "/v1/overlays", {"name": "made", "bind": "127.0.0.1:0"})
        disk.flag.touch()
        check(one.ask("PATCH", path, {"labels": {"late": "1"}}).status == 503, "it is refused")
        disk.flag.unlink()
        one.stop()
        one.start()
        [member] = one.ask("GET", f"{path}/members").json["members"]
        check("late" not in member["labels"], "and has no effect after a restart", member)


def test_a_refused_increment_does_not_count_and_one_with_an_id_counts_once():
    with tempfile.TemporaryDirectory(prefix="gv-dead-") as folder, \
            Disk(pathlib.Path(folder), cluster(1).pop("d1")) as disk:
        def change(key, body):
            answer = disk.agent.ask_overlay("PUT", f"/state/{key}", body)
            kind = answer.json.get("type", "").rpartition(":")[2]
            return answer.status, kind if answer.status != 200 else answer.json.get("count")

        def stalled(key, body):
            disk.flag.touch()
            answer = change(key, body)
            disk.flag.unlink()
            eventually(lambda: disk.agent.ask("GET", "/v1/ready").status == 200, "it is back",
                       seconds=20)
            return answer

        check(stalled("plain", {"add": 1}) == (503, "unavailable"), "an increment is refused")
        check(change("plain", {"add": 1}) == (200, 1), "and has not counted")
        once = {"add": 1, "request_id": "x" * 256}
        check(stalled("once", once) == (503, "unconfirmed"), "one with an id may have counted")
        check(change("once", once) == (200, 1), "and counts once")
        disk.agent.kill()
        disk.agent.start()
        check(change("once", once) == (200, 1), "also after a restart")
        check(change("once", {"add": 1, "request_id": "x" * 257})[0] == 422, "an id has a limit")
        check(stalled("new?version=", {"value": "1"}) == (504, "unknown-outcome"),
              "a write with a condition must not be repeated")


def ports_of(agent):
    answer = agent.ask_overlay("GET", "/services/web")
    return [each["port"] for each in answer.json["instances"]] if answer.status == 200 else []


def test_a_registration_is_seen_before_the_disk_has_it_and_answered_after():
    arguments = cluster(2, *tolerating("1h"))
    with tempfile.TemporaryDirectory(prefix="gv-dead-") as folder, \
            Disk(pathlib.Path(folder), arguments.pop("d1")) as disk, \
            agents(arguments) as others:
        one, two = disk.agent, others["d2"]
        all_see({"d1": one, "d2": two})

        def register(port):
            disk.flag.touch()
            connection = one.connect()
            connection.request("PUT", "/v1/overlays/demo/services/web", f'{{"port": {port}}}',
                               {"Authorization": f"Bearer {one.token}",
                                "Content-Type": "application/json"})
            eventually(lambda: ports_of(one) == ports_of(two) == [port], "it is listed")
            # A later request to the same loop, so an answer that was due has been sent.
            one.view()
            check(not select.select([connection.sock], [], [], 0)[0], "it is listed, not answered")
            return contextlib.closing(connection)

        with register(80) as connection:
            disk.flag.unlink()
            check(connection.getresponse().status == 200, "the answer comes with the disk")
        with register(81):
            one.kill()
        disk.flag.unlink()
        # It may not have stored its peers yet.
        one.arguments += ["--seed", two.run_file["overlays"]["demo"]]
        one.start()
        eventually(lambda: ports_of(one) == ports_of(two) == [80],
                   "after a crash, all list what was acknowledged")


def test_a_dead_disk_keeps_no_daemon_from_ending():
    arguments = cluster(2)
    with tempfile.TemporaryDirectory(prefix="gv-dead-") as folder, \
            Disk(pathlib.Path(folder), arguments.pop("d1")) as disk, \
            agents(arguments) as others:
        one, two = disk.agent, others["d2"]
        all_see({"d1": one, "d2": two})
        disk.flag.touch()
        put(one, "during", "1")
        one.process.send_signal(signal.SIGTERM)
        eventually(lambda: two.status_of("d1") == "left", "its farewell is heard")
        # The alarm that ends a daemon whose threads hang uses the code 1.
        check(one.process.wait(PATIENCE) == 0, "SIGTERM ends it", one.log()[-2000:])


def test_a_second_signal_ends_it_at_once():
    with tempfile.TemporaryDirectory(prefix="gv-dead-") as folder, \
            Disk(pathlib.Path(folder), cluster(1)["d1"]) as disk:
        agent = disk.agent
        disk.flag.touch()
        # An overlay whose first write waits for the disk, and a change that waits behind it. In
        # the other order the overlay could not read its state, and would be refused.
        asked = [threading.Thread(target=ask_in_vain, args=(agent, *request)) for request in (
            ("POST", "/v1/overlays", {"name": "new", "bind": "127.0.0.1:0"}),
            ("PUT", "/v1/overlays/demo/record/k", {"value": "1"}))]
        asked[0].start()
        eventually(lambda: len(agent.ask("GET", "/v1/overlays").json["overlays"]) == 2
                   or not asked[0].is_alive(), "start")
        asked[1].start()
        # A stopped process gets both signals together. They go to its main thread, because another
        # thread might take the second one only after the daemon has ended.
        pid = agent.process.pid
        agent.process.send_signal(signal.SIGSTOP)
        os.waitpid(pid, os.WUNTRACED)
        for number in (signal.SIGTERM, signal.SIGINT):
            check(ctypes.CDLL(None).tgkill(pid, pid, number) == 0, "the signal is sent")
        agent.process.send_signal(signal.SIGCONT)
        code = agent.process.wait(PATIENCE)
        # A daemon that waits until it has left its overlays removes this file afterwards.
        check(code == 0 and (agent.state / "run.json").exists(),
              "who asks twice does not wait for the farewell", code, agent.log()[-2000:])
        for thread in asked:
            thread.join()


def ask_in_vain(agent, *request):
    with contextlib.suppress(OSError, http.client.HTTPException):
        agent.ask(*request)
