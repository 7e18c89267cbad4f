"""The settings of a run, and claims, which print a line each so that a failure has a story."""

import os
import random

from harness.waiting import Failed

SOAK = os.environ.get("GRAPEVINE_SOAK") == "1"
# Whether times are judged. Set it only on a machine that does nothing else.
TIMED = os.environ.get("GRAPEVINE_TIMED") == "1"
SEED = int(os.environ.get("GRAPEVINE_SEED", random.SystemRandom().randrange(1 << 31)))


def check(holds, claim, *story):
    if not holds:
        raise Failed(f"{claim}: " + " ".join(str(part) for part in story))
    print(f"  ok    {claim}", flush=True)


def tell(text):
    print(f"        {text}", flush=True)


def skip(claim, reason):
    print(f"  SKIP  {claim}: {reason}", flush=True)
