"""The server of the guide with the real Socket.IO, and its real clients."""

import json
import signal
import socket
import subprocess
import time

import pytest

from chat import CLIENT_COUNT, backlogs, check_all_heard, check_rolling_restart, connect_clients
from harness.daemons import free_port
from harness.overlays import stopped
from harness.processes import Processes
from harness.waiting import PATIENCE, SLOWNESS, becomes, eventually
from installed import AGES, Program, install
from namespaces import NAMESPACE_ERROR, WRONG_NAMES

SOCKETS = "io.fetchSockets().then((all) => all.length)"
SERVER_COUNT = "io.of('/').adapter.serverCount()"
ROOM_COUNT = "io.of('/').adapter.allRooms().then((all) => all.size)"
CONNECTED = "io.adapter().connected"
MEBIBYTE = 1 << 20
only_current = pytest.mark.parametrize("folder", ["current"], indirect=True)


@pytest.fixture(params=AGES)
def folder(request):
    return install("node", request.param)


@pytest.fixture
def clients(overlay, folder):
    return overlay.enter_context(Program(folder, "node", "clients.js"))


@pytest.fixture
def start(overlay, folder):
    def start_server(host, script="server.js", **options):
        more = {"OPTIONS": json.dumps({"name": "shop"} | options)} if options else {}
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
                        "--topic", "socketio.shop.>").strip()
    shops = [start(hosts[0]), start(hosts[1], token=token)]
    wait_for_each_other(shops)
    other, intruder = start(hosts[0], name="other"), start(hosts[1], token=token, name="other")
    for server in (shops[0], other):
        clients(f"connect('socket.io', {server('port')})")
    intruder("void io.emit('chat', 'refused')")
    eventually(lambda: "were not published" in intruder.log(), intruder.log)
    shops[1]("void io.emit('chat', 'for the shop')")
    becomes(lambda: clients("others()[0]"), ["for the shop"])
    other("void io.emit('chat', 'for the other')")
    becomes(lambda: clients("others()"), [["for the shop"], ["for the other"]])
    for name in WRONG_NAMES:
        assert "use 1 to 102" in other(f"createAdapter({json.dumps({'name': name})})")["error"]
    assert "no option 'nmae'" in other("createAdapter({ nmae: 'a' })")["error"]


@only_current
def test_a_missing_name_and_a_namespace_are_refused(folder):
    run_node(folder, "--eval", f"""
        const {{ throws }} = require("node:assert");
        const {{ createAdapter }} = require("grapevine-client/socket.io");
        const {{ Emitter }} = require("grapevine-client/socket.io-emitter");
        const {{ GrapevineProvider }} = require("grapevine-client/openfeature");
        for (const options of [undefined, {{}}]) {{
            throws(() => createAdapter(options), /needs the option name.*Names of applications/);
            throws(() => new Emitter(options), /needs the option name/);
        }}
        process.env.GRAPEVINE_NAMESPACE = "staging";
        throws(() => createAdapter({{ name: "shop" }}), /{NAMESPACE_ERROR}/);
        throws(() => new Emitter({{ name: "shop" }}), /{NAMESPACE_ERROR}/);
        throws(() => new GrapevineProvider(), /{NAMESPACE_ERROR}/);""")


def test_an_adapter_says_whether_it_is_connected(hosts, start):
    token = hosts[0].ok("token", "create", "sender", "--scope", "publish").strip()
    refused = start(hosts[0], token=token)
    eventually(lambda: "scope" in refused.log(), refused.log)
    assert refused(CONNECTED) is False
    hosts[0].stop()
    server = start(hosts[0])
    assert server(CONNECTED) is False
    for change, wanted in ((hosts[0].start, True), (hosts[0].stop, False), (hosts[0].start, True)):
        change()
        becomes(lambda: server(CONNECTED), wanted, server.log)
    assert server("createAdapter({ name: 'unused' }).connected") is False
    server("io.close()")
    becomes(lambda: server(CONNECTED), False)


