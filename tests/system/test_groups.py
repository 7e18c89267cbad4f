"""Groups of workers with several real daemons. The conformance suite has the libraries."""

import re
import signal
import subprocess
import sys
from typing import Any

import pytest

from harness.agents import Agent
from harness.batches import entry
from harness.daemons import BINARY, CHECKOUT, environment, free_port
from harness.overlays import Overlay, stopped
from harness.pages import read_examples
from harness.processes import Processes
from harness.waiting import PATIENCE, becomes, eventually

pytestmark = pytest.mark.sanitized


def group(host: Agent) -> dict[str, Any]:
    return dict(next(iter(host.get("/groups")["groups"]), {}))


def start_worker(processes: Processes, host: Agent) -> subprocess.Popen[bytes]:
    """The program of the guide."""
    page = "docs/guide/groups.md"
    program = read_examples(page, (CHECKOUT / page).read_text())[0]
    processes.variables.update(PYTHONPATH=str(CHECKOUT / "clients/python"),
                               GRAPEVINE_STATE=str(host.state))
    worker = processes.launch("worker", sys.executable, "-Bc", program.text)
    eventually(lambda: group(host).get("workers"), processes.logs)
    return worker


def define_group(processes: Processes, hosts: list[Agent]) -> None:
    worker = start_worker(processes, hosts[0])
    worker.terminate()
    assert worker.wait(PATIENCE) == 0
    for host in hosts:
        eventually(lambda each=host: group(each).get("workers") == 0, "the group has no worker")


def publish(host: Agent, topic: str, payloads: list[str]) -> None:
    batch = b"".join(entry(topic, each.encode()) for each in payloads)
    headers = {"Content-Type": "application/octet-stream"}
    eventually(lambda: host.ask_overlay("POST", "/batches", batch, headers=headers).status == 202,
               "the batch is taken")


@pytest.mark.smoke
def test_a_backlog_outlasts_a_flood_and_a_restart_of_every_daemon() -> None:
    with Overlay() as overlay, Processes() as processes:
        hosts = [overlay.add(name, "--retention-bytes", "1MiB") for name in ("a", "b")]
        define_group(processes, hosts)
        jobs = [f"order-{number}" for number in range(500)]
        publish(hosts[0], "order.created", jobs)
        for _ in range(20):
            publish(hosts[0], "other", ["x" * 10_000] * 10)
        for host in hosts:
            keep_port(host)
            host.restart()
            becomes(lambda each=host: group(each)["waiting"], len(jobs))
        assert hosts[1].metrics()["grapevine_group_jobs_waiting"] == len(jobs)
        start_worker(processes, overlay.add("c"))
        for host in hosts:
            becomes(lambda each=host: group(each)["bytes"], 0, processes.logs)
        assert sorted(re.findall(r"order-\d+", processes.log("worker"))) == sorted(jobs)


@pytest.mark.parametrize(("ending", "restarts"),
                         [(signal.SIGTERM, False), (signal.SIGTERM, True), (signal.SIGKILL, True)],
                         ids=["stop", "stop-and-restart", "crash-and-restart"])
