"""The consumer of the guide with the real Django Channels and Daphne, and WebSocket clients."""

import contextlib
import http.server
import re
import select
import subprocess
import threading
import time
import urllib.request

import pytest

from chat import CLIENT_COUNT, backlogs, check_all_heard, check_rolling_restart, connect_clients
from harness.daemons import CHECKOUT
from harness.overlays import stopped
from harness.waiting import PATIENCE, becomes, eventually
from installed import AGES, PREVIOUS_RELEASE, Program, install
from namespaces import NAMESPACE_ERROR, WRONG_NAMES

PYTHON = "venv/bin/python"
MISSED = "grapevine.missed"
NOT_SENT = "Unavailable: the message was not sent"
HELD_SECONDS = 2.5  # Longer than the test's time for attempts, and shorter than the daemon's limit.
CONNECTED = "call('connected')"
only_current = pytest.mark.parametrize("folder", ["current"], indirect=True)


@pytest.fixture(params=AGES)
def folder(request):
    return install("python", request.param)


@pytest.fixture
def clients(overlay):
    return overlay.enter_context(Program(install("node"), "node", "clients.js"))


@pytest.fixture
def serve(overlay, folder):
    def start_servers(hosts):
        servers = [overlay.enter_context(Program(
            folder, PYTHON, "-m", "daphne", "--port", 0, "--access-log", "/dev/null",
            "shop.asgi:application", GRAPEVINE_STATE=host.state)) for host in hosts]
        for server in servers:
            server.port = int(eventually(
                lambda: re.search(r"Listening on TCP address .*:(\d+)", server.log()),
                server.log)[1])
        return servers
    return start_servers


@pytest.fixture
def script(overlay, folder):
    def start_script(host, **variables):
        return overlay.enter_context(
            Program(folder, PYTHON, "layer.py", "shop", GRAPEVINE_STATE=host.state, **variables))
    return start_script


@pytest.fixture
def old_script(script, tmp_path):
    """Starts a script with the library of the previous release."""
    archive = subprocess.check_output(
        ["git", "archive", f"{PREVIOUS_RELEASE}:clients/python", "grapevine"], cwd=CHECKOUT)
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive, check=True)

    def start_script(host, **variables):
        started = script(host, PYTHONPATH=tmp_path, **variables)
        assert started("sys.modules['grapevine'].__file__").startswith(str(tmp_path))
        return started
    return start_script


