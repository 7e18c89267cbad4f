#!/usr/bin/env python3
"""With healthy servers, a request by name has the result of one by address, and arrives as often.

Each generated request is sent twice by the same HTTP client: without the adapter to an address, and
with it to a name. GRAPEVINE_SEED replays a run.
"""

import argparse
import concurrent.futures
import contextlib
import hashlib
import json
import os
import queue
import random
import socketserver
import sys
import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from adapters import adapters_of, name_of, same, start_adapter
from backends import BodyReader
from languages import BUILT, PATIENCE_SECONDS, Failure, Program
from scenario import ERRORS
from world import World, expect

REQUESTS = 80
METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS")
TARGETS = ("", "/", "/orders/7", "/a%20b%2Fc", "/%C3%A9;v=1", "/x?q=%26&q=1+2&to=http://web", "?a")
# The last two are what nginx makes of the Host header: with its own port, unless that is 80.
LOCATIONS = ("{path}", "http://{host}{path}", "http://{name}:{port}{path}")


@dataclass(frozen=True)
class Request:
    method: str
    host: str  # With {name} or {NAME}.
    target: str
    body_bytes: int | None
    redirect: tuple[int, str] | None
    status: int
    fate: str  # "quick", "slow", "drained" while it is served, or "late" for the caller's timeout.

    @staticmethod
    def draw(chance: random.Random) -> "Request":
        method = chance.choice(METHODS)
        has_body = method in ("POST", "PUT", "PATCH", "DELETE")
        redirect = chance.choice((301, 302, 303, 307, 308)), chance.choice(LOCATIONS)
        return Request(
            method,
            chance.choice(("{name}", "{name}", "{NAME}", "{name}:80")),
            chance.choice(TARGETS),
            chance.choice((None, 0, 5, 200_000)) if has_body else None,
            redirect if chance.random() < 0.4 else None,
            # Not 503, after which an adapter tries another instance.
            chance.choice((200, 200, 201, 204, 404, 409, 500)),
            chance.choices(("quick", "slow", "drained", "late"), (66, 1, 10, 3))[0],
        )


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, trial: "Trial") -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.trial = trial
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()


class Sending:
    """What the servers do with one request, and what they have seen of it."""

    def __init__(self, request: Request, mark: str) -> None:
        self.request, self.mark = request, mark
        self.arrivals: list[tuple[str, str, str, str | None]] = []
        self.held: queue.Queue[int] = queue.Queue()  # The port.
        self.release = threading.Event()


class Handler(BodyReader):
    server: Server

    def serve(self) -> None:
        sending, port = self.server.trial.sending, self.server.server_address[1]
        request, body = sending.request, self.read_body()
        if not self.path.startswith(f"/{sending.mark}"):
            self.close_connection = True  # Of a request whose caller has given up.
            return
        target = self.path.removeprefix(f"/{sending.mark}")
        digest = f"{len(body)} {hashlib.sha256(body.encode()).hexdigest()[:8]}"
        sending.arrivals.append((self.command, target, digest, self.headers["Authorization"]))
        if request.redirect and target != "/moved":
            host = self.headers["Host"]
            location = request.redirect[1].format(
                path=f"/{sending.mark}/moved", host=host, name=host.partition(":")[0], port=port
            )
            return self._answer(request.redirect[0], "", location)
        if request.fate == "slow":
            time.sleep(2.2)  # More than the two seconds that connecting may take.
        elif request.fate != "quick":
            sending.held.put(port)
            sending.release.wait(2 * PATIENCE_SECONDS)
        self._answer(request.status, f"{self.command} {digest}")

    def _answer(self, status: int, body: str, location: str = "") -> None:
        self.send_response_only(status)
        if location:
            self.send_header("Location", location)
        if status != 204:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD" and status != 204:
            self.wfile.write(body.encode())

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = serve


