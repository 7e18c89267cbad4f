"""What the tests of `grapevine render` share."""

import json
import pathlib
import subprocess
import tempfile
import unittest

from harness.agents import KEY, Agent, all_see
from harness.daemons import BINARY, NO_DEATHS, end_with_parent, environment
from harness.waiting import PATIENCE, becomes, eventually

QUICK = 'quiet = "0s"\ninterval = "0s"\n'


class Renderer:
    """One with a folder of its own, in which its commands run."""

    def __init__(self, test, daemon, config):
        self.test, self.daemon, self.process = test, daemon, None
        self.folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        self.folder.chmod(0o755)
        self.write("render.toml", config)

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def read(self, name):
        try:
            return (self.folder / name).read_text()
        except FileNotFoundError:
            return ""

    def command(self, *more):
        return [BINARY, "render", "--config", self.folder / "render.toml", "--state",
                self.folder / "state", "--url", f"unix:{self.daemon.state}/api.sock", *more]

    def run(self, *more, prefix=(), code=0):
        done = subprocess.run([*prefix, *self.command(*more)], env=environment(), text=True,
                              capture_output=True, timeout=PATIENCE, check=False)
        self.test.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def spawn(self, *command, log="log"):
        with open(self.folder / log, "wb") as file:
            process = subprocess.Popen(command, stdout=file, stderr=file,
                                       env=environment(SECRET="x"), preexec_fn=end_with_parent)
        self.test.addCleanup(process.wait, PATIENCE)
        self.test.addCleanup(process.terminate)
        return process

    def start(self, *more):
        self.process = self.spawn(*self.command(*more))
        return self

    def stop(self):
        self.process.terminate()
        self.test.assertEqual(self.process.wait(PATIENCE), 0, self.read("log"))

    def wait(self, condition):
        eventually(condition, lambda: self.read("log"))

    def expect(self, name, text):
        becomes(lambda: self.read(name), text, lambda: self.read("log"))

    def expect_in(self, name, text):
        eventually(lambda: text in self.read(name),
                   lambda: (text, self.read(name), self.read("log")))

    def inputs(self):
        """Of a handler that appends them to this file."""
        return [json.loads(line) for line in self.read("inputs").split("\n")[:-1]]


class RenderTest(unittest.TestCase):
    """Its tests share two daemons, because a renderer waits for one that has just started."""

    detection = NO_DEATHS

    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(cls.agent("one", "--label", "role=db"))
        cls.seed = ("--seed", "%s:%d" % cls.one.bound())
        cls.two = cls.enterClassContext(cls.agent("two", *cls.seed))
        all_see({"one": cls.one, "two": cls.two})

    @classmethod
    def agent(cls, name, *more):
        return Agent("--name", name, "--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0",
                     *cls.detection, *more)

    def renderer(self, config, daemon=None):
        return Renderer(self, daemon or self.one, config)

    def ask(self, method, path, body=None, daemon=None):
        answer = (daemon or self.one).ask_overlay(method, path, body, timeout=PATIENCE)
        self.assertLess(answer.status, 300, answer.text)
        return answer

    def put(self, key, value):
        self.ask("PUT", f"/state/{key}", {"value": value})

    def conditions(self):
        return {(each["name"], each.get("subject"))
                for each in self.one.ask("GET", "/v1/info").json["conditions"]}
