"""Sends each request to Consul and to Grapevine, and sorts the differences of the answers.

These do not count as differences: ids of nodes and events, ports, the values of indexes and hashes,
the wording of errors and of the results of probes, null for an empty map or list, the order of
checks, of the services of a node and of the tags in catalog/services, and the fields of
LATER_FIELDS if only Grapevine has them.
"""

import collections
import concurrent.futures
import contextlib
import http.client
import json
import re
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from harness.daemons import CHECKOUT
from harness.waiting import PATIENCE, Failed, eventually

GUIDE = CHECKOUT / "docs/guide/consul.md"

# The kinds of differences, as the guide's table names them.
CONSENSUS = "consensus"
NOT_BUILT = "not built"
LIMITS = "limits"
STRICTER = "stricter"
LENIENT = "more lenient"
ERRORS = "error codes"
OUTPUT = "output of checks"
INTERNALS = "internals"
FIELDS = "fields"

# Consul has added them between 1.7, which runs here, and 1.14, which Grapevine reports.
LATER_FIELDS = re.compile(r"\.(Datacenter|PrimaryDatacenter|xDS|Interval|Timeout|ExposedPort)$")
INTERNAL_FIELDS = re.compile(
    r"^\.(DebugConfig\.|Stats\.|Coord$|Config\.(Server|Version)$)"
    r"|\.(Protocol|Delegate)(Min|Max|Cur)$"
    r"|\.Tags\.(?!dc$|id$)\w+$"  # Of a member. Those of a service are a list.
    r"|Meta\.(consul-network-segment|raft_version|serf_protocol_\w+)$")
# Of these headers only the presence counts, of the others the value. Grapevine may send more.
VARYING_HEADERS = ("x-consul-index", "x-consul-contenthash", "x-cache")
HEADERS = (*VARYING_HEADERS, "x-consul-knownleader", "x-consul-lastcontact", "content-type")
INDEXES = ("CreateIndex", "ModifyIndex")
PROBES = ("http", "tcp", "grpc")
OUTPUT_BYTES_SHARED = 200
ABSENT = "(absent)"

#: Where, what Consul has, and what Grapevine has.
Difference = tuple[str, Any, Any]


@dataclass
class Answer:
    status: int
    headers: dict[str, str]
    body: Any


