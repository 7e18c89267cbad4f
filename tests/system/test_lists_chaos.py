"""After random faults, every living host lists exactly the available instances, in every interface.

Runs in `./dev soak`, or when GRAPEVINE_SEED or GRAPEVINE_CHAOS_SEEDS is set. It takes root: each
seed is a process with a network namespace of its own, in which a host is an address of loopback.

GRAPEVINE_SEED=N           runs this seed only. It repeats the actions, but not their exact timing.
GRAPEVINE_CHAOS_SEEDS=30   the number of seeds; with GRAPEVINE_SEED they count from that one
GRAPEVINE_CHAOS_JOBS=5     how many of them run at once
"""

import concurrent.futures
import contextlib
import ctypes
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback

import clocks
import networks
from daemons import BINARY, OK, PATIENCE, end_with_parent, environment, run
from discovery import Request, dig
from harness import KEY, SEED, SOAK, Agent, Failed, all_see

SERVICES = ("web", "db")
GOSSIP_PORT = 9471
STEPS = 40
STEP_SECONDS_MAX = 0.8  # With the time of the actions, the steps take about 20 s.
# An announced restart keeps services for 40 s, and a silent zone is dead after up to 45 s.
SETTLE_SECONDS = 100
# The lists must stay right for this time, so that one right moment does not pass the test.
STEADY_SECONDS = 5
TTL_MS = 12 * clocks.HOUR * 1000  # Longer than all steps of a clock.
# The daemon holds back an instance that changes more than 5 times a minute.
REPORTS_MAX = 4
ZONE_SIZES = {4: [(1, 3), (2, 2), (1, 1, 2)], 5: [(2, 3), (1, 2, 2), (1, 1, 3)],
              6: [(1, 2, 3), (3, 3)]}
CLOCK_CONDITIONS = {"clock_wrong", "clock_differs", "writes_refused", "services_unpublished"}
CONNECTION_ERRORS = (OSError, ValueError, http.client.HTTPException)
RETRY_SECONDS = 0.3
CLONE_NEWNET = 0x40000000


@dataclasses.dataclass
class Instance:
    """What the model knows of an instance. Each registration has a port of its own."""
    service: str
    port: int
    has_ttl: bool
    status: str = "passing"
    is_drained: bool = False
    report_count: int = 0


class ConsulWatch(threading.Thread):
    """Follows the passing instances with blocking queries, and keeps its index over errors."""

    def __init__(self, host, service):
        super().__init__(daemon=True)
        self.host, self.service, self.ports = host, service, None
        self.start()

    def run(self):
        index = 0
        while True:
            try:
                index = self.wait_for_change(index)
            except CONNECTION_ERRORS:
                time.sleep(RETRY_SECONDS)

    def wait_for_change(self, index):
        connection = http.client.HTTPConnection(self.host.run_file["consul"])
        with contextlib.closing(connection):
            # The query outlasts the test, so its timeout cannot hide a missed change.
            connection.request(
                "GET", f"/v1/health/service/{self.service}?passing&wait=10m&index={index}")
            response = connection.getresponse()
            if response.status != 200:
                raise http.client.HTTPException(response.status)
            self.ports = sorted(each["Service"]["Port"] for each in json.load(response))
        new_index = int(response.getheader("X-Consul-Index"))
        return new_index if new_index >= index else 0  # As Consul's documents ask of clients.


class SessionWatch(threading.Thread):
    """Follows all services with the lookups of a session, and opens another when it ends."""

    def __init__(self, host):
        super().__init__(daemon=True)
        self.host = host
        self.instances = {service: {} for service in SERVICES}
        self.start()

    def ports(self, service):
        return sorted(self.instances[service].values())

    def run(self):
        while True:
            with contextlib.suppress(*CONNECTION_ERRORS):
                self.follow()
            time.sleep(RETRY_SECONDS)

    def follow(self):
        with contextlib.closing(self.host.connect(timeout=None)) as connection:
            connection.request("POST", "/v1/overlays/demo/sessions",
                               headers={"Authorization": f"Bearer {self.host.token}"})
            for line in connection.getresponse():
                if line.startswith(b"data:"):
                    self.apply(json.loads(line.removeprefix(b"data:")))

    def apply(self, item):
        if item["type"] == "session":
            for service in SERVICES:
                answer = self.host.ask_overlay("PUT", f"/sessions/{item['id']}/lookups/{service}",
                                               {"name": service})
                if answer.status >= 300:
                    raise http.client.HTTPException(answer.text)
        elif item["type"] == "instances":
            known = {} if item.get("is_whole") else dict(self.instances[item["subscription"]])
            for key in item.get("removed", []):
                known.pop(key, None)
            for each in item.get("changed", []):
                known[f"{each['host_id']}/{each['id']}"] = each["port"]
            self.instances[item["subscription"]] = known


