"""The server of the guide with the real Socket.IO, and its real clients."""

import json
import signal
import time

import pytest

from chat import CLIENT_COUNT, check_all_heard, check_rolling_restart, connect_clients
from harness.overlays import stopped
from harness.waiting import SLOWNESS, becomes, eventually
from installed import AGES, Program, install

SOCKETS = "io.fetchSockets().then((all) => all.length)"
MEBIBYTE = 1 << 20


@pytest.fixture(params=AGES)
def folder(request):
    return install("node", request.param)


@pytest.fixture
def clients(overlay, folder):
    return overlay.enter_context(Program(folder, "node", "clients.js"))


@pytest.fixture
def start(overlay, folder):
    def start_server(host, script="server.js", **options):
        more = {"OPTIONS": json.dumps(options)} if options else {}
        return overlay.enter_context(
            Program(folder, "node", script, PORT=0, GRAPEVINE_STATE=host.state, **more))
    return start_server


def wait_for_each_other(servers, namespace="/"):
    for server in servers:
        becomes(lambda: server(f"io.of('{namespace}').adapter.serverCount()"), len(servers))


def start_group(start, clients, hosts):
    """A server with one client on each of these hosts."""
    servers = [start(host) for host in hosts]
    wait_for_each_other(servers)
    for server in servers:
        clients(f"connect('socket.io', {server('port')})")
    return servers


def test_a_rolling_restart_loses_nothing_and_a_dead_host_stops_nobody(overlay, hosts, start,
                                                                      clients):
    servers = [start(host) for host in hosts]
    wait_for_each_other(servers)
    ports = [server("port") for server in servers]
    connect_clients(clients, "socket.io", ports)
    check_rolling_restart(overlay, clients)
    wait_for_each_other(servers)
    assert servers[0](SOCKETS) == CLIENT_COUNT
    assert "may be lost (daemon_restart)" in servers[0].log()

    left = CLIENT_COUNT - CLIENT_COUNT // 3
    with stopped(hosts[2], servers[2].process):  # A host without power closes no socket.
        begun = time.monotonic()
        answer = servers[0](SOCKETS)
        print(f"fetchSockets answered {time.monotonic() - begun:.1f} s after the death")
        # Socket.IO itself fails the request after five seconds.
        assert (answer if SLOWNESS == 1 else servers[0](SOCKETS)) == left
        clients(f"forget({ports[2]}), talk()")
        check_all_heard(clients, left)


def test_all_operations_reach_other_hosts_and_processes(hosts, start, clients):
    one, beside, far = servers = start_group(start, clients, [hosts[0], hosts[0], hosts[1]])
    ports = sorted(server("port") for server in servers)
    room = json.dumps("any text: * > \n" + "\u00e4" * 200)
    clients(f"clients[2].socket.emitWithAck('join', {room})")
    one(f"void io.to({room}).emit('chat', 'in the room')")
    one(f"void io.except({room}).emit('chat', 'outside')")
    one("void io.emit('chat', { a: [Buffer.from([0, 10, 255]), new Uint16Array([258])], "
        "b: new Date(0), c: 'line\\n' })")
    rich = {"a": [{"type": "Buffer", "data": data} for data in ([0, 10, 255], [2, 1])],
            "b": "1970-01-01T00:00:00.000Z", "c": "line\n"}
    becomes(lambda: clients("others()"),
            [["outside", rich], ["outside", rich], ["in the room", rich]])
    answers = one("io.timeout(30000).emitWithAck('ask').then((all) => all.map((it) => it[0]))")
    assert sorted(answers) == sorted(port % 256 for port in ports)
    assert sorted([one("port"), *one("io.serverSideEmitWithAck('who')")]) == ports

    one("void io.socketsJoin('all')")
    assert one("io.in('all').fetchSockets().then((all) => all.length)") == 3
    one(f"void io.in({room}).disconnectSockets()")
    becomes(lambda: beside(SOCKETS), 2)

    # A namespace counts only the servers that have it.
    for server in (one, far):
        server("void io.of('/admin')")
    wait_for_each_other([one, far], "/admin")
    clients(f"connect('socket.io', {far('port')}, 1, '/admin')")
    assert one("io.of('/admin').fetchSockets().then((all) => all.length)") == 1

    beside("io.close()")
    beside.process.stdin.close()
    assert beside.process.wait(30) == 0
    assert one("io.of('/').adapter.serverCount()") == 2
    assert one.log() + beside.log() + far.log() == ""


