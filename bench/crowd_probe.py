"""Finds the longest turn of a daemon's API thread from outside: crowd_probe.py PID DNS_ADDRESS.

It asks one DNS question after another until its input ends. Then it prints the most processor time
that the thread has used between two answers, in milliseconds. It is a process of its own, because a
thread of crowd.py would wait for the interpreter's lock.
"""

import os
import pathlib
import select
import socket
import struct
import sys
import time

SO_TIMESTAMPNS = 35
SMALL_SERVICE = "app-3"
# Seconds between questions. The thread goes to sleep in it, which makes its counter exact.
PAUSE = 0.0003
PATIENCE = 300


def used_ms(pid: int) -> float:
    """Of the first thread, which answers DNS and HTTP. While it runs, this lags by up to a tick."""
    return int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_bytes().split()[0]) / 1e6


class Resolver:
    def __init__(self, address: str) -> None:
        host, _, port = address.rpartition(":")
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self._socket.settimeout(PATIENCE)
        self._socket.connect((host, int(port)))

    def resolve(self, service: str) -> float:
        """Asks for its addresses. Returns when the kernel had the answer, in milliseconds."""
        labels = f"{service}.service.grapevine.internal.".encode().split(b".")
        self._socket.send(struct.pack("!6H", 1, 0x100, 1, 0, 0, 0) + b"".join(
            bytes([len(label)]) + label for label in labels) + struct.pack("!HH", 1, 1))
        answer, control, _, _ = self._socket.recvmsg(4096, 64)
        flags, _, records = struct.unpack_from("!3H", answer, 2)
        if flags & 15 or not records:
            raise LookupError(f"DNS has no address of {service}: code {flags & 15}")
        seconds, nanoseconds = struct.unpack("ll", control[0][2])
        return float(seconds * 1e3 + nanoseconds / 1e6)


def main() -> None:
    pid, resolver = int(sys.argv[1]), Resolver(sys.argv[2])
    # While this process waits for a processor, several turns of the daemon count as one.
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        greeting = "ready"
    except PermissionError:
        greeting = "ready, without priority"
    longest, answered, used = 0.0, resolver.resolve(SMALL_SERVICE), used_ms(pid)
    print(greeting, flush=True)
    is_last = False
    while not is_last:
        answered_before, used_before = answered, used
        is_last = bool(select.select([sys.stdin], [], [], 0)[0])
        answered = resolver.resolve(SMALL_SERVICE)
        time.sleep(PAUSE)
        used = used_ms(pid)
        # The counter can jump by a whole tick, but a turn lasts no longer than the real time.
        longest = max(longest, min(used - used_before, answered - answered_before))
    print(longest)


if __name__ == "__main__":
    main()