class Host(Agent):
    """A daemon, its clients, and the model of its instances."""

    def __init__(self, number, folder, *arguments):
        self.name, self.address = f"h{number}", address_of(number)
        super().__init__(
            "--name", self.name, "--bind", f"{self.address}:{GOSSIP_PORT}",
            "--consul-bind", f"{self.address}:8500", "--dns-bind", f"{self.address}:8600",
            "--services", folder / "no-services", *arguments, folder=folder / self.name)
        self.folder.mkdir()
        self.http_bind = f"{self.address}:9470"
        self.clock = clocks.Clock(clocks.build_library(folder), self.folder / "clock")
        self.variables = self.clock.variables
        self.backup = self.folder / "backup"
        self.mode = "running"  # Or "away" for some steps; or "dead" or "left" until the end.
        self.instances = {}
        self.renderer = None

    def start_clients(self):
        self.consul_watches = {service: ConsulWatch(self, service) for service in SERVICES}
        self.session_watch = SessionWatch(self)
        config = self.folder / "render.toml"
        config.write_text("".join(
            f'[template.{service}]\ntarget = "{service}.txt"\nformat = "words"\n'
            f'read.all = {{ service = "{service}", minimum = 0 }}\n'
            'text = "{{#all}}{{port}} {{/all}}"\nquiet = "0s"\ninterval = "0s"\n'
            for service in SERVICES))
        with open(self.folder / "render.log", "wb") as log:
            self.renderer = subprocess.Popen(
                [BINARY, "render", "--config", config, "--state", self.folder / "render",
                 "--url", f"unix:{self.state}/api.sock"], stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, env=environment(), preexec_fn=end_with_parent)

    def request(self, method, path, body=None):
        """Repeats a request while the overlay is unavailable, as after a step of the clock."""
        deadline = time.monotonic() + PATIENCE
        is_repeated = False
        while (answer := self.ask_overlay(method, path, body)).status == 503:
            if time.monotonic() > deadline:
                break
            is_repeated = True
            time.sleep(RETRY_SECONDS)
        # The first try can have removed it here, and failed only to publish that at once.
        is_gone = is_repeated and method == "DELETE" and answer.status == 404
        if answer.status >= 300 and not is_gone:
            raise Failed(f"{self.name}: {method} {path}: {answer.text}")
        return answer

    def command(self, *arguments):
        return run(*arguments, GRAPEVINE_URL=f"unix:{self.state}/api.sock",
                   GRAPEVINE_OVERLAY="demo")

    def adopt_local_services(self):
        """Replaces the model with what the daemon has found in its state folder."""
        self.instances = {}
        for each in self.request("GET", "/local-services").json["services"]:
            service, checks = each["service"], each["checks"]
            self.instances[service["id"]] = Instance(
                service["name"], service["port"], has_ttl=bool(checks),
                status=checks[0]["status"] if checks else "passing",
                is_drained=each["status"] == "maintenance", report_count=REPORTS_MAX)

    def repair_count(self):
        return self.view().get("counters", {}).get("service_catalogue_repairs_total", 0)

    def dns_ports(self, service):
        answer = dig(self, "+noall", "+comments", "+answer", "+tries=1",
                     f"{service}.service.grapevine.internal", "SRV")
        if "status: NOERROR" not in answer and "status: NXDOMAIN" not in answer:
            return "SERVFAIL" if "status: SERVFAIL" in answer else answer
        records = [line.split() for line in answer.splitlines()]
        return sorted(int(record[6]) for record in records if record[3:4] == ["SRV"])

    def rendered_ports(self, service):
        file = self.folder / f"{service}.txt"
        return sorted(map(int, file.read_text().split())) if file.exists() else "no file"


def address_of(number):
    """Not 127.0.0.1, which is the source address of the clients."""
    return f"127.0.0.{10 + number}"


