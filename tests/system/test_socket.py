"""The Unix socket of the API, several addresses, and thousands of connections that wait.

The parts with other users need root, and are skipped without it.
"""

import http.client
import json
import os
import pathlib
import resource
import select
import shutil
import signal
import socket
import stat
import subprocess
import tempfile
import time

import pytest

from harness.agents import Agent, agents, end
from harness.claims import check, tell
from harness.daemons import BINARY, environment, run
from harness.waiting import PATIENCE, eventually

OVERLAY = ("--overlay", "demo", "--bind", "127.0.0.1:0")
WAITING = 5000
BYTES_PER_WAITING_MAX = 30_000
# Any that no user of this host has; nothing is made for them.
MEMBER, STRANGER, GROUP = 64_123, 64_124, 64_125


def status_over(path, method, target, body):
    """The status of an answer, or why there is no connection."""
    connection = http.client.HTTPConnection("localhost")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        try:
            connection.sock.connect(str(path))
            connection.request(method, target, body)
            return str(connection.getresponse().status)
        except OSError as error:
            return type(error).__name__


def ask(path, method, target, body=None, user=None, groups=()):
    """Asks over a socket, as another user if one is given."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            if user:
                os.setgroups(groups)
                os.setgid(user)
                os.setuid(user)
            os.write(writer, status_over(path, method, target, body).encode())
        finally:
            os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as answer:
        status = answer.read()
    os.waitpid(child, 0)
    return status


@pytest.mark.smoke
def test_the_user_of_the_daemon_needs_no_token():
    with agents({"d1": OVERLAY}) as daemons:
        d1 = daemons["d1"]
        path = pathlib.Path(d1.run_file["socket"])
        check(path == d1.state / "api.sock", "the socket is in the state folder", path)
        mode = path.lstat().st_mode
        check(stat.S_ISSOCK(mode) and stat.S_IMODE(mode) == 0o600, "it is for its owner alone",
              oct(mode))
        check(ask(path, "GET", "/v1/tokens") == "200", "its owner may do everything")
        code, out, err = run("info", "--url", f"unix:{path}")
        check(code == 0 and "d1" in out, "the command line can use it", out, err)
        code, out, err = run("ui", "--print", "--url", f"unix:{path}")
        check(out.startswith(f"{d1.url}/ui/"), "a browser gets the address over TCP", out, err)
        if shutil.which("curl"):
            answer = subprocess.run(["curl", "-s", "--unix-socket", path,
                                     "http://localhost/v1/info"], capture_output=True, check=True)
            check("version" in json.loads(answer.stdout), "curl can use it", answer.stdout)

        second = Agent("--http-socket", path, folder=d1.folder / "second")
        second.folder.mkdir()
        second.launch()
        check(second.process.wait(PATIENCE) == 1
              and f"another process listens on {path}" in second.log(),
              "a second daemon does not take it", second.log())
        check(ask(path, "GET", "/v1/info") == "200", "the first one still has it")

        d1.stop(signal.SIGKILL)
        check(path.exists(), "a daemon that is killed leaves it behind")
        d1.start()
        check(ask(path, "GET", "/v1/info") == "200", "the next one replaces it")
        d1.stop()
        check(not path.exists(), "a daemon that ends removes it")


def test_only_the_daemons_own_container_administers():
    container = ("unshare", "--pid", "--fork", "--kill-child")
    if subprocess.run([*container, "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("this needs root")
    d1 = Agent(*OVERLAY, "--http-socket-group", GROUP, "--http-socket-admins", "container",
               prefix=container)
    d1.folder.chmod(0o755)
    d1.arguments += ["--http-socket", str(d1.folder / "api.sock")]
    try:
        d1.start()
        url = ("--url", f"unix:{d1.run_file['socket']}")
        inside = ("nsenter", f"--pid=/proc/{d1.pid}/ns/pid_for_children")
        for outside in ((), container):
            check(run("state", "put", "a", "1", *url, prefix=outside)[0] == 0, "root may publish")
            for command in (("invite",), ("token", "create", "--scope", "read"), ("reload",)):
                code, out, err = run(*command, *url, prefix=outside)
                check(code != 0 and "outside the daemon's container" in err,
                      "root is no administrator elsewhere", out, err)
                check(run(*command, *url, prefix=inside)[0] == 0, "it is one inside")
    finally:
        d1.kill()  # unshare passes no other signal on.
        end(d1)


def test_a_daemon_that_sees_all_processes_refuses_to_confine_administrators():
    if os.readlink("/proc/self/ns/pid") != "pid:[4026531836]":
        pytest.skip("this needs the first PID namespace")
    with pytest.raises(AssertionError, match="http.socket_admins.*\n.*without hostPID"):
        with Agent(*OVERLAY, "--http-socket-admins", "container"):
            pass


def test_the_members_of_a_group_may_read_and_publish():
    if os.geteuid() != 0:
        pytest.skip("this needs root")
    member = {"user": MEMBER, "groups": [GROUP]}
    with tempfile.TemporaryDirectory(prefix="gv-system-") as name:
        folder = pathlib.Path(name)
        path = folder / "run" / "api.sock"
        state = folder / "home" / "grapevine"
        for made in (folder / "d1", path.parent, state):
            made.mkdir(parents=True)
        for shared in (folder, path.parent, state.parent, state):
            shared.chmod(0o755)
        d1 = Agent(*OVERLAY, "--http-socket", path, "--http-socket-group", GROUP,
                   folder=folder / "d1")
        try:
            d1.start()
            check(ask(path, "GET", "/v1/overlays/demo/members", **member) == "200", "they may read")
            check(ask(path, "POST", "/v1/overlays/demo/events?topic=t", "x", **member) == "202",
                  "they may publish")
            check(ask(path, "GET", "/v1/tokens", **member) == "403", "they may not do more")
            check(ask(path, "GET", "/v1/health", user=STRANGER) == "PermissionError",
                  "others cannot connect")

            (state / "run.json").write_text(json.dumps({"socket": str(path)}))
            program = shutil.copy(BINARY, folder / "grapevine")
            done = subprocess.run([program, "members"], text=True, capture_output=True,
                                  timeout=PATIENCE,
                                  check=False, cwd="/",
                                  env=environment(XDG_STATE_HOME=str(state.parent)), user=MEMBER,
                                  group=MEMBER, extra_groups=[GROUP])
            check(done.returncode == 0, "the command line finds the socket by itself", done.stderr)
        finally:
            end(d1)
    return None


def test_a_second_address_is_served():
    with agents({"d1": ["--http-bind", "127.0.0.1:0,127.0.0.2:0", "--http-host-names",
                        "gossip.test"]}) as daemons:
        d1 = daemons["d1"]
        others = d1.run_file["http_others"]
        check(len(others) == 1 and others[0].startswith("127.0.0.2:"), "run.json names it", others)
        connection = http.client.HTTPConnection(others[0], timeout=PATIENCE)
        connection.request("GET", "/metrics", headers={"Host": "gossip.test"})
        check(connection.getresponse().status == 200, "it answers under a name of the list")
        connection.close()


def raise_open_files():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return most


def open_streams(agent, count):
    """Sockets that follow the events of the overlay, after the head of their answer."""
    host, port = agent.run_file["http"].split(":")
    request = (f"GET /v1/overlays/demo/events HTTP/1.1\r\nHost: {host}\r\n"
               f"Accept: text/event-stream\r\nAuthorization: Bearer {agent.token}\r\n\r\n").encode()
    streams = []
    for _ in range(count):
        stream = socket.create_connection((host, int(port)), timeout=PATIENCE)
        stream.sendall(request)
        streams.append(stream)
    for stream in streams:
        head = stream.recv(4096)
        if not head.startswith(b"HTTP/1.1 200 "):
            raise AssertionError(f"no stream: {head}")
    return streams


def test_thousands_wait_and_health_checks_are_answered():
    if raise_open_files() < WAITING + 1000:
        pytest.skip("the limit of open files is too low")
    with agents({"d1": [*OVERLAY, "--http-connections-max", WAITING]}) as daemons:
        d1 = daemons["d1"]
        before, begun = d1.resident_bytes(), time.monotonic()
        streams = open_streams(d1, WAITING)
        each = (d1.resident_bytes() - before) / WAITING
        tell(f"{WAITING} streams in {time.monotonic() - begun:.1f} s, {each / 1000:.1f} kB each")
        check(each < BYTES_PER_WAITING_MAX, "one that waits needs little memory", each)

        connection = d1.connect()
        connection.request("GET", "/v1/info", headers={"Authorization": f"Bearer {d1.token}"})
        refused = connection.getresponse()
        check(refused.status == 503 and refused.getheader("Retry-After"),
              "with all connections taken, further clients hear when to try again", refused.status)
        connection.close()
        for path in ("/v1/health", "/v1/ready", "/metrics"):
            check(d1.ask("GET", path).status == 200, f"{path} is answered nevertheless")

        begun = time.monotonic()
        code = ask(d1.run_file["socket"], "GET", "/v1/health")
        check(code == "200", "over the socket too", code)
        streams.pop().close()
        eventually(lambda: d1.publish("all", "news").status == 202, "there is room again")
        waiting = {stream.fileno(): stream for stream in streams}
        poll = select.poll()
        for descriptor in waiting:
            poll.register(descriptor, select.POLLIN)
        while waiting and time.monotonic() - begun < PATIENCE:
            for descriptor, _ in poll.poll(1000):
                if b"news" in waiting[descriptor].recv(65536):
                    poll.unregister(descriptor)
                    del waiting[descriptor]
        check(not waiting, "an event reaches every one of them", len(waiting), "did not get it")
        tell(f"after {time.monotonic() - begun:.1f} s")
        for stream in streams:
            stream.close()
    return None
