"""`grapevine demo`: its numbers are plausible, and nothing of it remains, however it ends."""

import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest
import urllib.request

import pytest

from harness.daemons import BINARY, environment, run
from harness.waiting import becomes

pytestmark = pytest.mark.alone

LIMIT_SECONDS = 150


def processes_with(text):
    """Ids of processes whose environment contains `text`."""
    found = []
    for entry in pathlib.Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        try:
            if text in (entry / "environ").read_bytes().decode(errors="replace"):
                found.append(int(entry.name))
        except OSError:
            pass  # It has ended meanwhile.
    return found


class Demo(unittest.TestCase):
    def setUp(self):
        # All that a demo makes lies below TMPDIR, so this is where its traces are looked for.
        # The commands of other tests do not find a demo there.
        self.folder = tempfile.TemporaryDirectory(prefix="gv-demo-test-")
        self.addCleanup(self.folder.cleanup)

    def assert_nothing_remains(self):
        self.assertEqual(processes_with(self.folder.name), [])
        self.assertEqual(os.listdir(self.folder.name), [])

    def start(self, *arguments):
        return subprocess.Popen([BINARY, "demo", *arguments], stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True,
                                env=environment(TMPDIR=self.folder.name))

    def test_numbers_are_plausible(self):
        code, out, err = run("demo", "--members", "5", "--seconds", "0", "--json",
                             timeout=LIMIT_SECONDS, TMPDIR=self.folder.name, PATH="/nonexistent",
                             GRAPEVINE_URL="unix:/nonexistent", GRAPEVINE_STATE="/nonexistent")
        self.assertEqual(code, 0, err)
        numbers = json.loads(out)
        self.assertEqual(set(numbers), {
            "members", "converged_ms", "events_published", "events_delivered", "events_expected",
            "gaps", "detected_first_ms", "detected_last_ms", "rejoined_ms", "steps"})
        self.assertRegex(err, r"(?s)1\. .*d5, the seed.*2\. A message.*d5 reads green.*d5 is killed"
                              r".*reaches 4 of 4.*reads red.*5\. A program crashes.*&to=/walk")
        self.assertCountEqual(re.findall(r"(d\d) got it from d\d after", err),
                              ["d2", "d3", "d4", "d5"])
        steps = numbers["steps"]
        self.assertEqual(list(steps), ["crash", "silence", "rollout"])
        for step in steps.values():
            self.assertLess(step["requests_failed"], step["requests"], err)
            self.assertIn(f"{step['requests_failed']} of {step['requests']} failed", err)
        self.assertIn("crashed", " ".join(steps["crash"]["status"]))
        self.assertIn("d3 is dead", " ".join(steps["silence"]["status"]))
        self.assertEqual(steps["rollout"]["requests_failed"], 0, err)
        self.assertIn("3 of 3 instances", steps["rollout"]["status"][0])
        self.assertEqual(numbers["members"], 5)
        self.assertEqual(numbers["gaps"], 0)
        self.assertGreater(numbers["events_published"], 0)
        self.assertEqual(numbers["events_delivered"], numbers["events_expected"])
        # Four survivors expect everything, the fifth what was published while it was there.
        self.assertGreaterEqual(numbers["events_expected"], 4 * numbers["events_published"])
        self.assertLessEqual(numbers["events_expected"], 5 * numbers["events_published"])
        self.assertGreater(numbers["converged_ms"], 0)
        self.assertGreater(numbers["rejoined_ms"], 0)
        self.assertGreater(numbers["detected_first_ms"], 0)
        self.assertLessEqual(numbers["detected_first_ms"], numbers["detected_last_ms"])
        self.assert_nothing_remains()

    def test_with_two_members_its_link_and_commands_work_until_ctrl_c(self):
        demo = self.enterContext(self.start("--members", "2"))
        self.addCleanup(demo.kill)
        shown = ""
        for line in demo.stdout:
            shown += line
            if "until Ctrl-C" in line:
                break
        commands = shown.partition("another terminal:\n")[2].partition("\n\n")[0].splitlines()
        self.assertEqual(len(commands), 9, shown)
        tried = subprocess.run(["sh", "-c", "\n".join(commands)], env=environment(), text=True,
                               capture_output=True, check=True)
        self.assertRegex(tried.stdout,
                         r"(?s)hello\nred\n.*3 of 3 instances.*web-3.*v2.*crashed.*/ui/.*to=/lab")
        origin, code = re.search(r"(http://\S+)/ui/#login=(\S+)&to=/walk", shown).groups()
        login = urllib.request.Request(f"{origin}/v1/logins/redeem",
                                       json.dumps({"code": code}).encode(),
                                       {"Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(login) as answer:
            self.assertIn("token", json.load(answer))
        demo.send_signal(signal.SIGINT)
        self.assertEqual(demo.wait(LIMIT_SECONDS), 0, demo.stdout.read())
        self.assert_nothing_remains()

    def interrupt(self, number, after):
        demo = self.start("--members", "3")
        self.addCleanup(demo.stdout.close)
        for line in demo.stdout:
            if after in line:
                break
        demo.send_signal(number)
        output = demo.stdout.read()
        code = demo.wait(LIMIT_SECONDS)
        self.assert_nothing_remains()
        return code, output

    def interrupt_early(self, number, after):
        """Repeats it if this test was so slow that the demo reached its end before the signal."""
        for _ in range(5):
            code, output = self.interrupt(number, after)
            if "until Ctrl-C" not in output:
                break
        return code

    @pytest.mark.smoke
    def test_ctrl_c_while_it_starts_leaves_nothing(self):
        self.assertEqual(self.interrupt_early(signal.SIGINT, "Starting"), 1)

    def test_sigterm_in_the_middle_leaves_nothing(self):
        self.assertEqual(self.interrupt_early(signal.SIGTERM, "are frozen"), 1)

    def test_even_sigkill_leaves_no_process(self):
        demo = self.start("--members", "3")
        for line in demo.stdout:
            if "are frozen" in line:
                break
        self.assertGreaterEqual(len(processes_with(self.folder.name)), 10)
        demo.kill()
        demo.wait()
        demo.stdout.close()
        becomes(lambda: processes_with(self.folder.name), [], seconds=20)