@dataclass
class Server:
    port: int
    #: Its node id, its ports and its addresses with them.
    own_values: dict[str | int, str]

    def ask(self, method: str, path: str, body: Any = None) -> Answer:
        """A body of bytes is sent as it is, any other as JSON."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=2 * PATIENCE)
        try:
            connection.request(method, path if path.startswith("/") else f"/v1/{path}",
                               body if body is None or isinstance(body, bytes)
                               else json.dumps(body))
            response = connection.getresponse()
            content = response.read()
        finally:
            connection.close()
        headers = {name.lower(): value for name, value in response.getheaders()}
        headers["content-type"] = headers.get("content-type", "").partition(";")[0]
        is_json = content and headers["content-type"] == "application/json"
        return Answer(response.status, headers, json.loads(content) if is_json else content)

    def plain(self, value: Any, key: str = "") -> Any:
        if isinstance(value, list):
            items = [self.plain(item) for item in value]
            if key == "Services" or all(isinstance(i, dict) and "CheckID" in i for i in items):
                items.sort(key=lambda item: item.get("CheckID") or item["ID"])
            return items
        if isinstance(value, dict):
            fields = {name: self.plain(item, name) for name, item in value.items()}
            if fields.get("Type") in PROBES and fields.get("Output"):
                fields["Output"] = "(text)"
            if "LTime" in fields:
                fields["ID"] = len(fields["ID"])
            if fields.get("Service") == "consul":
                fields["Meta"].pop("version", None)
            if fields.get("ServiceName") == "consul":
                fields["ServiceMeta"].pop("version", None)
            return fields
        if key in (*INDEXES, "ContentHash", "LTime"):
            return type(value).__name__
        if value is None and key.endswith(("Meta", "Tags")):
            return {} if key.endswith("Meta") else []
        return self.own_values.get(value, value)

    def view(self, path: str, answer: Answer) -> dict[str, Any]:
        """What is compared of an answer."""
        is_health = path.startswith("agent/health/") and answer.status in (429, 503)
        has_content = (answer.status < 300 or is_health) and path != "/" and answer.body != b""
        headers = {name: "(any)" if name in VARYING_HEADERS else value
                   for name, value in answer.headers.items() if name in HEADERS}
        if not has_content or "?raw" in path:  # Consul guesses the type of a raw value.
            del headers["content-type"]
        if answer.status >= 400 and answer.status != 404:
            headers = {}
        body = self.plain(answer.body) if has_content else None
        if path.startswith("catalog/services") and has_content:
            body = {name: sorted(tags) for name, tags in body.items()}
        return {"status": answer.status, "headers": headers, "body": body}


def differences(theirs: Any, ours: Any, where: str = "") -> Iterator[Difference]:
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for key in sorted(theirs.keys() | ours.keys()):
            if key in theirs or not LATER_FIELDS.search(f".{key}"):
                yield from differences(theirs.get(key, ABSENT), ours.get(key, ABSENT),
                                       f"{where}.{key}")
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for index, pair in enumerate(zip(theirs, ours)):
            yield from differences(pair[0], pair[1], f"{where}[{index}]")
    elif type(theirs) is not type(ours) or theirs != ours:
        yield where, theirs, ours


def kind_of(path: str, difference: Difference) -> str | None:
    """Of a difference in a body."""
    where, theirs, ours = difference
    if INTERNAL_FIELDS.search(where):
        return INTERNALS
    if where.endswith(("Proxy", "Connect")) and ours == ABSENT and not any(theirs.values()):
        return FIELDS
    if where.endswith(".Kind") and (theirs, ours) == (ABSENT, ""):
        return FIELDS
    if path.startswith("agent/") and where.endswith(INDEXES) and theirs == ABSENT:
        return FIELDS
    # On these routes Consul 1.7 forgets the type and the tags of a check.
    if path.startswith("agent/health/") and ".Checks[" in where:
        if ".Definition." in where and theirs in ("", "0s", None, False) and ours == ABSENT:
            return FIELDS
        if where.endswith((".Type", ".ServiceTags")) and not theirs:
            return FIELDS
    if path.startswith("health/") and where.endswith(".Output"):
        is_made_up = theirs == "" and re.fullmatch("its check '.*' is critical", ours)
        is_cut = len(theirs) > OUTPUT_BYTES_SHARED and ours == (
            theirs[:OUTPUT_BYTES_SHARED - 3] + "...")
        if ours == "" or is_made_up or is_cut:
            return OUTPUT
    return None


class Comparison:
    def __init__(self, consul: Server, grapevine: Server) -> None:
        self.consul = consul
        self.grapevine = grapevine
        self.requests = 0
        self.same_status = 0
        self.kinds: collections.Counter[str] = collections.Counter()
        self.unexplained: list[str] = []

    def _judge(self, path: str, theirs: dict[str, Any],
               ours: dict[str, Any]) -> tuple[set[str], list[Difference]]:
        """The kinds of the known differences, and the others."""
        if theirs["status"] != ours["status"]:
            return set(), [("status", theirs["status"], ours["status"])]
        others = [(name, value, ours["headers"].get(name))
                  for name, value in theirs["headers"].items()
                  if ours["headers"].get(name) != value]
        others += differences(theirs.get("wait"), ours.get("wait"), "wait")
        kinds = set()
        for difference in differences(theirs["body"], ours["body"]):
            if kind := kind_of(path, difference):
                kinds.add(kind)
            else:
                others.append(difference)
        return kinds, others

    def _note(self, request: str, kinds: set[str], others: list[Difference]) -> None:
        self.requests += 1
        self.kinds.update(kinds)
        if others:
            self.unexplained.append(f"{request:.240}" + "".join(
                f"\n    {where or 'body'}: Consul {theirs!r:.300}, we {ours!r:.300}"
                for where, theirs, ours in others[:6]))

    def _compare(self, request: str, path: str, look: Callable[[Server], dict[str, Any]],
                 patience: float = 0) -> None:
        answers: list[dict[str, Any]] = []

        def is_explained() -> bool:
            answers[:] = look(self.consul), look(self.grapevine)
            return not self._judge(path, *answers)[1]

        with contextlib.suppress(Failed):  # The test reports all lasting differences at its end.
            eventually(is_explained, seconds=patience)
        theirs, ours = answers
        self.same_status += theirs["status"] == ours["status"]
        self._note(request, *self._judge(path, theirs, ours))

    def same(self, method: str, path: str, body: Any = None) -> None:
        # Both bring a change to their catalog a moment later. A test that has failed has no time.
        patience = 0 if method != "GET" else 0.3 if self.unexplained else 15
        self._compare(f"{method} {path} {body or ''}", path,
                      lambda server: server.view(path, server.ask(method, path, body)),
                      patience)

    def get(self, *paths: str) -> None:
        for path in paths:
            self.same("GET", path)

    def put(self, path: str, body: Any = None) -> None:
        self.same("PUT", path, body)

    def differs(self, kind: str, statuses: tuple[int, int], method: str, path: str,
                body: Any = None) -> None:
        """Consul and Grapevine must answer with these two statuses."""
        theirs, ours = (server.ask(method, path, body) for server in (self.consul, self.grapevine))
        request = f"{method} {path} {body or ''}"
        if (theirs.status, ours.status) == statuses:
            self._note(request, {kind}, [])
        else:
            self._note(request, set(), [(f"not {statuses}", theirs.status, ours)])

    def blocks(self, path: str, write: tuple[str, str, Any] | None, wait_ms: int) -> None:
        """Whether the wait runs to its end in spite of the write, and what it gives."""
        def look(server: Server) -> dict[str, Any]:
            key, header = (("hash", "x-consul-contenthash") if path.startswith("agent/")
                           else ("index", "x-consul-index"))
            known = server.ask("GET", path).headers.get(header)
            target = f"{path}{'&' if '?' in path else '?'}{key}={known}&wait={wait_ms}ms"
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                begin = time.monotonic()
                waiting = pool.submit(server.ask, "GET", target)
                # Time for the request to arrive. If it comes later, the result is the same.
                concurrent.futures.wait([waiting], timeout=0.05)
                if write:
                    server.ask(*write)
                answer = waiting.result()
            return {**server.view(path, answer),
                    "wait": {"to its end": time.monotonic() - begin >= wait_ms / 1000,
                             "same index": answer.headers.get(header) == known}}
        self._compare(f"GET {path}, blocking, then {write}", path, look)

    def clear(self) -> None:
        """Removes all services, checks and keys. These requests do not count."""
        for server in (self.consul, self.grapevine):
            for kind in ("service", "check"):
                for name in server.ask("GET", f"agent/{kind}s").body:
                    escaped = "".join(f"%{byte:02x}" for byte in name.encode())
                    answer = server.ask("PUT", f"agent/{kind}/deregister/{escaped}")
                    assert answer.status == 200, (name, answer)
            assert server.ask("DELETE", "kv/?recurse").status == 200
