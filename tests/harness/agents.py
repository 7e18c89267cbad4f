"""Daemons that are asked over their API, and followers of their events."""

import collections
import contextlib
import http.client
import json
import pathlib
import signal
import socket
import tempfile
import threading

from harness.daemons import Daemon, free_port
from harness.waiting import PATIENCE, Failed, eventually

KEY = "1:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
OTHER_KEY = "1:AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA"


class Answer:
    def __init__(self, status, body):
        self.status = status
        self.body = body
        self.text = body.decode(errors="replace")

    @property
    def json(self):
        return json.loads(self.text)


class Agent(Daemon):
    """A daemon that is asked over its API. `overlay` is the one that questions are about."""

    def __init__(self, *arguments, overlay="demo", folder=None, prefix=()):
        super().__init__(*arguments, folder=folder, prefix=prefix)
        self.overlay = overlay
        self.tls = None

    @property
    def token(self):
        return (self.state / "token").read_text().strip()

    @property
    def pid(self):
        return self.process.pid

    def connect(self, timeout=PATIENCE):
        host, _, port = self.run_file["http"].rpartition(":")
        host = host.strip("[]")
        if self.tls:
            return http.client.HTTPSConnection(host, int(port), timeout=timeout, context=self.tls)
        return http.client.HTTPConnection(host, int(port), timeout=timeout)

    def ask(self, method, path, body=None, token=None, headers=None, timeout=PATIENCE):
        headers = {"Authorization": f"Bearer {token or self.token}", **(headers or {})}
        if isinstance(body, (dict, list)):
            body = json.dumps(body)
            headers.setdefault("Content-Type", "application/json")
        connection = self.connect(timeout)
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return Answer(response.status, response.read())
        finally:
            connection.close()

    def ask_overlay(self, method, path="", body=None, overlay=None, **more):
        return self.ask(method, f"/v1/overlays/{overlay or self.overlay}{path}", body, **more)

    def view(self, overlay=None):
        return self.ask_overlay("GET", overlay=overlay).json

    def members(self, overlay=None):
        """By name; of several with one name, the one that is alive."""
        found = {}
        for member in self.ask_overlay("GET", "/members", overlay=overlay).json["members"]:
            if found.get(member["name"], {}).get("status") != "alive":
                found[member["name"]] = member
        return found

    def status_of(self, name, overlay=None):
        return self.members(overlay).get(name, {}).get("status")

    def sees(self, *names, overlay=None):
        members = self.members(overlay)
        return all(members.get(name, {}).get("status") == "alive" for name in names)

    def publish(self, topic, payload, overlay=None):
        if isinstance(payload, str):
            payload = payload.encode()
        return self.ask_overlay("POST", f"/events?topic={topic}", payload, overlay=overlay,
                                headers={"Content-Type": "application/octet-stream"})

    def counters(self, overlay=None):
        return self.view(overlay)["counters"]

    def get(self, path):
        answer = self.ask_overlay("GET", path)
        if answer.status != 200:
            raise Failed(f"GET {path}: {answer.text}")
        return answer.json

    def register(self, service, port, *flags):
        self.ok("service", "register", service, "--port", port, *flags)

    def ports(self, service):
        """Of the available instances; none while the daemon refuses the read."""
        answer = self.ask_overlay("GET", f"/services/{service}")
        if answer.status != 200:
            return None
        return sorted(instance["port"] for instance in answer.json["instances"])

    def local_services(self):
        return {each["service"]["id"]: each for each in self.get("/local-services")["services"]}

    def value(self, key):
        return self.ask_overlay("GET", f"/state/{key}").json.get("value")

    def conditions(self):
        return {each["name"] for each in self.ask("GET", "/v1/info").json["conditions"]}

    def metrics(self):
        """What /metrics says, summed over the labels."""
        sums = collections.Counter()
        for line in self.ask("GET", "/metrics").text.splitlines():
            if line and not line.startswith("#"):
                name, _, value = line.rpartition(" ")
                sums[name.split("{")[0]] += float(value)
        return sums

    def resident_bytes(self):
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text().splitlines():
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) * 1024
        raise Failed("no VmRSS")

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def bound(self, overlay=None):
        host, _, port = self.run_file["overlays"][overlay or self.overlay].rpartition(":")
        return host.strip("[]"), int(port)


class Follower(threading.Thread):
    """Reads server-sent events of an agent until it is closed. `items` are their data, in order."""

    def __init__(self, agent, query="", overlay=None, cursor=None):
        super().__init__(daemon=True)
        self.items, self.cursor, self.failure = [], cursor, None
        self._connection = agent.connect(timeout=PATIENCE)
        headers = {"Authorization": f"Bearer {agent.token}", "Accept": "text/event-stream"}
        if cursor:
            headers["Last-Event-ID"] = cursor
        self._connection.request("GET", f"/v1/overlays/{overlay or agent.overlay}/events?{query}",
                                 headers=headers)
        self._socket = self._connection.sock
        self._response = self._connection.getresponse()
        if self._response.status != 200:
            raise Failed(f"no stream: {self._response.read()}")
        self.start()

    def run(self):
        try:
            for line in self._response:
                field, _, value = line.decode().rstrip("\n").partition(": ")
                if field == "id":
                    self.cursor = value
                elif field == "data":
                    self.items.append(json.loads(value))
        except (OSError, ValueError, AttributeError, http.client.HTTPException) as failure:
            self.failure = failure  # Closed by us, or the daemon has ended.

    def events(self):
        return [item for item in list(self.items) if item["type"] == "event"]

    def payloads(self):
        return [event.get("payload") for event in self.events()]

    def close(self):
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        self.join(PATIENCE)
        self._connection.close()


@contextlib.contextmanager
def agents(arguments_by_name, **more):
    """Starts daemons d1, d2, ... with these arguments; all are gone afterwards, in any case."""
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(
            tempfile.TemporaryDirectory(prefix="gv-system-")))
        started = {}
        for name, arguments in arguments_by_name.items():
            (folder / name).mkdir()
            agent = Agent("--name", name, *arguments, folder=folder / name, **more)
            stack.callback(end, agent)
            started[name] = agent.start()
        yield started


def end(agent):
    """The end of a daemon in whatever state it is: politely, then not."""
    if agent.process is not None and agent.process.poll() is None:
        agent.process.terminate()
        try:
            agent.process.wait(10)
        except Exception:  # pylint: disable=broad-except
            agent.kill()


def cluster(count, *more, key=KEY, profile="fast"):
    """The arguments of `count` daemons of one overlay, all with d1 as their seed."""
    port = free_port()
    common = ["--overlay", "demo", "--key", key, "--profile", profile, *more]
    result = {"d1": [*common, "--bind", f"127.0.0.1:{port}"]}
    for index in range(2, count + 1):
        result[f"d{index}"] = [*common, "--bind", "127.0.0.1:0", "--seed", f"127.0.0.1:{port}"]
    return result


def all_see(daemons, seconds=60):
    names = list(daemons)
    eventually(lambda: all(d.sees(*names) for d in daemons.values()),
               f"all of {names} see each other", seconds)