def test_what_is_too_large_or_wrong_costs_only_itself(hosts, start, clients):
    one, two = start_group(start, clients, hosts[:2])
    one(f"void io.emit('unheard', 'x'.repeat({MEBIBYTE}))")
    one("void io.serverSideEmit('fail')")
    hosts[0].publish("socketio.shop.all", "no message")
    eventually(lambda: two.log().count("another Socket.IO server failed") == 2, two.log)
    assert f"send at most {MEBIBYTE}" in one.log()
    assert "may be lost (sender_dropped)" in two.log()
    assert "may be lost" not in one.log()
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


@pytest.fixture
def redis_port():
    with Processes() as processes:
        port = free_port(socket.SOCK_STREAM)
        processes.launch("redis", "redis-server", "--bind", "127.0.0.1", "--port", port,
                         "--save", "")
        eventually(lambda: "Ready to accept" in processes.log("redis"), processes.logs)
        yield port


@only_current
@pytest.mark.parametrize(("count", "recovery"), [(1, ""), (2, ""), (2, "on")])
def test_clients_receive_the_same_as_with_redis(hosts, folder, redis_port, count, recovery):
    def run(port):
        states = [host.state for host in hosts[:count]]
        with Program(folder, "node", "everyday.js", port, *states, RECOVERY=recovery) as program:
            line = program.line()
            assert line, program.log()
            assert port or program.log() == ""
            return json.loads(line)

    ours = run(0)
    assert ours == run(redis_port)
    assert ours["emit, then leave"] == {"ann": [["over"], ["end"]],
                                        "bob": [["over"], ["left"], ["end"]],
                                        "cy": [["over"], ["left"], ["end"]]}
    assert ours["emit after the close of a server"]["cy"] == [
        ["leaving", "dee"], ["saving"], ["offline"], ["ring", None], ["end"]]


def test_a_closed_server_still_broadcasts_but_does_not_count_and_ends(hosts, start, clients):
    staying, leaving = servers = start_group(start, clients, hosts[:2])
    for name in ("/during", "/after"):
        staying(f"void io.of('{name}')")
        clients(f"connect('socket.io', {staying('port')}, 1, '{name}')")
    leaving("io.of('/').sockets.forEach((it) => it.on('disconnect', () => "
            "io.of('/during').emit('chat', 'during')))")
    # No turn of the event loop lies between the close and the first of these messages.
    leaving("void (io.close(), io.emit('chat', 'first'))")
    becomes(lambda: leaving(CONNECTED), False)
    leaving("void io.of('/after').emit('chat', 'after')")
    assert "timed out" in leaving("io.timeout(1).emitWithAck('ask')")["error"]
    leaving("void io.emit('chat', 'last')")
    leaving.process.stdin.close()
    assert leaving.process.wait(PATIENCE) == 0
    becomes(lambda: clients("others()"), [["first", "last"], [], ["during"], ["after"]])
    for name in ("/", "/during", "/after"):
        assert staying(f"io.of('{name}').adapter.serverCount()") == 1
    assert [server.log() for server in servers] == ["", ""]


def test_a_closed_namespace_still_broadcasts_but_does_not_count(hosts, start, clients):
    staying, leaving = servers = [start(host) for host in hosts[:2]]
    for server in servers:
        server("void (io._opts.cleanupEmptyChildNamespaces = true, io.of(/^.team/).on('connection',"
               "(it) => it.on('disconnect',"
               "() => (globalThis.left = it.nsp).emit('chat', 'left'))))")
        clients(f"connect('socket.io', {server('port')}, 1, '/team')")
    wait_for_each_other(servers, "/team")
    clients("void clients[1].socket.close()")
    becomes(lambda: clients("others()[0]"), ["left"])
    assert staying("io.of('/team').adapter.serverCount()") == 1

    clients(f"connect('socket.io', {leaving('port')}, 1, '/team')")
    leaving("void (left.adapter.close(), left.emit('chat', 'late'))")
    becomes(lambda: clients("others()"), [["left", "late"], [], ["late"]])
    assert staying("io.of('/team').fetchSockets().then((all) => all.length)") == 2


def test_a_closed_server_without_its_daemon_logs_its_loss_and_ends(hosts, start):
    server = start(hosts[0], timeoutMs=600_000)
    wait_for_each_other([server])
    server("io.close()")
    hosts[0].stop()
    server("void io.emit('chat', 'lost')")
    server.process.stdin.close()
    assert server.process.wait(PATIENCE) == 0
    assert "were not published" in server.log()


