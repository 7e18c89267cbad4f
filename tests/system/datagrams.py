"""Sockets that record, repeat or invent datagrams."""

import contextlib
import select
import socket
import threading

from harness.daemons import free_port
from harness.waiting import PATIENCE


class UdpTap(threading.Thread):
    """Stands between daemons, and keeps every datagram that passes.

    Each daemon binds a port of its own and advertises one of the tap's. What comes to the port of B
    from A is given to B from the port of A, so that everybody sees everybody at the tap only.
    """

    def __init__(self, names):
        super().__init__(daemon=True)
        self.sockets, self.bound, self.captured = {}, {}, []
        self.copies = 1  # How often each datagram is passed on; 2 is a replay at once.
        for name in names:
            self.bound[name] = ("127.0.0.1", free_port())
            tap = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            tap.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 21)
            tap.bind(("127.0.0.1", 0))
            tap.setblocking(False)
            self.sockets[name] = tap
        self._names = {address: name for name, address in self.bound.items()}
        self._is_over = False

    def address(self, name):
        return "127.0.0.1:%d" % self.sockets[name].getsockname()[1]

    def flags(self, name, seeds):
        flags = ["--bind", "127.0.0.1:%d" % self.bound[name][1], "--advertise", self.address(name)]
        for seed in seeds:
            flags += ["--seed", self.address(seed)]
        return flags

    def run(self):
        targets = {tap: name for name, tap in self.sockets.items()}
        while not self._is_over:
            for tap in select.select(list(targets), [], [], 0.2)[0]:
                try:
                    datagram, source = tap.recvfrom(65536)
                except OSError:
                    continue  # The kernel tells that a daemon is down.
                sender, target = self._names.get(source), targets[tap]
                if sender is None:
                    continue
                self.captured.append((sender, target, datagram))
                for _ in range(self.copies):
                    with contextlib.suppress(OSError):
                        self.sockets[sender].sendto(datagram, self.bound[target])

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self._is_over = True
        self.join(PATIENCE)
        for tap in self.sockets.values():
            tap.close()


class Stranger:
    """A socket that nobody knows; it counts what it sends and what comes back."""

    def __init__(self, host="127.0.0.1"):
        self.socket = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET,
                                    socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        self.socket.bind((host, 0))
        self.socket.setblocking(False)
        self.sent = self.received = self.answers = 0

    def send(self, datagram, address):
        try:
            self.socket.sendto(datagram, address)
            self.sent += len(datagram)
        except (BlockingIOError, ConnectionRefusedError):
            pass

    def drain(self):
        while True:
            try:
                self.received += len(self.socket.recv(65536))
                self.answers += 1
            except OSError:
                return self

    def close(self):
        self.socket.close()
