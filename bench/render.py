#!/usr/bin/env python3
"""What `grapevine render` costs with 1,000 templates and 2,000 members.

Ten templates list all members; the others list one service each, of two instances. The renderer and
its files are real. 2,000 daemons do not fit on one machine, so a server in this process plays the
daemon's API. The quiet time is 0. GRAPEVINE_BINARY is the program.
"""

import http.server
import json
import pathlib
import queue
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable

from service_hosts import PATIENCE_SECONDS, PROGRAM

# pylint: disable=wrong-import-position
from sidebyside.processes import Process, cost  # type: ignore[import]

TEMPLATES, MEMBERS, READERS, CHANGES, IDLE_SECONDS = 1000, 2000, 10, 20, 30
HEARTBEAT_SECONDS = 15
ITEMS: queue.Queue[str] = queue.Queue()


def member(number: int, status: str = "alive") -> dict[str, object]:
    return {"id": f"{number:016x}", "name": f"host-{number}", "status": status,
            "addresses": [f"10.0.{number // 256}.{number % 256}:9471"], "is_self": number == 0,
            "labels": {"dc": "fra", "rack": f"r{number // 40}"}, "status_age_ms": 60000}


def answer(name: str) -> object:
    if name == "members":
        return {"members": [member(number) for number in range(MEMBERS)]}
    if name == "services":
        return {"services": [{"name": str(number)} for number in range(TEMPLATES)]}
    if name.isdigit():
        return {"instances": [{"id": name, "name": name, "address": "10.0.0.1", "port": 80,
                               "host_id": f"{2 * int(name) + each:016x}", "is_available": True}
                              for each in range(2)]}
    return {"state": "running"}


class Api(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("content-length", 0)))
        self.send_response(200)
        self.end_headers()
        if "/events" not in self.path:
            name = self.path.partition("?")[0].rpartition("/")[2]
            self.wfile.write(json.dumps(answer(name)).encode())
            return
        item = ""
        while True:
            self.wfile.write(f"id: 1\n{item}\n".encode())
            try:
                item = ITEMS.get(timeout=HEARTBEAT_SECONDS)
            except queue.Empty:
                item = ""

    do_PUT = do_GET

    def log_message(self, *_: object) -> None:
        pass


def seconds_until(condition: Callable[[], bool]) -> float:
    begun = time.monotonic()
    while not condition():
        if time.monotonic() > begun + PATIENCE_SECONDS:
            sys.exit("the files were not written in time")
        time.sleep(0.005)
    return time.monotonic() - begun


def measure(folder: pathlib.Path, pid: int) -> None:
    print(f"from the start to the last file: {seconds_until((folder / '999').exists):.2f} s")
    took = []
    for number in range(1, CHANGES + 1):
        time.sleep(0.2)
        data = json.dumps({"kind": "died", "member": member(number, "dead")})
        ITEMS.put(f"event: member\ndata: {data}\n")
        took.append(seconds_until(lambda: all(
            f"host-{number}\n" not in (folder / str(each)).read_text() for each in range(READERS))))
    print(f"from a death to {READERS} files of {MEMBERS} lines: "
          f"median {statistics.median(took):.3f} s, longest {max(took):.3f} s")
    time.sleep(1)
    before = cost(pid)
    time.sleep(IDLE_SECONDS)
    after = cost(pid)
    print(f"idle for {IDLE_SECONDS} s: {(after.cpu_seconds - before.cpu_seconds) * 1000:.1f} ms of "
          f"a core, {after.wakeups - before.wakeups} wake-ups, "
          f"{after.resident_bytes / 2**20:.0f} MiB resident")


def main() -> None:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Api)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory(prefix="gv-render-") as name:
        config = pathlib.Path(name) / "render.toml"
        config.write_text("".join(
            f'[template.{number}]\ntarget = "{number}"\nformat = "words"\nquiet = "0s"\n'
            'interval = "0s"\ntext = "{{#all}}{{address}} {{name}}\\n{{/all}}"\nread.all.' +
            ("members = true\n" if number < READERS else f'service = "{number}"\n')
            for number in range(TEMPLATES)))
        config.chmod(0o644)
        render = Process([PROGRAM, "render", "--config", config, "--state", "state", "--overlay",
                          "bench", "--token", "none", "--url",
                          f"http://127.0.0.1:{server.server_port}"], name)
        try:
            measure(config.parent, render.pid)
        finally:
            render.kill()
            render.reap()


if __name__ == "__main__":
    main()
