"""A bad line between two TUN devices, `near` and `far`. paths.py starts it with a `Path`.

The kernel's netem would do the same, but many machines lack that module.
"""

import collections
import contextlib
import dataclasses
import fcntl
import json
import os
import random
import select
import signal
import struct
import sys
import time

TUNSETIFF, IFF_TUN_WITHOUT_HEADER = 0x400454CA, 0x1001
QUEUE_SECONDS = 0.2  # A thin line drops the packets that would wait for longer.


@dataclasses.dataclass(frozen=True)
class Path:
    round_trip_ms: float = 0
    loss_percent: float = 0  # Of the packets to the far host.
    mtu: int = 1500  # Larger packets vanish, without an ICMP message.
    megabits: int = 0  # Towards the far host; 0 is no limit.
    later_round_trip_ms: int = 0  # After the signal SIGUSR1; 0 is no change.


def open_device(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_WITHOUT_HEADER))
    return device


class Line:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.delay = path.round_trip_ms / 2000
        self.near, self.far = open_device("near"), open_device("far")
        # The packets under way to each device, with the times of their arrival.
        self.queues: dict[int, collections.deque[tuple[float, bytes]]] = {
            self.near: collections.deque(), self.far: collections.deque()}
        self.free_at = 0.0

    def change_delay(self, *_: object) -> None:
        self.delay = (self.path.later_round_trip_ms or self.path.round_trip_ms) / 2000

    def send(self, target: int, packet: bytes) -> None:
        leaves_at = now = time.monotonic()
        if len(packet) > self.path.mtu:
            return
        if target == self.far:
            if random.random() * 100 < self.path.loss_percent or self.free_at > now + QUEUE_SECONDS:
                return
            if self.path.megabits:
                leaves_at = max(now, self.free_at) + len(packet) * 8e-6 / self.path.megabits
                self.free_at = leaves_at
        self.queues[target].append((leaves_at + self.delay, packet))

    def run(self) -> None:
        while True:
            due = [queue[0][0] for queue in self.queues.values() if queue]
            pause = max(0, min(due) - time.monotonic()) if due else None
            for device in select.select(list(self.queues), [], [], pause)[0]:
                with contextlib.suppress(BlockingIOError):
                    for _ in range(64):
                        self.send(self.near + self.far - device, os.read(device, 2000))
            for device, queue in self.queues.items():
                while queue and queue[0][0] <= time.monotonic():
                    with contextlib.suppress(OSError):  # The device is not up yet.
                        os.write(device, queue.popleft()[1])


if __name__ == "__main__":
    line = Line(Path(**json.loads(sys.argv[1])))
    signal.signal(signal.SIGUSR1, line.change_delay)
    print("ready", flush=True)
    line.run()
