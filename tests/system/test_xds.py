"""Unmodified gRPC clients follow a service by xDS, and clients that misbehave are named.

It uses the usual port, in a network namespace of its own. The client for Python always runs, after
`tests/clients/build.sh grpc-python`. `./dev test grpc-clients` adds those for Go, Java and Node,
with the profile `lan` and servers that end at once, and prints the times.
"""

import contextlib
import json
import os
import resource
import socket
import subprocess
import sys
import threading
import time

import pytest

from harness.agents import all_see
from harness.claims import TIMED, check, tell
from harness.daemons import (BINARY, FAILED, NO_DEATHS, OK, SLOW_DEATHS, TIMED_OUT, end_with_parent,
                             environment)
from harness.discovery import ADD_ADDRESSES, BUILT, ONE, SOURCES, THREE, TWO
from harness.overlays import Overlay, stopped
from harness.waiting import PATIENCE, becomes, eventually

pytestmark = pytest.mark.isolated(ADD_ADDRESSES)

WITH_ALL = os.environ.get("GRAPEVINE_CLIENTS") == "all"
CALLERS = {
    "python": [sys.executable, SOURCES / "grpc-python/call.py"],
    "go": [BUILT / "grpc-go"],
    "java": ["java", "-cp", f"{BUILT}/grpc-java:{BUILT}/grpc-java/*", "Call"],
    "node": ["node", SOURCES / "grpc-node/call.cjs"],
}
VARIABLE = "GRPC_XDS_BOOTSTRAP_CONFIG"


# -- Real clients and servers --

def launch(overlay, *command, **more):
    """It ends with the overlay. It gets no proxy of the user."""
    process = overlay.enter_context(subprocess.Popen(
        [str(word) for word in command], text=True, stdin=subprocess.DEVNULL,
        env={"PATH": os.environ["PATH"], "PYTHONPATH": str(BUILT / "grpc-python"),
             "NODE_PATH": str(BUILT / "grpc-node/node_modules")},
        preexec_fn=end_with_parent, **more))
    overlay.callback(process.kill)
    return process


def as_service(host, name, *flags):
    return [BINARY, "service", "run", name, *flags, "--url", host.url,
            "--token-file", host.state / "token", "--"]


def server_at(port):
    return [sys.executable, SOURCES / "grpc-python/serve.py", port, 0 if WITH_ALL else PATIENCE]


def start_server(overlay, port):
    """Not registered."""
    server = launch(overlay, *server_at(port))

    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0
    eventually(is_listening, f"no server on {port}; run tests/clients/build.sh grpc-python")
    return server


class Caller(threading.Thread):
    """A client of xds:///web. Its only configuration is that of `service run`."""

    def __init__(self, overlay, host, language):
        super().__init__(daemon=True)
        self.calls = {}  # By number: the start in seconds, and the port or "!" and the error.
        self.process = launch(overlay, *as_service(host, "shop"), *CALLERS[language], "xds:///web",
                              stdout=subprocess.PIPE)
        self.start()
        overlay.callback(self.join, PATIENCE)
        overlay.callback(self.process.kill)

    def run(self):
        for line in self.process.stdout:
            number, start_ms, answer = line.rstrip().split(" ", 2)
            self.calls[int(number)] = (int(start_ms) / 1000, answer)

    def since(self, time_s):
        """The number, start and answer of each call that has ended."""
        return sorted((number, *call) for number, call in self.calls.copy().items()
                      if call[0] >= time_s)

    def uses(self, ports, claim):
        """Waits until 30 calls in a row, begun from now on, are answered by exactly these."""
        begun = time.time()

        def last():
            row = self.since(begun)[-30:]
            return {call[2] for call in row} if row[29:] and row[-1][0] - row[0][0] == 29 else None
        becomes(last, set(map(str, ports)), claim)

    def has_no_failure(self, time_s, claim):
        def has_all():
            numbers = [call[0] for call in self.since(time_s)]
            return numbers[-1] - numbers[0] + 1 == len(numbers)
        eventually(has_all)
        failures = [call for call in self.since(time_s) if "!" in call[2]]
        check(failures == [], f"none of {len(self.since(time_s))} calls has failed {claim}",
              failures)


def report_time(what, seconds, goal):
    tell(f"TIME  {what}: {seconds:.2f} s (the goal is {goal} s)")
    if TIMED:
        check(seconds <= goal, f"{what} within {goal} s")


def add_instance(overlay, caller, host, port, *flags):
    """Returns its server, and the time from the start of the command to its first call."""
    server = start_server(overlay, port)
    begun = time.time()
    host.register("web", port, "--id", f"web-{port}", *flags)
    starts = eventually(lambda: [start for _, start, who in caller.since(0) if who == str(port)])
    check(starts, f"the new instance {port} is used")
    return server, starts[0] - begun


