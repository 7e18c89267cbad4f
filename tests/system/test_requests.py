"""Generated and mutated requests to the HTTP API and to Consul's API: the daemon stays alive,
gives no 5xx but the documented ones, and no answer outside its schema.

The ordinary run always makes the same choices, unless GRAPEVINE_SEED names others. For an hour with
a new seed, or as many seconds as GRAPEVINE_SOAK_SECONDS says:

    GRAPEVINE_SOAK=1 GRAPEVINE_BINARY=build/asan/grapevine pytest-3 tests/system/test_requests.py

A seed fixes the requests and their order, but not the ids that they take from answers, nor which
requests overlap. So each fault is printed with the bytes of its request.

Requests name seeds and addresses to check. The test therefore runs in a network that has only
loopback, and without /run, where the resolvers of the host have their sockets.
"""

import base64
import collections
import concurrent.futures
import contextlib
import dataclasses
import gzip
import http.client
import itertools
import json
import os
import random
import socket
import subprocess
import threading
import time

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from answer_judge import Judge, Wrong, require
from harness import claims
from harness.agents import KEY, agents
from harness.claims import SOAK, check, tell
from harness.daemons import free_port, run
from harness.waiting import PATIENCE, Failed, eventually
from request_maker import CONSUL_ROUTES, DISTURBING, Maker, Request

pytestmark = [pytest.mark.scenario, pytest.mark.isolated("mount -n -t tmpfs none /run")]

SEED = claims.SEED if SOAK or "GRAPEVINE_SEED" in os.environ else 1
SECONDS = int(os.environ.get("GRAPEVINE_SOAK_SECONDS", "3600")) if SOAK else 0
ROUNDS_LEAST = 20  # A round has one request for each route.
ROUNDS_PER_OVERLAY = 100  # Then it is made again, because mutated names fill it to its limits.
OVERLAPPING_MAX = 32
WAIT_SECONDS = 10 if SOAK else 1  # For an answer that may rightly take minutes.
STREAM_SECONDS = 0.3


