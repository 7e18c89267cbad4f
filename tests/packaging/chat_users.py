"""Users of the example chat, and the check that they have lost nothing."""

import contextlib
import dataclasses
import json
import shutil
import subprocess
import time

from cluster import HERE, ROLLOUT_SECONDS, Site
from harness.claims import check, tell
from harness.waiting import becomes, eventually


@dataclasses.dataclass(frozen=True)
class User:
    replica: str
    is_connected: bool
    said: int
    heard: dict[str, list[int]]  # The numbers of lines, by the index of their talker.
    owed_from: list[int]  # For each earlier talker, its first line after this user had connected.
    notices: list[str]  # The last broadcasts of replicas.
    foreign: int  # Lines of users of another chat.

    def owed(self, index: int, talker: "User") -> range:
        """Up to the last line that the talker's replica has broadcast, and so sent back to it."""
        first = self.owed_from[index] if index < len(self.owed_from) else 0
        end = max(talker.heard.get(str(index), [-1])) + 1
        return range(first, talker.said if talker.is_connected else end)


def _losses(users: list[User]) -> list[str]:
    """A user whose replica has ended may lack the last lines, but none before them."""
    losses = []
    for user in users:
        for index, talker in enumerate(users):
            owed = user.owed(index, talker)
            heard = [number for number in user.heard.get(str(index), []) if number in owed]
            if heard != list(owed if user.is_connected else owed[:len(heard)]):
                losses.append(f"{user.replica} has {len(heard)} lines of {owed} from "
                              f"{talker.replica}, without {sorted(set(owed) - set(heard))[:20]}")
            if (owed and user.is_connected and not talker.is_connected
                    and f"{talker.replica} stops" not in user.notices):
                losses.append(f"{user.replica} lacks the last broadcast of {talker.replica}")
    return losses


class Users(contextlib.ExitStack):
    """One on each replica, also on those that start later. They talk ten times a second."""

    def __init__(self, site: Site, *urls: str) -> None:
        super().__init__()
        self._site = site
        program = shutil.copy(HERE / "chat_users.js", site.folder / "users/chat_users.mjs")
        self._process = self.enter_context(subprocess.Popen(
            [*site.enter, "node", program, *urls], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))

    def _ask(self, command: str = "report") -> list[User]:
        assert self._process.stdin and self._process.stdout
        print(command, file=self._process.stdin, flush=True)
        return [User(**fields) for fields in json.loads(self._process.stdout.readline())]

    def wait_until_all_hear_each_other(self, replica_count: int = 2) -> None:
        before = [user.said for user in self._ask()]

        def do_all_hear() -> bool:
            connected = {index: user for index, user in enumerate(self._ask()) if user.is_connected}
            return len(connected) == replica_count and all(
                max(user.heard.get(str(index), [-1])) >= (before[index:] or [0])[0]
                for user in connected.values() for index in connected)

        eventually(do_all_hear, self._site.describe, ROLLOUT_SECONDS, pause=0.3)

    def begin(self, replica_count: int = 2) -> None:
        """From the moment at which the replicas have met, every line counts."""
        begun = time.monotonic()
        self.wait_until_all_hear_each_other(replica_count)
        self._ask("begin")
        tell(f"the chat works with {replica_count} replicas after {time.monotonic() - begun:.1f} s")

    def check_nothing_lost(self, during: str, ended_count: int = 0) -> None:
        becomes(lambda: sum(not user.is_connected for user in self._ask()), ended_count,
                "only the users of replaced replicas are disconnected")
        self.wait_until_all_hear_each_other()
        self._ask("stop")
        becomes(lambda: _losses(self._ask()), [], self._site.describe)
        users = self._ask()
        deliveries = sum(len(lines) for user in users for lines in user.heard.values())
        check(not any(user.foreign for user in users), "no line of another chat has arrived")
        check(not ended_count or any(user.notices for user in users if user.is_connected),
              f"none of {deliveries} deliveries is lost during {during}",
              "no user was there for a last broadcast")