def deploy(overlay, caller, hosts):
    """Returns the ports of the instances."""
    def start(host, port):
        return launch(overlay, *as_service(host, "web", "--port", port), *server_at(port),
                      stderr=subprocess.PIPE)
    old = [start(host, 7001 + place) for place, host in enumerate(hosts)]
    caller.uses([7001, 7002], "a client that began before its service uses all instances")
    begun = time.time()
    for place, host in enumerate(hosts):
        old[place].terminate()
        said = old[place].communicate(timeout=PATIENCE)[1]
        check("stopping anyway" not in said, f"the client confirms the stop on {host.name}", said)
        start(host, 7011 + place)
        caller.uses([7011, 7012 if place else 7002], f"it uses the successor on {host.name}")
    caller.has_no_failure(begun, "in a rolling deploy")
    return [7011, 7012]


def register_unfit(overlay, caller, home, host):
    begun = time.time()
    unfit = {"twin": (7011,), "named": (80, "--address", "db.example"), "portless": (0,),
             "link-local": (80, "--address", "fe80::1")}
    for name, flags in unfit.items():
        host.register("web", *flags, "--id", name)
    eventually(lambda: "(and 3 more)" in text_of(home, "xds_instance_unfit"),
               lambda: ("a condition counts the unfit instances",
                        text_of(home, "xds_instance_unfit")))
    add_instance(overlay, caller, host, 7020, "--weight", 65535)
    caller.uses([7020], "the greatest weight takes nearly all calls")
    for name in (*unfit, "web-7020"):
        host.ok("service", "deregister", name)
    caller.uses([7011, 7012], "the others get their calls back")
    caller.has_no_failure(begun, "because of unfit instances")
    check(home.metrics()["grapevine_xds_rejected_total"] == 0, "the client has rejected nothing")


def follow_a_service(language):
    with Overlay(("--profile", "lan") if WITH_ALL else NO_DEATHS) as overlay:
        home = overlay.add("home", "--xds-bind")
        one, two, three = (overlay.add(name) for name in ("one", "two", "three"))
        caller = Caller(overlay, home, language)
        eventually(lambda: caller.calls)
        check("DEADLINE" not in str(caller.calls.copy()).upper(),
              f"{language}: a call without an instance does not wait for its deadline")
        ports = deploy(overlay, caller, [one, two])
        register_unfit(overlay, caller, home, one)

        begun = time.time()
        home.http_bind = home.run_file["http"]
        for end in (home.stop, home.kill):
            end()
            ended = time.time()
            home.start()
            becomes(lambda: home.metrics()["grapevine_xds_names"], 1, "the client has returned")
            tell(f"TIME  {language} is back after a {end.__name__}: {time.time() - ended:.2f} s")
            caller.uses(ports, "it has kept its instances")
        server, seconds = add_instance(overlay, caller, three, 7030)
        report_time(f"{language} uses a new instance", seconds, 1)
        caller.uses([*ports, 7030], "it uses all three")
        caller.has_no_failure(begun, "in two restarts of the daemon")

        with stopped(three, server):
            begun = time.time()
            caller.uses(ports, "a silent host gets no more calls")
            numbers = {call[0] for call in caller.since(0) if "!" not in call[2]}
            calls = caller.since(begun)
        # The calls that the silent host has got are missing, or have failed.
        lost = set(range(max(call[0] for call in caller.since(0) if call[1] < begun),
                         calls[-1][0])) - numbers
        later = min(start for number, start, _ in calls if number > max(lost, default=0))
        report_time(f"{language} leaves a silent host after {len(lost)} calls",
                    later - begun, 2)


def test_real_clients_follow_a_service():
    for language in CALLERS if WITH_ALL else ["python"]:
        follow_a_service(language)


