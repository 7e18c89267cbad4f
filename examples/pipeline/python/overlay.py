"""What the programs of the pipeline share: their daemon, waiting, and errors."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

ROLES = ("zookeeper", "kafka", "samza", "ingest")


class Failure(Exception):
    """What is wrong, and what the user can do about it."""

    def __str__(self) -> str:
        return "{}\n  cure: {}".format(*self.args)


def grapevine(*arguments: str) -> str:
    done = subprocess.run(["grapevine", *arguments], text=True, capture_output=True, check=False,
                          stdin=subprocess.DEVNULL, start_new_session=True)
    if done.returncode != 0:
        cause, _, cure = done.stderr.strip().removeprefix("error: ").partition("\n  cure: ")
        raise Failure(cause, cure or f"try: grapevine {' '.join(arguments)}")
    return done.stdout.strip()


def own_daemon() -> list[str]:
    """Flags for handlers, which do not inherit GRAPEVINE_URL.

    Under `machine` they run beside the folder of its daemon. Otherwise they use the host's daemon.
    """
    return ["--url=unix:daemon/api.sock"] if os.path.isdir("daemon") else []


def instances(service: str) -> list[dict[str, Any]]:
    """Those that are available."""
    return list(json.loads(grapevine("service", "show", service, "--json"))["instances"])


def wait_until(condition: Callable[[], object], seconds: float, pause: float = 0.3) -> bool:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(pause)
    return True


def run_main(main: Callable[[], None], *expected: type[Exception]) -> None:
    expected += (Failure, OSError)
    try:
        main()
    except expected as failure:
        sys.exit(f"error: {str(failure) or type(failure).__name__}")
    except KeyboardInterrupt:
        sys.exit(130)
