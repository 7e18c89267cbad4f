"""Installs the libraries with their frameworks, and talks to the programs that use them."""

import contextlib
import fcntl
import hashlib
import json
import os
import queue
import subprocess
import tempfile
import threading
from pathlib import Path
from typing import Any

from harness.daemons import CHECKOUT, end_with_parent
from harness.waiting import PATIENCE, Failed

AGES = ("current", "oldest")
# Its adapters meet today's during a deploy.
PREVIOUS_RELEASE = json.loads(
    (CHECKOUT / "tests/compatibility/interfaces/release.json").read_text())["commit"]
_HERE = Path(__file__).resolve().parent
_LIBRARIES = {"node": "typescript", "python": "python", "go": "go", "java": "java"}


def install(language: str, age: str = "current") -> Path:
    """Returns the folder of install.sh, which is made again when its sources have changed."""
    folder = CHECKOUT / f"build/frameworks/{language}-{age}"
    folder.parent.mkdir(parents=True, exist_ok=True)
    names = subprocess.check_output(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", "package.json",
         f"clients/{_LIBRARIES[language]}", _HERE / "programs", _HERE / "install.sh", __file__,
         "docs/guide/frameworks.md"], cwd=CHECKOUT, text=True).splitlines()
    digest = hashlib.sha1(b"".join((CHECKOUT / name).read_bytes() for name in names)).hexdigest()
    stamp = folder / "sources"
    # One lock for both ages, because they share the caches of their tools.
    with open(folder.parent / f"{language}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != digest:
            subprocess.run([_HERE / "install.sh", language, age, folder], check=True,
                           env=os.environ | {"PREVIOUS_RELEASE": PREVIOUS_RELEASE})
            stamp.write_text(digest)
    return folder


class Program(contextlib.ExitStack):
    """A program that answers each line of JSON on its input with one line of JSON."""

    def __init__(self, folder: Path, *command: object, **variables: object) -> None:
        super().__init__()
        self._log = self.enter_context(tempfile.NamedTemporaryFile(prefix="gv-framework-"))
        settings = {"PATH": os.environ["PATH"], "GRAPEVINE_LISTS": "off"} | variables
        self.process = self.enter_context(subprocess.Popen(
            [str(word) for word in command], cwd=folder, text=True,
            env={name: str(value) for name, value in settings.items()},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log,
            preexec_fn=end_with_parent))
        self._lines = queue.SimpleQueue[str]()
        reader = threading.Thread(target=self._read)
        reader.start()
        self.callback(reader.join)
        self.callback(self.process.kill)

    def __call__(self, command: object) -> Any:
        assert self.process.stdin
        print(json.dumps(command), file=self.process.stdin, flush=True)
        if not (line := self.line()):
            raise Failed(f"the program has ended at {command}: {self.log()}")
        return json.loads(line)

    def line(self) -> str:
        """The next line of its output, or "" at the end."""
        try:
            return self._lines.get(timeout=PATIENCE)
        except queue.Empty:
            raise Failed(f"the program does not answer: {self.log()}") from None

    def log(self) -> str:
        return Path(self._log.name).read_text(errors="replace")

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self._lines.put(line)
        self._lines.put("")
