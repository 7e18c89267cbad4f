"""Drains that wait for readers, programs beside each other, and rights, on real daemons.

The tests mostly wait, so each runs in a process of its own, all at once.
"""

import collections
import concurrent.futures
import contextlib
import http.server
import json
import resource
import select
import selectors
import shutil
import signal
import socket
import subprocess
import threading

import pytest

from harness.agents import all_see
from harness.claims import check, skip
from harness.daemons import BINARY, OK, SLOW_DEATHS, end_with_parent, environment, run
from harness.discovery import dig
from harness.overlays import DNS_AND_CONSUL, Overlay
from harness.waiting import PATIENCE, eventually
from service_programs import Program, spawn

TIMED_OUT = 5


def renderer(overlay, host, settings=""):
    """Keeps the ports of web in the file `list`, which only its reload command writes."""
    (overlay.folder / "render.toml").write_text(
        '[template.proxy]\ntarget = "staged"\nformat = "words"\nread.web = { service = "web" }\n'
        'text = "{{#web}}{{port}} {{/web}}"\n'
        'reload = ["sh", "-c", "cp staged next && mv next list"]\n' + settings)
    process = spawn(overlay, host, "render", "--config", overlay.folder / "render.toml", "--state",
                    overlay.folder / "renderer")
    eventually((overlay.folder / "list").exists, "the renderer has written its file")
    return process


def rendered(overlay):
    return sorted(map(int, (overlay.folder / "list").read_text().split()))


def readers(host, *arguments):
    code, out, err = host.run("service", *arguments, "--json")
    found = {(each["host"], each["kind"], each["state"]) for each in json.loads(out)["readers"]}
    return code, found, err


def await_renderer(host):
    eventually(lambda: ("two", "renderer", "reading") in readers(host, "readers", "web")[1],
               "the renderer is listed")


@contextlib.contextmanager
def two_servers(**options):
    with Overlay(**options) as overlay:
        one, two = overlay.add("one"), overlay.add("two", *DNS_AND_CONSUL)
        one.register("web", 81)
        two.register("web", 82)
        eventually(lambda: two.ports("web") == one.ports("web") == [81, 82], "both are listed")
        yield overlay, one, two


@pytest.mark.smoke
def test_a_drain_ends_when_the_readers_on_other_hosts_have_let_go():
    with two_servers() as (overlay, one, two):
        renderer(overlay, two)
        dig(two, "web.service.grapevine.internal")
        expected = {("two", "renderer", "reading"), ("two", "dns", "reading")}
        eventually(lambda: expected <= readers(one, "readers", "web")[1], "the readers are listed")
        code, found, err = readers(one, "drain", "web")
        check((code, rendered(overlay)) == (OK, [82]), "the file has no drained instance", err)
        check(found >= {("two", "renderer", "confirmed"), ("two", "dns", "assumed")},
              "the readers are named", found)
        one.ok("service", "restore", "web")
        one.ok("service", "wait", "web", "--count", 2, "--readers")
        check(rendered(overlay) == [81, 82], "`wait --readers` ends when the file has it again")


def test_a_drain_names_who_has_not_let_go():
    with two_servers() as (overlay, one, two):
        process = renderer(overlay, two)
        await_renderer(one)
        process.send_signal(signal.SIGSTOP)
        code, found, err = readers(one, "drain", "web", "--timeout", "3s")
        check(code == TIMED_OUT and "on two" in err, "a stopped renderer fails the drain", err)
        check(one.ports("web") == [82], "the instance is out all the same", found)
        process.send_signal(signal.SIGCONT)
        code, found, err = readers(two, "drain", "web", "--timeout", "10m")
        check(("two", "renderer", "refused") in found and code == TIMED_OUT,
              "a template that keeps its last instance is not waited for", err)


def test_a_drain_waits_over_restarts_of_both_daemons():
    with two_servers() as (overlay, one, two):
        process = renderer(overlay, two)
        await_renderer(one)
        process.send_signal(signal.SIGSTOP)
        drain = spawn(overlay, one, "service", "drain", "web", "--timeout", "10m")
        eventually(lambda: two.ports("web") == [82], "the drain has begun")
        one.restart()
        all_see(overlay.hosts)
        two.stop()
        process.send_signal(signal.SIGCONT)
        two.start()
        check((drain.wait(PATIENCE), rendered(overlay)) == (OK, [82]), "it ends after the reload",
              drain.returncode, rendered(overlay))