@pytest.mark.timeout(1200 if WITH_ALL else 300)
def test_real_clients_go_through_outages():
    """The pauses of gRPC grow with an outage, so with all clients each lasts for minutes."""
    def outlast():
        end = time.time() + (150 if WITH_ALL else 2)
        while not all(caller.since(end) for caller in callers.values()):
            soon = time.time() + 1
            eventually(lambda: all(each.since(soon) for each in callers.values()),
                       "a client makes no calls")

    def all_use(ports, claim, without_failure_since=None):
        for language, caller in callers.items():
            caller.uses(ports, f"{language} {claim}")
            if without_failure_since:
                caller.has_no_failure(without_failure_since, f"for {language}")

    with Overlay(SLOW_DEATHS) as overlay:
        home = overlay.add("home", "--xds-bind")
        one, two = overlay.add("one"), overlay.add("two")
        servers = [start_server(overlay, port) for port in (7101, 7102)]
        one.register("web", 7101)
        two.register("web", 7102)
        callers = {language: Caller(overlay, home, language)
                   for language in (CALLERS if WITH_ALL else ["python"])}
        all_use([7101, 7102], "uses both instances")

        begun = time.time()
        with stopped(one, two):
            becomes(lambda: "reserve_in_use" in home.conditions(), True, "gossip has ended")
            outlast()
            all_use([7101, 7102], "goes on without gossip", begun)
        all_see(overlay.hosts)

        home.http_bind = home.run_file["http"]
        home.stop()
        outlast()
        home.start()
        while one.run("service", "drain", "web")[0] != OK:
            check(time.time() < begun + 600, "the drain waits for clients that have not returned")
        servers[0].kill()
        all_use([7102], "has let go after an outage of its daemon", begun)

        two.ok("service", "drain", "web")
        servers[1].kill()
        outlast()
        start_server(overlay, 7102)
        begun = time.time()
        two.ok("service", "restore", "web")
        all_use([7102], "finds the service again")
        for language, caller in callers.items():
            first = min(start for _, start, who in caller.since(begun) if who == "7102")
            report_time(f"{language} returns to a service", first - begun, 2)


MANY_NAMES = """import grpc, sys
channels = [grpc.insecure_channel(f"xds:///{name}") for name in sys.argv[1:]]
print(*(channel.unary_unary("/test.Web/Who")(b"", timeout=60, wait_for_ready=True).decode()
        for channel in channels[1:]), flush=True)
channels[0].unary_unary("/test.Web/Who")(b"", wait_for_ready=True)
"""


@pytest.mark.smoke
def test_one_process_uses_many_names_and_a_wrong_one_is_in_the_status():
    """Python's channels share one connection to the daemon."""
    with Overlay() as overlay:
        home = overlay.add("home", "--xds-bind")
        start_server(overlay, 7001)
        names = [f"web{number}" for number in range(120)]
        for name in names:
            home.ask_overlay("PUT", f"/services/{name}", {"name": name, "port": 7001})
        client = launch(overlay, *as_service(home, "shop"), sys.executable, "-c", MANY_NAMES,
                        "wbe", *names, stdout=subprocess.PIPE)
        answers = client.stdout.readline().split()
        check(answers == ["7001"] * len(names), "each name is answered", answers)
        eventually(lambda: "no such service is registered" in home.run("status")[1],
                   lambda: ("status shows the wrong name", home.run("status")))


# -- A client that does only what the test says --

PATH = b"/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
TYPES = ("listener.v3.Listener", "cluster.v3.Cluster", "endpoint.v3.ClusterLoadAssignment")


def field(number, content):
    """Of Protocol Buffers, up to 127 bytes."""
    return bytes([number << 3 | 2, len(content)]) + content


def frame(kind, flags, stream, payload):
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


class Subscriber(contextlib.ExitStack):
    """It has acknowledged the listener and the cluster of a name, and got its assignment."""

    def __init__(self, host, name="web", source="127.0.0.1"):
        super().__init__()
        self.name, self.last = name, b""
        address, _, port = host.run_file["xds"].rpartition(":")
        with contextlib.ExitStack() as opened:
            self.socket = opened.enter_context(
                socket.create_connection((address, int(port)), PATIENCE, (source, 0)))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # HPACK: POST, http, the authority "a", and the path.
            head = b"\x83\x86\x01\x01a\x04" + bytes([len(PATH)]) + PATH
            self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"")
                                + frame(1, 4, 1, head))
            for self.type in TYPES:
                self.request()
                self.receive()
                if self.type != TYPES[-1]:
                    self.answer()
            self.push(opened.pop_all())

    def request(self, more=b""):
        message = (field(2, field(1, b"probe")) + field(3, self.name.encode()) + more
                   + field(4, f"type.googleapis.com/envoy.config.{self.type}".encode()))
        self.socket.sendall(frame(0, 0, 1, len(message).to_bytes(5) + message))

    def answer(self, rejection=b""):
        nonce = self.last[2:2 + self.last[1]]  # The first field, the version, equals it.
        self.request(field(5, nonce) + (rejection and field(6, field(2, rejection))))

    def read(self, count):
        got = b""
        while len(got) < count:
            if not (more := self.socket.recv(count - len(got))):
                raise ConnectionResetError("the daemon has closed the connection")
            got += more
        return got

    def receive(self):
        """The next response; it must fit one frame."""
        while True:
            head = self.read(9)
            payload = self.read(int.from_bytes(head[:3]))
            if head[3] == 0:
                self.last = payload[5:]
                return self.last


def text_of(host, name):
    conditions = host.ask("GET", "/v1/info").json["conditions"]
    return " ".join(each["text"] for each in conditions if each["name"] == name)


def is_served(host, source):
    with contextlib.suppress(ConnectionError), Subscriber(host, source=source):
        return True
    return False