class Chaos:
    """The hosts of one seed, and the actions on them. Each action also updates the model."""

    def __init__(self, seed, folder):
        self.seed, self.folder = seed, folder
        self.random = random.Random(seed)
        self.operator_key = folder / "operator.key"
        self.hosts = []
        self.ports = itertools.count(1001)
        self.step = 0
        self.scheduled = []  # Pairs of a step and a function that ends a fault.
        self.drop_rules = {}
        self.faults = []  # Those that were found before the end.
        self.keeps_wrong_clock = self.random.random() < 0.3
        self.begun = time.monotonic()

    def log(self, text):
        print(f"{time.monotonic() - self.begun:6.1f} s  {text}", flush=True)

    def hosts_in(self, *modes):
        return [host for host in self.hosts if host.mode in modes]

    def start(self):
        count = self.random.randint(4, 6)
        operator = run("operator", "new", "--out", self.operator_key)[1].split()[-1]
        profile = self.random.choice(["lan", "lan", "fast"])
        flags = ["--overlay", "demo", "--key", KEY, "--operator", operator, "--profile", profile]
        for number in range(1, count + 1):
            flags += ["--seed", f"{address_of(number)}:{GOSSIP_PORT}"]
        sizes = [count]
        if self.random.random() < 0.4:
            sizes = self.random.choice(ZONE_SIZES[count])
            flags += ["--zone-label", "dc", "--zone-interval", "200ms"]
        zones = [zone for zone, size in enumerate(sizes) for _ in range(size)]
        for number, zone in enumerate(zones, 1):
            self.hosts.append(Host(number, self.folder, *flags, "--label", f"dc=z{zone}"))
            self.hosts[-1].start().start_clients()
        all_see({host.name: host for host in self.hosts})
        self.log(f"{count} hosts, profile {profile}, zones {zones if len(sizes) > 1 else 'off'}")
        for host in self.hosts:
            self.register(host)
            self.back_up(host)

    def end(self):
        for host in self.hosts:
            for process in filter(None, (host.renderer, host.process)):
                process.kill()
                process.wait()

    def act(self):
        weights = {self.register: 8, self.replace: 2, self.report: 5, self.drain_or_restore: 4,
                   self.deregister: 3, self.restart: 5, self.lose_state: 1, self.back_up: 1,
                   self.restore_state: 1.5, self.pause: 2, self.step_clock: 2, self.wipe: 1,
                   self.die: 1, self.leave: 0.7, self.partition: 1.5, self.lose_datagrams: 1.5}
        for self.step in range(STEPS):
            # A generator for each step, so that one different outcome does not change all later
            # choices of a replay.
            self.random = random.Random(f"{self.seed}/{self.step}")
            time.sleep(self.random.uniform(0, STEP_SECONDS_MAX))
            self.end_faults(self.step)
            if running := self.hosts_in("running"):
                action, = self.random.choices(list(weights), list(weights.values()))
                action(self.random.choice(running))
        self.end_faults(float("inf"))
        if self.keeps_wrong_clock:
            self.set_clock(self.random.choice(self.hosts_in("running")),
                           self.random.choice([clocks.HOUR, -clocks.HOUR]))

    def schedule(self, function, steps_max=8):
        self.scheduled.append((self.step + self.random.randint(1, steps_max), function))

    def end_faults(self, step):
        while due := [each for each in self.scheduled if each[0] <= step]:
            self.scheduled.remove(due[0])
            due[0][1]()

    def choose_instance(self, host, condition=lambda instance: True):
        ids = sorted(key for key, instance in host.instances.items() if condition(instance))
        return self.random.choice(ids) if ids else None

    def register(self, host, instance_id=None):
        instance = Instance(self.random.choice(SERVICES), next(self.ports),
                            has_ttl=self.random.random() < 0.5)
        if instance_id:
            instance.report_count = REPORTS_MAX - 1
        instance_id = instance_id or f"i{instance.port}"
        self.log(f"{host.name} registers {instance_id}: {instance.service}, port {instance.port}"
                 + (", with a TTL" if instance.has_ttl else ""))
        host.request("PUT", f"/services/{instance_id}", {
            "name": instance.service, "port": instance.port,
            "checks": [{"type": "ttl", "ttl_ms": TTL_MS}] if instance.has_ttl else []})
        host.instances[instance_id] = instance
        if instance.has_ttl:
            self.send_report(host, instance_id, "passing")

    def replace(self, host):
        if instance_id := self.choose_instance(
                host, lambda each: not each.is_drained and each.report_count <= 1):
            self.register(host, instance_id)

    def report(self, host):
        if instance_id := self.choose_instance(
                host, lambda each: each.has_ttl and each.report_count < REPORTS_MAX):
            status = self.random.choice(["passing", "warning", "critical"])
            self.log(f"{host.name} reports {instance_id} as {status}")
            self.send_report(host, instance_id, status)

    def send_report(self, host, instance_id, status):
        host.request("POST", f"/services/{instance_id}/report", {"status": status})
        host.instances[instance_id].status = status
        host.instances[instance_id].report_count += 1

    def drain_or_restore(self, host):
        if instance_id := self.choose_instance(host):
            instance, path = host.instances[instance_id], f"/services/{instance_id}/maintenance"
            instance.is_drained = not instance.is_drained
            if instance.is_drained:
                self.log(f"{host.name} drains {instance_id}")
                host.request("PUT", path, {})
            else:
                self.log(f"{host.name} restores {instance_id}")
                host.request("DELETE", path)

    def deregister(self, host):
        if instance_id := self.choose_instance(host):
            self.log(f"{host.name} deregisters {instance_id}")
            host.request("DELETE", f"/services/{instance_id}")
            del host.instances[instance_id]

    def stop(self, host, mode, purpose):
        if count := host.repair_count():  # The counter ends with the process.
            self.faults.append(f"{host.name}: {count} repairs of the catalogue before a stop")
        number = self.random.choice([signal.SIGTERM, signal.SIGKILL])
        self.log(f"{host.name} gets {number.name}, {purpose}")
        host.stop(number)
        host.mode = mode

    def start_later(self, host, then=lambda: None):
        def start():
            self.log(f"{host.name} starts")
            host.start()
            host.mode = "running"
            then()
        self.schedule(start, steps_max=5)

    def restart(self, host):
        self.stop(host, "away", "for a restart")
        self.start_later(host)

    def lose_state(self, host):
        self.stop(host, "away", "and loses its state folder")
        shutil.rmtree(host.state)
        host.instances = {}
        self.start_later(host)

    def back_up(self, host):
        self.log(f"the state folder of {host.name} is copied")
        shutil.rmtree(host.backup, ignore_errors=True)
        # A stopped process writes nothing, so the copy is like a snapshot of the disk.
        host.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, host.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        shutil.copytree(host.state, host.backup, ignore=shutil.ignore_patterns("*.sock"))
        host.process.send_signal(signal.SIGCONT)

    def restore_state(self, host):
        def adopt():
            host.adopt_local_services()
            self.log(f"{host.name} has {list(host.instances.values())}")

        self.stop(host, "away", "and gets the copy of its state folder")
        shutil.rmtree(host.state)
        shutil.copytree(host.backup, host.state)
        self.start_later(host, adopt)

    def pause(self, host):
        step_seconds = self.random.choice([0, 0, 10, clocks.HOUR])

        def resume():
            if step_seconds:
                self.shift_clock_for_a_while(host, host.clock.shift_seconds + step_seconds)
            self.log(f"{host.name} continues")
            host.process.send_signal(signal.SIGCONT)
            host.mode = "running"

        self.log(f"{host.name} is paused")
        host.process.send_signal(signal.SIGSTOP)
        host.mode = "away"
        self.schedule(resume, steps_max=12)

    def set_clock(self, host, seconds):
        if host.clock.shift_seconds != seconds:
            self.log(f"the clock of {host.name} is " + (f"{seconds:+} s" if seconds else "right"))
            host.clock.shift_seconds = seconds

    def shift_clock_for_a_while(self, host, seconds):
        self.set_clock(host, seconds)
        self.schedule(lambda: self.set_clock(host, 0), steps_max=16)

    def step_clock(self, host):
        self.shift_clock_for_a_while(host, self.random.choice([clocks.HOUR, -clocks.HOUR]))

    def wipe(self, host):
        host.request("GET", "/local-services")  # Waits until the overlay runs.
        code, _, err = host.command("wipe", "--operator-key", self.operator_key, "--", "state")
        self.log(f"{host.name} wipes the map" + (f": {err.strip()}" if code != OK else ""))
        if code != OK and "clock" not in err:
            self.faults.append(f"{host.name}: a wipe is refused: {err.strip()}")

    def can_lose_a_host(self):
        # It takes three hosts to know which clock is wrong.
        return len(self.hosts_in("running", "away")) > (3 if self.keeps_wrong_clock else 2)

    def die(self, host):
        if self.can_lose_a_host():
            # Without this rule the kernel answers "port unreachable", as after a crash.
            if self.random.random() < 0.5:
                self.set_drop_rules(f"the power failure of {host.name}",
                                    [f"ip saddr {host.address}", f"ip daddr {host.address}"])
            self.stop(host, "dead", "and stays dead")

    def leave(self, host):
        if self.can_lose_a_host():
            self.log(f"{host.name} leaves")
            host.request("POST", "/leave")
            host.mode = "left"

    def partition(self, _):
        side = self.random.sample(self.hosts, self.random.randint(1, len(self.hosts) // 2))
        addresses = "{ " + ", ".join(host.address for host in side) + " }"
        self.drop_for_a_while(f"a partition of {', '.join(host.name for host in side)}",
                              [f"ip saddr {addresses} ip daddr != {addresses}",
                               f"ip saddr != {addresses} ip daddr {addresses}"])

    def lose_datagrams(self, host):
        self.drop_for_a_while(*self.random.choice([
            ("a loss of 30 % of all datagrams", ["numgen random mod 100 < 30"]),
            (f"a loss of 70 % of the datagrams to {host.name}",
             [f"ip daddr {host.address} numgen random mod 100 < 70"]),
            (f"the loss of large datagrams to {host.name}",
             [f"ip daddr {host.address} udp length > 200"])]))

    def drop_for_a_while(self, name, rules):
        if name not in self.drop_rules:
            self.set_drop_rules(name, rules)
            self.schedule(lambda: self.set_drop_rules(name, []), steps_max=16)

    def set_drop_rules(self, name, rules):
        self.log(f"{name} {'begins' if rules else 'ends'}")
        self.drop_rules[name] = rules
        if not rules:
            del self.drop_rules[name]
        lines = ["add table ip faults",
                 "add chain ip faults input { type filter hook input priority 0; }",
                 "flush chain ip faults input"]
        lines += [f"add rule ip faults input udp dport {GOSSIP_PORT} {rule} drop"
                  for each in self.drop_rules.values() for rule in each]
        subprocess.run(["nft", "-f", "-"], input="\n".join(lines) + "\n", text=True, check=True)


def true_ports(hosts, service, statuses):
    return sorted(each.port for host in hosts if host.mode == "running"
                  for each in host.instances.values()
                  if each.service == service and each.status in statuses and not each.is_drained)


def compare(host, interface, found, wanted):
    if found != wanted:
        yield f"{host.name}: {interface}: {found} instead of {wanted}"


def list_differences(host, hosts, service):
    available = true_ports(hosts, service, ("passing", "warning"))
    answer = host.ask_overlay("GET", f"/services/{service}")
    if answer.status != 200:
        yield f"{host.name}: native API, {service}: {answer.text.strip()}"
        return
    yield from compare(host, f"native API, {service}",
                       sorted(each["port"] for each in answer.json["instances"]), available)
    dead_ports = {each.port for other in hosts if other.mode == "dead"
                  for each in other.instances.values()}
    for each in answer.json["missing"]:
        is_dead = each["port"] in dead_ports or each.get("host_status") == "dead"
        if is_dead and each["status"] == "passing":
            yield f"{host.name}: {each['id']} of the dead host '{each.get('host')}' is passing"
    yield from compare(host, f"Consul's API, {service}", host.consul_watches[service].ports,
                       true_ports(hosts, service, ("passing",)))
    yield from compare(host, f"session, {service}", host.session_watch.ports(service), available)
    yield from compare(host, f"rendered file, {service}", host.rendered_ports(service), available)
    yield from compare(host, f"DNS, {service}", host.dns_ports(service), available)


def health_differences(host, hosts):
    conditions = {each["name"] for each in host.ask("GET", "/v1/info").json["conditions"]}
    if not any(other.clock.shift_seconds for other in hosts):
        yield from compare(host, "conditions", sorted(conditions & CLOCK_CONDITIONS), [])
    elif host.clock.shift_seconds and "clock_wrong" not in conditions:
        yield f"{host.name}: no condition clock_wrong, only {sorted(conditions)}"
    yield from compare(host, "repairs of the catalogue", host.repair_count(), 0)
    answer = host.ask_overlay("GET", "/prometheus-sd")
    yield from compare(host, "status of prometheus-sd", answer.status, 200)
    if answer.status == 200:
        yield from compare(host, "targets without an address", [
            target for group in answer.json for target in group["targets"]
            if target.startswith(":")], [])


def refusal_differences(host):
    service = SERVICES[0]
    yield from compare(host, "native API after leave",
                       host.ask_overlay("GET", f"/services/{service}").status, 503)
    if (status := Request(host, f"health/service/{service}").answer().status) < 500:
        yield f"{host.name}: Consul's API after leave: {status} instead of an error"
    yield from compare(host, "DNS after leave", host.dns_ports(service), "SERVFAIL")


def differences(hosts):
    """Yields what differs from the model. It asks the daemons only as far as it is read."""
    for host in hosts:
        if host.mode == "left":
            yield from refusal_differences(host)
        elif host.mode == "running":
            yield from health_differences(host, hosts)
            for service in SERVICES:
                yield from list_differences(host, hosts, service)


def settle(hosts):
    """Waits until all lists are right and stay so. Returns the differences if they do not."""
    deadline = time.monotonic() + SETTLE_SECONDS
    right_since = None
    while True:
        if difference := next(differences(hosts), None):
            right_since = None
            if time.monotonic() > deadline:
                return list(differences(hosts)) or [difference]
        elif right_since is None:
            right_since = time.monotonic()
        elif time.monotonic() - right_since > STEADY_SECONDS:
            return []
        time.sleep(2)


def enter_network_namespace():
    """Moves this process into a new network, so that addresses and filters affect nothing else."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "no network namespace can be made")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def run_seed(seed):
    """Returns whether it has passed. A failure keeps its folder."""
    enter_network_namespace()
    os.umask(0o022)  # The renderer refuses files that other users can change.
    chaos = Chaos(seed, pathlib.Path(tempfile.mkdtemp(prefix=f"gv-lists-{seed}-")))
    try:
        chaos.start()
        chaos.act()
        chaos.log("the actions have ended")
        faults = chaos.faults + settle(chaos.hosts)
    except Exception:  # pylint: disable=broad-except
        faults = [*chaos.faults, traceback.format_exc()]
    finally:
        chaos.end()
    if not faults:
        chaos.log("all lists are right")
        shutil.rmtree(chaos.folder)
        return True
    print(*(f"WRONG   {fault}" for fault in faults), sep="\n")
    print(f"FAILED  seed {seed}; logs and state folders are in {chaos.folder}\n"
          f"replay: GRAPEVINE_SEED={seed} GRAPEVINE_BINARY={BINARY} python3 {sys.argv[0]}")
    return False


def run_seeds(seeds, job_count):
    """Runs each in a process of its own. Returns whether all have passed."""
    def run_process(seed):
        variables = {**os.environ, "GRAPEVINE_SEED": str(seed), "GRAPEVINE_CHAOS_SEEDS": "1"}
        begun = time.monotonic()
        done = subprocess.run([sys.executable, sys.argv[0]], env=variables, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              preexec_fn=end_with_parent)
        print(f"  ok    seed {seed} ({time.monotonic() - begun:.0f} s)" if done.returncode == 0
              else f"seed {seed}:\n{done.stdout}", flush=True)
        return done.returncode == 0

    with concurrent.futures.ThreadPoolExecutor(job_count) as pool:
        failed = [seed for seed, is_ok in zip(seeds, pool.map(run_process, seeds)) if not is_ok]
    print(f"{len(failed)} of {len(seeds)} seeds failed", *failed)
    return not failed


def why_not():
    """Why the test does not run; empty if it does."""
    if not SOAK and not {"GRAPEVINE_SEED", "GRAPEVINE_CHAOS_SEEDS"} & set(os.environ):
        return "runs in ./dev soak, or with GRAPEVINE_SEED or GRAPEVINE_CHAOS_SEEDS"
    for tool in ("nft", "cc", "dig"):
        if shutil.which(tool) is None:
            return f"there is no program {tool}"
    return networks.why_not()


def main():
    os.environ["PATH"] += ":/usr/sbin"
    if reason := why_not():
        print(f"skipped: {reason}")
        sys.exit(77)
    count = int(os.environ.get("GRAPEVINE_CHAOS_SEEDS",
                               1 if "GRAPEVINE_SEED" in os.environ else 30))
    job_count = int(os.environ.get("GRAPEVINE_CHAOS_JOBS", 5))
    first = int(os.environ.get("GRAPEVINE_SEED") or os.environ.get("GRAPEVINE_SOAK_SEED") or SEED)
    seeds = range(first, first + count)
    has_passed = run_seed(first) if count == 1 else run_seeds(seeds, job_count)
    sys.exit(0 if has_passed else 1)


if __name__ == "__main__":
    main()
