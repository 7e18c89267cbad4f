"""usage: run [COMMAND]

Without a command: fetches what is missing, starts a machine of each role on this computer, sends
numbered lines through them, and shows who is reconfigured and why. From another terminal:

  add ROLE...     more machines: zookeeper, kafka, samza, ingest
  stop NAME...    lets machines leave in order
  kill NAME...    ends all their processes at once
  start NAME...   starts them again, with their data
  status          the machines, and the lists that they were started with
  wait            the same, when all reconfiguration is done
  check           fails unless every line that is accepted by now is counted exactly once
  page            prints a new link to the dashboard
  stop            ends everything and removes its files, as Ctrl-C does
"""

import contextlib
import fcntl
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from demo import REQUEST_BYTES_MAX, Demo
from machines import DESK, TOP
from overlay import Failure, grapevine, run_main, wait_until
from screen import Screen
from traffic import Tally, find_ingests, read_counts

FOLDER = pathlib.Path(tempfile.gettempdir(), f"grapevine-pipeline-{os.getuid()}")
CONTROL = FOLDER / "control.sock"
CHECK_SECONDS = 90


def use_the_desk() -> None:
    """Makes `grapevine` the program of this checkout, and our own daemon the one that it asks."""
    named = os.environ.get("GRAPEVINE_BINARY")
    choices = [named] if named else [f"{TOP}/../../build/dev/grapevine", "grapevine"]
    program = next((path for each in choices if (path := shutil.which(each))), "")
    if os.path.basename(program) != "grapevine":
        raise Failure("no program with the name grapevine was found",
                      "build it with ./dev run, or give its path in GRAPEVINE_BINARY")
    for name in [name for name in os.environ if name.startswith("GRAPEVINE_")]:
        del os.environ[name]
    os.environ.update(PATH=f"{os.path.dirname(os.path.abspath(program))}:{os.environ['PATH']}",
                      GRAPEVINE_URL=f"http://{DESK}:9480",
                      GRAPEVINE_TOKEN_FILE=str(FOLDER / "desk/token"))


@contextlib.contextmanager
def own_folder() -> Iterator[None]:
    """Empty at first, also after a run that was killed, and gone afterwards."""
    FOLDER.mkdir(0o700, exist_ok=True)
    lock = os.open(FOLDER, os.O_DIRECTORY | os.O_NOFOLLOW)
    if os.fstat(lock).st_uid != os.getuid():
        raise Failure(f"{FOLDER} belongs to another user", "name another folder in TMPDIR")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise Failure("the pipeline runs already", "end it with: run stop") from None
    for entry in FOLDER.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)
        else:
            entry.unlink()
    try:
        yield
    finally:
        shutil.rmtree(FOLDER)


class NotRunning(Failure):
    pass


def ask(*words: str) -> Any:
    request = json.dumps(words).encode()
    if len(request) > REQUEST_BYTES_MAX:
        raise Failure("the command is too long", "name fewer machines")
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(str(CONTROL))
            connection.sendall(request)
            reply = json.load(connection.makefile())
        except (FileNotFoundError, ConnectionError, ValueError):
            raise NotRunning("the pipeline does not run", f"start it with: {TOP}/run") from None
    if "failure" in reply:
        raise Failure(*reply["failure"])
    return reply


def begin() -> None:
    if code := subprocess.call([TOP / "fetch"]):
        sys.exit(code)
    with own_folder(), socket.socket(socket.AF_UNIX) as control, Screen() as screen:
        control.bind(str(CONTROL))
        control.listen()
        Demo(FOLDER, screen).run(control)


def end() -> None:
    try:
        ask("end")
    except NotRunning:
        with own_folder():
            print("the pipeline does not run")
    if not wait_until(lambda: not FOLDER.exists(), 60):
        raise Failure(f"{FOLDER} is still there", "look at the terminal of run")


def check() -> None:
    state, tally = ask("state"), Tally()

    def is_decided() -> bool:
        nonlocal tally
        tally = Tally.of(state["sent"], set(state["unanswered"]), read_counts(find_ingests()))
        return tally.repeated > 0 or tally.waiting == 0

    wait_until(is_decided, CHECK_SECONDS, pause=1)
    print(tally)
    if state["unanswered"]:
        print("without an answer, and not sent again: line", *sorted(state["unanswered"]))
    if tally.repeated or tally.waiting:
        raise Failure("not every line is counted exactly once", f"look at the logs in {FOLDER}")


def status() -> None:
    print(ask("state")["tally"])
    os.execl(TOP / "status", "status")


def wait() -> None:
    # A script may have started the pipeline a moment ago.
    wait_until(CONTROL.exists, 10)
    os.execl(TOP / "status", "status", "--wait", ask("state")["size"])


def page() -> None:
    ask("state")
    print(grapevine("ui", "--print"))


def main() -> None:
    command, *names = sys.argv[1:] or [""]
    plain = {"": begin, "stop": end, "check": check, "status": status, "wait": wait, "page": page}
    if command in ("help", "-h", "--help"):
        print(__doc__, end="")
    elif names and command in ("add", "stop", "kill", "start"):
        print(ask(command, *names)["done"])
    elif not names and command in plain:
        use_the_desk()
        plain[command]()
    else:
        print(f"error: '{' '.join(sys.argv[1:])}' is not a command\n{__doc__}", file=sys.stderr)
        sys.exit(2)


if __name__ == "__main__":
    run_main(main)
