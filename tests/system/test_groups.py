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
from harness.overlays import Overlay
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
            host.arguments[host.arguments.index("127.0.0.1:0")] = "%s:%d" % host.bound()
            host.restart()
            becomes(lambda each=host: group(each)["waiting"], len(jobs))
            assert "may be lost" not in host.log()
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


def test_a_full_group_reports_and_logs_its_drops() -> None:
    with Overlay() as overlay, Processes() as processes:
        host = overlay.add("a", "--retention-bytes", "1MiB")
        define_group(processes, [host])
        for _ in range(50):
            publish(host, "order.created", ["x" * 10_000] * 10)
        becomes(host.conditions, {"group_backlog", "group_dropping"})
        assert group(host)["waiting"] + group(host)["dropped"] == 500
        assert "group 'mailers' is full" in host.log()
        assert host.get("/status")["alerts"] == [], "a new group pages nobody"
        host.stop()
        assert "unfinished jobs of group 'mailers', so they may be lost" in host.log()


def test_a_gossiperl_overlay_refuses_workers() -> None:
    with Agent("--overlay", "old", "--protocol", "gossiperl", "--bind", f"127.0.0.1:{free_port()}",
               "--symmetric-key", "v3JElaRswYgxOt4b", "--secret", "secret") as host:
        done = subprocess.run([BINARY, "work", "t", "g", "--", "true"], text=True, check=False,
                              env=environment(GRAPEVINE_STATE=str(host.state)),
                              capture_output=True, timeout=PATIENCE)
        assert done.returncode != 0
        assert "gossiperl overlays do not support this" in done.stderr
