"""What examples/pipeline does without Java. tests/pipeline has the rest."""

import http.server
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from unittest import mock

import pytest

from harness.daemons import CHECKOUT, environment, run
from harness.pages import read_examples


PIPELINE = CHECKOUT / "examples/pipeline"
sys.path.append(str(PIPELINE / "python"))
import traffic


class Ingest(http.server.BaseHTTPRequestHandler):
    """Does not answer the second line."""

    lines: list[bytes] = []

    def do_POST(self) -> None:
        self.lines.append(self.rfile.readline())
        if len(self.lines) != 2:
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\naccepted 1\n")


class Parts(unittest.TestCase):
    @pytest.mark.smoke
    def test_a_lost_line_and_a_repeated_one_do_not_cancel_out(self) -> None:
        self.assertEqual(traffic.Tally.of(5, {4, 5}, {1: 1, 3: 2, 4: 1}),
                         traffic.Tally(accepted=3, once=1, waiting=1, repeated=1, unanswered=2))

    def test_no_line_is_sent_twice_and_none_beyond_the_limit(self) -> None:
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Ingest))
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        sender = traffic.Traffic()
        with mock.patch("traffic.LINES_MAX", 3):
            sender.send_next([])
            for _ in range(4):
                sender.send_next([f"127.0.0.1:{server.server_port}"])
        self.assertEqual(Ingest.lines, [b"line 1\n", b"line 2\n", b"line 3\n"])
        self.assertEqual((sender.sent, sender.unanswered), (3, {2}))

    def test_the_roles_are_valid_and_the_tutorial_quotes_them(self) -> None:
        lines = set()
        for role in PIPELINE.glob("roles/*.toml"):
            lines |= set(role.read_text().splitlines())
            with tempfile.NamedTemporaryFile() as copy:
                shutil.copyfile(role, copy.name)
                code, _, errors = run("render", "--check", "--config", copy.name)
            self.assertEqual(code, 0, errors)
        for block in read_examples("", (CHECKOUT / "docs/tutorial/pipeline.md").read_text()):
            if block.kind == "text" and "=" in block.text:
                self.assertEqual(set(block.text.splitlines()) - lines, set())

    def test_wrong_commands_name_cause_and_cure(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for command, cause in (("machine", "needs a name"),
                               ("machine flink-1 127.0.0.2", "is not ROLE-NUMBER"),
                               (f"machine kafka-{'1' * 17} 127.0.0.2", "is not ROLE-NUMBER"),
                               ("machine kafka-1 0.0.0.0", "is not the IPv4 address"),
                               ("machine kafka-1 127.0.0.2", "INVITATION is not set"),
                               ("run add kafka", "does not run")):
            program, *words = command.split()
            done = subprocess.run([PIPELINE / program, *words], cwd=folder, capture_output=True,
                                  env=environment(TMPDIR=folder, INVITATION=""), text=True)
            self.assertNotEqual(done.returncode, 0)
            self.assertRegex(done.stderr, f"{cause}.*\n  cure: ")
