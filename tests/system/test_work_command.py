"""The commands for groups of workers, with real daemons: work, groups, jobs and retire."""

import json
import os
import pathlib
import re
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from harness.daemons import BINARY, FAILED, NO_DEATHS, NOT_FOUND, OK, Daemon
from harness.processes import Processes
from harness.waiting import PATIENCE, becomes, eventually

pytestmark = pytest.mark.sanitized

# Records each start, and then runs until the test creates a file that is named by the payload.
GATED = 'job=$(cat); echo $job >> started; until [ -e $job ]; do sleep 0.02; done'


class Host(Processes):
    """A daemon, and workers of the group `mailers` that run in one folder."""

    def __init__(self) -> None:
        super().__init__()
        self.daemon = self.enter_context(
            Daemon("--name", "web-1", "--overlay", "demo", "--bind", "127.0.0.1:0", *NO_DEATHS))
        self.variables["GRAPEVINE_STATE"] = str(self.daemon.state)

    def work(self, script: str, *flags: str) -> subprocess.Popen[bytes]:
        """The worker leads a process group, as the foreground job of a terminal does."""
        worker = self.launch("worker", "setsid", BINARY, "work", "order.*", "mailers", *flags,
                             "--", "sh", "-c", script)
        self.callback(worker.kill)
        eventually(lambda: self.group().get("workers"), self.logs)
        return worker

    def publish(self, *payloads: str) -> None:
        self.daemon.ok("publish", "order.created", "--lines", stdin="\n".join(payloads))

    def group(self) -> dict[str, Any]:
        groups = json.loads(self.daemon.ok("groups", "--json"))["groups"]
        return groups[0] if groups else {}

    def figures(self, *keys: str) -> list[object]:
        group = self.group()
        return [group.get(key) for key in keys]

    def lines(self, name: str) -> list[str]:
        file = self.folder / name
        return file.read_text().splitlines() if file.exists() else []

    def await_started(self, *jobs: str) -> None:
        becomes(lambda: sorted(self.lines("started")), list(jobs), self.logs)

    def finish(self, *jobs: str) -> None:
        for job in jobs:
            (self.folder / job).touch()


@pytest.fixture
def host() -> Iterator[Host]:
    with Host() as made:
        yield made


def has_ended(pid: str) -> bool:
    try:
        return ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return True


@pytest.mark.smoke
def test_a_command_gets_its_job_and_the_group_is_listed(host: Host) -> None:
    assert "grapevine work TOPIC GROUP" in host.daemon.run("groups")[2]
    worker = host.work(
        "cat > payload; echo $GRAPEVINE_TOPIC $GRAPEVINE_EVENT_ID $GRAPEVINE_ATTEMPT",
        "--concurrency", "4")
    payload = b"\xff\x00not text\n"
    (host.folder / "sent").write_bytes(payload)
    event = json.loads(host.daemon.ok("publish", "order.created", "--file", host.folder / "sent",
                                      "--json"))
    becomes(lambda: host.group()["done"], 1, host.logs)
    assert (host.folder / "payload").read_bytes() == payload
    rows = [line.split() for line in host.daemon.ok("groups", "mailers").splitlines()]
    assert ["mailers", "1", "0", "0", "0", "order.*"] in rows
    assert ["web-1", "1", "4"] in rows
    worker.terminate()
    assert worker.wait(PATIENCE) == OK
    assert host.log("worker") == f"order.created {event['id']} 1\n"


def test_a_failed_job_gets_one_line_and_another_attempt(host: Host) -> None:
    host.work('[ $GRAPEVINE_ATTEMPT = 2 ] || exit 7')
    host.publish("a")
    becomes(lambda: host.group()["done"], 1, host.logs)
    [line] = host.lines("worker.log")
    assert line.endswith(" failed in attempt 1: exit code 7")


def test_an_overdue_command_is_killed_with_its_children(host: Host) -> None:
    host.work("sleep 600 & echo $! >> pids; setsid env -i sleep 600 & echo $! >> pids;"
              "(setsid sleep 600 & echo $! >> pids); wait", "--timeout", "1s")
    host.publish("a")
    eventually(lambda: len(host.lines("pids")) >= 3, host.logs)
    pids = host.lines("pids")[:3]
    eventually(lambda: "failed in attempt 1: killed after 1 s" in host.log("worker"), host.logs)
    eventually(lambda: all(map(has_ended, pids)))


def test_a_job_ends_with_the_processes_that_its_command_leaves_behind(host: Host) -> None:
    host.work('job=$(cat); if [ $job = mail ]; then (sleep 0.3; echo sent > mail) & '
              'else sleep 600 & echo $! > pid; fi', "--concurrency", "2")
    host.publish("mail", "endless")
    becomes(lambda: host.figures("done", "failed"), [2, 0], host.logs)
    assert host.lines("mail") == ["sent"]
    [line] = host.lines("worker.log")
    assert line.endswith("has ended; killing what it has left running: sleep")
    eventually(lambda: has_ended(host.lines("pid")[0]))


def test_a_worker_waits_for_a_daemon_that_starts_later(host: Host) -> None:
    host.daemon.stop(signal.SIGTERM)
    worker = host.launch("worker", BINARY, "work", "order.*", "mailers", "true")
    host.callback(worker.kill)
    eventually(lambda: "waiting for the daemon" in host.log("worker"), host.logs)
    host.daemon.start()
    host.publish("a")
    becomes(lambda: host.figures("done"), [1], host.logs)