def test_all_rooms_needs_only_the_names_also_if_they_exceed_one_message(hosts, start, clients):
    one, two = start_group(start, clients, hosts[:2])
    two(f"io.of('/').sockets.forEach((it) => (it.data = 'x'.repeat({MEBIBYTE}), "
        "it.join(Array.from({ length: 2000 }, (_, at) => String(at).padEnd(1000)))))")
    assert one(ROOM_COUNT) == 2002  # Each socket also has a room of its own.


def test_a_socket_that_is_being_disconnected_gets_only_what_is_addressed_to_it(hosts, start,
                                                                               clients):
    [server] = start_group(start, clients, hosts[:1])
    server("void (io.disconnectSockets(), io.emit('chat', 'secret'), "
           "io.of('/').sockets.forEach(({ id }) => io.to(id).emit('chat', 'bye')))")
    becomes(lambda: server(SOCKETS), 0)
    becomes(lambda: clients("others()"), [["bye"]])


def test_the_end_of_a_server_settles_what_waits_for_it(hosts, start, clients):
    one, asked = start_group(start, clients, hosts[:2])
    silent = start(hosts[2])
    wait_for_each_other([one, asked, silent])
    one("record()")
    clients("void clients[1].socket.off('ask').on('ask', () => clients[1].others.push('asked'))")
    with stopped(silent.process):
        one("void (globalThis.answers = io.timeout(60000).emitWithAck('ask'))")
        becomes(lambda: clients("others()[1]"), ["asked"])
        silent.process.kill()
    asked.process.terminate()
    assert one("answers.then((all) => all.length)") == 1
    becomes(lambda: one("events.filter((it) => it.ended).length"), 2)
    assert one(SERVER_COUNT) == 1


def test_a_will_ends_only_the_connection_that_has_left_it(hosts, start):
    def beat(connection):
        return {"uid": "peer", "beat": 1, "namespaces": ["/"], "connection": connection}

    def will(connection):
        return {"uid": "", "ended": "peer", "connection": connection}

    last_message = {"uid": "peer", "nsp": "/", "type": 9, "data": {"packet": ["last"]}}
    server = start(hosts[0])
    wait_for_each_other([server])
    server("void io.on('last', () => notices.push('last'))")
    for messages, count in (([beat(1), will(1)], 1),
                            ([beat(2), will(2), beat(2), last_message], 1),
                            ([beat(3), will(3), beat(4)], 2),
                            ([beat(5), beat(6), will(5)], 2)):
        assert server(f"countAfter({json.dumps(messages)})") == count, messages
    assert server("notices") == ["last"]


def test_a_server_announces_itself_when_it_reconnects(hosts, start):
    one, two = start(hosts[0]), start(hosts[1])
    wait_for_each_other([one, two])
    two("record()")
    hosts[0].stop()
    hosts[0].start()
    eventually(lambda: two("events.some((it) => it.connection > 1 && it.beat === -1)"))
    assert two(SERVER_COUNT) == 2


def test_a_sender_that_has_dropped_messages_tells_the_receivers(hosts, start):
    one, two = start(hosts[0], timeoutMs=1000), start(hosts[1], name="shop")
    wait_for_each_other([one, two])
    hosts[0].stop()
    one("void io.emit('chat', 'dropped')")
    eventually(lambda: one.log().count("were not published") >= 2, one.log)  # A notice too.
    hosts[0].start()
    eventually(lambda: "may be lost (sender_dropped)" in two.log(), two.log)
    eventually(lambda: "missed" in two("notices"))