def test_the_first_request_of_a_server_knows_the_others(hosts, start, clients):
    start_group(start, clients, hosts[:2])
    assert start(hosts[2])(SOCKETS) == 2


def test_applications_do_not_hear_each_other_and_a_token_limits_one(hosts, start, clients):
    token = hosts[1].ok("token", "create", "shop", "--scope", "read", "--scope", "publish",
                        "--topic", "socketio.example-shop.>").strip()
    shops = [start(hosts[0]), start(hosts[1], token=token)]
    wait_for_each_other(shops)
    other, intruder = start(hosts[0], "other/server.js"), start(hosts[1], token=token, name="other")
    for server in (shops[0], other):
        clients(f"connect('socket.io', {server('port')})")
    intruder("void io.emit('chat', 'refused')")
    eventually(lambda: "were not published" in intruder.log(), intruder.log)
    shops[1]("void io.emit('chat', 'for the shop')")
    becomes(lambda: clients("others()[0]"), ["for the shop"])
    other("void io.emit('chat', 'for the other')")
    becomes(lambda: clients("others()"), [["for the shop"], ["for the other"]])
    assert "use 1 to 80" in other("createAdapter({ name: 'a.b' })")["error"]
    assert "no option 'nmae'" in other("createAdapter({ nmae: 'a' })")["error"]


def test_what_is_too_large_or_wrong_costs_only_itself(hosts, start, clients):
    one, two = start_group(start, clients, hosts[:2])
    one(f"void io.emit('unheard', 'x'.repeat({MEBIBYTE}))")
    one("void io.serverSideEmit('fail')")
    hosts[0].publish("socketio.example-shop.all", "no message")
    eventually(lambda: two.log().count("another Socket.IO server failed") == 2, two.log)
    assert f"send at most {MEBIBYTE}" in one.log()
    one(f"void io.emit('chat', 'x'.repeat({MEBIBYTE - 1000}))")
    becomes(lambda: clients("others().map((all) => all.map((it) => it.length))"),
            [[MEBIBYTE - 1000]] * 2)

    clients(f"connect('socket.io', {two('port')}, 4)")
    two(f"io.sockets.sockets.forEach((it) => (it.data = 'x'.repeat({MEBIBYTE // 2})))")
    assert one(SOCKETS) == 6


def test_a_server_without_its_daemon_serves_its_clients_and_is_told_afterwards(hosts, start,
                                                                               clients):
    one, two = start(hosts[0], timeoutMs=60_000), start(hosts[1])
    wait_for_each_other([one, two])
    for server in (one, two):
        clients(f"connect('socket.io', {server('port')})")
    hosts[0].stop(signal.SIGKILL)
    one("void io.emit('chat', 'meanwhile')")
    becomes(lambda: clients("others()[0]"), ["meanwhile"])
    assert "timeout" in one(SOCKETS)["error"]
    two("void io.emit('chat', 'from afar')")
    hosts[0].start()
    becomes(lambda: [sorted(lines) for lines in clients("others()")],
            [["from afar", "meanwhile"]] * 2)
    assert "missed" in one("notices")

    hosts[0].stop()
    for _ in range(36):
        one(f"void io.to('nobody').emit('chat', 'x'.repeat({MEBIBYTE - 1000}))")
    assert "already wait for the daemon" in one.log()
    one("io.close()")
    one.process.stdin.close()
    assert one.process.wait(30) == 0  # Its client would wait for 60 seconds.
    assert "were not published" in one.log()
