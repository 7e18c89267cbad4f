"""The loop of `run`: takes keys and commands, and shows what the renderers announce."""

import contextlib
import json
import os
import pathlib
import select
import signal
import socket
import subprocess
from typing import Any

from machines import Machines
from overlay import ROLES, Failure, grapevine
from screen import Screen
from traffic import Traffic

REQUEST_BYTES_MAX = 4096


class Demo:
    def __init__(self, folder: pathlib.Path, screen: Screen) -> None:
        self._folder = folder
        self._screen = screen
        self._machines = Machines(folder)
        self._traffic = Traffic()
        self._last_key = ""
        self._is_ending = False

    def run(self, control: socket.socket) -> None:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, self._end)
        with contextlib.closing(self._machines), contextlib.ExitStack() as stack:
            self._machines.start_desk()
            events = self._machines.spawn("grapevine", "subscribe", "render.>", "--json",
                                          "--from=oldest", stdout=subprocess.PIPE, bufsize=0).stdout
            assert events
            read_event = events.readline
            self._screen.log(f"the page: {grapevine('ui', '--print')}")
            self._screen.log(f"the files and logs of the machines: {self._folder}")
            self._obey("add", list(ROLES))
            self._traffic.start()
            stack.callback(self._traffic.end)
            sources = {control.fileno(): lambda: self._answer(control),
                       events.fileno(): lambda: self._show_event(read_event())}
            if self._screen.has_keys:
                sources[0] = lambda: self._press(os.read(0, 1).decode("latin-1"))
            while not self._is_ending:
                self._show_state()
                for source in select.select(list(sources), [], [], 0.25)[0]:
                    sources[source]()
        self._screen.log(f"ended with {self._traffic.tally}")

    def _end(self, *_: object) -> None:
        self._is_ending = True

    def _show_state(self) -> None:
        if self._traffic.failure:
            raise self._traffic.failure
        self._screen.log("\n".join(self._machines.collect_ended()))
        sizes = ", ".join(f"{len(self._machines.of_role(role))} {role}" for role in ROLES)
        self._screen.summarise(sizes, str(self._traffic.tally))

    def _show_event(self, line: bytes) -> None:
        if not line:
            raise Failure("grapevine subscribe has ended", "run this again")
        try:
            event = json.loads(json.loads(line)["payload"])
            because = f", because {event['cause']}" if event["cause"] else ""
            self._screen.log(f"{event['host']}: {event['action']}{because}")
        except (KeyError, TypeError, ValueError):
            self._screen.log(line.decode())  # A gap, or an event that is not from a renderer.

    def _obey(self, command: str, names: list[str]) -> str:
        machines = self._machines
        action = {"add": machines.add, "start": machines.start, "stop": machines.stop,
                  "kill": machines.kill}[command]
        done = "\n".join(action(names))
        self._screen.log(done)
        return done

    def _press(self, key: str) -> None:
        before, self._last_key = self._last_key, key
        if key in ("q", ""):
            return self._end()
        role = {role[0]: role for role in ROLES}.get(key.lower())
        if not role:
            return
        command = "stop" if before == "-" else "kill" if key.isupper() else "add"
        names = [role] if command == "add" else self._machines.of_role(role)[:1]
        try:
            self._obey(command, names or [role])
        except Failure as failure:
            self._screen.log(f"error: {failure}")

    def _answer(self, control: socket.socket) -> None:
        # A command that is interrupted needs no answer.
        with control.accept()[0] as client, contextlib.suppress(ConnectionError, TimeoutError):
            client.settimeout(5)
            if request := client.recv(REQUEST_BYTES_MAX):
                client.sendall(json.dumps(self._reply(*json.loads(request))).encode())

    def _reply(self, command: str, *names: str) -> dict[str, Any]:
        if command == "end":
            self._end()
        if not names:
            return {"size": self._machines.size(), "sent": self._traffic.sent,
                    "unanswered": list(self._traffic.unanswered), "tally": str(self._traffic.tally)}
        try:
            return {"done": self._obey(command, list(names))}
        except Failure as failure:
            return {"failure": failure.args}
