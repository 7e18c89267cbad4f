#!/usr/bin/env python3
"""What an open page costs at rest, among five daemons.

A page is what its requests are: a WebSocket that follows members, records and events, and one
request a second for the counters. They are all open on one daemon. GRAPEVINE_BINARY is the program.
"""

import argparse
import base64
import json
import os
import pathlib
import socket
import struct
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests"))

# pylint: disable=wrong-import-position
from harness.agents import agents, all_see, cluster
from harness.waiting import Failed

POLL_SECONDS = 1


def masked(text):
    """A text frame of a client (RFC 6455, section 5.2)."""
    payload, mask = text.encode(), os.urandom(4)
    head = bytes([0x81, 0x80 | len(payload)]) if len(payload) < 126 else \
        struct.pack("!BBH", 0x81, 0x80 | 126, len(payload))
    return head + mask + bytes(b ^ mask[i % 4] for i, b in enumerate(payload))


class Page:
    """What an open page asks of its daemon, and how many bytes it gets."""

    def __init__(self, agent):
        self.agent, self.received, self.is_over = agent, 0, False
        host, _, port = agent.run_file["http"].rpartition(":")
        self.socket = socket.create_connection((host.strip("[]"), int(port)), timeout=10)
        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall((
            "GET /v1/overlays/demo/stream HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\n"
            f"Upgrade: websocket\r\nSec-WebSocket-Key: {key}\r\nSec-WebSocket-Version: 13\r\n"
            f"Sec-WebSocket-Protocol: grapevine.v1, grapevine.token.{agent.token}\r\n\r\n"
        ).encode())
        answer = self.socket.recv(4096)
        if b" 101 " not in answer:
            raise Failed(f"no WebSocket: {answer[:200]}")
        self.socket.sendall(masked(json.dumps(
            {"type": "subscribe", "members": True, "records": True})))
        self.threads = [threading.Thread(target=self.read, daemon=True),
                        threading.Thread(target=self.poll, daemon=True)]
        for thread in self.threads:
            thread.start()

    def read(self):
        self.socket.settimeout(0.5)
        while not self.is_over:
            try:
                received = len(self.socket.recv(65536))
                if received == 0:
                    return
                self.received += received
            except TimeoutError:
                continue
            except OSError:
                return

    def poll(self):
        while not self.is_over:
            self.received += len(self.agent.ask_overlay("GET").text)
            time.sleep(POLL_SECONDS)

    def close(self):
        self.is_over = True
        for thread in self.threads:
            thread.join(5)
        self.socket.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--pages", type=int, default=20)
    parser.add_argument("--seconds", type=float, default=10)
    options = parser.parse_args()
    with agents(cluster(5)) as daemons:
        all_see(daemons)
        pages = [Page(daemons["d1"]) for _ in range(options.pages)]
        time.sleep(2)
        before = sum(page.received for page in pages)
        time.sleep(options.seconds)
        rest = (sum(page.received for page in pages) - before) / options.seconds / len(pages)
        if not all(thread.is_alive() for page in pages for thread in page.threads):
            raise Failed("a page has lost its connection")
        for page in pages:
            page.close()
    print(f"a page at rest gets {rest:.0f} bytes a second")


if __name__ == "__main__":
    sys.exit(main())
