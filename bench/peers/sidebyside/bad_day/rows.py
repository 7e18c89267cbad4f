"""The faults. During each one, the callers could reach a working instance at all times."""

import dataclasses
import shutil
import signal
import time
from collections.abc import Callable, Sequence

from sidebyside.bad_day.fleet import Fleet, stop
from sidebyside.bad_day.hosts import Host
from sidebyside.bad_day.judge import STRANGER, Absence, Caller
from sidebyside.bad_day.products import state_folder

FAULT_SECONDS = 20  # Longer than both systems need to declare three silent hosts dead.
STOPPED_SECONDS = 40  # Grapevine keeps the instances of a stopped daemon for 30 s.
FROZEN_SECONDS = 30
REUSE_SECONDS = 15
RESTART_SECONDS = 5
PAUSES, PAUSE_SECONDS, BETWEEN_PAUSES_SECONDS = 5, 1.5, 2.5
SERVER_START_SECONDS = 1


@dataclasses.dataclass(frozen=True)
class Row:
    about: str
    act: Callable[[Fleet], None]
    seconds: float  #: Requests count for at least this time from the start of `act`.
    instances: int = 3
    recovers: bool = True  #: Then the count continues until requests have stopped failing.


def crash(fleet: Fleet) -> None:
    fleet.servers[fleet.web[0]].kill()


def pull_plug(fleet: Fleet) -> None:
    fleet.web[0].power_off()


def shut_down(fleet: Fleet) -> None:
    host = fleet.web[0]
    stop(fleet.servers[host])
    stop(fleet.daemons[host])
    host.power_off()


def freeze(fleet: Fleet) -> None:
    frozen = [each[host] for host in fleet.web[:2] for each in (fleet.daemons, fleet.servers)]
    for process in frozen:
        process.signal(signal.SIGSTOP)
    time.sleep(FROZEN_SECONDS)
    for process in frozen:
        process.signal(signal.SIGCONT)


def reuse_addresses(fleet: Fleet) -> None:
    for host in fleet.web[:2]:
        host.power_off()
    time.sleep(REUSE_SECONDS)
    for host in fleet.web[:2]:
        fleet.start_server(host, STRANGER)
        host.plug_in()


def deploy(fleet: Fleet) -> None:
    for host in fleet.web:
        fleet.product.drain(host)
        stop(fleet.servers[host])
        time.sleep(SERVER_START_SECONDS)
        fleet.start_server(host)
        fleet.product.restore(host)
        fleet.wait_until_all_serve()


def block_gossip(fleet: Fleet, hosts: Sequence[Host], *protocols: str) -> None:
    for host in hosts:
        host.block(protocols, [fleet.product.gossip_port])
    time.sleep(FAULT_SECONDS)
    for host in hosts:
        host.unblock()


def pause(fleet: Fleet) -> None:
    for _ in range(PAUSES):
        fleet.freeze_web_daemons(PAUSE_SECONDS)
        time.sleep(BETWEEN_PAUSES_SECONDS)


def stop_daemons(fleet: Fleet) -> None:
    end = time.monotonic() + STOPPED_SECONDS
    stop(*(fleet.daemons[host] for host in fleet.web))
    time.sleep(max(0, end - time.monotonic()))
    for host in fleet.web:
        fleet.start_daemon(host)


def restart_own_daemon(fleet: Fleet) -> None:
    with fleet.own_daemon_away():
        time.sleep(RESTART_SECONDS)


def fail_to_join(fleet: Fleet) -> None:
    # The other callers have a list, and fail only if the new daemon replaces it by a wrong one.
    fleet.absences.append(Absence((Caller.DNS,), time.monotonic()))
    with fleet.own_daemon_away():
        shutil.rmtree(state_folder(fleet.front))
        fleet.front.block(("udp", "tcp"), fleet.product.cluster_ports)


ROWS = {
    "calm": Row("nothing", lambda _: None, 20),
    "crash": Row("one of three servers is killed", crash, 10),
    "plug": Row("one of three hosts loses its power", pull_plug, 15),
    "shutdown": Row("one of three hosts stops its server, then its daemon, and is off",
                    shut_down, 35),
    "frozen": Row(f"daemon and server hang on two of three hosts for {FROZEN_SECONDS} s",
                  freeze, 35),
    "reused": Row(f"two of three hosts lose their power, and {REUSE_SECONDS} s later another "
                  "service has their addresses and ports", reuse_addresses, 35),
    "deploy": Row("each server in turn is drained, restarted and restored", deploy, 25),
    "udp": Row(f"the callers' host drops gossip over UDP for {FAULT_SECONDS} s",
               lambda fleet: block_gossip(fleet, [fleet.front], "udp"), 30),
    "port": Row(f"the servers' hosts drop gossip over UDP and TCP for {FAULT_SECONDS} s",
                lambda fleet: block_gossip(fleet, fleet.web, "udp", "tcp"), 30),
    "paused": Row(f"the daemon of the only server pauses {PAUSES} times for {PAUSE_SECONDS} s",
                  pause, 25, instances=1),
    "hung": Row(f"the servers' daemons hang for {FAULT_SECONDS} s",
                lambda fleet: fleet.freeze_web_daemons(FAULT_SECONDS), 30),
    "stopped": Row(f"the servers' daemons are stopped for {STOPPED_SECONDS} s", stop_daemons, 45),
    "restart": Row(f"the callers' daemon is stopped for {RESTART_SECONDS} s",
                   restart_own_daemon, 15),
    "join": Row("the callers' daemon starts without its state, and cannot join", fail_to_join, 20,
                recovers=False),
}
