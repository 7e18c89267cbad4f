"""Sends numbered lines into the pipeline, and compares the counts with what was accepted."""

import contextlib
import dataclasses
import http.client
import random
import re
import threading

from overlay import Failure, grapevine, instances

LINES_PER_SECOND = 10
# Then it sends no more, after three hours: jobs and ingests keep all counts in memory.
LINES_MAX = 100_000
TIMEOUT_SECONDS = 20
ERRORS = (OSError, http.client.HTTPException)


@dataclasses.dataclass
class Tally:
    accepted: int = 0
    once: int = 0  # Of the accepted.
    waiting: int = 0  # Accepted, and not counted.
    repeated: int = 0  # Of all lines.
    unanswered: int = 0

    @staticmethod
    def of(sent: int, unanswered: set[int], counts: dict[int, int]) -> "Tally":
        """For the lines from 1 to `sent`. One without an answer may be counted once, or never."""
        accepted = [counts.get(line, 0) for line in range(1, sent + 1) if line not in unanswered]
        return Tally(len(accepted), accepted.count(1), accepted.count(0),
                     sum(count > 1 for count in counts.values()), sent - len(accepted))

    def __str__(self) -> str:
        return (f"{self.accepted} accepted: {self.once} counted once, {self.waiting} not yet, "
                f"{self.repeated} too often; {self.unanswered} without an answer")


def find_ingests() -> list[str]:
    return [f"{each['address']}:{each['port']}" for each in instances("ingest")]


def connect(ingests: list[str]) -> contextlib.closing[http.client.HTTPConnection]:
    if not ingests:
        raise ConnectionError("no ingest is available")
    connection = http.client.HTTPConnection(random.choice(ingests), timeout=TIMEOUT_SECONDS)
    connection.connect()
    return contextlib.closing(connection)


def read_counts(ingests: list[str]) -> dict[int, int]:
    """Empty while they cannot be read, so that the lines show up as not counted yet."""
    try:
        with connect(ingests) as connection:
            connection.request("GET", "/counts")
            text = connection.getresponse().read()
    except ERRORS:
        return {}
    return {int(line): int(count)
            for count, line in re.findall(rb"^(\d+) line ([1-9]\d{0,8})$", text, re.M)}


class Traffic:
    def __init__(self) -> None:
        self.sent = 0
        self.unanswered: set[int] = set()
        self.tally = Tally()
        self.failure: Failure | None = None
        self._ingests: list[str] = []
        self._ended = threading.Event()

    def start(self) -> None:
        for work in (self._send, self._compare):
            threading.Thread(target=work, daemon=True).start()

    def end(self) -> None:
        self._ended.set()

    def send_next(self, ingests: list[str]) -> None:
        if self.sent == LINES_MAX:
            return
        try:
            opened = connect(ingests)
        except OSError:
            return  # Nothing was sent, so the number is still unused.
        line = self.sent + 1
        try:
            with opened as connection:
                connection.request("POST", "/lines", f"line {line}\n")
                response = connection.getresponse()
                is_accepted = (response.status, response.read()) == (200, b"accepted 1\n")
        except ERRORS:
            is_accepted = False
        if not is_accepted:
            self.unanswered.add(line)  # Kafka may have it, so it is never sent again.
        self.sent = line

    def _send(self) -> None:
        while not self._ended.wait(1 / LINES_PER_SECOND):
            self.send_next(self._ingests)

    def _compare(self) -> None:
        counts: dict[int, int] = {}
        try:
            while not self._ended.wait(1):
                self._ingests = find_ingests()
                counts = read_counts(self._ingests) or counts
                self.tally = Tally.of(self.sent, self.unanswered, counts)
                grapevine("state", "put", "pipeline/lines", str(self.tally))
        except Failure as failure:
            self.failure = failure
