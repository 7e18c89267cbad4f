"""examples/pipeline with the real ZooKeeper, Kafka and Samza: ./dev test pipeline

Each test has hosts of its own (harness/hosts.py), without a way to the internet. Run one with
    examples/pipeline/fetch && pytest-3 tests/pipeline -k grows
"""

import contextlib
import itertools
import os
import pathlib
import re
import shutil
import threading
import time
import unittest
from collections.abc import Collection

import pytest

from harness.daemons import CHECKOUT
from harness.hosts import CLONE, Network, Terminal
from harness.reading import Reader
from harness.waiting import SLOWNESS, eventually

pytestmark = [pytest.mark.root, pytest.mark.timeout(2400)]

WAIT_SECONDS = 300
PATIENCE = WAIT_SECONDS * SLOWNESS
MEMORY_MIB_MAX = 1536
RUN = f"{CLONE}/examples/pipeline/run"
INGEST = "http://127.0.0.41:8090"


class Run(unittest.TestCase):
    def setUp(self) -> None:
        host = self.enterContext(Network()).host("alpha")
        self.root = pathlib.Path(f"/proc/{host.first_process}/root")
        self.first = self.enterContext(contextlib.closing(Terminal(host)))
        self.second = self.enterContext(contextlib.closing(Terminal(host)))
        self.first.begin("true")
        self.first.exit_code(PATIENCE)
        self.shell("true")
        self.before = self.traces()
        self.memory_mib = 0
        self.ensembles_checked = 1
        self.begun = time.monotonic()
        self.first.begin(RUN)
        self.addCleanup(self.keep_logs)
        self.expect("ingest-1 starts")

    def keep_logs(self) -> None:
        folder = CHECKOUT / "build/log/pipeline" / self._testMethodName
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (folder / "run.txt").write_text(self.first.shown(0))
        for log in self.root.glob("tmp/*/*/log"):
            shutil.copy(log, folder / f"{log.parent.name}.txt")
        print(f"logs: {folder}")

    def traces(self) -> set[pathlib.Path]:
        """Processes and files."""
        patterns = ("proc/[0-9]*", "tmp/*", "root/*", "mnt/changes/root/grapevine/files/*")
        return {path for pattern in patterns for path in self.root.glob(pattern)}

    def shell(self, command: str, code: int = 0) -> str:
        self.second.begin(command)
        self.assertEqual(self.second.exit_code(PATIENCE), code, f"{command}\n{self.second.shown()}")
        return self.second.shown()

    def expect(self, pattern: str) -> None:
        eventually(lambda: re.search(pattern, self.first.shown()),
                   lambda: f"{pattern} in {self.first.shown()}", seconds=30)

    def logs(self, role: str) -> str:
        return "".join(log.read_text() for log in self.root.glob(f"tmp/*/{role}-*/log"))

    def ensembles(self) -> list[set[int]]:
        """All that there ever were, in order: ZooKeeper keeps a file for each version."""
        versions = {int(file.suffix[1:], 16): set(map(int, re.findall(r"127.0.0.1(\d):2888", text)))
                    for file in self.root.glob("tmp/*/*/zoo.cfg.dynamic.[0-9a-f]*[0-9a-f]")
                    if (text := file.read_text())}
        return [versions[version] for version in sorted(versions)]

    def check_ensembles(self, down: Collection[int] = ()) -> None:
        """Since the last call, no ZooKeeper has lost its vote but those that were taken down."""
        ensembles = self.ensembles()
        self.assertGreaterEqual(len(ensembles), self.ensembles_checked)
        for old, new in itertools.pairwise(ensembles[self.ensembles_checked - 1:]):
            self.assertLessEqual(old - new, set(down), ensembles)
        self.ensembles_checked = len(ensembles)

    def wait(self, size: str, down: Collection[int] = ()) -> str:
        table = self.shell(f"{RUN} wait")
        self.assertIn(f"settled: {size}", table)
        self.check_ensembles(down)
        # So the files are complete enough to show the present ensemble.
        listed = re.findall(r"^zookeeper-(\d)", table, re.M)
        self.assertEqual(self.ensembles()[-1], set(map(int, listed)))
        return table

    def end(self, how: str, *machines: str) -> None:
        shown = self.first.shown_bytes
        self.shell(f"{RUN} {how} {' '.join(machines)}")
        for machine in machines:
            eventually(lambda: f"{machine} is off" in self.first.shown(shown), machine,
                       seconds=WAIT_SECONDS)

    def settle(self, size: str, down: Collection[int] = ()) -> str:
        """And then lines must flow, and all must be counted once."""
        table = self.wait(size, down)
        before = int(self.shell(f"{RUN} check").split()[0])
        eventually(lambda: int(self.shell(f"{RUN} check").split()[0]) > before)
        print(f"{time.monotonic() - self.begun:4.0f} s {size}: {self.second.shown().strip()}",
              flush=True)
        return table

    def watch_memory(self, ended: threading.Event) -> None:
        """Pss counts a page that processes share once."""
        while not ended.wait(2):
            kib = 0
            for process in filter(str.isdigit, os.listdir(self.root / "proc")):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    text = (self.root / f"proc/{process}/smaps_rollup").read_text()
                    kib += sum(map(int, re.findall(r"^Pss: +(\d+)", text, re.M)))
            self.memory_mib = max(self.memory_mib, kib // 1024)

    def test_it_grows_and_loses_its_first_machines_and_counts_each_line_once(self) -> None:
        ended = threading.Event()
        self.addCleanup(ended.set)
        threading.Thread(target=self.watch_memory, args=[ended]).start()
        self.settle("1/1/1/1")
        self.shell(f"{RUN} add zookeeper zookeeper kafka kafka samza")
        self.settle("3/3/2/1")
        self.shell(f"{RUN} kill zookeeper-1 kafka-1 samza-1")
        self.assertRegex(self.settle("2/2/1/1", down=[1]),
                         r"samza-2 .* working +zookeeper-2 zookeeper-3 kafka-2 kafka-3\n")
        print(f"at most {self.memory_mib} MiB")
        self.assertIn(self.memory_mib, range(500, MEMORY_MIB_MAX))

        # The check can fail: this line goes in for a second time.
        # While Kafka changes the leader of a partition, /counts asks to try again.
        counts = self.shell(f"until curl -s {INGEST}/counts | grep '^1 '; do sleep 0.2; done")
        line = counts.splitlines()[0].removeprefix("1 ")
        self.shell(f"curl -d '{line}' {INGEST}/lines")
        self.shell(f"until curl {INGEST}/counts | grep -x '2 {line}'; do sleep 0.2; done")
        self.assertIn(" 1 too often", self.shell(f"{RUN} check", 1))

        self.expect("reconfig: the ensemble is zookeeper-., zookeeper-., because .*zookeeper-1")
        self.expect("spread .* over kafka-., kafka-., kafka-., because")
        self.expect("ingest-1: wrote brokers and restarted, because kafka-1 is dead")
        self.shell(f"{RUN} stop")
        self.assertEqual(self.first.exit_code(PATIENCE), 0)
        self.assertEqual(self.traces(), self.before)

    def refuse_bad_input(self) -> None:
        for command, cause in (("", "runs already"), ("add kafka flink", "is not a role"),
                               ("add" + " kafka" * 9, "at most 9"),
                               ("add" + " samza" * 6, "at most 6"),
                               ("add " + "x" * 4086, "too long"),
                               ("kill kafka-1 kafka-2", "'kafka-2' is not a machine that runs"),
                               ("start kafka-1", "is not a machine that has ended")):
            self.assertRegex(self.shell(f"{RUN} {command}", 1), f"{cause}.*\n  cure: ")
        post = f"| curl --data-binary @- {INGEST}/lines"
        self.assertIn("accepted 1", self.shell(f"printf %65536s {post}"))
        self.assertIn("too long", self.shell(f"printf %65537s {post}", 22))
        self.assertIn("not UTF-8", self.shell(rf"printf 'fig\n\xff' {post}", 22))
        self.assertIn("accepted 2", self.shell(rf"printf '\xef\xbb\xbffig\r\n\r\nfig' {post}"))

    def test_machines_leave_in_order_and_return_and_ctrl_c_leaves_nothing(self) -> None:
        self.settle("1/1/1/1")
        self.refuse_bad_input()
        self.shell(f"{RUN} add zookeeper kafka ingest")
        self.settle("2/2/1/2")
        self.shell(f"{RUN} stop zookeeper-1 kafka-1 ingest-2")
        self.settle("1/1/1/1", down=[1])
        self.shell(f"{RUN} start zookeeper-1 kafka-1")
        self.settle("2/2/1/1")
        self.assertIn("2 fig", self.shell(f"curl {INGEST}/counts").splitlines())
        self.first.press_ctrl_c()
        self.assertEqual(self.first.exit_code(PATIENCE), 0)
        self.assertEqual(self.traces(), self.before)

    def test_it_stops_and_starts_again_and_counts_each_line_once(self) -> None:
        zookeepers = ["zookeeper-1", "zookeeper-2", "zookeeper-3"]
        others = ["ingest-1", "samza-1", "kafka-1", "kafka-2"]

        def start(*machines: str) -> None:
            self.shell(f"{RUN} start {' '.join(machines)}")

        def start_all() -> None:
            self.check_ensembles(down=[1, 2, 3])
            start(*others, *zookeepers)
            self.settle("3/2/1/1")

        self.shell(f"{RUN} add zookeeper zookeeper kafka")
        self.settle("3/2/1/1")

        # One after the other, so only the last ZooKeeper is left to vote.
        for machine in others + zookeepers:
            self.end("stop", machine)
        self.assertEqual(self.ensembles()[-1], {3})
        self.check_ensembles(down=[1, 2])
        # The broker that stopped first returns first. It is not in sync, so a move to it waits.
        shown = self.first.shown_bytes
        start("kafka-1", *zookeepers)
        eventually(lambda: re.search(r"over kafka-1(, because|\n)", self.first.shown(shown)),
                   seconds=WAIT_SECONDS)
        start("kafka-2", "samza-1", "ingest-1")
        self.settle("3/2/1/1")

        # Without ZooKeeper the brokers cannot end, and are killed.
        killed = self.logs("kafka").count("has not ended in time")
        self.end("stop", *zookeepers)
        self.end("stop", *others)
        self.assertGreater(self.logs("kafka").count("has not ended in time"), killed)
        start_all()

        # A power failure, after which one ZooKeeper has an outdated ensemble.
        self.end("kill", "zookeeper-1")
        eventually(lambda: self.ensembles()[-1] == {2, 3}, seconds=WAIT_SECONDS)
        self.end("kill", *zookeepers[1:], *others)
        start_all()
        print("the ensembles:", *self.ensembles())

    def signal(self, name: str, machine: str, *command: str) -> None:
        """To the process of this machine whose command line begins so."""
        found = []
        for process in self.root.glob("proc/[0-9]*"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                words = (process / "cmdline").read_text().split("\0")
                # The guard of a program has the command line of its parent.
                is_guard = (process / "comm").read_text() == "gv-guard\n"
                if tuple(words[:len(command)]) == command and not is_guard:
                    found += [process.name] * ((process / "cwd").readlink().name == machine)
        self.assertEqual(len(found), 1, command)
        self.shell(f"kill -{name} {found[0]}")

    def test_a_zookeeper_keeps_its_vote_until_its_machine_leaves_or_it_is_down(self) -> None:
        self.end("kill", "kafka-1", "samza-1", "ingest-1")
        self.shell(f"{RUN} add zookeeper zookeeper")
        self.wait("3/0/0/0")

        # The second is drained, and the third is between two starts. The vote of the fourth shows
        # that the handler has run since.
        second = "--url unix:$(echo /tmp/*/zookeeper-2/daemon/api.sock)"
        self.shell(f"grapevine service drain zookeeper --wait 1h {second}")
        self.signal("STOP", "zookeeper-3", "grapevine", "render")
        self.signal("KILL", "zookeeper-3", "java")
        self.shell(f"{RUN} add zookeeper")
        eventually(lambda: 4 in self.ensembles()[-1], seconds=WAIT_SECONDS)
        self.check_ensembles()
        self.signal("CONT", "zookeeper-3", "grapevine", "render")

        # A drain outlasts a restart of the machine, and must not keep the server from voting.
        self.end("stop", "zookeeper-2")
        self.assertEqual(self.ensembles()[-1], {1, 3, 4})
        self.check_ensembles(down=[2])
        self.shell(f"{RUN} start zookeeper-2")
        eventually(lambda: 2 in self.ensembles()[-1], seconds=WAIT_SECONDS)
        self.shell(f"grapevine service restore zookeeper {second}")
        self.wait("4/0/0/0")

        # The overlay declares the first one dead, although only its daemon is away.
        self.signal("STOP", "zookeeper-1", "grapevine", "agent")
        eventually(lambda: 1 not in self.ensembles()[-1] or
                   "127.0.0.11 runs without" in self.logs("zookeeper"), seconds=WAIT_SECONDS)
        self.check_ensembles()
        self.end("kill", "zookeeper-1")
        self.wait("3/0/0/0", down=[1])
        print("the ensembles:", *self.ensembles())


class Pages(unittest.TestCase):
    """test_documents.py reads the page only as far as it needs no Java."""

    PAGE = "docs/tutorial/pipeline.md"

    def setUp(self) -> None:
        # The last part needs systemd: tests/packaging/test_pipeline_hosts.py.
        text, _ = (CHECKOUT / self.PAGE).read_text().split("## Real hosts")
        self.steps, self.rest = text.split("## Run it with one command")

    def read(self, text: str) -> None:
        Reader(self.PAGE, text, None, patience=PATIENCE).read()

    def test_the_tutorial(self) -> None:
        self.read(self.steps)

    def test_the_guide_with_two_hosts(self) -> None:
        # The empty lines keep the line numbers of a failure right.
        self.read("\n" * self.steps.count("\n") + self.rest)