class Subject:
    """The daemon that gets the requests, and a second member of its overlay."""

    def __init__(self, daemons):
        self.one, self.two = daemons["one"], daemons["two"]
        self.document = self.one.ask("GET", "/v1/openapi.json").json
        self.judge = Judge(self.document)
        self.port = free_port()
        key_file = self.one.folder / "operator.key"
        code, out, err = run("operator", "new", "--out", key_file, "--json")
        assert code == 0, err
        self.operator = json.loads(out)["public_key"]
        self.operator_key = Ed25519PrivateKey.from_private_bytes(
            base64.urlsafe_b64decode(key_file.read_text().strip() + "="))
        self.known = {"operator": [self.operator]}
        self.token_id = None
        self.is_disturbed = False

    def connect(self, listener):
        if listener == "socket":
            connection = socket.socket(socket.AF_UNIX)
            connection.settimeout(PATIENCE)
            connection.connect(self.one.run_file["socket"])
            return connection
        address = self.one.run_file["http" if listener == "api" else "consul"]
        return socket.create_connection(("127.0.0.1", int(address.rpartition(":")[2])), PATIENCE)

    def ask(self, method, path, body=None):
        """Over the Unix socket, which needs no token that a request can delete."""
        connection = http.client.HTTPConnection("localhost")
        with self.connect("socket") as connection.sock:
            connection.request(method, path, body and json.dumps(body),
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            data = response.read()
        if response.status in (400, 500):
            raise Failed(f"{method} {path} {body}: {data}")
        return json.loads(data) if data and response.status < 300 else {}

    def repair(self, is_renewed=False):
        """Restores what requests have removed, and removes what they have added.

        A step can be refused because of a request that still runs. The next repair repeats it.
        """
        self.is_disturbed = False
        tokens = [token["id"] for token in self.ask("GET", "/v1/tokens")["tokens"]]
        for token in tokens[8:]:
            if token != self.token_id:
                self.ask("DELETE", f"/v1/tokens/{token}")
        if self.token_id not in tokens:
            if made := self.ask("POST", "/v1/tokens", {"scopes": ["admin"]}):
                self.token_id, self.known["administrator"] = made["id"], [made["token"]]
        missing = {"demo", "spare"}
        for overlay in self.ask("GET", "/v1/overlays").get("overlays", []):
            if overlay["name"] in missing and overlay["state"] == "running" and not is_renewed:
                missing.remove(overlay["name"])
            else:
                self.ask("DELETE", f"/v1/overlays/{overlay['name']}")
        if "spare" in missing:
            self.ask("POST", "/v1/overlays", {"name": "spare", "bind": "127.0.0.1:0"})
        if "demo" in missing:
            demo = {"name": "demo", "keys": [KEY], "operators": [self.operator],
                    "labels": {"dc": "fra"}, "summary_path": "dc",
                    "bind": f"127.0.0.1:{self.port}"}
            self.two.ask("DELETE", "/v1/overlays/demo")
            self.two.ask("POST", "/v1/overlays", demo)
            self.two.ask_overlay("PUT", "/record/load", {"value": "1e308"})
            self.two.ask_overlay("PUT", "/services/web", {"port": 80})
            self.ask("POST", "/v1/overlays",
                     {**demo, "bind": "127.0.0.1:0", "seeds": [demo["bind"]]})

    def signed(self, request: Request, problem: dict[str, str]) -> Request | None:
        """The request again, with the signature that the daemon has asked for."""
        body = json.loads(request.body)
        if body.get("operator") != self.operator:
            return None
        signature = self.operator_key.sign(base64.urlsafe_b64decode(problem["to_sign"] + "=="))
        body["draft"] = problem["draft"]
        body["signatures"] = [*(body.get("signatures") or []),
                              base64.urlsafe_b64encode(signature).decode().rstrip("=")]
        return dataclasses.replace(request, body=json.dumps(body).encode()).encode()

    def learn(self, request, value):
        """Keeps the ids and secrets of an answer for later requests."""
        if not isinstance(value, dict):
            return
        known = self.known
        for name in ("cursor", "holder", "code", "publisher", "epoch", "sequence", "draft"):
            if isinstance(value.get(name), (str, int)):
                known[name] = [str(value[name])]
        if isinstance(value.get("token"), str):
            known["token" if request.route.endswith("/invite") else "bearer"] = [value["token"]]
        if "tokens" in value:
            known["token_id"] = [token["id"] for token in value["tokens"]]
        if value.get("type") == "session":
            known["session"] = [value["id"]]
        if request.route.endswith("/queries/serve") and "id" in value:
            known["query"] = [str(value["id"])]


def read_exactly(reader, count):
    data = reader.read(count)
    if len(data) < count:
        raise ConnectionError("the daemon has closed the WebSocket")
    return data


def messages_of(reader):
    """Those that the daemon sends on a WebSocket."""
    message = b""
    while True:
        first, size = read_exactly(reader, 2)
        if size >= 126:
            size = int.from_bytes(read_exactly(reader, 2 if size == 126 else 8), "big")
        payload = read_exactly(reader, size)
        if first == 0x88:
            require(payload[:2] != (1011).to_bytes(2, "big"), "closed for an internal error")
            return
        if not first & 0x08:  # Others are pings and pongs.
            message += payload
            if first & 0x80:
                yield message
                message = b""


class Run:
    """Sends requests, and counts their statuses and faults."""

    def __init__(self, subject):
        self.subject, self.judge = subject, subject.judge
        self.statuses = collections.defaultdict(collections.Counter)
        self.items = collections.Counter()
        self.faults = {}
        self.held = []  # Connections to end with the round.
        self.lock = threading.Lock()

    def exchange(self, number, request):
        seen = []
        try:
            with self.subject.connect(request.listener) as connection:
                signed = self.converse(connection, request, seen)
            if signed:  # The daemon refuses a fourth signature, which ends this.
                self.exchange(number, signed)
        except (Wrong, OSError, http.client.HTTPException) as fault:
            self.faults.setdefault(
                f"{request.route}: {str(fault) or repr(fault)}",
                f"request {number} to {request.listener}: {shortened(request.data)}\n"
                f"          answer: {shortened(seen[-1] if seen else b'')}")

    def converse(self, connection, request, seen):
        """Returns the next request, if the answer asks for a signature."""
        # The daemon may refuse a long request and close before all of it is sent.
        may_close = request.is_damaged or len(request.data) > 8192
        try:
            connection.sendall(request.data)
            connection.settimeout(1 if request.is_damaged else
                                  WAIT_SECONDS if request.may_wait else PATIENCE)
            response = http.client.HTTPResponse(connection, method=request.method)
            response.begin()
            headers = {name.lower(): value for name, value in response.getheaders()}
            is_stream = headers.get("content-type", "").startswith("text/event-stream")
            is_endless = is_stream or response.status == 101
            body = None if is_endless or request.method == "HEAD" else response.read()
        except TimeoutError:
            require(request.may_wait or request.is_damaged, f"no answer in {PATIENCE} s")
            return
        except (ConnectionError, http.client.IncompleteRead):
            require(may_close, "the connection ended without an answer")
            return
        if body and headers.get("content-encoding") == "gzip":
            body = gzip.decompress(body)
        seen.append(b"%d %s" % (response.status, body or b""))
        with self.lock:
            self.statuses["odd" if request.is_odd else request.route][response.status] += 1
        self.subject.learn(request, self.judge.answer(request, response.status, headers, body))
        if "x-consul-index" in headers:
            self.subject.known["consul_index"] = [headers["x-consul-index"]]
        name = self.judge.operations.get(request.route, {}).get("operationId")
        if name in (*DISTURBING, "deleteToken") and response.status < 300:
            self.subject.is_disturbed = True
        if is_endless:
            self.follow(connection, response, request, seen)
        elif response.status == 403 and b'"to_sign"' in (body or b"") and not request.is_odd:
            return self.subject.signed(request, json.loads(body))

    def follow(self, connection, response, request, seen):
        """Reads a stream for a moment, and leaves it at any point."""
        seconds = 5 if request.is_held else STREAM_SECONDS
        end = time.monotonic() + seconds
        connection.settimeout(seconds)
        if request.is_held:
            self.held.append(connection)
        with contextlib.suppress(TimeoutError, ConnectionError, http.client.IncompleteRead):
            if response.status == 101:
                with contextlib.suppress(ConnectionError):  # Its last messages can still be read.
                    connection.sendall(b"".join(request.frames))
                judge, items = self.judge.message, messages_of(response.fp)
            else:
                judge = self.judge.event
                items = (line[5:] for line in response
                         if line.startswith(b"data:") and line.endswith(b"\n"))
            for item in items:
                seen.append(item)
                self.subject.learn(request, judge(request, item))
                with self.lock:
                    self.items[request.route] += 1
                if time.monotonic() > end:
                    return

    def requests_of(self, round_number):
        """Each has dice of its own, so that one request changes the choices of no other."""
        subject = self.subject
        yield from Maker(subject.document, subject.known, random.Random(0)).preparations()
        routes = [*self.judge.operations, *CONSUL_ROUTES]
        random.Random(f"{SEED} {round_number}").shuffle(routes)
        for route in routes:
            maker = Maker(subject.document, subject.known,
                          random.Random(f"{SEED} {round_number} {route}"))
            yield (maker.of_consul(route) if route in CONSUL_ROUTES else
                   maker.of_api(route, self.judge.operations[route]))

    def play(self, is_over):
        """A request begins when the previous one has ended, or has turned out to take longer."""
        subject, running = self.subject, set()
        with concurrent.futures.ThreadPoolExecutor(OVERLAPPING_MAX) as pool:
            for round_number in itertools.takewhile(lambda n: not is_over(n), itertools.count()):
                subject.repair(is_renewed=round_number % ROUNDS_PER_OVERLAY == 0)
                for index, request in enumerate(self.requests_of(round_number)):
                    if len(running) == OVERLAPPING_MAX:
                        concurrent.futures.wait(running, return_when="FIRST_COMPLETED")
                    future = pool.submit(self.exchange, f"{round_number}.{index}", request)
                    running.add(future)
                    concurrent.futures.wait([future], timeout=0.01)
                    for done in [one for one in running if one.done()]:
                        done.result()
                        running.remove(done)
                    if subject.is_disturbed:
                        subject.repair()
                while self.held:
                    with contextlib.suppress(OSError):  # The daemon has ended the stream.
                        self.held.pop().shutdown(socket.SHUT_RDWR)
            for future in running:
                future.result()

    def unsuccessful(self):
        return [route for route in [*self.judge.operations, *CONSUL_ROUTES]
                if not any(status < 300 for status in list(self.statuses[route]))]

    def report(self):
        for route, statuses in sorted(self.statuses.items()):
            items = f", {self.items[route]} items" if route in self.items else ""
            tell(f"{route}: {dict(sorted(statuses.items()))}{items}")
        total = sum(self.statuses.values(), collections.Counter())
        tell(f"{total.total()} answers: {dict(sorted(total.items()))}")
        tell(f"without a success: {self.unsuccessful()}")
        for fault, story in self.faults.items():
            print(f"  WRONG {fault[:1000]}\n          {story}", flush=True)


def shortened(data):
    return data if len(data) <= 1500 else data[:1000] + b" ... " + data[-500:]


@contextlib.contextmanager
def started():
    assert [name for _, name in socket.if_nameindex() if has_address(name)] == ["lo"]
    consul = ["--consul-bind", "127.0.0.1:0", "--consul-overlay", "demo",
              "--consul-anonymous", "publish"]
    with agents({"one": consul, "two": []}) as daemons:
        try:
            yield Subject(daemons)
        finally:
            for name, daemon in daemons.items():
                daemon.process.terminate()
                code, log = daemon.process.wait(PATIENCE), daemon.log()
                check(code == 0 and "runtime error:" not in log,
                      f"the daemon '{name}' ran until it was ended", code, log[-6000:])


def has_address(interface):
    return subprocess.run(["ip", "-o", "address", "show", "dev", interface], check=True,
                          capture_output=True).stdout


def test_generated_requests_get_documented_answers():
    with started() as subject:
        played = Run(subject)
        routes = len(played.judge.operations) + len(CONSUL_ROUTES)
        end = time.monotonic() + SECONDS

        def is_thorough():
            return len(played.unsuccessful()) <= routes // 5

        def is_over(rounds):
            # On a slow machine the first rounds can pass before the overlay has started.
            return (rounds >= ROUNDS_LEAST and time.monotonic() > end
                    and (is_thorough() or rounds >= 10 * ROUNDS_LEAST))

        try:
            played.play(is_over)
        finally:
            played.report()
        check(not played.faults, "all answers are as documented", len(played.faults), "are not")
        check(is_thorough(), "four of five routes have also answered with success")

        def is_ready():
            subject.repair(is_renewed=subject.ask("GET", "/v1/ready") == {})
            return subject.ask("GET", "/v1/ready")

        eventually(is_ready, "the daemon is ready afterwards")


def test_the_judge_finds_wrong_answers():
    with started() as subject:
        info = Request("api", "GET /v1/info", "GET", ["", "v1", "info"])
        nodes = Request("consul", "GET catalog/nodes", "GET", [])
        good = subject.ask("GET", "/v1/info")
        problem = {"type": "t", "title": "t", "detail": "d"}
        for claim, request, status, body in (
                ("an internal error", info, 500, {**problem, "status": 500}),
                ("an undocumented status", info, 409, {**problem, "status": 409}),
                ("a further field", info, 200, {**good, "colour": 1}),
                ("a missing field", info, 200, {}),
                ("a wrong type", info, 200, {**good, "version": 1}),
                ("an internal error for Consul's clients", nodes, 500, "failed"),
                ("a node without a name", nodes, 200, [{"ID": "1"}])):
            kind = "application/json" if status == 200 else "application/problem+json"
            headers = {"content-type": "text/plain" if isinstance(body, str) else kind}
            try:
                subject.judge.answer(request, status, headers, json.dumps(body).encode())
            except Wrong as fault:
                check(True, f"it finds {claim}: {fault}")
            else:
                raise Failed(f"it does not find {claim}")
        played = Run(subject)
        subject.repair()
        info.listener = "socket"
        played.exchange(0, info.encode())
        check(not played.faults, "it accepts the real answer", played.faults)
        del subject.judge.schemas["Info"]["properties"]["version"]
        played.exchange(1, info)
        check(played.faults, "it reports that answer when the document lacks one of its fields")