def test_a_drain_waits_for_the_acknowledgement_and_a_rejection_is_a_condition():
    with Overlay() as overlay:
        home, other = overlay.add("home", "--xds-bind"), overlay.add("other")
        other.register("web", 80, "--address", ONE)
        home.ok("service", "wait", "web")
        client = overlay.enter_context(Subscriber(home))
        check(ONE.encode() in client.last, "the client has the instance")
        client.answer()
        eventually(lambda: "xDS client probe" in other.ok("service", "readers", "web"),
                   "the other host lists it as a reader")

        def drain(wait):
            code, out, err = other.run("service", "drain", "web", "--timeout", wait)
            return code, " ".join((out + err).split())
        named = "xDS client probe on home (it has not acknowledged the list)"
        check(eventually(lambda: named in drain("1s")[1]) and drain("1s")[0] == TIMED_OUT,
              "a drain names the client that does not answer", drain("1s"))
        check(ONE.encode() not in client.receive(), "it was sent a list without the instance")
        client.answer()
        check(drain("1m")[0] == OK, "its acknowledgement confirms the drain")

        other.ok("service", "restore", "web")
        client.receive()
        client.answer(b"no locality")
        eventually(lambda: "it says: no locality" in text_of(home, "xds_update_rejected"),
                   "a rejection is a condition with the text of the client")
        check(home.metrics()["grapevine_xds_rejected_total"] == 1, "it is counted")
        client.close()
        becomes(lambda: text_of(home, "xds_update_rejected"), "", "it ends with the client")


def test_access_overlays_and_the_limit_of_connections():
    with Overlay() as overlay:
        home = overlay.add("home", "--xds-bind", f"{ONE}:0", "--xds-networks", f"{TWO}/32",
                           "--xds-overlay", "demo", "--xds-connections-max", 2)
        check([is_served(home, source) for source in (ONE, TWO, THREE)] == [True, True, False],
              "only this host and the named networks are served")
        becomes(lambda: home.metrics()["grapevine_xds_connections"], 0, "these have ended")
        home.register("web", 80, "--address", TWO)
        home.ok("overlay", "create", "prod", "--bind", "127.0.0.1:0")
        home.register("web", 80, "--address", THREE, "--overlay", "prod")
        for name, address in (("web", TWO), ("web.service.prod", THREE)):
            client = overlay.enter_context(Subscriber(home, name, ONE))
            check(address.encode() in client.last, f"{name} is the instance of its overlay")
        check(not is_served(home, ONE) and eventually(lambda: text_of(home, "xds_limit_reached")),
              "a third client is refused, and a condition says so")


def test_the_configuration_of_clients():
    with Overlay() as overlay:
        home, plain = overlay.add("home", "--xds-bind", "127.0.0.1:0"), overlay.add("plain")

        def given(host, **variables):
            return subprocess.run([*as_service(host, "shop"), "sh", "-c", f'echo "${VARIABLE}"'],
                                  env=environment(**variables), capture_output=True, text=True,
                                  check=True).stdout
        printed = home.ok("xds", "bootstrap", "--id", "shop")
        check(json.loads(printed)["xds_servers"][0]["server_uri"] == home.run_file["xds"],
              "xds bootstrap prints the address of the daemon", printed)
        check(given(home) == printed, "service run sets the same")
        check([given(home, **{VARIABLE: "mine"}), given(home, GRPC_XDS_BOOTSTRAP="file"),
               given(plain)] == ["mine\n", "\n", "\n"],
              "unless the user has set one, or the daemon does not serve xDS")
        code, _, err = plain.run("xds", "bootstrap")
        check(code == FAILED and "xds.bind" in err, "without xDS the command names the key", err)
        check(not any("xds" in name for name in plain.metrics()), "there are no metrics of it")
        plain.stop()
        check("127.0.0.1:8502" in given(plain), "without a daemon the usual address stands in")


def test_a_thousand_idle_clients_need_less_than_30_mb():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    with Overlay() as overlay:
        # The daemon must raise the usual limit of open files by itself.
        resource.setrlimit(resource.RLIMIT_NOFILE, (1024, most))
        home = overlay.add("home", "--xds-bind")
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        home.register("web", 80, "--address", ONE)
        before = home.resident_bytes()
        clients = [overlay.enter_context(Subscriber(home)) for _ in range(1000)]
        for client in clients:
            client.answer()
        home.register("web", 80, "--address", TWO)
        check(all(TWO.encode() in client.receive() for client in clients), "all get a change")
        for client in clients:
            client.answer()
        home.ok("service", "wait", "web", "--readers")
        grown = home.resident_bytes() - before
        check(grown < 30e6, f"they have confirmed it, and need {grown / 1e6:.1f} MB")
