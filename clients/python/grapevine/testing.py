"""Throw-away daemons for the tests of applications."""

import contextlib
import json
import os
import secrets
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Self

from ._client import Client
from ._errors import Unavailable

# Kills the daemon when its standard input ends, so that it does not outlive a test that crashes.
_GUARD = 'exec 3<&0; (read -r _ <&3; kill -9 $$) & exec "$@"'
_START_SECONDS_MAX = 30


class Group:
    """Daemons d0, d1, ... on loopback that know each other, in the overlay "test".

    The program is GRAPEVINE_BINARY, or `grapevine` on the path.
    """

    def __init__(self, size: int = 1) -> None:
        self.states: list[Path] = []  # For `Client(state=..., overlay="test")`.
        self._processes: list[subprocess.Popen[bytes]] = []
        with contextlib.ExitStack() as self._cleanup:
            root = Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix="gv")))
            flags = [f"--key=1:{secrets.token_urlsafe(32)}", f"--wait-for={size}"]
            for index in range(size):
                flags.append(f"--seed={self._start(root / f'd{index}', flags)}")
            for index in range(size):
                with self.client(index) as client:
                    client.request("GET", "/v1/ready")
                    client.follow("")  # A daemon serves followed keys only once it has caught up.
            self._cleanup = self._cleanup.pop_all()

    def client(self, index: int = 0) -> Client:
        """A new client of one daemon. It is closed with the group."""
        return self._cleanup.enter_context(Client(state=self.states[index], overlay="test"))

    def kill(self, index: int) -> None:
        """Ends one daemon as a crash would."""
        process = self._processes[index]
        if process.stdin:
            process.stdin.close()
        process.wait()

    def close(self) -> None:
        self._cleanup.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _start(self, state: Path, flags: list[str]) -> str:
        state.mkdir(0o700)
        (state / "config.toml").write_text(f'name = "{state.name}"\n')
        command = ["sh", "-c", _GUARD, "sh", os.environ.get("GRAPEVINE_BINARY", "grapevine")]
        command += ["agent", f"--state={state}", f"--config={state}/config.toml", *flags]
        command += [f"--services={state}/services.d", "--overlay=test", "--profile=fast"]
        command += ["--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0"]
        environment = {"PATH": os.environ.get("PATH", os.defpath)}
        with open(state / "log", "wb") as log:
            process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=log, stderr=log, env=environment
            )
        self._cleanup.callback(self.kill, len(self._processes))
        self._processes.append(process)
        self.states.append(state)
        deadline = time.monotonic() + _START_SECONDS_MAX
        while not (state / "run.json").exists():
            if process.poll() is not None or time.monotonic() > deadline:
                said = (state / "log").read_text()
                raise Unavailable(f"the daemon did not start (GRAPEVINE_BINARY names it): {said}")
            time.sleep(0.01)
        return str(json.loads((state / "run.json").read_bytes())["overlays"]["test"])
