"""A web server that answers with its name: server.py NAME PORT [ADDRESS].

It prints its process id when it listens. `/health/NAME` is its check. From SIGUSR1 to SIGUSR2 it
answers with 503.
"""

import os
import select
import signal
import socket
import sys


def serve(name: str, port: int, address: str = "") -> None:
    statuses = [200]
    signal.signal(signal.SIGUSR1, lambda *_: statuses.append(503))
    signal.signal(signal.SIGUSR2, lambda *_: statuses.append(200))
    listener = socket.create_server((address, port), backlog=4096)
    print(os.getpid(), flush=True)
    # A client behind a broken link never sends its request, and must not delay the others.
    sockets = [listener]
    while True:
        for ready in select.select(sockets, [], [])[0]:
            if ready is listener:
                sockets.append(listener.accept()[0])
                continue
            sockets.remove(ready)
            try:
                path = ready.recv(4096).split()[1].decode()
                status = statuses[-1] if path in ("/", f"/health/{name}") else 404
                ready.send(f"HTTP/1.1 {status} -\r\nContent-Length: {len(name)}\r\n"
                           f"Connection: close\r\n\r\n{name}".encode())
            except (OSError, IndexError):
                pass  # The client has given up.
            ready.close()


if __name__ == "__main__":
    serve(sys.argv[1], int(sys.argv[2]), *sys.argv[3:])