def test_a_drain_goes_on_when_its_daemon_ends_before_the_answer():
    with two_servers() as (overlay, one, two), socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(overlay.folder / "relay.sock"))
        listener.listen()
        lost = []

        def relay():
            client = listener.accept()[0]
            with client, socket.socket(socket.AF_UNIX) as daemon:
                daemon.connect(str(one.state / "api.sock"))
                is_put = False
                while True:
                    source = select.select([client, daemon], [], [])[0][0]
                    data = source.recv(65536)
                    is_put = is_put or data.startswith(b"PUT ")
                    if is_put and source is daemon and not lost:
                        lost.append(data)
                        return
                    if not data:
                        return
                    (daemon if source is client else client).sendall(data)

        drain = subprocess.Popen([BINARY, "service", "drain", "web"], preexec_fn=end_with_parent,
                                 env=environment(GRAPEVINE_URL=f"unix:{listener.getsockname()}"))
        while drain.poll() is None:
            if select.select([listener], [], [], 0.02)[0]:
                relay()
        check(lost and drain.returncode == OK, "it asks again, and succeeds", lost)
        eventually(lambda: two.ports("web") == [82], "the instance is out")


def test_a_drain_that_is_undone_or_names_nothing_fails():
    with two_servers() as (overlay, one, two):
        check(one.run("service", "drain", "")[0] == 2, "an empty id does not mean the whole host")
        process = renderer(overlay, two)
        await_renderer(one)
        process.send_signal(signal.SIGSTOP)
        drain = spawn(overlay, one, "service", "drain", "web", "--timeout", "10m")
        eventually(lambda: two.ports("web") == [82], "the drain has begun")
        one.ok("service", "restore", "web")
        process.send_signal(signal.SIGCONT)
        check(drain.wait(PATIENCE) == 1, "it fails, because the instance is listed")