def test_a_group_is_not_retired_while_the_daemon_of_its_workers_is_away(
        ending: signal.Signals, restarts: bool) -> None:
    with Overlay() as overlay, Processes() as processes:
        here, there = overlay.add("a"), overlay.add("b")
        processes.callback(start_worker(processes, there).kill)
        becomes(lambda: group(here).get("workers"), 1)
        # A restarted daemon knows a host from its description, which follows a moment after a join.
        becomes(lambda: len(here.get("/state?prefix=.grapevine/s/")["entries"]), 2)
        there.stop(ending)
        if restarts:
            here.restart()
        becomes(lambda: group(here)["absent_hosts"], ["b"])
        assert here.ask_overlay("DELETE", "/groups/mailers").status == 409

        def retire(*words: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run([BINARY, "retire", *words], text=True, check=False,
                                  env=environment(GRAPEVINE_STATE=str(here.state)),
                                  capture_output=True, timeout=PATIENCE)

        assert "run: grapevine retire --host b" in retire("mailers").stderr
        eventually(lambda: retire("--host", "b").returncode == 0, "the host has left")
        becomes(lambda: group(here)["absent_hosts"], [])
        assert "retired the group mailers" in retire("mailers").stdout


def declare(host: Agent, *more: str) -> None:
    subprocess.run([BINARY, "declare", "order.created", "mailers", *more], check=True,
                   env=environment(GRAPEVINE_STATE=str(host.state)), timeout=PATIENCE)


def keep_port(host: Agent) -> None:
    host.arguments[host.arguments.index("127.0.0.1:0")] = "%s:%d" % host.bound()


def stored_bytes(host: Agent) -> bytes:
    return b"".join(file.read_bytes() for file in (host.state / "jobs").glob("*/*"))


def check_all_are_done_once(processes: Processes, host: Agent, jobs: list[str]) -> None:
    def done() -> list[str]:
        return sorted(re.findall(r"order-\d+", processes.log("worker")))

    eventually(lambda: set(done()) == set(jobs) and group(host)["bytes"] == 0, "all are done")
    assert done() == sorted(jobs)


@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGKILL], ids=["stop", "crash"])
def test_accepted_jobs_outlast_the_end_of_all_daemons(ending: signal.Signals) -> None:
    with Overlay() as overlay, Processes() as processes:
        hosts = [overlay.add(name, "--retention-bytes", "1MiB") for name in ("a", "b")]
        declare(hosts[0])
        jobs = [f"order-{number}" for number in range(600)]
        for first in range(0, len(jobs), 10):  # More than their memory holds.
            publish(hosts[0], "order.created", [job.ljust(10_000) for job in jobs[first:][:10]])
        for host in hosts:
            keep_port(host)
        for host in hosts:
            host.stop(ending)
        for host in hosts:
            host.start()
        start_worker(processes, hosts[1])
        check_all_are_done_once(processes, hosts[1], jobs)


def test_new_common_settings_lose_no_job() -> None:
    with Overlay(detection=()) as overlay, Processes() as processes:
        hosts = [overlay.add(name) for name in ("a", "b")]
        declare(hosts[0])
        jobs = [f"order-{number}" for number in range(3000)]
        for first in range(0, len(jobs), 1000):
            publish(hosts[0], "order.created", jobs[first:][:1000])
        subprocess.run([BINARY, "config", "propose", "ring_pause=5s", "--operator-key",
                        overlay.operator_key], check=True, timeout=PATIENCE,
                       env=environment(GRAPEVINE_STATE=str(hosts[0].state)))
        for host in hosts:
            eventually(lambda each=host: each.log().count("is up on") == 2, host.log)
        start_worker(processes, hosts[1])
        check_all_are_done_once(processes, hosts[1], jobs)


def test_a_repeated_sigterm_does_not_cut_the_stop_short() -> None:
    with Overlay() as overlay:
        host, peer = overlay.add("a"), overlay.add("b")
        declare(host)
        with stopped(peer):  # The daemon waits in vain for this successor.
            assert host.publish("order.created", "x").status == 202
            host.process.terminate()
            eventually(lambda: "leaving all overlays" in host.log(), host.log)
            host.stop()
        assert not (host.state / "run.json").exists(), "only a complete stop removes this file"


def test_the_jobs_of_an_ephemeral_host_are_on_another_disk_when_it_responds() -> None:
    with Overlay() as overlay:
        store, pod = overlay.add("store"), overlay.add("pod", "--ephemeral")
        declare(store)
        eventually(lambda: group(pod), "the pod knows the group")
        for number in range(20):
            assert pod.publish("order.created", f"order-{number}!").status == 202
            assert f"order-{number}!".encode() in stored_bytes(store)


