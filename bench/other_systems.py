"""Redis and NATS, for the benchmarks that compare with them."""

import contextlib
import select
import socket
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(PROJECT / "tests"))

from harness.daemons import free_port
from harness.processes import Processes
from harness.waiting import PATIENCE, Failed, eventually

PYTHON_CLIENTS = PROJECT / "build/plain/python"


def install_python_clients() -> None:
    subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--upgrade", "--target",
                    PYTHON_CLIENTS, "--root-user-action=ignore",
                    "-r", PROJECT / "bench/plain_callers/requirements.txt"],
                   check=True, stdout=sys.stderr)


def _serve(stack: contextlib.ExitStack, prefix: Sequence[str], ready_text: str,
           *command: object) -> int:
    processes, port = stack.enter_context(Processes()), int(free_port(socket.SOCK_STREAM))
    processes.prefix = prefix
    processes.launch("server", *command, "--port", port)
    eventually(lambda: ready_text in processes.log("server"), processes.logs)
    return port


def start_redis(stack: contextlib.ExitStack, *options: str, address: str = "127.0.0.1",
                prefix: Sequence[str] = ()) -> int:
    """Returns the port. `prefix` is a command that runs another, such as nsenter."""
    return _serve(stack, prefix, "Ready to accept",
                  "redis-server", "--bind", address, "--save", "", *options)


def start_nats(stack: contextlib.ExitStack, *options: str, prefix: Sequence[str] = ()) -> int:
    """Returns the port for clients, which is on loopback."""
    subprocess.run([PROJECT / "bench/peers/build_nats.sh"], check=True)
    return _serve(stack, prefix, "Server is ready",
                  PROJECT / "build/peers/nats-server", "--addr", "127.0.0.1", *options)


def connect(port: int, request: str, response: bytes) -> socket.socket:
    """A connection on loopback, on which the server has answered the request."""
    connection = socket.create_connection(("127.0.0.1", port))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(request.encode())
    receive(connection, response)
    return connection


def connect_to_nats(port: int, *topics: str) -> socket.socket:
    subscriptions = "".join(f"SUB {topic} {topic}\r\n" for topic in topics)
    return connect(port, f'CONNECT {{"verbose":false}}\r\n{subscriptions}PING\r\n', b"PONG")


def nats_event(topic: str, payload: str) -> bytes:
    return f"PUB {topic} {len(payload)}\r\n{payload}\r\n".encode()


def receive(connection: socket.socket, marker: bytes, count: int = 1) -> None:
    """Reads until the marker has come so often. A parser would take longer than the servers."""
    waiting = select.poll()
    waiting.register(connection, select.POLLIN)
    data = b""
    while count > 0:
        if not waiting.poll(1000 * PATIENCE) or not (more := connection.recv(1 << 18)):
            raise Failed(f"{marker!r} is missing {count} times after {data[-300:]!r}")
        data = data[1 - len(marker):] + more
        count -= data.count(marker)