def test_the_request_above_the_limit_of_those_that_wait_is_refused():
    with Overlay() as overlay, selectors.DefaultSelector() as selector:
        resource.setrlimit(resource.RLIMIT_NOFILE,
                           (4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        host = overlay.add("one", "--reader-delay", "100s")
        host.register("web", 81)
        host.get("/services/web")
        for _ in range(1024 + 1):
            connection = overlay.enter_context(contextlib.closing(host.connect()))
            # On a busy machine, the first must still wait when the last one arrives.
            connection.request("POST", "/v1/overlays/demo/services/web/confirm",
                               body='{"wait_ms": 120000}',
                               headers={"authorization": f"Bearer {host.token}",
                                        "content-type": "application/json"})
            selector.register(connection.sock, selectors.EVENT_READ, connection)
        answered = [key.data.getresponse().status for key, _ in selector.select(PATIENCE)]
        check(answered == [429], "one is refused, and the others wait", answered)


def test_a_drain_waits_for_a_dead_host_until_it_is_forgotten():
    with two_servers(detection=SLOW_DEATHS) as (overlay, one, two):
        renderer(overlay, two)
        await_renderer(one)
        two.kill()
        eventually(lambda: one.ports("web") == [81], "the host is dead")
        code, _, err = readers(one, "drain", "web", "--timeout", "1s")
        check(code == TIMED_OUT and "on two" in err, "its renderer still has the instance", err)
        eventually(lambda: one.run("forget", "two")[0] == OK, "the host is forgotten")
        code, found, err = readers(one, "drain", "web", "--timeout", "10m")
        check(code == OK and all(host == "one" for host, _, _ in found),
              "the drain no longer waits for it", err)


def test_a_session_and_a_waiting_query_confirm():
    with two_servers() as (overlay, one, two):
        headers = {"authorization": f"Bearer {two.token}"}
        session, query = two.connect(), two.connect()
        session.request("POST", "/v1/overlays/demo/sessions", headers=headers)
        stream = session.getresponse()
        number = json.loads(stream.readline().removeprefix(b"data: "))["id"]
        two.ask_overlay("PUT", f"/sessions/{number}/lookups/web", {"name": "web"})
        index = two.get("/services/web")["index"]
        query.request("GET", f"/v1/overlays/demo/services/web?after={index}", headers=headers)
        eventually(lambda: {("two", "session", "reading"), ("two", "query", "reading")}
                   <= readers(one, "readers", "web")[1], "both are listed")
        found = readers(one, "drain", "web")[1]
        check({("two", "session", "confirmed"), ("two", "query", "confirmed"),
               ("two", "poller", "assumed")} <= found, "both confirm, and a poller cannot", found)
        two.ok("leave")
        check(b'"overlay_left"' in stream.read(), "the session ends when its daemon leaves")


def test_a_program_gets_its_signal_after_the_reload_and_stays_out_over_a_restart():
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        two.register("web", 82)
        program = Program(overlay, one, "old", 81)
        eventually(lambda: two.ports("web") == [81, 82], "both are listed")
        renderer(overlay, two, 'quiet = "2s"\n')
        await_renderer(one)
        one.ask("POST", "/v1/overlays", {"name": "second", "bind": "127.0.0.1:0"})
        program.runner.terminate()
        eventually(program.is_signalled, "the program gets the signal")
        eventually(lambda: program.base.with_suffix(".term").read_text().split() == ["82"],
                   "by then the file did not have it")
        one.ask("DELETE", "/v1/overlays/second")
        one.restart()
        check(one.local_services()["web"]["status"] == "maintenance",
              "it is still stopping after a restart of its daemon")
        program.runner.kill()
        Program(overlay, one, "new", 81)
        eventually(lambda: two.ports("web") == [81, 82],
                   lambda: ("its successor is listed", one.local_services()))


def test_the_stop_of_the_only_instance_waits_for_no_reader() -> None:
    with Overlay() as overlay:
        one, two = overlay.add("one"), overlay.add("two")
        program = Program(overlay, one, "only", 81)
        process = renderer(overlay, two)
        await_renderer(one)
        process.send_signal(signal.SIGSTOP)
        answer = json.loads(one.ok("service", "stop", "web-81", "--json"))
        check(answer == {"name": "web", "is_confirmed": True, "is_wait_skipped": True,
                         "readers": []},
              "the stop succeeds, and says that it has not waited", answer)
        program.end()
        runner = spawn(overlay, one, "service", "run", "web", "--port", 81, "--", "sleep", 600,
                       stderr=subprocess.PIPE)
        eventually(lambda: one.ports("web") == [81], "its successor is listed")
        runner.terminate()
        said = runner.communicate(timeout=PATIENCE)[1]
        check(b"stopping anyway" not in said, "`service run` has not waited in vain", said)

        Program(overlay, one, "third", 81)
        two.register("web", 82, "--ttl", "1h")
        for status in ("passing", "critical"):  # A template can fail open.
            two.ok("service", "report", "web", "--status", status)
            eventually(lambda: any(each["port"] == 82 for each in
                                   one.get(f"/services/web?status={status}")["instances"]),
                       f"another instance is {status}")
            code, _, err = readers(one, "stop", "web", "--timeout", "1s")
            check(code == TIMED_OUT, "then the stop waits", err)


def test_a_run_without_a_connection_says_by_its_route_that_it_stops() -> None:
    asked = []

    class NeverHolds(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            asked.append(f"{self.command} {self.path.removeprefix('/v1/overlays/demo/services')}")
            body = b'{"service":{"id":"web"}}'
            self.send_response(503 if self.path.endswith("/hold") else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_PUT = do_POST = do_DELETE = do_GET

    with contextlib.ExitStack() as stack:
        server = stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), NeverHolds))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        stack.callback(server.shutdown)
        runner = subprocess.Popen(
            [BINARY, "service", "run", "web", "--drain", "0s", "-o", "demo", "--token", "t",
             "--url", f"http://127.0.0.1:{server.server_port}", "--", "sleep", "600"],
            env=environment(), preexec_fn=end_with_parent)
        stack.callback(runner.kill)
        eventually(lambda: "GET /web/hold" in asked, "the program runs")
        runner.terminate()
        runner.wait(PATIENCE)
        check([each for each in asked if each.startswith("PUT")] == ["PUT /web/stopping"],
              "it uses the route, and no drain", asked)


def test_two_versions_run_beside_each_other_and_their_name_means_both():
    with Overlay() as overlay:
        host = overlay.add("one")
        old, new = Program(overlay, host, "old", 81), Program(overlay, host, "new", 82)
        eventually(lambda: host.ports("web") == [81, 82], "both are listed")
        check(set(host.local_services()) == {"web", "web-82"}, "the second has its port in its id")
        host.ok("service", "drain", "web")
        check(host.ports("web") == [], "a drain of the name covers both")
        code, _, err = host.run("service", "restore", "web-82")
        check(code != OK and "restore web" in err, "it is restored only as a whole", err)
        host.ok("service", "restore", "web")
        host.ok("service", "drain", "web-81")
        check(host.ports("web") == [82], "with its port, the name means the first alone")
        host.ok("service", "restore", "web")
        old.runner.terminate()
        eventually(old.is_signalled, "the old one gets its signal")
        old.end()
        check(host.ports("web") == [82] and not new.is_signalled(), "the new one goes on")
        host.ok("service", "drain", "web", "--wait", "0s")
        eventually(new.is_signalled, "with a time, a drain asks it to end")


def test_a_second_start_on_the_same_port_that_fails_leaves_the_first_listed():
    with Overlay() as overlay:
        host = overlay.add("one")
        Program(overlay, host, "first", 81)
        eventually(lambda: host.ports("web") == [81], "the first is listed")
        Program(overlay, host, "ends", 81).end()
        check(host.ports("web") == [81], "it stays listed when a second one ends")
        killed = Program(overlay, host, "killed", 81).runner
        killed.kill()
        killed.wait(PATIENCE)
        host.register("marker", 1)
        check(host.ports("web") == [81], "and when one is killed")


def test_a_drain_of_the_host_covers_all_overlays():
    with Overlay() as overlay:
        host = overlay.add("one")
        host.ask("POST", "/v1/overlays", {"name": "other", "bind": "127.0.0.1:0"})

        def statuses():
            return [host.ask_overlay("GET", "/local-services/web", overlay=name).json["status"]
                    for name in ("demo", "other")]

        for name in ("demo", "other"):
            host.register("web", 80, "--overlay", name)
        host.ok("service", "drain")
        check(statuses() == ["maintenance"] * 2, "both are out", statuses())
        host.ok("service", "restore")
        check(statuses() == ["passing"] * 2, "both are back", statuses())


def test_a_token_changes_only_its_services_and_ends_no_program():
    with Overlay() as overlay:
        host = overlay.add("one")
        program = Program(overlay, host, "program", 81)

        def token(**body):
            return host.ask("POST", "/v1/tokens", {"scopes": ["read", "publish"], **body})

        wide, narrow = token().json["token"], token(services=["db-*"]).json["token"]
        check(token(services=["a"] * 257).status == 422, "the list of names has a limit")
        check(token(scopes=["admin"], services=["a"]).status == 400, "it is not for administrators")
        code = host.ask("POST", "/v1/logins", token=narrow).json["code"]
        page = host.ask("POST", "/v1/logins/redeem", {"code": code}).json["token"]

        def expect_statuses(cases):
            for who, method, path, body, status in cases:
                answer = host.ask_overlay(method, path, body, token=who)
                check(answer.status == status, f"{method} {path} gets {status}", answer.text)

        expect_statuses([(page, "PUT", "/services/cache", {}, 403)])
        host.restart()
        expect_statuses([
            (narrow, "PUT", "/services/db-main", {}, 200),
            (narrow, "PUT", "/services/cache", {}, 403),
            (narrow, "PUT", "/services/web", {"name": "db-main"}, 403),
            (narrow, "PUT", "/services/web/maintenance", None, 403),
            (wide, "PUT", "/services/web", {"port": 9}, 403),
            (wide, "DELETE", "/services/web", None, 403),
            (wide, "PUT", "/services/web/stopping", None, 403),
            (wide, "PUT", "/services/web/maintenance", {"drain_ms": 0}, 403),
            (wide, "PUT", "/services/web/maintenance", {"reason": "x" * 1025}, 422),
            (wide, "PUT", "/services/web/maintenance", {"reason": "x" * 1024}, 204),
            (wide, "POST", "/services/web/confirm", {"wait_ms": 120_001}, 400),
            (wide, "DELETE", "/services/db-main", None, 204),
            (wide, "PUT", "/state/render%2Fnumbers%2Fzk%2Fa", {"value": "1"}, 403),
            (wide, "DELETE", "/state/render%2Fnumbers%2Fzk%2Fa", None, 403),
            (host.token, "PUT", "/state/render%2Fnumbers%2Fzk%2Fa", {"value": "1"}, 200)])
        check(not program.is_signalled(), "the program was not asked to end")


def test_a_living_process_is_not_taken_for_ended_while_connections_close():
    with Overlay() as overlay:
        host = overlay.add("one")
        body = json.dumps({"checks": [{"type": "process"}]})

        def register(number):
            with socket.socket(socket.AF_UNIX) as connection:
                connection.connect(str(host.state / "api.sock"))
                connection.sendall(
                    f"PUT /v1/overlays/demo/services/web{number} HTTP/1.0\r\nHost: localhost\r\n"
                    f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}"
                    .encode())
                connection.recv(1)
            host.ask("GET", "/v1/health")

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(register, range(500)))
        statuses = [own["status"] for own in host.local_services().values()]
        check(statuses == ["passing"] * 500, "all pass", collections.Counter(statuses))


