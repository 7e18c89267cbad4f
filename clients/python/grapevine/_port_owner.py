"""Keeps the daemon's token from another user's program that has taken the daemon's port."""

import ipaddress
import os
import socket
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Any

_Address = ipaddress.IPv4Address | ipaddress.IPv6Address
_LISTENING = "0A"


def check_port_owner(connection: socket.socket, daemon_user: int) -> None:
    """Raises PermissionError if the other end is on this host, and is not trusted."""
    if not _is_local(connection):
        return
    for user in _users_of_peer(connection):
        if user not in (daemon_user, 0, os.geteuid()):
            raise PermissionError(
                f"its port belongs to the user {user}, but its state folder to the user "
                f"{daemon_user}, so the token is not sent; stop that program and start the daemon"
            )


def _is_local(connection: socket.socket) -> bool:
    host, _, *scope = connection.getpeername()
    with socket.socket(connection.family, socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((host, 0, *scope))
        except OSError:
            return _address(host).is_loopback or host == connection.getsockname()[0]
    return True


def _users_of_peer(connection: socket.socket) -> Iterator[int]:
    host, port = connection.getpeername()[:2]
    own_host, own_port = connection.getsockname()[:2]
    suffix = f":{port:04X}"
    for name in ("tcp", "tcp6"):
        try:
            lines = Path("/proc/net", name).read_text().splitlines()
        except FileNotFoundError:
            continue
        for row in (line.split() for line in lines if suffix in line):
            address, local_port = _parse(row[1])
            if local_port == port and (address.is_unspecified or address == _address(host)):
                # A program can close its listener as soon as it has accepted our connection.
                if row[3] == _LISTENING or _parse(row[2]) == (_address(own_host), own_port):
                    yield int(row[7])


def _parse(text: str) -> tuple[_Address, int]:
    """The kernel prints an address as words of 32 bits, in the byte order of the host."""
    digits, port = text.split(":")
    words = (int(digits[at:][:8], 16) for at in range(0, len(digits), 8))
    return _address(b"".join(struct.pack("=I", word) for word in words)), int(port, 16)


def _address(given: Any) -> _Address:
    address = ipaddress.ip_address(given)
    return getattr(address, "ipv4_mapped", None) or address
