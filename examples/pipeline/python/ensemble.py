"""Keeps the members of the ZooKeeper ensemble equal to the servers that run.

prepare      before a server starts: writes its files
reconfigure  the handler: adds and removes servers
leave        before a machine stops: waits until the others can do without its vote
resign       before a host gives up the role: the same, but another server must stay
"""

import contextlib
import json
import logging
import math
import os
import pathlib
import re
import socket
import sys
from collections.abc import Iterable, Iterator

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, KazooException
from kazoo.handlers.threading import KazooTimeoutError

from overlay import Failure, grapevine, own_daemon, run_main, wait_until

PORT = 2181
STAYING = "--label=leaving!=yes"
ERRORS = (KazooException, KazooTimeoutError)
SETTINGS = """\
tickTime=1000
initLimit=10
syncLimit=5
standaloneEnabled=false
reconfigEnabled=true
admin.enableServer=false
preAllocSize=1024
dataDir={folder}/data
dynamicConfigFile={folder}/zoo.members
"""
Servers = dict[str, int]  # The number for each address.

# It warns of each connection that it opens again. What fails for good is an exception.
logging.getLogger("kazoo").setLevel(logging.ERROR)


def lines_of(servers: Servers) -> list[str]:
    return [f"server.{number}={address}:2888:3888:participant;{address}:{PORT}"
            for address, number in servers.items()]


def servers_in(text: str) -> Servers:
    return {address: int(number) for number, address in re.findall(r"server\.(\d+)=([^:]+)", text)}


def is_serving(address: str) -> bool:
    """A server opens its port at once, but serves only while it has a leader."""
    try:
        with socket.create_connection((address, PORT), 2) as connection:
            connection.sendall(b"srvr")
            return "Mode:" in connection.makefile().read()
    except OSError:
        return False


def is_listening(address: str) -> bool:
    try:
        with socket.create_connection((address, PORT), 2):
            return True
    except OSError:
        return False


def living(*filters: str) -> dict[str, str]:
    """The name of each ZooKeeper machine by its address, as the daemon knows them right now."""
    members = json.loads(grapevine("members", "--json", "--label=role=zookeeper", *filters,
                                   *own_daemon()))["members"]
    return {member["addresses"][0].partition(":")[0]: member["name"] for member in members
            if member["status"] in ("alive", "suspect")}


@contextlib.contextmanager
def connected(address: str) -> Iterator[KazooClient]:
    client = KazooClient(f"{address}:{PORT}")
    client.start(5)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def voters(addresses: Iterable[str]) -> Servers:
    """As the first of these servers that answers has them. Empty if none does."""
    for address in filter(is_serving, addresses):
        with contextlib.suppress(*ERRORS), connected(address) as client:
            return servers_in(client.get_async("/zookeeper/config").get(timeout=5)[0].decode())
    return {}


def write_files() -> bool:
    """False while there is no ensemble to join."""
    own, folder = os.environ["ADDRESS"], pathlib.Path.cwd()
    rows = map(str.split, (folder / "servers").read_text().splitlines())
    machines = {address: int(number) for address, number in rows}
    present = voters(machines)
    config = folder / "zoo.cfg"
    if not present and config.exists():
        # The others may need its vote, so it starts with the members that it knew.
        members = re.findall(r"dynamicConfigFile=(.*)", config.read_text())[0]
        return own in servers_in(pathlib.Path(members).read_text())
    # Only the very first server may begin an ensemble, or there would be two.
    if not present and machines[own] != 1:
        return False
    (folder / "data").mkdir(exist_ok=True)
    (folder / "data/myid").write_text(f"{machines[own]}\n")
    (folder / "zoo.members").write_text("\n".join(lines_of(present | {own: machines[own]})))
    config.write_text(SETTINGS.format(folder=folder))
    return True


def prepare() -> None:
    if not write_files():
        print("waiting for a ZooKeeper that serves")
        wait_until(write_files, math.inf)


def change_members(address: str, wanted: Servers) -> None:
    # The answer is lost if the leader changes, so the result is read afterwards.
    with connected(address) as client, contextlib.suppress(ConnectionLoss):
        client.reconfig(joining=None, leaving=None, new_members=",".join(lines_of(wanted)))
    if not wait_until(lambda: voters(wanted) == wanted, 8):
        raise Failure("ZooKeeper has not taken the new members", "look at its log")


def reconfigure() -> None:
    """A server gets a vote when it serves. It keeps it until it leaves, or is certainly down."""
    listed = json.load(sys.stdin)["new"]["servers"]
    wait_until(lambda: all(map(is_serving, living(STAYING))), 8)
    # Machines may have started or begun to leave during that wait.
    machines, staying = living(), living(STAYING)
    if not staying:
        return  # The whole ensemble stops, and needs its members for the next start.
    serving = list(filter(is_serving, staying))
    if not (present := voters(serving)):
        raise Failure("ZooKeeper has no leader", "start more than half of the ensemble")
    # The overlay reports the death of a daemon, which need not be that of its server.
    unwatched = [address for address in present.keys() - machines if is_listening(address)]
    wanted = {address: present[address] for address in present.keys() & {*staying, *unwatched}}
    wanted |= {each["address"]: each["number"] for each in listed if each["address"] in serving}
    if wanted != present:
        change_members(serving[0], wanted)
        print("reconfig: the ensemble is",
              ", ".join(sorted(staying.get(address, address) for address in wanted)))
    # No list changes when these servers start or end, but a handler that fails is run again.
    if unwatched:
        raise Failure(f"the ZooKeeper at {unwatched[0]} runs without its daemon",
                      "restart or end that machine")
    if late := [name for address, name in staying.items() if address not in wanted]:
        raise Failure(f"{late[0]} does not serve yet", "if this lasts, look at its log")


def others_staying() -> set[str]:
    return living(STAYING).keys() - {os.environ["ADDRESS"]}


def is_removed_by(others: set[str]) -> bool:
    present = voters(others)
    return bool(present) and os.environ["ADDRESS"] not in present


def leave() -> None:
    """The server runs meanwhile: of two servers, one alone cannot remove the other."""
    def is_free_to_go() -> bool:
        others = others_staying()
        return not others or is_removed_by(others)

    if not wait_until(is_free_to_go, 30):
        raise Failure("the handler has not removed this server", "see 'grapevine info'")


def resign() -> None:
    if not others_staying():
        raise Failure("no other ZooKeeper is alive to keep the data of this one",
                      "first start or add another one; or, to end the pipeline, run here: "
                      "systemctl disable --now pipeline-zookeeper")
    if not wait_until(lambda: is_removed_by(others_staying()), 90):
        raise Failure("the other ZooKeepers have not removed this one from the ensemble",
                      "start those that are down, and try again; on their hosts, see: "
                      "journalctl -u pipeline-zookeeper -u grapevine-render")


if __name__ == "__main__":
    run_main({"prepare": prepare, "reconfigure": reconfigure, "leave": leave,
              "resign": resign}[sys.argv[1]], *ERRORS)