def test_a_person_finds_retries_and_deletes_a_failing_job_on_another_host(host: Host) -> None:
    other = host.enter_context(Daemon("--name", "web-2", "--bind", "127.0.0.1:0", *NO_DEATHS,
                                      "--join", host.daemon.ok("invite").strip()))
    host.work(r"! grep -q 4711 || { printf 'reading\nno \377 address%2000s\n\n' x >&2; exit 3; }")
    eventually(lambda: "mailers" in other.ok("groups"))
    long_payload = "\u00e4" * 200 + " order 4711"
    host.publish("order 1", long_payload, "order 2")

    def listed(*flags: str) -> list[dict[str, Any]]:
        return list(json.loads(other.ok("jobs", "mailers", "--json", *flags))["jobs"])

    def retry_until_parked() -> list[dict[str, Any]]:
        if parked := listed("--parked"):
            return parked
        other.ok("jobs", "mailers", job_id, "--retry-now")
        return []

    job_id = eventually(lambda: listed("--find", "4711"), host.logs)[0]["id"]
    [job] = eventually(retry_until_parked, host.logs)
    assert re.fullmatch("exit code 3: no .+ address", job["failure"]["error"])
    assert job["failure"]["host"] == "web-1"
    assert b"reading\nno \xff address  " in (host.folder / "worker.log").read_bytes()
    assert job["payload"] == "\u00e4" * 128
    assert "exit code 3" in other.ok("jobs", "mailers")
    assert long_payload in other.ok("jobs", "mailers", job_id)
    becomes(lambda: other.run("jobs", "mailers", job_id, job_id + "0", "--delete")[0], NOT_FOUND)
    limited = other.ok("token", "create", "shop", "--scope", "publish", "--topic", "other").strip()
    assert "--topic" in other.run("jobs", "mailers", job_id, "--delete", "--overlay", "demo",
                                  "--token", limited)[2]
    assert other.ok("jobs", "mailers", job_id, "--delete") == "deleted 1 job\n"
    becomes(lambda: host.figures("waiting", "running"), [0, 0])
    assert other.run("jobs", "mailers", job_id)[0] == NOT_FOUND


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_lets_running_jobs_finish_and_starts_no_more(host: Host, number: int) -> None:
    worker = host.work(GATED, "--concurrency", "2")
    host.publish("a", "b")
    host.await_started("a", "b")
    host.publish("c")
    os.killpg(worker.pid, number)
    eventually(lambda: "waiting for 2 jobs" in host.log("worker"), host.logs)
    host.finish("a", "b", "c")
    assert worker.wait(PATIENCE) == OK, host.logs()
    becomes(lambda: host.figures("done", "failed", "waiting"), [2, 0, 1])
    host.await_started("a", "b")


def test_a_second_signal_kills_the_commands_and_their_jobs_run_again(host: Host) -> None:
    worker = host.work("echo $$ > pid; " + GATED)
    host.publish("a")
    host.await_started("a")
    worker.terminate()
    eventually(lambda: "waiting for 1 job" in host.log("worker"), host.logs)
    worker.terminate()
    assert worker.wait(PATIENCE) == FAILED
    assert has_ended(host.lines("pid")[0])
    becomes(lambda: host.group()["workers"], 0)
    host.work(GATED)
    host.await_started("a", "a")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_restart_of_the_daemon_repeats_no_job(host: Host, number: signal.Signals) -> None:
    # This member keeps the jobs during the restart.
    other = host.enter_context(Daemon("--name", "web-2", "--bind", "127.0.0.1:0", *NO_DEATHS,
                                      "--join", host.daemon.ok("invite").strip()))
    host.work(GATED + "; echo $job >> ended", "--concurrency", "2")
    eventually(lambda: "mailers" in other.ok("groups"))
    other.ok("publish", "order.created", "--lines", stdin="a\nb")
    host.await_started("a", "b")
    host.daemon.stop(number)
    host.finish("a")
    becomes(lambda: host.lines("ended"), ["a"])
    host.daemon.start()
    host.finish("c")
    other.ok("publish", "order.created", "c")
    becomes(lambda: host.lines("ended"), ["a", "c"], host.logs)
    # The daemon counts a job that no worker has claimed as failed, before it hands out new ones.
    becomes(lambda: host.figures("waiting", "running", "failed"), [0, 1, 0], host.logs)
    host.finish("b")
    becomes(lambda: host.figures("waiting", "running"), [0, 0], host.logs)
    host.await_started("a", "b", "c")


def test_a_deleted_job_stays_deleted_through_a_crash(host: Host) -> None:
    host.daemon.ok("declare", "order.*", "mailers")
    host.publish("a", "b")

    def listed() -> list[dict[str, Any]]:
        return list(json.loads(host.daemon.ok("jobs", "mailers", "--json"))["jobs"])

    host.daemon.ok("jobs", "mailers", listed()[1]["id"], "--delete")
    host.daemon.stop(signal.SIGKILL)
    host.daemon.start()
    assert [job["payload"] for job in eventually(listed)] == ["a"]


def test_a_refusal_of_the_daemon_ends_the_worker(host: Host) -> None:
    code, _, err = host.daemon.run("work", "order.*", "no such name", "true")
    assert code == FAILED
    assert "cure: " in err


def test_a_group_is_retired_only_without_workers(host: Host) -> None:
    worker = host.work("true")
    code, _, err = host.daemon.run("retire", "mailers")
    assert code == FAILED
    assert "still has workers" in err
    worker.terminate()
    worker.wait(PATIENCE)
    host.publish("a", "b")
    becomes(lambda: host.figures("workers", "waiting"), [0, 2])
    assert host.daemon.ok("retire", "--group", "mail*", "--dry-run") == (
        "would retire the group mailers (order.*), and discard 2 jobs\n")
    assert host.daemon.ok("retire", "mailers") == (
        "retired the group mailers (order.*), and discarded 2 jobs\n")
    assert host.daemon.run("groups", "mailers")[0] == NOT_FOUND
