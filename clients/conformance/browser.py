"""The TypeScript library in Chromium, in a page of another site than its daemon."""

import functools
import http.server
import os
import signal
import subprocess
import threading
from typing import Any

from languages import BUILT
from world import World, expect

_FLAGS = """--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking
--disable-component-update --disable-sync --no-proxy-server --remote-debugging-port=0""".split()
_ONLY_LOOPBACK = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"


class _Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: Any) -> None:
        """Requests for files are no news."""


def check_browser() -> None:
    package = BUILT / "typescript/node_modules/grapevine-client"
    with World() as world:
        files = functools.partial(_Files, directory=str(package))
        server = world.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), files))
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        world.callback(server.shutdown)
        site = f"http://127.0.0.1:{server.server_port}"
        world.start("a", [f"--http-origins={site}", "--http-anonymous=loopback"])
        token = world.http("a", "/v1/tokens", "POST", {"scopes": ["read", "publish"]})["token"]
        command = ["chromium", *_FLAGS, _ONLY_LOOPBACK, f"--user-data-dir={world.root}/chromium"]
        command += ["--no-sandbox"] if os.geteuid() == 0 else []
        command.append(f"{site}/page.html#url={world.relay('page', 'a')}&token={token}")
        variables = {**os.environ, "TMPDIR": str(world.root)}
        browser = subprocess.Popen(
            command, stderr=subprocess.DEVNULL, env=variables, start_new_session=True
        )
        try:
            listed = {"instances": [{"metadata": {"without_token": "401"}}]}
            expect(lambda: world.http("a", "services/page"), listed)
            world.cut("page", '"payload":"tw')
            for word in ("één", "two", "three"):
                world.publish("a", "question", word)
            expect(lambda: world.http("a", "record/heard"), {"value": "één two three"})
            expect(lambda: world.counts("page"), {"streams": 2})
        finally:
            os.killpg(browser.pid, signal.SIGKILL)
            browser.wait()
        expect(lambda: world.http("a", "services/page"), {"instances": []})