def test_the_commands_of_a_unit_follow_a_process():
    with Overlay() as overlay:
        host = overlay.add("one")
        process = subprocess.Popen(["sleep", "600"], preexec_fn=end_with_parent)
        host.register("web", 81, "--pid", process.pid)
        host.ok("service", "stop", "web-81")
        check(host.ports("web") == [], "it is out while it stops")
        process.kill()
        process.wait()
        eventually(lambda: host.local_services()["web"]["status"] == "critical",
                   "the stop has ended")
        code, unit, err = run("service", "unit", "web", "--port", "81", "-o", "demo", "--",
                              "sh", "-c", 'echo "$HOME" 100%; true\n')
        check(code == OK and '"echo \\"$$HOME\\" 100%%; true\\x0a"' in unit, "text stays text", err)
        if not shutil.which("systemd-analyze"):
            return skip("systemd accepts the unit", "systemd-analyze is not installed")
        (overlay.folder / "web.service").write_text(unit)
        verified = subprocess.run(["systemd-analyze", "verify", overlay.folder / "web.service"],
                                  capture_output=True, text=True, check=False)
        return check("web.service" not in verified.stderr, "systemd accepts the unit", verified)


def test_a_program_gets_the_overlay_in_which_it_is_registered():
    with Overlay() as overlay:
        host = overlay.add("one")

        def given(*flags, **variables):
            code, out, err = run("service", "run", "web", "--port", 81, *flags, "--", "sh", "-c",
                                 'echo "$GRAPEVINE_OVERLAY"',
                                 GRAPEVINE_URL=f"unix:{host.state}/api.sock", **variables)
            check(code == OK, "the program runs", err)
            return out.strip()

        only = host.ask("GET", "/v1/overlays").json["overlays"][0]["name"]
        check(given() == only, "the daemon's only overlay")
        check(given("-o", only, GRAPEVINE_OVERLAY="prod") == only, "the flag wins")


def test_programs_are_listed_whenever_they_and_the_daemon_run():
    with Overlay() as overlay:
        host = overlay.add("one")
        process = subprocess.Popen(["sleep", "600"], preexec_fn=end_with_parent)
        host.kill()
        keeping = spawn(overlay, host, "service", "register", "web", "--port", 81, "--pid",
                        process.pid, "--keep")
        spawn(overlay, host, "service", "run", "web", "--port", 82, "--", "sleep", "600")
        host.start()
        eventually(lambda: host.ports("web") == [81, 82], "a later daemon lists both")
        host.kill()
        shutil.rmtree(host.state)
        host.start()
        eventually(lambda: host.ports("web") == [81, 82], "so does one without its state")
        process.kill()
        process.wait()
        eventually(lambda: keeping.poll() == 0, "the command ends with the process")
        eventually(lambda: host.ports("web") == [82], "which is no longer listed")
