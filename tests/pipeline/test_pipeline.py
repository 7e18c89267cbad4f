"""examples/pipeline with the real ZooKeeper, Kafka and Samza: ./dev test pipeline

Each test has hosts of its own (system/hosts.py), without a way to the internet. Run one with
    GRAPEVINE_BINARY=build/dev/grapevine python3 tests/pipeline/test_pipeline.py -k grows
"""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "system"))

from hosts import CLONE, Network, Terminal, wait_until
from pages import CHECKOUT
from reading import Reader

PATIENCE = 300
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
        print(f"logs: {folder}\nreplay: python3 {sys.argv[0]} -k {folder.name}")

    def traces(self) -> set[pathlib.Path]:
        """Processes and files."""
        patterns = ("proc/[0-9]*", "tmp/*", "root/*", "mnt/changes/root/grapevine/files/*")
        return {path for pattern in patterns for path in self.root.glob(pattern)}

    def shell(self, command: str, code: int = 0) -> str:
        self.second.begin(command)
        self.assertEqual(self.second.exit_code(PATIENCE), code, f"{command}\n{self.second.shown()}")
        return self.second.shown()

    def expect(self, pattern: str) -> None:
        wait_until(lambda: re.search(pattern, self.first.shown()), 30)
        self.assertRegex(self.first.shown(), pattern)

    def settle(self, size: str) -> str:
        """And then lines must flow, and all must be counted once."""
        table = self.shell(f"{RUN} wait")
        self.assertIn(f"settled: {size}", table)
        before = int(self.shell(f"{RUN} check").split()[0])
        self.assertTrue(wait_until(lambda: int(self.shell(f"{RUN} check").split()[0]) > before, 60))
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
        self.assertRegex(self.settle("2/2/1/1"),
                         r"samza-2 .* working +zookeeper-2 zookeeper-3 kafka-2 kafka-3\n")
        print(f"at most {self.memory_mib} MiB")
        self.assertIn(self.memory_mib, range(500, MEMORY_MIB_MAX))

        # The check can fail: this line goes in for a second time.
        line = self.shell(f"curl {INGEST}/counts").splitlines()[0].removeprefix("1 ")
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
        self.settle("1/1/1/1")
        self.shell(f"{RUN} start zookeeper-1 kafka-1")
        self.settle("2/2/1/1")
        self.assertIn("2 fig", self.shell(f"curl {INGEST}/counts").splitlines())
        self.first.press_ctrl_c()
        self.assertEqual(self.first.exit_code(PATIENCE), 0)
        self.assertEqual(self.traces(), self.before)


class Pages(unittest.TestCase):
    """test_documents.py reads them only as far as they need no Java."""

    def read(self, page: str) -> None:
        Reader(page, (CHECKOUT / page).read_text(), None, patience=PATIENCE).read()

    def test_the_tutorial(self) -> None:
        self.read("docs/tutorial/pipeline.md")

    def test_the_guide_with_two_hosts(self) -> None:
        self.read("docs/guide/pipeline.md")


if __name__ == "__main__":
    subprocess.run([CHECKOUT / "examples/pipeline/fetch"], check=True)
    if os.geteuid() != 0:
        os.execlp("unshare", "unshare", "--user", "--map-root-user", sys.executable, *sys.argv)
    unittest.main(verbosity=2)
