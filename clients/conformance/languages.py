"""Installs the libraries, and runs the programs that use them."""

import concurrent.futures
import contextlib
import hashlib
import json
import os
import queue
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

CLIENTS = Path(__file__).resolve().parents[1]
sys.path.append(str(CLIENTS.parent / "tests"))

from harness import daemons, waiting

BUILT = CLIENTS.parent / "build/libraries"
BINARY = daemons.BINARY
LANGUAGES = sorted(path.parts[-3] for path in CLIENTS.glob("*/conformance/tasks.sh"))
# The others take minutes to fetch or compile.
DEFAULT_LANGUAGES = [
    name
    for name in LANGUAGES
    if os.environ.get("GRAPEVINE_CLIENTS") == "all"
    or not (CLIENTS / name / "conformance/named-only").exists()
]
WAIT_SECONDS = 40
PATIENCE_SECONDS = WAIT_SECONDS * waiting.SLOWNESS
_LISTS = tempfile.TemporaryDirectory(prefix="gv-lists")
_LINTED_BY_THEIR_BUILD = {"scala"}
_GENERATED = {"node_modules", "dist", "target", "__pycache__"}
Failure = waiting.Failed


def environment(**more: str) -> dict[str, str]:
    """Without the variables that could name a daemon of the user, or the lists of the user."""
    own = {key: value for key, value in os.environ.items() if not key.startswith("GRAPEVINE_")}
    return {**own, "GRAPEVINE_BINARY": BINARY, "GRAPEVINE_LISTS": _LISTS.name, **more}


def install(languages: list[str], lint: bool = False, build: bool = True) -> list[str]:
    """Returns those whose toolchain is there, and reports the others."""

    def prepare(language: str) -> bool:
        if missing := _task(language, "missing").split():
            print(f"LEFT OUT: {language}, which needs {' and '.join(missing)}", flush=True)
            return False
        stamp, sources = BUILT / language / "sources", _digest(language)
        is_built = stamp.exists() and stamp.read_text() == sources
        if not is_built and (build or language in _LINTED_BY_THEIR_BUILD):
            shutil.rmtree(stamp.parent)
            _task(language, "install")
            stamp.write_text(sources)
        if lint:
            _task(language, "lint")
        return True

    if not os.path.isfile(BINARY):
        sys.exit(f"error: no program {BINARY}: build it, or name it in GRAPEVINE_BINARY")
    if unknown := set(languages) - set(LANGUAGES):
        sys.exit(f"error: no language {', '.join(unknown)}; there are: {', '.join(LANGUAGES)}")
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", 2))) as pool:
        ready = [
            name for name, is_there in zip(languages, pool.map(prepare, languages)) if is_there
        ]
    return ready or sys.exit("error: all languages were left out")


def drivers_of(languages: list[str]) -> dict[str, Path]:
    """By their names."""
    found = (
        path for name in languages for path in sorted((BUILT / name).glob("driver-*"), reverse=True)
    )
    return {path.name.removeprefix("driver-"): path for path in found}


def _task(language: str, task: str) -> str:
    command, begun = [str(CLIENTS / "conformance/tool.sh"), language, task], time.monotonic()
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{done.stdout}{done.stderr}\nerror: this failed: {' '.join(command)}")
    if task != "missing":
        print(f"ok    {task} {language}: {time.monotonic() - begun:.1f} s", flush=True)
    return done.stdout


def _digest(language: str) -> str:
    digest = hashlib.sha256((CLIENTS / "conformance/tool.sh").read_bytes())
    digest.update(os.environ.get("GRAPEVINE_CLIENTS", "").encode())
    if language == "typescript":
        digest.update((CLIENTS.parent / "package.json").read_bytes())
    parts = ("java", "scala") if language == "scala" else (language,)
    for folder, below, files in (each for part in parts for each in os.walk(CLIENTS / part)):
        below[:] = sorted(set(below) - _GENERATED)
        for path in (Path(folder, name) for name in sorted(files)):
            digest.update(bytes(path) + path.read_bytes())
    return digest.hexdigest()


class Program:
    """A process that reads and writes lines."""

    def __init__(self, *command: str | Path, **variables: str) -> None:
        self._errors = tempfile.TemporaryFile("a+")
        self._lines: queue.Queue[str] = queue.Queue()
        self.process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._errors,
            encoding="utf-8",
            env=environment(**variables),
            cwd=tempfile.gettempdir(),
        )
        threading.Thread(target=self._read, daemon=True).start()

    def write(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def read(self) -> str:
        try:
            line = self._lines.get(timeout=PATIENCE_SECONDS)
        except queue.Empty:
            raise Failure(f"no output within {PATIENCE_SECONDS} s") from None
        if not line:
            raise Failure(f"it has ended: {self.errors()}")
        return line.rstrip("\n")

    def has_line(self) -> bool:
        return not self._lines.empty()

    def obey(self, do: str, **given: Any) -> Any:
        self.write(json.dumps({"do": do, **given}))
        return json.loads(self.read())

    def errors(self) -> str:
        self._errors.seek(0)
        return self._errors.read()[-1500:]

    def end_input(self) -> None:
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self.end_input()

    def _read(self) -> None:
        assert self.process.stdout
        with self.process.stdout as output:
            for line in output:
                self._lines.put(line)
        self._lines.put("")
