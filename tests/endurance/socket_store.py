"""Keeps a daemon's sockets open during a restart, as the shipped unit asks of systemd.

As a program, it fetches these sockets and becomes the daemon: socket_store.py COMMAND...
"""

import os
import socket
import sys
import threading

SOCKETS_MAX = 10  # FileDescriptorStoreMax of the unit.
FIRST_DESCRIPTOR = 3
MESSAGE_BYTES_MAX = 4096
WITH_STORED_SOCKETS = (sys.executable, "-IS", __file__)


class SocketStore:
    def __init__(self, path: str) -> None:
        self.variables = {"NOTIFY_SOCKET": path}
        self._link = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._link.bind(path)
        threading.Thread(target=self._serve, daemon=True).start()

    def clear(self) -> None:
        # A message, so that it follows those that the daemon has sent.
        self._link.sendto(b"CLEAR=1", self._link.getsockname())

    def _serve(self) -> None:
        stored: list[tuple[str, socket.socket]] = []  # Dropping a socket closes it.
        while True:
            text, descriptors, _, _ = socket.recv_fds(self._link, MESSAGE_BYTES_MAX, 1)
            fields = dict(line.split("=", 1) for line in text.decode().splitlines())
            if "FDSTORE" in fields:
                stored.append((fields["FDNAME"], socket.socket(fileno=descriptors[0])))
            elif "FDSTOREREMOVE" in fields:
                stored = [each for each in stored if each[0] != fields["FDNAME"]]
            elif "CLEAR" in fields:
                stored = []
            elif "FETCH" in fields:
                with socket.socket(fileno=descriptors[0]) as reply:
                    socket.send_fds(reply, [":".join(name for name, _ in stored).encode()],
                                    [each.fileno() for _, each in stored])


def become(command: list[str]) -> None:
    ours, theirs = socket.socketpair(type=socket.SOCK_DGRAM)
    with ours, theirs, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as link:
        link.connect(os.environ["NOTIFY_SOCKET"])
        socket.send_fds(link, [b"FETCH=1"], [theirs.fileno()])
        names, descriptors, _, _ = socket.recv_fds(ours, MESSAGE_BYTES_MAX, SOCKETS_MAX)
    for place, descriptor in enumerate(descriptors, FIRST_DESCRIPTOR):
        os.dup2(descriptor, place)
        os.close(descriptor)
    os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(descriptors)),
                      LISTEN_FDNAMES=names.decode())
    os.execvp(command[0], command)


if __name__ == "__main__":
    become(sys.argv[1:])
