"""Programs that tests register as services."""

import http.server
import subprocess
import sys
import threading

from harness.daemons import BINARY, end_with_parent, environment
from harness.waiting import PATIENCE, eventually

# Writes its process id, says when it gets SIGTERM, and ends when the file NAME.end exists.
PROGRAM = """
import os, pathlib, signal, sys, time
base = pathlib.Path(sys.argv[1])
def note(*_):
    seen = base.with_name("list")
    base.with_suffix(".term").write_text(seen.read_text() if seen.exists() else "")
signal.signal(signal.SIGTERM, note)
base.with_suffix(".pid").write_text(str(os.getpid()))
while not base.with_suffix(".end").exists():
    time.sleep(0.02)
"""


def spawn(overlay, host, *arguments, stderr=None):
    process = subprocess.Popen([BINARY, *map(str, arguments)], preexec_fn=end_with_parent,
                               env=environment(GRAPEVINE_URL=f"unix:{host.state}/api.sock"),
                               stderr=stderr)
    overlay.callback(process.wait, PATIENCE)
    overlay.callback(process.kill)
    return process


class Program:
    """One under `service run`."""

    def __init__(self, overlay, host, label, port):
        self.base = overlay.folder / label
        self.runner = spawn(overlay, host, "service", "run", "web", "--port", port, "--",
                            sys.executable, "-c", PROGRAM, self.base)
        eventually(self.base.with_suffix(".pid").exists, f"the program {label} does not start")

    def is_signalled(self):
        return self.base.with_suffix(".term").exists()

    def end(self):
        self.base.with_suffix(".end").touch()
        return self.runner.wait(PATIENCE)


def serve_503(overlay):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_error(503)

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    overlay.callback(server.shutdown)
    return server.server_port