class Trial(contextlib.ExitStack):
    """One adapter with its own daemon, and a service with three instances."""

    sending: Sending
    program: Program

    def start(self, adapter: Path) -> None:
        self.world = self.enter_context(World())
        url = self.world.start("a")
        servers = [self.enter_context(Server(self)) for _ in range(3)]
        for server in servers:
            self.callback(server.shutdown)
        self.ports = [server.server_address[1] for server in servers]
        for port in self.ports:
            self._register(port)
        token = self.world.token("a")
        self.program = start_adapter(adapter, GRAPEVINE_URL=url, GRAPEVINE_TOKEN=token)
        self.callback(self.program.kill)

    def compare(self, request: Request, number: int) -> None:
        by_address = self._send(request, f"a{number}", f"127.0.0.1:{self.ports[0]}", True)
        name = request.host.format(name="web", NAME="WEB")
        same(f"{request}, by name", self._send(request, f"n{number}", name, False), by_address)

    def _register(self, port: int) -> None:
        self.world.http("a", f"services/web-{port}", "PUT", {"name": "web", "port": port})

    def _send(self, request: Request, mark: str, host: str, is_plain: bool) -> Any:
        sending = self.sending = Sending(request, mark)
        line: dict[str, Any] = {"do": "send", "method": request.method, "is_plain": is_plain}
        line["url"] = f"http://{host}/{mark}{request.target}"
        line["headers"] = {"Authorization": "Basic b3du"}
        if request.body_bytes is not None:
            line["body"] = "x" * request.body_bytes
        if request.fate == "late":
            line["timeout_ms"] = 500
        self.program.write(json.dumps(line))
        if request.fate == "drained":
            self._drain(sending, is_plain)
        answer = json.loads(self.program.read())
        sending.release.set()
        if request.fate == "late":
            # A busy machine can use the time up before the request has arrived.
            same(f"{request}: repeated arrivals", sending.held.qsize() > 1, False)
            return isinstance(answer, str) or answer["status"] // 100 == 3
        return "an error" if isinstance(answer, str) else answer, sending.arrivals

    def _drain(self, sending: Sending, is_plain: bool) -> None:
        # A client that does not follow the redirect answers without a request being held.
        expect(lambda: not sending.held.empty() or self.program.has_line(), True)
        if not is_plain and not sending.held.empty():
            port = sending.held.get()
            self.world.http("a", f"services/web-{port}", "DELETE")
            self.world.http("a", "services/web/confirm", "POST", {"drain": True})
            self._register(port)
        sending.release.set()


def versions_of(languages: Sequence[str]) -> list[Path]:
    """The adapters, also with the oldest and the newest version of their HTTP clients."""
    others = (sorted((BUILT / name).glob("other-adapter-*")) for name in languages)
    return [*adapters_of(languages), *(path for each in others for path in each)]


def check_parity(adapters: Sequence[Path], count: int = REQUESTS) -> dict[str, str]:
    """Returns what went wrong."""
    seed = int(os.environ.get("GRAPEVINE_SEED", 1))
    chance = random.Random(seed)
    requests = [Request.draw(chance) for _ in range(count)]
    failures: dict[str, str] = {}

    def check(adapter: Path) -> None:
        with Trial() as trial:
            trial.start(adapter)
            try:
                for number, request in enumerate(requests):
                    trial.compare(request, number)
                if not trial.sending.arrivals and requests[-1].fate != "late":
                    raise Failure("the last request has reached no server")
            except ERRORS as failure:
                text = f"GRAPEVINE_SEED={seed}: {failure}\n{trial.program.errors()}"
                failures[name_of(adapter)] = text

    with concurrent.futures.ThreadPoolExecutor(len(adapters) or 1) as pool:
        list(pool.map(check, adapters))
    return failures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", type=Path, help="build/libraries/*/*adapter-NAME")
    parser.add_argument("--count", type=int, default=REQUESTS, help="of requests")
    arguments = parser.parse_args()
    failures = check_parity([path.absolute() for path in arguments.programs], arguments.count)
    for place, failure in failures.items():
        print(f"error: {place}: {failure}")
    print("WRONG" if failures else "ok")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
