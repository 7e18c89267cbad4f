"""What the system tests share: running grapevine, and the numbers of its exit codes."""

import ctypes
import errno
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile

from harness.waiting import PATIENCE, Failed, eventually

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
BINARY = os.path.abspath(os.environ.get("GRAPEVINE_BINARY", CHECKOUT / "build/dev/grapevine"))

OK, FAILED, USAGE, UNREACHABLE, NOT_FOUND, TIMED_OUT = range(6)


def tolerating(pause):
    """Flags of a member with the default detector, which tolerates this much silence.

    The profile `fast` alone declares a member dead after 150 ms, and a busy machine stops a
    process for longer than that.
    """
    return ("--profile", "fast", "--ring-pause", pause)


# For tests in which no member dies.
NO_DEATHS = tolerating("1h")
# For tests that wait for a real death, and that a false one would fail.
SLOW_DEATHS = tolerating("3s")


def environment(**more):
    """Ours without anything that would configure grapevine, and a home that is not the user's."""
    clean = {k: v for k, v in os.environ.items() if not k.startswith("GRAPEVINE_")}
    clean.pop("NOTIFY_SOCKET", None)
    clean["HOME"] = "/nonexistent"
    clean.pop("XDG_STATE_HOME", None)
    clean.pop("XDG_CONFIG_HOME", None)
    clean.update(more)
    return clean


def end_with_parent():
    """In the child: the kernel ends it when the test is gone, even by a SIGKILL."""
    ctypes.CDLL(None).prctl(1, signal.SIGKILL, 0, 0, 0)  # PR_SET_PDEATHSIG


def run(*arguments, stdin="", timeout=PATIENCE, prefix=(), program=None, **more):
    """Runs grapevine to its end: returns exit code, standard output and standard error.

    `prefix` is a command that runs another, such as nsenter.
    """
    if not prefix:
        # `service show` looks up a name, which must not reach the name server of this machine.
        more.setdefault("RES_OPTIONS", "attempts:0")
    done = subprocess.run([*prefix, program or BINARY, *map(str, arguments)], input=stdin,
                          text=True, capture_output=True, timeout=timeout, env=environment(**more),
                          check=False)
    return done.returncode, done.stdout, done.stderr


class Daemon:
    """One `grapevine agent` with a state folder of its own. Ends with the `with`."""

    may_have_capabilities = True  # conftest.py clears it for smoke tests.

    def __init__(self, *arguments, folder=None, prefix=()):
        self.prefix = list(prefix)
        self.program = BINARY
        self._temporary = None if folder else tempfile.TemporaryDirectory(prefix="gv-system-")
        self.folder = pathlib.Path(folder or self._temporary.name)
        self.state = self.folder / "state"
        self.arguments = [str(a) for a in arguments]
        self.variables = {}
        self.http_bind = "127.0.0.1:0"
        self.process = None
        self.log_descriptor = None  # Instead of the file `log`.
        self.run_file = {}

    def launch(self):
        """Starts it, and does not wait until it is ready."""
        if not pathlib.Path(self.program).is_file():
            raise Failed(f"no program {self.program}: build it, or name it in GRAPEVINE_BINARY")
        (self.state / "run.json").unlink(missing_ok=True)
        config = self.folder / "grapevine.toml"
        if not config.exists():
            config.write_text("")
        log = open(self.log_descriptor or self.folder / "log", "ab",
                   closefd=self.log_descriptor is None)
        wrapper = [] if self.may_have_capabilities else [CHECKOUT / "tools/without_capabilities.sh"]
        self.process = subprocess.Popen(
            [*self.prefix, *wrapper, self.program, "agent", "--config", config,
             "--state", self.state, "--http-bind", self.http_bind, *self.arguments],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            env=environment(**self.variables),
            preexec_fn=end_with_parent)
        log.close()

    def start(self):
        self.launch()

        def run_file():
            if self.process.poll() is not None:
                raise Failed(f"the daemon ended with {self.process.returncode}: {self.log()}")
            try:
                return json.loads((self.state / "run.json").read_text())
            except (FileNotFoundError, json.JSONDecodeError):
                return None
        self.run_file = eventually(run_file, lambda: f"the daemon is ready: {self.log()}")
        return self

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    @property
    def url(self):
        return "http://" + self.run_file["http"].removeprefix("http://")

    def run(self, *arguments, **more):
        """A command of grapevine to this daemon."""
        return run(*arguments, "--url", self.url, "--token-file", self.state / "token",
                   prefix=self.prefix, **more)

    def ok(self, *arguments, **more):
        """The output of a command that must succeed."""
        code, out, err = self.run(*arguments, **more)
        if code != OK:
            raise Failed(f"grapevine {' '.join(map(str, arguments))}: {err}")
        return out

    def restart(self):
        self.stop()
        self.start()

    def stop(self, number=signal.SIGTERM, patience=PATIENCE):
        if self.process is None or self.process.poll() is not None:
            return self.process.returncode if self.process else None
        self.process.send_signal(number)
        try:
            code = self.process.wait(patience)
            # A sanitizer reports what is leaked at the very end.
            assert number != signal.SIGTERM or code == 0, f"it ended with {code}: {self.log()}"
            return code
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        try:
            self.stop()
        finally:
            if self._temporary:
                self._temporary.cleanup()


def taken_port(kind=socket.SOCK_DGRAM):
    """A socket bound to a port of loopback, and its port: for as long as the socket lives."""
    taken = socket.socket(socket.AF_INET, kind)
    taken.bind(("127.0.0.1", 0))
    if kind == socket.SOCK_STREAM:
        taken.listen()
    return taken, taken.getsockname()[1]


def free_port(kind=socket.SOCK_DGRAM, host="127.0.0.1"):
    """A port for UDP is free for TCP too, because a daemon listens there for feeds and copies."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    while True:
        # TCP chooses, since the closed connections of other tests can hold thousands of ports.
        with socket.socket(family, socket.SOCK_STREAM) as tcp, socket.socket(family, kind) as other:
            tcp.bind((host, 0))
            port = tcp.getsockname()[1]
            try:
                if kind != socket.SOCK_STREAM:
                    other.bind((host, port))
                return port
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
