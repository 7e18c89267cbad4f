"""One host with its daemon, programs and renderer. Each change of it is recorded in the journal."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import time
import uuid
from collections.abc import Callable

from harness import clocks
from harness.agents import KEY, Agent
from harness.daemons import BINARY, OK, environment, run
from harness.networks import Namespace
from harness.waiting import PATIENCE
from harness.watches import CONNECTION_ERRORS
from journal import Journal
from plan import Plan
from program import Program
from socket_store import WITH_STORED_SOCKETS, SocketStore
from switch import GOSSIP_PORT, Switch, address_of, inside
from truth import PORTS, Health, Power

DNS_PORT = 8600
RESTART_SECONDS = 0.1  # RestartSec of the shipped unit.
WEB_FILE = f"""name = "web"
port = {PORTS["web"]}
checks = [{{ type = "http", target = "/health/web" }}]
"""
# Without delays and without a minimum, so that the allowances of the other callers apply.
TEMPLATE = """[template.NAME]
target = "NAME.txt"
format = "text"
read.all = { service = "NAME", choose = true, minimum = 0 }
text = "{{#all}}{{endpoint}} {{/all}}"
quiet = "0s"
interval = "0s"
"""


class Machine:
    def __init__(self, name: str, plan: Plan, journal: Journal, switch: Switch,
                 folder: pathlib.Path, flags: list[object]) -> None:
        self.name, self.folder = name, folder / name
        self._journal, self._switch, self._has_callers = journal, switch, name in plan.calling
        self.before_boot: list[Callable[[], None]] = []
        self.renderer: subprocess.Popen[str] | None = None
        self.programs = {each.service: Program(each, journal, self._spawn)
                         for each in plan.instances if each.host == name}
        self.namespace = Namespace()
        switch.connect(self.namespace, f"{address_of(name)}/24")
        service_files = self.folder / "services.d"
        service_files.mkdir(parents=True)
        if "web" in self.programs:
            (service_files / "web.toml").write_text(WEB_FILE)
        (self.folder / "render.toml").write_text(
            "".join(TEMPLATE.replace("NAME", service) for service in PORTS))
        self._clock = clocks.Clock(clocks.build_library(folder), self.folder / "clock")
        self.daemon = Agent(
            "--name", name, "--overlay", "demo", "--key", KEY, "--services", service_files,
            "--bind", f"{address_of(name)}:{GOSSIP_PORT}", "--dns-bind", f"127.0.0.1:{DNS_PORT}",
            "--consul-bind", "127.0.0.1:8500", *flags,
            *(f"--seed={address_of(each)}:{GOSSIP_PORT}" for each in plan.hosts if each != name),
            folder=self.folder)
        self.daemon.prefix = self.namespace.enter
        self.daemon.http_bind = f"{address_of(name)}:9470"
        self.daemon.variables = {**self._clock.variables, "CLOCK_BOOT_FILE": f"{self.folder}/boot"}
        self._variables = {**self.daemon.variables, "GRAPEVINE_OVERLAY": "demo",
                           "GRAPEVINE_URL": f"unix:{self.daemon.state}/api.sock"}
        self._sockets = SocketStore(f"{self.folder}/notify")
        self.daemon.variables |= self._sockets.variables
        if self._has_callers:
            (self.folder / "render.log").touch()
            threading.Thread(target=self._follow_renderer, daemon=True).start()

    @property
    def is_on(self) -> bool:
        return self._journal.history.now.power[self.name] is Power.ON

    @property
    def daemon_runs(self) -> bool:
        return self._journal.history.now.daemon_runs[self.name]

    def command(self, *words: object) -> tuple[int, str]:
        """Returns the exit code and the standard error."""
        code, _, errors = run(*words, prefix=self.namespace.enter, timeout=3 * PATIENCE,
                              **self._variables)
        return code, errors

    def insist(self, *words: object) -> None:
        """Repeats a command until it succeeds, as a person would."""
        for _ in range(PATIENCE):
            while not self.daemon_runs:
                time.sleep(0.1)
            code, errors = self.command(*words)
            if code == OK:
                return
            time.sleep(1)
        raise AssertionError(f"{self.name}: {words}: {errors}")

    def start_daemon(self) -> None:
        is_new = not self.daemon.state.exists()
        self._journal.history.change(renderer_waits={self.name: True})
        self.daemon.start()
        self._record_daemon("has started", runs=True)
        if is_new and "db" in self.programs:
            self.insist("service", "register", "db", *self.programs["db"].flags())

    def end_daemon(self, number: signal.Signals) -> None:
        self._sockets.clear()
        self._stop_daemon(number)

    def restart_daemon(self, number: signal.Signals) -> None:
        """As under the shipped unit."""
        self._stop_daemon(number)
        time.sleep(RESTART_SECONDS)
        self.daemon.prefix = [*WITH_STORED_SOCKETS, *self.namespace.enter]
        self.start_daemon()
        self.daemon.prefix = self.namespace.enter

    def pause_daemon(self) -> None:
        self._record_daemon("hangs", runs=False)
        self.daemon.process.send_signal(signal.SIGSTOP)

    def resume_daemon(self) -> None:
        self.daemon.process.send_signal(signal.SIGCONT)
        self._record_daemon("continues", runs=True)

    def check_processes(self) -> None:
        """Notes the defects that the next restart would hide."""
        for name, process in (("daemon", self.daemon.process), ("renderer", self.renderer)):
            if process and (code := process.poll()) is not None:
                self._journal.defects.append(f"{self.name}: the {name} has ended with {code}")
        with contextlib.suppress(*CONNECTION_ERRORS), inside(self.namespace):
            if self.daemon.view().get("counters", {}).get("service_catalogue_repairs_total"):
                self._journal.defects.append(f"{self.name}: the catalogue needed a repair")

    def back_up(self) -> pathlib.Path:
        # A stopped process writes nothing, so the copy is like a snapshot of the disk.
        self.daemon.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.daemon.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        backup = self.folder / "backup"
        shutil.copytree(self.daemon.state, backup, ignore=shutil.ignore_patterns("*.sock"))
        self.daemon.process.send_signal(signal.SIGCONT)
        return backup

    def lose_state(self, backup: pathlib.Path | None = None) -> None:
        history = self._journal.history
        history.change(disk_losses={self.name: history.now.disk_losses.get(self.name, 0) + 1})
        self._note(f"the state folder is {'restored' if backup else 'lost'}")
        shutil.rmtree(self.daemon.state)
        if backup:
            backup.rename(self.daemon.state)

    def set_clock_error(self, seconds: int) -> None:
        self._clock.shift_seconds = seconds
        self._journal.history.change(clock_errors={self.name: seconds or None})
        self._note(f"the clock is off by {seconds} s")

    def set_power(self, power: Power) -> None:
        self._switch.set_power(self.name, power)
        self._note(f"the machine is {power.name.lower()}")

    def boot(self) -> None:
        for callback in self.before_boot:
            callback()
        (self.folder / "boot").write_text(f"{uuid.uuid4()}\n")
        self.set_power(Power.ON)
        self.start_daemon()
        if self._has_callers:
            self.renderer = self._spawn("render", BINARY, "render", "--config",
                                        self.folder / "render.toml", "--state",
                                        self.folder / "render")
        for program in self.programs.values():
            program.start()

    def cut_power(self) -> None:
        self.set_power(Power.OFF)
        self.end_daemon(signal.SIGKILL)
        self._end_renderer(signal.SIGKILL)
        for program in self.programs.values():
            program.kill()

    def shut_down(self) -> None:
        for program in self.programs.values():
            program.stop()
        self._end_renderer(signal.SIGTERM)
        self.daemon.process.send_signal(signal.SIGPWR)  # As the shipped unit does.
        self.end_daemon(signal.SIGTERM)
        self.set_power(Power.OFF)

    def freeze(self) -> None:
        self.set_power(Power.FROZEN)
        self.pause_daemon()
        for program in self.programs.values():
            program.set_health(Health.HANGING)

    def thaw(self) -> None:
        for program in self.programs.values():
            program.set_health(Health.WORKING)
        self.resume_daemon()
        self.set_power(Power.ON)

    def _stop_daemon(self, number: signal.Signals) -> None:
        self.check_processes()
        self._record_daemon(f"gets {number.name}", runs=False)
        self.daemon.stop(number)

    def _follow_renderer(self) -> None:
        """Only its log shows that a renderer has read lists that have not changed."""
        with open(self.folder / "render.log") as log:
            while True:
                time.sleep(0.1)
                if "the view has settled" in log.read():
                    self._journal.history.change(renderer_waits={self.name: None})

    def _end_renderer(self, number: signal.Signals) -> None:
        if self.renderer:
            self.renderer.send_signal(number)
            self.renderer.communicate(timeout=PATIENCE)
            self.renderer = None

    def _spawn(self, name: str, *command: object) -> subprocess.Popen[str]:
        with open(self.folder / f"{name}.log", "a") as log:
            return subprocess.Popen(
                [*self.namespace.enter, *map(str, command)], env=environment(**self._variables),
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True)

    def _record_daemon(self, text: str, *, runs: bool) -> None:
        self._journal.history.change(daemon_runs={self.name: runs})
        self._note(f"the daemon {text}")

    def _note(self, text: str) -> None:
        self._journal.note(f"  {self.name}: {text}")
