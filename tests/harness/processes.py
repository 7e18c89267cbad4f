"""Other programs than the daemon, with a temporary folder for their files and logs."""

import contextlib
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Sequence

from harness.daemons import end_with_parent
from harness.waiting import PATIENCE, Failed


class Processes(contextlib.ExitStack):
    """They end with the `with`, and get none of the user's proxies and settings."""

    def __init__(self, **variables: str) -> None:
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="gv-")))
        self.prefix: Sequence[str] = ()  # A command that runs another, such as nsenter.
        self.variables = {"PATH": os.environ["PATH"], "HOME": str(self.folder), **variables}

    def launch(self, name: str, *command: object) -> subprocess.Popen[bytes]:
        with open(self.folder / f"{name}.log", "ab") as log:
            process = subprocess.Popen(
                [*self.prefix, *map(str, command)], cwd=self.folder, env=self.variables,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=end_with_parent)
        self.callback(_end, process)
        return process

    def run(self, *command: object, stdin: str = "", codes: Sequence[int] = (0,)) -> str:
        """The output of a program that must end with one of these codes."""
        done = subprocess.run([*self.prefix, *map(str, command)], cwd=self.folder, input=stdin,
                              env=self.variables, text=True, capture_output=True,
                              timeout=3 * PATIENCE, check=False)
        if done.returncode not in codes:
            raise Failed(f"{command} ended with {done.returncode}: "
                         f"{done.stdout}{done.stderr}{self.logs()}")
        return done.stdout

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def logs(self) -> str:
        return "".join(f"\n--- the end of {log}\n{self.log(log.stem)[-3000:]}"
                       for log in sorted(self.folder.glob("*.log")))


def _end(process: subprocess.Popen[bytes]) -> None:
    process.terminate()  # So that it can end its own children.
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(10)
    process.kill()
    process.wait()
