"""A power cut between any two writes, and a disk that turns read-only: nothing is lost.

A library records what a daemon does to its database. From each beginning of that journal the test
makes the files that a power cut could leave, and starts a daemon on them. GRAPEVINE_SOAK=1 tries
all beginnings, otherwise those that end with an acknowledgement and a random few.
"""

import collections
import contextlib
import io
import os
import pathlib
import random
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest

from harness.agents import Agent, end
from harness.claims import SOAK, check
from harness.state_files import to_first_layout
from harness.waiting import Failed, eventually

pytestmark = [pytest.mark.scenario, pytest.mark.soak]

SOURCE = pathlib.Path(__file__).parent / "stand_ins/recorded_disk.c"
ARGUMENTS = ("--overlay", "demo", "--bind", "127.0.0.1:0")
SAMPLE = 10
CHANGES: list[tuple[str, str, Any]] = [
    ("PUT", "/state/color", {"value": "green"}),
    ("PUT", "/state/hits", {"add": 3}),
    ("PUT", "/record/role", {"value": "web"}),
    ("PUT", "/state/hosts", {"elements_add": ["a", "b"]}),
    ("POST", "/state", {"values": {"small": "s", "wide": "w" * 9000}}),
    ("DELETE", "/state/color", None),
    ("PUT", "/services/web", {"port": 80}),
    ("PUT", "/services/web/maintenance", {"reason": "repairs"}),
]


class Operation(NamedTuple):
    kind: str
    name: str
    argument: int
    content: bytes


class File:
    def __init__(self, content: bytes = b"") -> None:
        self.content = bytearray(content)
        self.unsynced: list[Operation] = []

    def apply(self, operation: Operation) -> None:
        at = operation.argument
        self.content = self.content.ljust(at, b"\0")
        stop = None if operation.kind == "truncate" else at + len(operation.content)
        self.content[at:stop] = operation.content


def after_cut(before: dict[str, bytes], done: list[Operation], luck: float) -> dict[str, bytes]:
    """What was not synced is on the disk with the probability `luck`, some of it torn."""
    names = collections.defaultdict(File, {name: File(data) for name, data in before.items()})
    folders = [dict(names)]  # The states of the folder since its last sync.
    for operation in done:
        if operation.name == "state":
            folders.clear()
        elif operation.kind == "unlink":
            names.pop(operation.name, None)
        elif operation.kind == "rename":
            names[os.path.basename(operation.content.decode())] = names.pop(operation.name)
        elif operation.kind == "sync":
            file = names[operation.name]
            while file.unsynced:
                file.apply(file.unsynced.pop(0))
        else:
            names[operation.name].unsynced.append(operation)
        folders.append(dict(names))
    folder = random.choice(folders) if random.random() < luck else folders[0]
    for file in folder.values():
        for operation in file.unsynced:
            if random.random() < luck:
                kept = random.choice([512, None, None])
                file.apply(operation._replace(content=operation.content[:kept]))
    return {name: bytes(file.content) for name, file in folder.items()}


def journal_of(agent: Agent) -> list[Operation]:
    journal = io.BytesIO((agent.folder / "journal").read_bytes())
    operations = []
    while (line := journal.readline()).endswith(b"\n"):
        kind, name, argument, count = line.decode().split()
        operations.append(Operation(kind, name, int(argument), journal.read(int(count))))
    return operations


@contextlib.contextmanager
def recorded() -> Iterator[Agent]:
    with tempfile.TemporaryDirectory(prefix="gv-system-") as folder:
        library = f"{folder}/recorded_disk.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, SOURCE, "-ldl"], check=True)
        agent = Agent(*ARGUMENTS, folder=os.path.realpath(folder))
        agent.variables = {"LD_PRELOAD": library, "RECORDED_DISK": str(agent.folder)}
        try:
            yield agent.start()
        finally:
            end(agent)


def contents(agent: Agent) -> Any:
    record = {item["key"]: item["value"]
              for item in agent.ask_overlay("GET", "/record").json["items"]}
    services = [(own["service"]["id"], own.get("maintenance"))
                for own in agent.ask_overlay("GET", "/local-services").json["services"]]
    return (agent.view()["id"], record.get("role"), agent.ask_overlay("GET", "/state").json,
            services)


def change_all(agent: Agent) -> dict[int, Any]:
    """What was acknowledged, by the length of the journal at that time."""
    acknowledged = {len(journal_of(agent)): contents(agent)}
    for method, path, body in CHANGES:
        answer = agent.ask_overlay(method, path, body)
        if answer.status >= 300:
            raise Failed(answer.text)
        length = len(journal_of(agent))
        acknowledged[length] = contents(agent)
    return acknowledged


def check_cuts(before: dict[str, bytes], journal: list[Operation],
               acknowledged: dict[int, Any]) -> None:
    cuts = [(length, luck) for length in range(len(journal) + 1) for luck in (0, 0.7)]
    if not SOAK:
        cuts = random.sample(cuts, SAMPLE) + [(length, 0) for length in acknowledged]
    for length, luck in cuts:
        agent = Agent(*ARGUMENTS)
        agent.state.mkdir(0o700)
        for name, content in after_cut(before, journal[:length], luck).items():
            (agent.state / name).write_bytes(content)
        with agent:
            found = contents(agent)
        earlier = [state for at, state in acknowledged.items() if at <= length]
        later = [state for at, state in acknowledged.items() if at > length]
        if earlier and found not in earlier[-1:] + later[:1]:
            raise Failed(f"cut after {length} operations: {found} instead of {earlier[-1]}")
    check(len(journal) > 20, f"{len(cuts)} cuts in {len(journal)} operations lose nothing")


def test_from_the_first_start_to_the_end() -> None:
    with recorded() as agent:
        acknowledged = change_all(agent)
        agent.stop()
        check_cuts({}, journal_of(agent), acknowledged)


def test_while_an_old_folder_is_converted() -> None:
    with recorded() as agent:
        change_all(agent)
        held = contents(agent)
        agent.stop()
        to_first_layout(agent.state / "state.db")
        before = {"state.db": (agent.state / "state.db").read_bytes()}
        (agent.folder / "journal").unlink()
        agent.start()
        eventually(lambda: "was migrated" in agent.log(), "the folder is converted")
        check_cuts(before, journal_of(agent), {0: held})


def test_a_disk_that_turns_read_only() -> None:
    with recorded() as agent:
        change_all(agent)
        (agent.folder / "read-only").touch()
        refused = agent.ask_overlay("PUT", "/state/during", {"value": "d"})
        check(refused.status >= 400 and "Read-only" in refused.text, "a write is refused",
              refused.text)
        services = contents(agent)[-1]
        statuses = [agent.ask_overlay("PUT", f"/services/{name}", {"port": 81}).status
                    for name in ("web", "db")]
        web = agent.ask_overlay("GET", "/local-services/web").json["service"]
        check(min(statuses) >= 400 and contents(agent)[-1] == services and web["port"] == 80,
              "a refused registration changes nothing", statuses, contents(agent), web)
        check(agent.ask("GET", "/v1/ready").status == 503, "the daemon is not ready")
        check(agent.ask_overlay("GET", "/state/hits").json["count"] == 3, "reads continue")
        (agent.folder / "read-only").unlink()
        eventually(lambda: agent.ask_overlay("PUT", "/state/after", {"value": "a"}).status == 200,
                   "writes work again", seconds=20)
        held = contents(agent)
        (agent.folder / "read-only").touch()
        agent.stop()
        (agent.folder / "read-only").unlink()
        check(contents(agent.start()) == held, "nothing is lost by a stop on a read-only disk")
