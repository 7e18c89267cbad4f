"""Overlays are created, changed, removed, left, reloaded and copied at random instants, by several
clients at once, and the daemon is ended and started in between: it ends only when it is asked to.

Run with a daemon that has sanitizers, this finds what threads do to each other. For an hour, or as
many seconds as GRAPEVINE_SOAK_SECONDS says:

    GRAPEVINE_SOAK=1 GRAPEVINE_BINARY=build/tsan/grapevine pytest-3 tests/system/test_changes.py
"""

import collections
import http.client
import os
import random
import signal
import threading
import time

import pytest

from harness.agents import KEY, agents
from harness.claims import SEED, SOAK, check, tell
from harness.daemons import free_port
from harness.waiting import PATIENCE, Failed, eventually

pytestmark = [pytest.mark.scenario, pytest.mark.sanitized]

SECONDS = int(os.environ.get("GRAPEVINE_SOAK_SECONDS", "3600")) if SOAK else 12
NAMES = ["a", "b", "c"]  # Few, so that successors meet their predecessors.
# What a change that meets another one may be refused with. Never 500: that is a bug.
REFUSALS = {400, 404, 409, 422, 429, 503}


class Client(threading.Thread):
    """Asks one daemon for random things until `is_over`."""

    def __init__(self, agent, seed, ports, peer):
        super().__init__(daemon=True)
        self.agent, self.dice, self.ports, self.peer = agent, random.Random(seed), ports, peer
        self.is_over, self.failure = False, None
        self.answers = collections.Counter()

    def ask(self, method, path, body=None, agent=None):
        answer = (agent or self.agent).ask(method, path, body, timeout=PATIENCE)
        self.answers[f"{method} {answer.status}"] += 1
        if answer.status >= 300 and answer.status not in REFUSALS:
            raise Failed(f"{method} {path} {body}: {answer.status} {answer.text}")
        return answer

    def create(self, name):
        self.ask("POST", "/v1/overlays", {
            "name": name, "keys": [KEY], "bind": f"127.0.0.1:{self.dice.choice(self.ports)}"})

    def change(self, name):
        self.ask("PATCH", f"/v1/overlays/{name}", self.dice.choice([
            {"profile": self.dice.choice(["fast", "lan"])}, {"labels": {"x": "1"}},
            {"bind": f"127.0.0.1:{self.dice.choice(self.ports)}"}]))

    def remove(self, name):
        self.ask("DELETE", f"/v1/overlays/{name}")

    def leave(self, name):
        self.ask("POST", f"/v1/overlays/{name}/leave")

    def rejoin(self, name):
        self.ask("POST", f"/v1/overlays/{name}/rejoin")

    def fill(self, name):
        """So that there is something to copy."""
        values = {f"k{i}": "x" * 1000 for i in range(200)}
        self.ask("POST", f"/v1/overlays/{name}/state", {"values": values})

    def copy(self, name):
        """The other daemon joins, copies the map, and leaves."""
        shown = self.ask("GET", f"/v1/overlays/{name}")
        if shown.status == 200 and shown.json["bind"]:
            self.ask("DELETE", f"/v1/overlays/{name}", agent=self.peer)
            self.ask("POST", "/v1/overlays", {"name": name, "keys": [KEY], "bind": "127.0.0.1:0",
                                              "seeds": [shown.json["bind"]]}, agent=self.peer)

    def read(self, name):
        self.ask("GET", f"/v1/overlays/{name}/members")
        self.ask("POST", f"/v1/overlays/{name}/sql", {"sql": "select * from members"})
        self.ask("GET", "/metrics")

    def run(self):
        actions = [self.create, self.create, self.change, self.remove, self.leave, self.rejoin,
                   self.fill, self.copy, self.read]
        while not self.is_over:
            try:
                self.dice.choice(actions)(self.dice.choice(NAMES))
            except (OSError, http.client.HTTPException):
                time.sleep(0.02)  # It is being restarted.
            except Failed as failure:
                self.failure = failure
                return


def rewrite(agent, dice, ports):
    """Another configuration: overlays come, go and swap their ports."""
    names = dice.sample(["file1", "file2"], dice.randrange(3))
    order = dice.sample(ports, len(names))
    text = "".join(f'[overlay.{name}]\nbind = "127.0.0.1:{port}"\nkeys = ["{KEY}"]\n'
                   for name, port in zip(names, order))
    (agent.folder / "grapevine.toml").write_text("[overlay]\n" + text)
    return names


def restart(agent, dice):
    """Ends it, starts it, ends it while it is starting, and starts it again."""
    check_end(agent, agent.stop(patience=30))
    agent.launch()
    time.sleep(dice.random() * 0.3)
    agent.process.send_signal(signal.SIGTERM)
    check_end(agent, agent.process.wait(PATIENCE))
    agent.start()


def check_end(agent, code):
    # 143 or -15: ended before it could listen to signals.
    if code not in (0, -signal.SIGTERM):
        raise Failed(f"the daemon ended with {code}: {agent.log()[-5000:]}")


def test_random_changes_end_no_daemon():
    dice = random.Random(SEED)
    with agents({"d1": [], "d2": []}) as daemons:
        agent, peer = daemons.values()
        ports = [free_port() for _ in range(3)]
        file_ports = [free_port() for _ in range(2)]
        clients = [Client(agent, dice.random(), ports, peer) for _ in range(3)]
        for client in clients:
            client.start()
        end = time.monotonic() + SECONDS
        reloads = restarts = 0

        def is_over():
            if any(client.failure for client in clients) or time.monotonic() > end + PATIENCE:
                return True
            # A slow machine continues until overlays were created and removed.
            return time.monotonic() > end and all(
                any(client.answers[answer] for client in clients)
                for answer in ("POST 201", "DELETE 204"))

        while not is_over():
            time.sleep(dice.random() * 0.4)
            if dice.random() < 0.1:
                restart(agent, dice)
                restarts += 1
            rewrite(agent, dice, file_ports)
            agent.process.send_signal(signal.SIGHUP)
            reloads += 1
        for client in clients:
            client.is_over = True
            client.join(PATIENCE)
            if client.failure:
                raise client.failure
        answers = sum((client.answers for client in clients), collections.Counter())
        tell(f"{reloads} reloads, {restarts} restarts, {dict(sorted(answers.items()))}")
        check(answers["POST 201"] > 0 and answers["DELETE 204"] > 0, "overlays came and went")

        # Two that were given the same port while one of them had left cannot both start again.
        for name in NAMES:
            agent.ask("DELETE", f"/v1/overlays/{name}", timeout=PATIENCE)
        names = rewrite(agent, dice, file_ports)
        agent.process.send_signal(signal.SIGHUP)

        def running():
            overlays = agent.ask("GET", "/v1/overlays").json["overlays"]
            return sorted(o["name"] for o in overlays if o["state"] == "running")

        eventually(lambda: running() == sorted(names), "the overlays of the file run", seconds=30)
        eventually(lambda: agent.ask("GET", "/v1/ready").status == 200, "it is ready", seconds=30)
        for daemon in daemons.values():
            check_end(daemon, daemon.stop(patience=30))
        check(True, "after all of it the daemons end as asked")