def test_a_rolling_restart_loses_nothing_and_a_dead_host_stops_nobody(overlay, hosts, serve,
                                                                      clients):
    servers = serve(hosts)
    connect_clients(clients, "websocket", [server.port for server in servers])
    check_rolling_restart(overlay, clients)
    assert all({"reload": True} in lines for lines in clients("others()"))
    assert "may be lost (daemon_restart)" in servers[0].log()
    with stopped(hosts[2], servers[2].process):  # A host without power closes no socket.
        clients(f"forget({servers[2].port}), talk()")
        check_all_heard(clients, CLIENT_COUNT - CLIENT_COUNT // 3)


def test_views_tasks_and_jobs_reach_consumers_of_their_application(hosts, serve, script, clients):
    one, two = serve(hosts[:2])
    for server in (one, two):
        clients(f"connect('websocket', {server.port})")
    script(hosts[2])("configure(name='other'), say('another application')")
    token = hosts[2].ok("token", "create", "shop", "--scope", "read", "--scope", "publish",
                        "--topic", "channels.shop.>").strip()
    task = script(hosts[2], GRAPEVINE_TOKEN=token)
    task("say('task')")
    assert task("say_in_a_job('job')") == 0
    becomes(lambda: clients("others()"), [["task", "job"]] * 2)

    hosts[0].stop()
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://127.0.0.1:{one.port}/say/view", timeout=PATIENCE) as response:
        assert response.read() == b"said"
    becomes(lambda: clients("others()[0].at(-1)"), "view")
    hosts[0].start()
    eventually(lambda: "view" in clients("others()[1]"))


def test_a_single_channel_gets_its_messages_from_any_host(hosts, script):
    one, two = script(hosts[0]), script(hosts[1])
    own, neighbour = one("call('new_channel')"), one("call('new_channel')")
    group = "any text: * > \n" + "\u00e4" * 200
    one(f"call('group_add', {group!r}, '{neighbour}')")
    message = {"type": "t", "bytes": b"\0\xff", "more": [1, 2.5, None, True, {3: "\u00e4"}]}
    two(f"call('send', '{own}', {message!r})")
    two(f"call('group_send', {group!r}, {{'type': 'group'}})")
    assert one(f"repr(call('receive', '{own}'))") == repr(message)
    assert one(f"call('receive', '{neighbour}')") == {"type": "group"}
    assert one(f"call('group_discard', {group!r}, None)") is None
    one(f"call('group_discard', {group!r}, '{neighbour}')")
    two(f"call('group_send', {group!r}, {{'type': 'too late'}})")
    two(f"call('send', '{neighbour}', {{'type': 'last'}})")
    assert one(f"call('receive', '{neighbour}')") == {"type": "last"}

    ended = one("run(consume_once('left behind'))")
    assert "has ended" in one(f"call('receive', '{ended}')")["error"]
    assert one("list(layer._groups)") == []
    assert one.log() + two.log() == ""


def write_project(folder, package, **config):
    layer = {"BACKEND": "grapevine.adapters.channels.ChannelLayer", "CONFIG": config}
    (folder / package).mkdir()
    (folder / package / "settings.py").write_text(
        f"INSTALLED_APPS = ['grapevine']\nCHANNEL_LAYERS = {{'default': {layer}}}")


@only_current
def test_a_wrong_name_and_a_namespace_are_refused(hosts, script):
    one = script(hosts[0])
    assert "Names of applications" in one("type(layer)()")["error"]
    for name in WRONG_NAMES:
        assert "use 1 to 102" in one(f"configure(name={name!r})")["error"]
    one("os.environ.update(GRAPEVINE_NAMESPACE='staging')")
    assert NAMESPACE_ERROR in one("configure()")["error"]


@pytest.mark.parametrize(("config", "namespace", "error"), [
    ({"name": "shop"}, "", ""), ({}, "", "needs a name"),
    ({"name": "shop"}, "staging", NAMESPACE_ERROR)], ids=["right", "nameless", "namespace"])
def test_the_system_check_finds_a_wrong_layer(folder, tmp_path, config, namespace, error):
    write_project(tmp_path, "mysite", **config)
    with Program(folder, PYTHON, "-m", "django", "check", "--settings", "mysite.settings",
                 PYTHONPATH=tmp_path, GRAPEVINE_NAMESPACE=namespace) as check:
        assert check.process.wait(PATIENCE) == bool(error), check.log()
        assert ("grapevine.E001" in check.log()) == bool(error)
        assert error in check.log()


def test_a_layer_without_consumers_says_whether_it_is_connected(hosts, script):
    token = hosts[0].ok("token", "create", "sender", "--scope", "publish").strip()
    refused = script(hosts[0], GRAPEVINE_TOKEN=token)
    assert refused(CONNECTED) is False
    eventually(lambda: "gets no messages" in refused.log(), refused.log)
    assert refused(CONNECTED) is False
    web = script(hosts[0])
    web("configure(timeout=600)")
    with stopped(hosts[0]):
        assert web(CONNECTED) is False
    becomes(lambda: web(CONNECTED), True, web.log)
    with ended(hosts[0]):
        becomes(lambda: web(CONNECTED), False)
        assert web("say('still needs its daemon')")["error"].startswith(NOT_SENT)
    becomes(lambda: web(CONNECTED), True, web.log)


def test_what_cannot_work_is_refused_and_costs_only_itself(hosts, script):
    one = script(hosts[0])
    own = one("call('new_channel')")
    for call in ("'send', 'thumbnails', {}", "'receive', 'thumbnails'"):
        assert re.match("NotImplementedError: .* needs a queue", one(f"call({call})")["error"])
    assert "another process" in script(hosts[1])(f"call('group_add', 'g', '{own}')")["error"]
    assert one("say('x' * 2**20)")["error"].startswith("MessageTooLarge")
    assert one("say(object())")["error"].startswith("TypeError")
    for config, cure in (("hosts=[]", "remove hosts from CONFIG"), ("capacity='9'", "positive")):
        assert cure in one(f"configure({config})")["error"]
    hosts[0].publish("channels.shop.all", "no message")
    eventually(lambda: "is no message" in one.log(), one.log)

    one(f"call('group_add', 'grapevine.missed', '{own}')")
    one(f"run(send_many('{own}', 10_000))")
    assert one(f"call('receive', '{own}')") == {"type": "count", "number": 0}
    one(f"run(send_many('{own}', 2))")
    assert one(f"call('receive', '{own}')") == {"type": "grapevine.missed"}
    assert one(f"call('receive', '{own}')") == {"type": "count", "number": 1}

    token = hosts[0].ok("token", "create", "t", "--scope", "read").strip()
    limited = script(hosts[0], GRAPEVINE_TOKEN=token)
    assert re.match("Refused: .*scope", limited("say('refused')")["error"])
    limited("listen()")  # An error would end a consumer.
    assert limited("say('refused')") is None
    eventually(lambda: "were not published" in limited.log(), limited.log)


def test_without_a_daemon_a_process_with_consumers_logs_its_loss_and_ends(hosts, script):
    hosts[0].stop()
    server = script(hosts[0])
    server("configure(timeout=600), listen()")
    assert server("say('unsent')") is None
    server.process.stdin.close()
    assert server.process.wait(PATIENCE) == 0
    assert "before all its events were sent" in server.log()


def test_a_discard_reaches_the_owner_also_in_the_previous_release(hosts, script, old_script):
    view, new, old = script(hosts[0]), script(hosts[1]), old_script(hosts[2])
    revoked, other = new("listen('board', 'chat')"), new("listen('board', 'chat')")
    old_revoked, of_old = old("listen('board', 'chat')"), old("listen('board', 'chat', 'discard')")
    for channel in (revoked, old_revoked, revoked + "0", "no consumer"):
        assert view(f"call('group_discard', 'board', '{channel}')") is None
    view("call('group_send', 'board', {'type': 'minutes'}), say('last')")
    for owner, left, stayed in ((new, revoked, other), (old, old_revoked, of_old)):
        assert owner(f"read_until('{left}', 'chat.line')") == []
        assert owner(f"read_until('{stayed}', 'chat.line')") == ["minutes"]

    for sender, receiver, channel in ((old, new, other), (new, old, of_old)):
        sender(f"call('send', '{channel}', {{'type': 'direct'}})")
        sender("call('group_send', 'board', {'type': 'group'})")
        sender(f"call('send', '{channel}', {{'type': 'last'}})")
        assert receiver(f"read_until('{channel}', 'last')")[-2:] == ["direct", "group"]
    assert view.log() + new.log() + old.log() == ""


@only_current
def test_a_host_that_stops_under_a_layer_is_expected_back(hosts, script):
    layer = script(hosts[1])
    layer("listen('chat')")
    becomes(lambda: layer(CONNECTED), True)
    hosts[1].stop()
    eventually(lambda: "two has not returned" in hosts[0].run("status")[1],
               lambda: hosts[0].run("status"))


@only_current
def test_a_layer_has_no_backlog_of_messages_that_nobody_receives(hosts, script):
    layer, sender = script(hosts[0]), script(hosts[0])
    channel = layer("listen('marker')")
    becomes(lambda: layer(CONNECTED), True)
    sender("say('to a group without members')")
    sender("call('group_send', 'marker', {'type': 'last'})")
    assert layer(f"read_until('{channel}', 'last')") == []
    becomes(lambda: backlogs(hosts[0]), [(True, 0)])


class Daemon(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.respond(204)

    def respond(self, status):
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


def serve_daemon(overlay, handler):
    """Returns its URL."""
    daemon = overlay.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
    threading.Thread(target=daemon.serve_forever).start()
    overlay.callback(daemon.shutdown)
    return f"http://127.0.0.1:{daemon.server_port}"


@contextlib.contextmanager
def ended(host):
    host.stop()
    yield
    host.start()


@pytest.mark.parametrize("outage", [ended, stopped])
def test_a_send_without_consumers_raises_in_an_outage_and_never_arrives(hosts, script, outage):
    sender, receiver = script(hosts[0]), script(hosts[1])
    channel = receiver(f"listen('chat', '{MISSED}')")
    assert sender("configure(timeout=600), say('x' * (2**20 - 100))") == [None, None]
    assert receiver(f"read_until('{channel}', 'chat.line')") == []
    with outage(hosts[0]):
        begun = time.monotonic()
        error = sender("call('group_send', 'chat', {'type': 'withdrawn'})")["error"]
        assert time.monotonic() - begun > 3  # The last pause between attempts does not fit.
        assert error.startswith(NOT_SENT) and str(hosts[0].state) in error
        assert sender("say_in_a_job('withdrawn')") == 1
    assert sender(f"call('send', '{channel}', {{'type': 'retry'}}), say('last')") == [None, None]
    assert receiver(f"read_until('{channel}', 'chat.line')") == ["retry"]


@only_current
def test_a_send_without_consumers_outlasts_a_restart_and_a_held_request(overlay, hosts, script):
    class RestartedDaemon(Daemon):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            statuses.append([503, 429, 204][len(statuses)])
            if statuses[-1] == 204:
                # A client that gives up closes its connection, but a daemon would still publish.
                select.select([self.connection], [], [], HELD_SECONDS)
            self.respond(statuses[-1])

    statuses, sender = [], script(hosts[0])
    sender(f"configure(url='{serve_daemon(overlay, RestartedDaemon)}', overlay='demo', timeout=2)")
    assert sender("say('held')") is None
    assert statuses == [503, 429, 204]


@pytest.mark.parametrize("outage", [ended, stopped])
def test_a_full_buffer_drops_without_a_daemon_and_receivers_are_told(hosts, script, old_script,
                                                                     outage):
    sender, receivers = script(hosts[0]), [script(hosts[1]), old_script(hosts[2])]
    channels = [each(f"listen('chat', '{MISSED}')") for each in receivers]
    own = sender(f"listen('chat', '{MISSED}')")
    with outage(hosts[0]):
        assert sender("run(send_large(40)), say('last')") == [None, None]
        eventually(lambda: re.search(
            f"the buffer is full, and the daemon has been away .*{hosts[0].state}", sender.log()),
            sender.log)
        assert sender(f"read_until('{own}', 'chat.line')") == list(range(40))
    for receiver, channel in zip(receivers, channels):
        numbers = receiver(f"read_until('{channel}', 'chat.line')")
        assert numbers == list(range(len(numbers))) and 10 <= len(numbers) < 40
        assert receiver(f"read_until('{channel}', '{MISSED}')") == []
    eventually(lambda: "dropped by their sender" in receivers[0].log(), receivers[0].log)
    assert "published" not in sender.log()  # The messages that fit have waited.


def test_receivers_are_told_of_messages_that_have_waited_too_long(hosts, script):
    sender, receiver = script(hosts[0]), script(hosts[1])
    channel = receiver(f"listen('chat', '{MISSED}')")
    sender("configure(timeout=1), listen()")
    with ended(hosts[0]):
        sender("say('lost')")
        eventually(lambda: re.search(f"lose channel messages: .*{hosts[0].state}", sender.log()),
                   sender.log)
    assert receiver(f"read_until('{channel}', '{MISSED}')") == []
    sender("say('last')")
    assert receiver(f"read_until('{channel}', 'chat.line')") == []


def test_a_full_buffer_waits_for_a_daemon_that_holds_a_batch(overlay, hosts, script):
    probes, sizes = threading.Semaphore(0), []

    class SlowDaemon(Daemon):
        def do_GET(self):
            probes.release()
            self.respond(204)

        def do_POST(self):
            if self.path.endswith("/sessions"):
                return self.respond(403)
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if not sizes:
                for _ in range(2):
                    probes.acquire(timeout=PATIENCE)
            sizes.append(len(body))
            self.respond(204)

    sender = script(hosts[0])
    sender(f"configure(url='{serve_daemon(overlay, SlowDaemon)}', overlay='demo'), listen()")
    assert sender("run(send_large(40))") is None
    becomes(lambda: sum(sizes) // 100_000, 40, sender.log)
    assert "buffer is full" not in sender.log()