def test_a_full_group_refuses_publishers_and_pages() -> None:
    with Overlay() as overlay:
        host = overlay.add("a", "--backlog-bytes", "1MiB")
        declare(host)
        answers = [host.publish("order.created", "x" * 100_000) for _ in range(12)]
        assert [each.status for each in answers] == [202] * 11 + [422]
        assert "group 'mailers' is full" in answers[-1].text
        assert host.publish("other", "x").status == 202
        eventually(lambda: host.get("/status")["alerts"], "the group pages")
        assert group(host)["waiting"] == 11


def test_a_retirement_removes_the_payloads_from_private_files() -> None:
    with Overlay() as overlay:
        host = overlay.add("a")
        declare(host)
        for size in 1, 100_000:
            assert host.publish("order.created", "secret" * size).status == 202
        assert b"secret" in stored_bytes(host)
        assert all(each.stat().st_mode & 0o077 == 0 for each in host.state.glob("jobs/**/*"))
        assert host.ask_overlay("DELETE", "/groups/mailers").status == 200
        eventually(lambda: b"secret" not in stored_bytes(host), "the files are scrubbed")


def test_a_damaged_file_of_jobs_costs_only_the_jobs_and_stays_as_it_is() -> None:
    with Overlay() as overlay:
        host = overlay.add("a")
        declare(host)
        assert host.publish("order.created", "x").status == 202
        host.stop()
        file = host.state / "jobs/demo/jobs.db"
        file.write_bytes(b"damaged" * 1000)
        host.start()
        becomes(host.conditions, {"group_impaired"})
        refused = host.publish("order.created", "x")
        assert (refused.status, "jobs.db is damaged" in refused.text) == (503, True)
        assert host.publish("other", "x").status == 202
        assert file.read_bytes() == b"damaged" * 1000


def test_a_gossiperl_overlay_refuses_workers() -> None:
    with Agent("--overlay", "old", "--protocol", "gossiperl", "--bind", f"127.0.0.1:{free_port()}",
               "--symmetric-key", "v3JElaRswYgxOt4b", "--secret", "secret") as host:
        done = subprocess.run([BINARY, "work", "t", "g", "--", "true"], text=True, check=False,
                              env=environment(GRAPEVINE_STATE=str(host.state)),
                              capture_output=True, timeout=PATIENCE)
        assert done.returncode != 0
        assert "gossiperl overlays do not support this" in done.stderr


def test_a_waiting_job_is_deleted_behind_12000_other_events_and_not_behind_more() -> None:
    with Overlay() as overlay:
        host = overlay.add("a")
        host.ok("declare", "order.*", "mailers")
        headers = {"Content-Type": "application/octet-stream"}
        for first in range(0, 12_002, 353):
            batch = b"".join(entry("order.new", b"<%d>" % number) + entry("other", b"")
                             for number in range(first, first + 353))
            eventually(lambda body=batch: host.ask_overlay("POST", "/batches", body,
                                                           headers=headers).status == 202)

        def delete(number: int) -> int:
            [job] = host.get(f"/groups/mailers/jobs?find=%3C{number}%3E")["jobs"]
            return host.ask_overlay("POST", "/groups/mailers/deletions",
                                    {"ids": [job["id"]]}).status

        assert (delete(12_001), delete(12_000)) == (422, 200)


def test_a_daemon_without_its_peers_does_not_claim_to_know_all_jobs() -> None:
    with Overlay() as overlay:
        publisher, other = overlay.add("a"), overlay.add("b")
        publisher.ok("declare", "order.*", "mailers")
        eventually(lambda: group(other))
        publisher.stop(signal.SIGKILL)
        other.restart()
        assert other.get("/groups/mailers/jobs")["is_catching_up"]
        refused = other.ask_overlay("POST", "/groups/mailers/deletions", {"all_parked": True})
        assert refused.status == 503
