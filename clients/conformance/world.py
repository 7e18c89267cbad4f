"""Real daemons on loopback. Each public method is a step `! NAME` of scenarios."""

# mypy: allow-untyped-calls

import contextlib
import json
import os
import random
import re
import secrets
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Callable, Sequence
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from languages import BUILT, PATIENCE_SECONDS, WAIT_SECONDS, Failure, Program
from relay import Relay

# After languages, which puts them on the path.
from harness.daemons import Daemon
from harness.waiting import eventually

_NOBODY = 65534
_BLOCK_SECONDS = 47  # The payload "block" takes this long: a stream may be silent for 45.


def matches(found: Any, expected: Any) -> bool:
    """Equal, but an object may have more fields. An expected null matches a missing field."""
    if isinstance(expected, dict) and isinstance(found, dict):
        return all(matches(found.get(key), value) for key, value in expected.items())
    if isinstance(expected, list) and isinstance(found, list):
        return len(found) == len(expected) and all(map(matches, found, expected))
    if isinstance(expected, str) and isinstance(found, str) and expected.endswith("..."):
        return found.startswith(expected.removesuffix("..."))
    return bool(found == expected)


def expect(look: Callable[[], Any], expected: Any, seconds: float = WAIT_SECONDS) -> None:
    """A failure shows the last result, because a look can be an action."""
    found = None

    def is_matched() -> bool:
        nonlocal found
        return matches(found := look(), expected)

    eventually(
        is_matched, lambda: f"expected {expected!r:.1000}, got {found!r:.1000}", seconds, 0.03
    )


def _key_path(key: str) -> str:
    return f"state/{urllib.parse.quote(key, safe='')}"


