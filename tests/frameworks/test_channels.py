"""The consumer of the guide with the real Django Channels and Daphne, and WebSocket clients."""

import re
import urllib.request

import pytest

from chat import CLIENT_COUNT, check_all_heard, check_rolling_restart, connect_clients
from harness.overlays import stopped
from harness.waiting import PATIENCE, becomes, eventually
from installed import AGES, Program, install

PYTHON = "venv/bin/python"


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
    def start_script(host, project="shop", **variables):
        return overlay.enter_context(
            Program(folder, PYTHON, "layer.py", project, GRAPEVINE_STATE=host.state, **variables))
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
    script(hosts[2], "other")("say('another application')")
    token = hosts[2].ok("token", "create", "shop", "--scope", "read", "--scope", "publish",
                        "--topic", "channels.shop.>").strip()
    task = script(hosts[2], GRAPEVINE_TOKEN=token)
    task("say('task')")
    task("say_in_a_job('job')")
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
    one(f"call('group_discard', {group!r}, '{neighbour}')")
    two(f"call('group_send', {group!r}, {{'type': 'too late'}})")
    two(f"call('send', '{neighbour}', {{'type': 'last'}})")
    assert one(f"call('receive', '{neighbour}')") == {"type": "last"}

    ended = one("run(consume_once('left behind'))")
    assert "has ended" in one(f"call('receive', '{ended}')")["error"]
    assert one("list(layer._groups)") == []
    assert one.log() + two.log() == ""


def test_what_cannot_work_is_refused_and_costs_only_itself(hosts, script):
    one = script(hosts[0])
    own = one("call('new_channel')")
    for call in ("'send', 'thumbnails', {}", "'receive', 'thumbnails'"):
        assert re.match("NotImplementedError: .* needs a queue", one(f"call({call})")["error"])
    assert "another process" in script(hosts[1])(f"call('group_add', 'g', '{own}')")["error"]
    assert one("say('x' * 2**20)")["error"].startswith("MessageTooLarge")
    assert one("say(object())")["error"].startswith("TypeError")
    for config, cure in (("hosts=[]", "remove hosts from CONFIG"), ("capacity='9'", "positive")):
        assert cure in one(f"type(layer)({config})")["error"]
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
    assert limited("say('refused')") is None
    eventually(lambda: "were not published" in limited.log(), limited.log)


def test_without_a_daemon_a_job_logs_its_loss_and_a_command_ends(hosts, script):
    hosts[0].stop()
    command = script(hosts[0])
    command("say_in_a_job('job')")
    assert "they are lost if this process ends" in command.log()
    command("globals().update(layer=type(layer)(timeout=600))")
    command("run(layer.group_send('chat', {}))")
    command.process.stdin.close()
    assert command.process.wait(PATIENCE) == 0
    assert "before all its events were sent" in command.log()
