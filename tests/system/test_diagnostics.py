"""What the daemon writes for its operator stays readable: the line of a crash, and metrics."""

import json
import os
import signal
import subprocess
import urllib.request

import pytest

from checked import ChecksTest
from harness.daemons import BINARY
from harness.waiting import PATIENCE


class Diagnostics(ChecksTest):
    def crash(self, number: signal.Signals, *flags: str) -> str:
        self.start(*flags)
        self.ask("GET", "health")
        self.assertEqual(self.daemon.stop(number), -number)
        [line] = [line for line in self.daemon.log().splitlines() if "has crashed" in line]
        return line

    @pytest.mark.smoke
    def test_the_addresses_of_a_crash_resolve_to_functions(self) -> None:
        line = self.crash(signal.SIGSEGV)
        self.assertRegex(line, r"^\d{4}-\S{18}Z error crash: grapevine \d.* with SIGSEGV")
        addresses = [word for word in line.split() if word.startswith("0x")]
        symbols = os.environ.get("GRAPEVINE_SYMBOLS", BINARY)
        names = subprocess.check_output(["addr2line", "-Cfipe", symbols, *addresses], text=True)
        self.assertIn("run_agent", names)

    def test_a_crash_keeps_the_format_of_the_log(self) -> None:
        line = json.loads(self.crash(signal.SIGABRT, "--log-format", "json"))
        self.assertEqual(list(line), ["time", "level", "area", "message"])
        self.assertIn("SIGABRT", line["message"])

    def test_names_in_latin_1_leave_the_metrics_valid(self) -> None:
        for name in (b"caf\xe9.toml", b"caf\xe8.toml"):
            (self.files / os.fsdecode(name)).write_text("no TOML")
        self.start()
        with urllib.request.urlopen(self.daemon.url + "/metrics", timeout=PATIENCE) as answer:
            text = answer.read().decode()
        self.assertIn(r"caf\\xe9.toml", text)
        self.assertIn(r"caf\\xe8.toml", text)
        done = subprocess.run(["promtool", "check", "metrics"], input=text, text=True,
                              capture_output=True, check=False)
        self.assertIn(done.returncode, (0, 3), done.stderr)  # 3 is advice on names.