class World(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self.root = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="gv")))
        self._key = f"1:{secrets.token_urlsafe(32)}"
        self._daemons: dict[str, Any] = {}
        self._runs: dict[str, Any] = {}
        self._relays: dict[str, Relay] = {}

    def start(self, name: str, flags: Sequence[str] = ()) -> str:
        """With the state folder $root/NAME and new ports. Returns its URL when it has joined."""
        state = self.root / name
        seeds = [f"--seed={run['overlays']['test']}" for run in self._runs.values()]
        own = [f"--name={name}", f"--services={state}/services.d", "--bind=127.0.0.1:0"]
        daemon = Daemon(*own, "--overlay=test", f"--key={self._key}", *seeds, *flags)
        daemon.state = state
        self._daemons[name] = self.enter_context(daemon)
        self.callback(daemon.stop, signal.SIGKILL)
        run = self._runs[name] = daemon.run_file
        for each in self._runs if seeds else ():
            expect(lambda: self.http(each, "members?status=alive"), {"matched": len(self._runs)})
        return f"{'https' if run['tls'] else 'http'}://{run['http']}"

    def kill(self, name: str, how: str = "KILL") -> None:
        """STOP looks like the death of the host."""
        self._runs.pop(name, None)
        self._daemons[name].process.send_signal(signal.Signals[f"SIG{how}"])
        if how == "STOP":
            # Its other threads answer until one of them has taken the signal.
            os.waitpid(self._daemons[name].process.pid, os.WUNTRACED)
        else:
            self._daemons[name].process.wait(PATIENCE_SECONDS)

    def resume(self, name: str) -> None:
        """Continues a daemon after STOP."""
        self._daemons[name].process.send_signal(signal.SIGCONT)
        self._runs[name] = self._daemons[name].run_file

    def replace(self, name: str, to: str) -> None:
        """Kills a daemon. A relay of another user takes its port and name, and leads to `to`."""
        port = self.port(name)
        self.kill(name)
        relay = self._relays[name] = self.enter_context(Relay(self.port(to), port))
        self.callback(relay.shutdown)
        os.fchown(relay.fileno(), _NOBODY, _NOBODY)

    def instances(self, on: str, service: str, count: int) -> None:
        """Registers SERVICE-1 on port 1, and so on."""
        for port in range(1, count + 1):
            self.http(on, f"services/{service}-{port}", "PUT", {"name": service, "port": port})

    def http(self, on: str, path: str, method: str = "GET", body: Any = None) -> Any:
        with self._connect(on) as connection:
            return self._ask(connection, self.token(on), method, path, body)

    def token(self, on: str) -> str:
        return (self.root / on / "token").read_text().strip()

    def port(self, on: str) -> int:
        return int(self._runs[on]["http"].rpartition(":")[2])

    def publish(self, on: str, topic: str, payload: str, repeat: int = 1, count: int = 1) -> None:
        """`repeat` multiplies the payload, and `count` the event."""
        for _ in range(count):
            self.http(on, "events", "POST", {"topic": topic, "payload": payload * repeat})

    def numbers(self, on: str, first: int, last: int, size: int) -> None:
        """Publishes them to the topic n, with zeros in front."""
        token = self.token(on)
        with self._connect(on) as connection:
            for number in range(first, last + 1):
                body = {"topic": "n", "payload": str(number).zfill(size)}
                self._ask(connection, token, "POST", "events", body)

    def batch(self, on: str, first: int, last: int, size: int) -> None:
        """Publishes what `numbers` does in one batch, and an event of another topic at its end."""
        events = [(b"n", b"%0*d" % (size, number)) for number in range(first, last + 1)]
        body = b"".join(
            struct.pack(">BI", len(topic), len(payload)) + topic + payload
            for topic, payload in [*events, (b"other", b"")]
        )
        self.http(on, "batches", "POST", body)

    def client(self, on: str, topic: str) -> Any:
        """What the daemon says about the program that has subscribed to the topic."""
        clients = self.http(on, "clients")["clients"]
        return next((each for each in clients if topic in each["topics"]), None)

    def group(self, on: str, name: str) -> Any:
        """What the daemon says about a group of workers."""
        groups = self.http(on, "groups")["groups"]
        return next((each for each in groups if each["name"] == name), None)

    def job_errors(self, on: str, name: str, pattern: str) -> list[str]:
        """The last errors of unfinished jobs: the pattern's group if all matches, else the text."""
        jobs = self.http(on, f"groups/{name}/jobs")["jobs"]
        errors = (each["failure"]["error"] for each in jobs if each.get("failure"))
        return [found[1] if (found := re.fullmatch(pattern, each)) else each for each in errors]

    def blocked_jobs(self, on: str, name: str, count: int) -> Any:
        """The group, when so many jobs are done or one has failed."""

        def has_ended() -> bool:
            group = self.group(on, name)
            return bool(group["done"] >= count or group["failed"])

        expect(has_ended, True, _BLOCK_SECONDS + WAIT_SECONDS)
        return self.group(on, name)

    def load(self, on: str, prefix: str, count: int) -> None:
        self.http(on, "state", "POST", {"values": {f"{prefix}{at}": "" for at in range(count)}})

    def fill(self, on: str, prefix: str, count: int) -> None:
        """Writes values of the largest size."""
        for at in range(count):
            self.http(on, _key_path(f"{prefix}{at}"), "PUT", {"value": "x" * 65536})

    def every_byte(self, repeat: int) -> str:
        """The bytes 0 to 255, escaped for a place inside a text of JSON."""
        return json.dumps(bytes(range(256)).decode("latin-1"))[1:-1] * repeat

    def large_set(self, on: str, key: str, count: int) -> str:
        """Returns it as drivers describe it. Its elements must be escaped in a query."""
        elements = [f"+& {at:05}" for at in range(count)]
        for at in range(0, count, 1000):
            self.http(on, _key_path(key), "PUT", {"elements_add": elements[at:][:1000]})
        return ",".join(elements)

    def churn(self, prefix: str, seed: int, restart: str = "") -> None:
        """Changes keys on all daemons. The daemon `restart` is killed, and misses some changes."""
        dice = random.Random(seed)
        killed_at, started_at = dice.randrange(10, 40), dice.randrange(70, 90)
        for step in range(100):
            if restart and step in (killed_at, started_at):
                (self.kill if step == killed_at else self.start)(restart)
            on, number = dice.choice(sorted(self._runs)), dice.randrange(30)
            path, text = _key_path(f"{prefix}{number}"), f"{number}-{seed}-{step}"
            if dice.random() < 0.35:
                self._delete(on, path)
            else:
                body = [{"value": text}, {"add": step + 1}, {"elements_add": [text]}][number % 3]
                self.http(on, path, "PUT", body)

    def stored(self, prefix: str) -> list[str]:
        """The entries as drivers describe them, as soon as all daemons have the same."""
        pages: list[Any] = []

        def is_agreed() -> bool:
            pages[:] = [self.http(on, f"state?prefix={prefix}") for on in self._runs]
            return all("entries" in page and page == pages[0] for page in pages)

        expect(is_agreed, True)
        return [
            each.get("value", "") + str(each.get("count", "")) + ",".join(each.get("elements", []))
            for each in pages[0]["entries"]
        ]

    def lose_disk(self, name: str) -> None:
        shutil.rmtree(self.root / name)

    def silent_seed(self) -> str:
        """The address of a port that answers nothing."""
        port = self.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        port.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{port.getsockname()[1]}"

    def owners(self, on: str, service: str, count: int) -> list[str]:
        keys = (urllib.parse.quote(f"é{key}") for key in range(count))
        answers = (self.http(on, f"owners?service={service}&key={key}") for key in keys)
        return [answer["owners"][0]["name"] for answer in answers]

    def new_token(self, on: str, file: str, scopes: list[str]) -> str:
        """Saves it as an editor of Windows would, and returns its id."""
        made = self.http(on, "/v1/tokens", "POST", {"scopes": scopes})
        self.write(file, f"\ufeff{made['token']}\r\n")
        return str(made["id"])

    def certificate(self) -> None:
        """Makes $root/tls.pem and $root/tls.key."""
        command = "openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.pem"
        command += " -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
        subprocess.run(command.split(), cwd=self.root, capture_output=True, check=True)

    def write(self, file: str, text: str) -> None:
        (self.root / file).write_text(text, encoding="utf-8")

    def exists(self, path: str) -> bool:
        return Path(path).exists()

    def saved_lists(self, folder: str) -> dict[str, Any]:
        """The rights of the folder, and the number of instances in each of its lists."""
        try:
            lists = [json.loads(path.read_bytes()) for path in Path(folder).glob("*.json")]
            mode = f"{os.stat(folder).st_mode & 0o777:o}"
        except FileNotFoundError:
            return {}
        return {"mode": mode, "instances": sorted(len(each["instances"]) for each in lists)}

    def followed_lists(self, folder: str) -> int:
        return len(list(Path(folder).glob("*.json.followed")))

    def waited_lists(self, folder: str) -> int:
        return len(list(Path(folder).glob("*.json.waited")))

    def saved_copies(self, folder: str) -> list[str]:
        """The rights of each saved copy of keys."""
        return [f"{path.stat().st_mode & 0o777:o}" for path in Path(folder).glob("*.keys")]

    def change_lists(self, folder: str, mode: str = "700", age_seconds: int = 0) -> None:
        os.chmod(folder, int(mode, 8))
        for path in Path(folder).iterdir():
            os.utime(path, (time.time() - age_seconds,) * 2)

    def relay(self, name: str, to: str) -> str:
        """Starts a proxy before a daemon, and returns its URL."""
        relay = self._relays[name] = self.enter_context(Relay(self.port(to)))
        self.callback(relay.shutdown)
        return f"http://127.0.0.1:{relay.server_address[1]}"

    def unix_relay(self, name: str, to: str) -> str:
        path = f"{self.root}/{name}.sock"
        relay = self._relays[name] = self.enter_context(Relay(self.port(to), path=path))
        self.callback(relay.shutdown)
        return f"unix:{path}"

    def stop_reading(self, relay: str) -> None:
        """Its present connections stay open, but a write to them fails."""
        for connection in self._relays[relay].connections.copy():
            with contextlib.suppress(OSError):  # The driver has just closed the connection.
                self.enter_context(connection.dup()).shutdown(socket.SHUT_RD)

    def delay_stream(self, relay: str, delay_ms: int) -> None:
        self._relays[relay].stream_delay_seconds = delay_ms / 1000

    def hold_stream(self, relay: str) -> None:
        self._relays[relay].may_stream.clear()
        self.callback(self._relays[relay].may_stream.set)

    def cut(self, relay: str, after: str) -> None:
        self._relays[relay].cut_after = after.encode("latin-1")

    def gap(self, relay: str, first: int, last: int) -> None:
        """The size of a real gap depends on how the daemon stores events."""
        item = {"type": "gap", "publisher": "p", "first": first, "last": last}
        self._relays[relay].send_item(item)

    def missed(self, relay: str) -> None:
        self._relays[relay].send_item({"type": "missed", "reason": "unknown_position"})

    def busy(self, relay: str) -> None:
        self._relays[relay].is_busy = True

    def doubt(self, relay: str) -> None:
        self._relays[relay].is_in_doubt = True

    def fail_report(self, relay: str) -> None:
        self._relays[relay].fails_report = True

    def hold_reports(self, relay: str) -> None:
        self._relays[relay].may_report.clear()
        self.callback(self.release_reports, relay)

    def release_reports(self, relay: str) -> None:
        self._relays[relay].may_report.set()

    def hold_answers(self, relay: str) -> None:
        self._relays[relay].may_answer.clear()
        self.callback(self.release_answers, relay)

    def release_answers(self, relay: str) -> None:
        self._relays[relay].may_answer.set()

    def heartbeats(self, relay: str, count: int) -> None:
        """Waits until the stream has brought so many more."""
        counts = self._relays[relay].counts
        goal = counts["heartbeats"] + count
        expect(lambda: counts["heartbeats"] >= goal, True)

    def hide_route(self, relay: str, route: str) -> None:
        """The daemon then refuses each request whose path has this segment."""
        self._relays[relay].hidden_routes.add(route)

    def counts(self, relay: str) -> dict[str, int]:
        return self._relays[relay].counts

    def readme(self, driver: str, on: str) -> list[str | int]:
        """The first line and the exit code of the first program in the README."""
        path = next(BUILT.glob(f"*/readme-{driver}"))
        program = Program(path, GRAPEVINE_STATE=str(self.root / on))
        self.callback(program.kill)
        return [program.read(), program.process.wait(PATIENCE_SECONDS)]

    def readme_server(self, driver: str) -> None:
        """The server of the README must be listed, and must serve until its drain has ended."""
        # All servers have the same name, so each gets its own daemon.
        with World() as world:
            world.start("a")
            server = Program(
                next(BUILT.glob(f"*/server-{driver}")),
                GRAPEVINE_URL=world.relay("r", "a"),
                GRAPEVINE_TOKEN=world.token("a"),
                XDG_RUNTIME_DIR=str(world.root),
            )
            world.callback(server.kill)
            try:
                world._call_server(driver)
                world._stop_server(server, world._relays["r"])
            except (Failure, OSError, subprocess.TimeoutExpired) as failure:
                raise Failure(f"{failure}\n{server.errors()}") from failure

    def readme_worker(self, driver: str) -> None:
        """One of its jobs fails during the stop, which must still reach the log."""
        # All workers have the same group, so each gets its own daemon.
        with World() as world:
            world.start("a")
            path = next(BUILT.glob(f"*/worker-{driver}"))
            worker = Program(path, GRAPEVINE_STATE=f"{world.root}/a", GATE=f"{world.root}/gate")
            world.callback(worker.kill)

            def expect_group(**counts: int) -> None:
                expect(lambda: world.group("a", "mailers"), counts)

            expect_group(workers=1)
            for payload in ("hold", "fail"):
                world.publish("a", "order.created", payload)
                expect(worker.read, "begun", 0)
            for _ in range(2):
                worker.process.terminate()
                expect_group(slots=0, running=2)
            world.write("gate", "")
            code = 128 + signal.SIGTERM if driver == "java" else 0
            expect(lambda: worker.process.wait(PATIENCE_SECONDS), code, 0)
            expect_group(workers=0, done=1, failed=1)
            expect(lambda: "asked to fail" in worker.errors(), True, 0)

    def _call_server(self, driver: str) -> None:
        expect(lambda: self.http("a", "services/web"), {"instances": [{"status": "passing"}]})
        path = next(BUILT.glob(f"*/caller-{driver}"))
        caller = Program(path, GRAPEVINE_STATE=str(self.root / "a"))
        self.callback(caller.kill)
        if "hello" not in (line := caller.read()) or caller.process.wait(PATIENCE_SECONDS) != 0:
            raise Failure(f"the caller has printed {line!r}: {caller.errors()}")

    def _stop_server(self, server: Program, relay: Relay) -> None:
        port = self.http("a", "services/web")["instances"][0]["port"]

        def is_greeted() -> bool:
            connection = HTTPConnection("127.0.0.1", port, timeout=PATIENCE_SECONDS)
            with contextlib.closing(connection):
                connection.request("GET", "/")
                return b"hello" in connection.getresponse().read()

        expect(is_greeted, True, 0)
        relay.may_confirm.clear()
        self.callback(relay.may_confirm.set)
        server.process.terminate()
        expect(lambda: relay.counts, {"confirms": 1})
        expect(lambda: self.http("a", "services/web"), {"instances": []})
        expect(is_greeted, True, 0)
        relay.may_confirm.set()
        # Uvicorn and Java report the signal even after an orderly end.
        code = server.process.wait(PATIENCE_SECONDS)
        if code not in (0, -signal.SIGTERM, 128 + signal.SIGTERM):
            raise Failure(f"the server has ended with {code}")
        if "cannot be confirmed" in server.errors():
            raise Failure("the daemon has not confirmed the drain")

    def _delete(self, on: str, path: str) -> None:
        try:
            self.http(on, path, "DELETE")
        except Failure as failure:
            if "problem:not-found" not in str(failure):
                raise

    def _connect(self, on: str) -> "contextlib.closing[HTTPConnection]":
        return contextlib.closing(HTTPConnection(self._runs[on]["http"], timeout=PATIENCE_SECONDS))

    def _ask(
        self, connection: HTTPConnection, token: str, method: str, path: str, body: Any
    ) -> Any:
        path = path if path.startswith("/") else f"/v1/overlays/test/{path}"
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/octet-stream"}
        if not isinstance(body, bytes):
            headers["Content-Type"], body = "application/json", body and json.dumps(body).encode()
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        answer = json.loads(response.read() or "null")
        if response.status >= 300 and method != "GET":
            raise Failure(f"{method} {path}: {answer}")
        return answer
