"""kill -9 at random moments of writing: nothing that was acknowledged is lost.

Three threads set keys of the record and of the shared map, and create and remove overlays over the
API; each answer is noted when it is here. The daemon is killed, started again, and asked for
everything that it acknowledged.
"""

import http.client
import random
import threading
import time

import pytest

from harness.agents import KEY, agents
from harness.claims import SEED, SOAK, check, tell
from harness.waiting import PATIENCE, Failed, eventually

pytestmark = [pytest.mark.scenario, pytest.mark.sanitized, pytest.mark.soak]

ROUNDS = 200 if SOAK else 50
KEYS = 40
OVERLAYS_MAX = 6


class Writer(threading.Thread):
    """Asks until the daemon is gone. A question without an answer may or may not have happened."""

    def __init__(self, agent, dice):
        super().__init__(daemon=True)
        self.agent, self.dice, self.token = agent, dice, agent.token
        self.failure = None

    def ask(self, method, path, body=None):
        answer = self.agent.ask(method, path, body, token=self.token)
        if answer.status >= 300:
            raise Failed(f"{method} {path}: {answer.status} {answer.text}")

    def run(self):
        try:
            while True:
                self.step()
        except (OSError, http.client.HTTPException):
            pass  # Killed.
        except Failed as failure:
            self.failure = failure


class Records(Writer):
    """`acknowledged`: key to value or None; `open_questions`: what else it may be."""

    path, listed = "/record", "items"

    def __init__(self, agent, dice, acknowledged):
        super().__init__(agent, dice)
        self.acknowledged, self.open = acknowledged, {}
        self.count = 0

    def step(self):
        key = f"k{self.dice.randrange(KEYS)}"
        erases = self.dice.random() < 0.2 and self.acknowledged.get(key) is not None
        value = None if erases else f"{self.dice.randrange(1 << 40)}"
        self.open[key] = value
        if erases:
            self.ask("DELETE", f"/v1/overlays/demo{self.path}/{key}")
        else:
            self.ask("PUT", f"/v1/overlays/demo{self.path}/{key}", {"value": value})
        self.acknowledged[key] = value
        del self.open[key]
        self.count += 1


class SharedMap(Records):
    path, listed = "/state", "entries"


class Overlays(Writer):
    def __init__(self, agent, dice, acknowledged):
        super().__init__(agent, dice)
        self.acknowledged, self.open = acknowledged, set()
        self.count = 0

    def step(self):
        if len(self.acknowledged) < OVERLAYS_MAX and self.dice.random() < 0.7:
            name = f"o{self.dice.randrange(1 << 30)}"
            self.open.add(name)
            self.ask("POST", "/v1/overlays", {"name": name, "bind": "127.0.0.1:0"})
            self.acknowledged.add(name)
        elif self.acknowledged:
            name = self.dice.choice(sorted(self.acknowledged))
            self.open.add(name)
            self.acknowledged.discard(name)
            self.ask("DELETE", f"/v1/overlays/{name}")
        else:
            return
        self.open.discard(name)
        self.count += 1


def compare_keys(agent, records):
    kept = {item["key"]: item["value"]
            for item in agent.ask_overlay("GET", records.path).json[records.listed]}
    for key in set(records.acknowledged) | set(kept):
        allowed = [records.acknowledged.get(key)]
        if key in records.open:
            allowed.append(records.open[key])
        if kept.get(key) not in allowed:
            raise Failed(f"{records.path}/{key} is {kept.get(key)}, acknowledged was {allowed}")
        records.acknowledged[key] = kept.get(key)


def compare(agent, records, overlays, entries):
    compare_keys(agent, records)
    compare_keys(agent, entries)
    names = {view["name"] for view in agent.ask("GET", "/v1/overlays").json["overlays"]} - {"demo"}
    lost = overlays.acknowledged - names
    risen = names - overlays.acknowledged - overlays.open
    if lost or risen:
        raise Failed(f"overlays lost: {lost}, that nobody acknowledged: {risen}")
    overlays.acknowledged.clear()
    overlays.acknowledged.update(names)


def test_nothing_acknowledged_is_lost():
    dice = random.Random(SEED)
    records, overlays, entries = {}, set(), {}
    written = made = shared = 0
    with agents({"d1": ["--overlay", "demo", "--key", KEY, "--profile", "fast",
                        "--bind", "127.0.0.1:0"]}) as daemons:
        agent = daemons["d1"]
        view = agent.view()
        begun = time.monotonic()
        for number in range(1, ROUNDS + 1):
            writers = [Records(agent, random.Random(dice.random()), records),
                       Overlays(agent, random.Random(dice.random()), overlays),
                       SharedMap(agent, random.Random(dice.random()), entries)]
            for writer in writers:
                writer.start()
            if number % 5 == 0:
                # On a slow machine the random time alone would leave too little to lose.
                eventually(lambda: all(writer.count > least or not writer.is_alive()
                                       for writer, least in zip(writers, (5, 1, 5))),
                           "writes are acknowledged")
            time.sleep(dice.uniform(0, 0.25))
            agent.kill()
            for writer in writers:
                writer.join(PATIENCE)
                if writer.failure:
                    raise writer.failure
            agent.start()
            now = agent.view()
            if now["id"] != view["id"] or now["incarnation"] <= view["incarnation"]:
                raise Failed(f"round {number}: {view['id']} incarnation {view['incarnation']} "
                             f"became {now['id']} {now['incarnation']}")
            view = now
            compare(agent, *writers)
            written += writers[0].count
            made += writers[1].count
            shared += writers[2].count
        tell(f"{ROUNDS} kills in {time.monotonic() - begun:.1f} s, {written} record writes and "
             f"{made} overlay changes acknowledged; incarnation {view['incarnation']}")
        check(True, "the store opens and the same identity comes back, each time")
        check(True, "each restart has a higher incarnation")
        check(written > ROUNDS, "no acknowledged record key is lost", written)
        check(shared > ROUNDS, f"none of {shared} acknowledged writes of the map is lost")
        check(made > ROUNDS / 5, "no acknowledged overlay is lost or comes back", made)
