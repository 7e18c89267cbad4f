"""Plays the table in network namespaces: boards meet, one is unplugged, another joins."""

import argparse
import contextlib
import itertools
import json
import re
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

CARD = Path(__file__).resolve().with_name("card")
CHECKOUT = CARD.parents[2]
sys.path.append(str(CHECKOUT / "tests"))

from harness.daemons import BINARY, end_with_parent, environment
from harness.networks import Network
from harness.waiting import Failed, eventually

EMULATORS = {"arm64": "qemu-aarch64", "armhf": "qemu-arm"}


def emulated(architecture: str, program: str = "grapevine-portable") -> list[str]:
    folder = CHECKOUT / "build" / architecture
    return [EMULATORS[architecture], "-L", str(folder / "sysroot"), str(folder / program)]


def command_of(architecture: str) -> list[str]:
    command = emulated(architecture) if architecture in EMULATORS else [BINARY]
    if not Path(command[-1]).exists():
        sys.exit(f"error: there is no {command[-1]}: run ./dev package {architecture}")
    return command


class Board:
    """What a card starts, with a pipe as the LED."""

    def __init__(self, stack: contextlib.ExitStack, switch: Network, architecture: str) -> None:
        self.name = f"pi{switch.cables + 1}-{architecture}"
        self.flashes: list[float] = []  # When the LED was switched on.
        self._stack = stack
        self._home = stack.enter_context(tempfile.TemporaryDirectory(prefix="gv-pi-"))
        self.log = Path(self._home, "log")
        self.host = switch.attach(card="eth0")
        flags = re.findall(r"/grapevine (.*)", (CARD / "multicast.conf").read_text())[0].split()
        self._daemon = self._start(*command_of(architecture), *flags, "--name", self.name,
                                   "--state", self._home)
        self._table = self._start(sys.executable, str(CARD / "table.py"), "--led", "/dev/stdout",
                                  "--socket", f"{self._home}/api.sock")
        threading.Thread(target=self._watch_led, daemon=True).start()

    def _start(self, *command: str) -> subprocess.Popen[bytes]:
        # An empty file, instead of the configuration of this machine.
        config = Path(self._home, "empty.toml")
        config.touch()
        with self.log.open("a") as log:
            process = subprocess.Popen(
                [*self.host.enter, *command], stdout=subprocess.PIPE, stderr=log,
                env=environment(GRAPEVINE_CONFIG=str(config)), preexec_fn=end_with_parent)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        return process

    def _watch_led(self) -> None:
        assert self._table.stdout
        for brightness, _ in itertools.groupby(self._table.stdout):
            if int(brightness):
                self.flashes.append(time.monotonic())

    def counted(self) -> int:
        """The flashes between the last two pauses."""
        gaps = [later - one for one, later in itertools.pairwise(self.flashes)]
        pauses = [index for index, gap in enumerate(gaps) if gap > 1.1]
        return pauses[-1] - pauses[-2] if len(pauses) > 1 else 0

    def alarm_after(self, moment: float) -> float | None:
        """Seconds until the LED began to flicker."""
        return next((one - moment for one, later in itertools.pairwise(self.flashes)
                     if one > moment and 0.09 < later - one < 0.13), None)

    def page(self) -> dict[str, str]:
        text = subprocess.check_output(
            [*self.host.enter, "curl", "-fsS", "--noproxy", "*", "http://127.0.0.1/members"])
        return {member["name"]: member["status"] for member in json.loads(text)}

    def unplug(self) -> float:
        # The cable first: a board without power does not answer "port unreachable".
        moment = time.monotonic()
        self.host.ip("link", "set", "eth0", "down")
        self._daemon.kill()
        self._table.kill()
        return moment


def expect(boards: list[Board], claim: str, holds: Callable[[Board], object]) -> None:
    for board in boards:
        eventually(lambda: holds(board),
                   lambda: f"{board.name}: {claim}\n{board.log.read_text()}")
    print(f"  {claim}", flush=True)


def expect_counts(boards: list[Board]) -> None:
    others = len(boards) - 1
    expect(boards, f"each LED flashes {others} times", lambda board: board.counted() == others)


def play(stack: contextlib.ExitStack, architectures: list[str]) -> None:
    switch = stack.enter_context(Network())
    box = (Board(stack, switch, kind) for kind in itertools.cycle(architectures))
    boards = list(itertools.islice(box, 4))
    print("switched on:", *(board.name for board in boards), flush=True)
    expect_counts(boards)

    gone = boards.pop()
    moment = gone.unplug()
    print("unplugged:", gone.name, flush=True)
    expect(boards, "each LED flickers", lambda board: board.alarm_after(moment))
    for board in boards:
        print(f"    {board.name} after {board.alarm_after(moment):.2f} s")
    expect(boards, "each page shows it as dead", lambda board: board.page()[gone.name] == "dead")
    expect_counts(boards)

    boards.append(next(box))
    print("switched on:", boards[-1].name, flush=True)
    expect_counts(boards)
    expect(boards, "each page shows it as alive",
           lambda board: board.page().get(boards[-1].name) == "alive")


def main() -> None:
    known = [*EMULATORS, "amd64"]
    parser = argparse.ArgumentParser(prog="emulate", description=__doc__)
    parser.add_argument("--only", choices=known, help="instead of boards of all architectures")
    only = parser.parse_args().only
    try:
        with contextlib.ExitStack() as stack:
            play(stack, [only] if only else known)
    except Failed as failure:
        sys.exit(f"error: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
