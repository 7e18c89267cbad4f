#!/usr/bin/env python3
"""A web service on three hosts behind HAProxy. One host is killed under load.

Everything runs on loopback, as any user. It needs haproxy and socat, and grapevine on the PATH or
in GRAPEVINE_BINARY. It uses the files of this folder, with paths in a temporary one.
"""

import collections
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

HERE = pathlib.Path(__file__).resolve().parent
GRAPEVINE = os.environ.get("GRAPEVINE_BINARY", "grapevine")
PATIENCE_SECONDS = 60
Process = subprocess.Popen[bytes]


def copy_example(folder: pathlib.Path, bind: str) -> None:
    """This example without root and systemd. HAProxy writes its process id to haproxy.pid."""
    reload = '"sh", "-c", "test ! -f haproxy.pid || kill -USR2 $(cat haproxy.pid)"'
    for name in ("render.toml", "haproxy.cfg.mustache", "update-haproxy.sh"):
        text = re.sub("/(etc|run)/haproxy", str(folder), (HERE / name).read_text())
        text = re.sub(r" +(user|group) haproxy\n", "", text).replace("bind :80", f"bind {bind}")
        (folder / name).write_text(re.sub(r'"systemctl".*"haproxy"', reload, text))
        (folder / name).chmod(0o755)


class Demo(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.log = self.enter_context(open(self.folder / "log", "ab"))
        self.port = self.reserve_port()
        self.answers: collections.Counter[str] = collections.Counter()

    def reserve_port(self) -> int:
        """A server can still listen on it, but the kernel picks it for no other program."""
        holder = self.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return int(holder.getsockname()[1])

    def start(self, *command: object) -> Process:
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, command)],
                                   stdout=self.log, stderr=self.log)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def wait(self, condition: Callable[[], object], what: str) -> None:
        end = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            if time.monotonic() > end:
                sys.exit(f"{(self.folder / 'log').read_text()[-4000:]}\nnot in time: {what}")
            time.sleep(0.005)

    def daemon(self, name: str, *arguments: str) -> Process:
        process = self.start(GRAPEVINE, "agent", "--name", name, "--state", self.folder / name,
                             "--config", os.devnull, "--services", self.folder / "none",
                             "--bind", "127.0.0.1:0", "--http-bind", "127.0.0.1:0", *arguments)
        self.wait((self.folder / name / "run.json").exists, f"{name} starts")
        return process

    def url(self, name: str) -> str:
        return f"--url=unix:{self.folder / name}/api.sock"

    def web_server(self, name: str) -> Process:
        pages, port = self.folder / f"{name}-pages", self.reserve_port()
        pages.mkdir()
        (pages / "index.html").write_text(name)
        return self.start(GRAPEVINE, "service", "run", "web", self.url(name), "--port", port,
                          "--tcp", "--", sys.executable, "-m", "http.server", port,
                          "--bind", "127.0.0.1", "--directory", pages)

    def request(self) -> str:
        """Returns who has answered."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, 10)) as client:
            try:
                client.request("GET", "/")
                response = client.getresponse()
                who = response.read().decode() if response.status == 200 else "failed"
            except (OSError, http.client.HTTPException):
                who = "failed"
        self.answers[who] += 1
        return who

    def ask_haproxy(self, command: str) -> str:
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(str(self.folder / "admin.sock"))
            admin.sendall(f"{command}\n".encode())
            return admin.makefile().read()

    def servers(self) -> int:
        lines = self.ask_haproxy("show stat").splitlines()
        return sum(line.startswith("web,s") and "MAINT" not in line for line in lines)

    def worker(self) -> list[str]:
        return re.findall(r"^Pid: .*", self.ask_haproxy("show info"), re.M)

    def run(self) -> None:
        self.daemon("proxy", "--overlay", "demo")
        token = subprocess.check_output([GRAPEVINE, "invite", self.url("proxy")], text=True,
                                        stderr=self.log).strip()
        daemons = [self.daemon(name, "--join", token) for name in ("web-1", "web-2", "web-3")]
        first = self.web_server("web-1")
        copy_example(self.folder, f"127.0.0.1:{self.port}")
        self.start(GRAPEVINE, "render", self.url("proxy"), "--config", self.folder / "render.toml",
                   "--state", self.folder / "render")
        self.wait((self.folder / "admin.sock.loaded").exists, "haproxy.cfg is written")
        self.start("haproxy", "-W", "-f", self.folder / "haproxy.cfg",
                   "-p", self.folder / "haproxy.pid")
        self.wait(lambda: self.request() == "web-1", "web-1 answers")
        worker = self.worker()
        print("web-1 answers through HAProxy", flush=True)
        for name in ("web-2", "web-3"):
            self.web_server(name)
            self.wait(lambda: self.request() == name, f"{name} answers")
            print(f"{name} has started, and gets requests", flush=True)

        self.answers.clear()
        self.wait(lambda: self.request() and self.answers.total() >= 100, "requests are answered")
        daemons[0].kill()
        first.kill()
        killed = time.monotonic()
        print("web-1 is killed, with its daemon", flush=True)
        self.wait(lambda: self.request() and self.servers() == 2, "web-1 is taken out")
        print(f"HAProxy has two servers after {time.monotonic() - killed:.1f} s")
        print(f"{self.answers['failed']} of {self.answers.total()} requests failed")
        print("HAProxy was", "not reloaded" if self.worker() == worker else "reloaded")


if __name__ == "__main__":
    os.environ["PATH"] += ":/usr/sbin"
    for program in (GRAPEVINE, "haproxy", "socat"):
        if not shutil.which(program):
            sys.exit(f"{program} was not found: install it, or add its folder to PATH")
    with contextlib.suppress(KeyboardInterrupt), Demo() as demo:
        demo.run()
