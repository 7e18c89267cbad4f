"""Shows the members of the overlay `lan` with an LED and on a web page."""

import argparse
import contextlib
import http.client
import http.server
import json
import socket
import socketserver
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

Pattern = list[tuple[int, float]]  # Brightness, and for how many seconds.
ALARM: Pattern = [(1, 0.05), (0, 0.05)] * 20
NO_DAEMON: Pattern = [(0, 1)]
ALONE: Pattern = [(1, 1)]


def counting(others: int) -> Pattern:
    return [(0, 1.2), *[(1, 0.2), (0, 0.3)] * others] if others else ALONE


class Table:
    """What the local daemon knows."""

    def __init__(self, socket_path: str) -> None:
        self.members: list[dict[str, str]] = []  # Empty while the daemon does not answer.
        self.present: set[str] = set()
        self.alarm = threading.Event()
        self._socket_path = socket_path

    @contextlib.contextmanager
    def _get(self, path: str) -> Iterator[http.client.HTTPResponse]:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(40)  # An idle stream has a comment every 15 s.
            connection.sock.connect(self._socket_path)
            connection.request("GET", f"/v1/overlays/lan/{path}")
            with connection.getresponse() as response:
                if response.status != 200:
                    raise http.client.HTTPException(response.read().decode())
                yield response

    def _refresh(self) -> None:
        with self._get("members") as response:
            members = json.load(response)["members"]
        if any(one["status"] == "dead" and one["id"] in self.present for one in members):
            self.alarm.set()
        self.present = {one["id"] for one in members if one["status"] in ("alive", "suspect")}
        self.members = [{key: one[key] for key in ("name", "status")} for one in members]

    def follow(self) -> None:
        reported = ""
        while True:
            try:
                # The stream first, so that no change falls between it and the list.
                with self._get("events?members=1&events=0") as stream:
                    self._refresh()
                    for line in stream:
                        if line.startswith((b"data:", b":")):
                            self._refresh()
            except (OSError, http.client.HTTPException) as failure:
                if str(failure) != reported:
                    reported = str(failure)
                    print(f"waiting for the daemon: {reported}", file=sys.stderr)
            self.members, self.present = [], set()
            time.sleep(0.5)


def is_led_inverted() -> bool:
    """The green LED of a Raspberry Pi 5 is on at the brightness 0."""
    try:
        return Path("/proc/device-tree/model").read_bytes().startswith(b"Raspberry Pi 5 ")
    except FileNotFoundError:
        return False


def blink(table: Table, led: Path, is_inverted: bool) -> None:
    try:
        with led.open("wb", buffering=0) as file:
            while True:
                pattern = counting(len(table.present) - 1) if table.present else NO_DAEMON
                if table.alarm.is_set():
                    table.alarm.clear()
                    pattern = ALARM
                for brightness, seconds in pattern:
                    file.write(b"%d\n" % (1 - brightness if is_inverted else brightness))
                    if table.alarm.wait(seconds):
                        break
    except OSError as failure:
        print(f"no LED: {failure}; name one of /sys/class/leds with --led", file=sys.stderr)


def serve(table: Table, port: int) -> None:
    page = Path(__file__).with_name("table.html").read_bytes()

    class Handler(http.server.BaseHTTPRequestHandler):
        timeout = 5

        def do_GET(self) -> None:
            if self.path not in ("/", "/members"):
                return self.send_error(404)
            is_page = self.path == "/"
            self.send_response(200)
            self.send_header("Content-Type", "text/html" if is_page else "application/json")
            self.send_header("Cache-Control", "no-store")
            self.end_headers()
            self.wfile.write(page if is_page else json.dumps(table.members).encode())

        def log_message(self, format: str, *args: object) -> None:
            """A line for each request would wear the card."""

    # Not HTTPServer, which waits for DNS at its start.
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer(("", port), Handler).serve_forever()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--led", type=Path, required=True, help="the LED's file `brightness`")
    parser.add_argument("--inverted", action=argparse.BooleanOptionalAction,
                        default=is_led_inverted(),
                        help="the LED is on at the brightness 0, as that of a Raspberry Pi 5")
    parser.add_argument("--socket", default="/run/grapevine/api.sock", help="the daemon's socket")
    parser.add_argument("--port", type=int, default=80, help="of the page")
    arguments = parser.parse_args()
    table = Table(arguments.socket)
    threading.Thread(target=table.follow, daemon=True).start()
    threading.Thread(target=blink, args=(table, arguments.led, arguments.inverted),
                     daemon=True).start()
    serve(table, arguments.port)


if __name__ == "__main__":
    main()