@only_current
def test_servers_of_the_previous_release_work_with_these_and_count_only_servers(
        overlay, hosts, folder, start, clients):
    old, new = servers = [start(hosts[0], "previous/server.js"), start(hosts[1])]
    wait_for_each_other(servers)
    for server in servers:
        clients(f"connect('socket.io', {server('port')})")
    for server in servers:
        assert server(SOCKETS) == server(ROOM_COUNT) == 2
        assert len(server("io.timeout(30000).emitWithAck('ask')")) == 2
        assert len(server("io.serverSideEmitWithAck('who')")) == 1

    new(f"void io.emit('unheard', 'x'.repeat({MEBIBYTE}))")  # A notice of loss follows.
    new("void io.emit('chat', 'new')")
    becomes(lambda: clients("others()"), [["new"]] * 2)
    job = overlay.enter_context(Program(folder, "node", "--input-type=module", "--eval", """
        import { Emitter } from "grapevine-client/socket.io-emitter";
        const emitter = new Emitter({ name: "shop" });
        emitter.emit("chat", "job");
        await emitter.close();
        process.exit();""", GRAPEVINE_STATE=hosts[2].state))
    assert job.process.wait(30) == 0, job.log()
    becomes(lambda: clients("others()"), [["new", "job"]] * 2)
    assert [server(SERVER_COUNT) for server in servers] == [2, 2]
    old("void io.emit('chat', 'old')")
    becomes(lambda: clients("others()"), [["new", "job", "old"]] * 2)

    new.process.terminate()
    becomes(lambda: old(SERVER_COUNT), 1)
    assert old.log().count("\n") == 1 and "sender_dropped" in old.log(), old.log()


@only_current
def test_a_host_that_stops_under_an_adapter_is_expected_back(hosts, start):
    server = start(hosts[1])
    becomes(lambda: server(CONNECTED), True)
    hosts[1].stop()
    eventually(lambda: "two has not returned" in hosts[0].run("status")[1],
               lambda: hosts[0].run("status"))


@only_current
def test_an_adapter_has_no_backlog_of_messages_that_nobody_receives(hosts, start):
    server, sender = servers = [start(host) for host in hosts[:2]]
    wait_for_each_other(servers)
    sender("for (let count = 0; count < 100; count++) io.to('nobody').emit('chat', count)")
    assert sender("io.serverSideEmitWithAck('who')") == [server("port")]
    # The heartbeats since the last report always wait.
    becomes(lambda: [(reports, count < 100) for reports, count in backlogs(hosts[0])],
            [(True, True)])


def run_node(folder, *arguments):
    done = subprocess.run(["node", *arguments], cwd=folder, capture_output=True, text=True,
                          timeout=60, check=False)
    assert done.returncode == 0, done.stderr
    return done


def test_require_works_and_gets_the_modules_where_node_can_load_them(folder):
    script = """
        for (const entry of ["fetch", "openfeature", "socket.io", "socket.io-emitter", "testing"])
          require(`grapevine-client/${entry}`);
        const { Refused } = require("grapevine-client");
        import("grapevine-client").then((it) => console.log(String(it.Refused === Refused)));"""
    can_load = run_node(folder, "--print", "process.features.require_module").stdout == "true\n"
    assert json.loads(run_node(folder, "--eval", script).stdout) == can_load
    if can_load:
        run_node(folder, "--no-experimental-require-module", "--eval", script)


def test_an_emitter_refuses_what_it_cannot_send(folder):
    run_node(folder, "--eval", f"""
        const {{ throws }} = require("node:assert");
        const {{ Emitter }} = require("grapevine-client/socket.io-emitter");
        throws(() => new Emitter(), /needs the option name/);
        throws(() => new Emitter({{ name: "a.b.c" }}), /use 1 to 102/);
        throws(() => new Emitter({{ name: "a", key: "b" }}), /no option 'key'/);
        const emitter = new Emitter({{ name: "a", state: "nowhere" }});
        throws(() => emitter.emit("disconnect"), /reserved/);
        throws(() => emitter.emit("order", 1n), /BigInt/);
        throws(() => emitter.emit("chat", "x".repeat({MEBIBYTE})), /send at most/);
        throws(() => emitter.serverSideEmit("who", () => {{}}), /no acknowledgements/);
        emitter.close();
        throws(() => emitter.of("/admin").emit("chat"), /is closed/);""")


def test_a_job_whose_messages_are_lost_fails(folder):
    run_node(folder, "--eval", """
        const { rejects } = require("node:assert");
        const { Emitter } = require("grapevine-client/socket.io-emitter");
        const emitter = new Emitter({ name: "a", state: "nowhere", timeoutMs: 100, onError() {} });
        emitter.emit("chat");
        process.exitCode = 1;
        rejects(emitter.close(), /have not got all messages/).then(() => process.exitCode = 0);""")
