"""One script of everyday handlers gives each client the same with our layer as with Redis's."""

import contextlib
import json
import re
import urllib.request

import pytest

from harness.waiting import PATIENCE, eventually
from installed import Program, install

# Only the default layer of Redis is a model for these steps. The one for pub/sub looks for the
# members of a group when the message arrives, and only in the calling process when it discards.
NOT_FOR_PUB_SUB = ("say and leave", "say and join", "a view revokes", "a consumer kicks")
# Only the layer for pub/sub is a model for these. The default one can lose a message for other
# consumers while one of them ends.
NOT_FOR_DEFAULT = ("disconnect", "whisper to one who has left")
JOB = "from everyday import async_to_sync, say; async_to_sync(say)('room')"


def steps(a, b, c):
    """The name, who acts, and the calls. The clients 1 and 2 are on the last server."""
    return [
        ("join and say", 0, ["join", "room", a], ["say", "room"]),
        ("join twice", 1, ["join", "room", b], ["join", "room", b], ["say", "room"]),
        ("say from outside", 2, ["say", "room"], ["say", "empty"]),
        ("say and whisper", 0, ["say", "room"], ["whisper", b], ["whisper", a], ["say", "room"]),
        ("change a sent message", 0, ["say_changing", "room"]),
        ("types", 0, ["say_types", "room"]),
        ("catch an error", 0, ["say_object", "room"], ["say", "room"]),
        ("say and leave", 0, ["say", "room"], ["leave", "room", a]),
        ("leave twice and say", 0, ["leave", "room", a], ["say", "room"]),
        ("say and join", 0, ["say", "room"], ["join", "room", a]),
        ("a view sends", "view", ["say", "room"], ["whisper", c]),
        ("join the board", 1, ["join", "board", b]),
        ("join the board too", 2, ["join", "board", c], ["say", "board"]),
        ("a view revokes", "view", ["say", "board", "before"], ["leave", "board", b],
         ["say", "board", "after"]),
        ("a consumer kicks", 0, ["leave", "board", c], ["say", "board"]),
        ("a view adds", "view", ["join", "news", c], ["say", "news"]),
        ("a name with a blank", 0, ["say", "no name"]),
        ("disconnect", "close"),
        ("whisper to one who has left", 0, ["whisper", c], ["leave", "room", c]),
    ]


def play(layer, hosts, without=()):
    """What the three clients have received, by step."""
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Program(
            install("python"), "venv/bin/python", "-m", "daphne", "--port", 0, "--access-log",
            "/dev/null", "everyday:application", GRAPEVINE_STATE=host.state,
            LAYER=json.dumps(layer))) for host in hosts]
        ports = [eventually(lambda: re.search(r"Listening on TCP address .*:(\d+)", each.log()),
                            each.log)[1] for each in servers]
        clients = stack.enter_context(Program(install("node"), "node", "clients.js"))
        for port in (ports[0], ports[-1], ports[-1]):
            clients(f"connect('websocket', {port})")

        def take_lines(is_complete):
            eventually(lambda: all(map(is_complete, clients("others()"))),
                       lambda: [clients("others()"), *(each.log() for each in servers)])
            return clients("others().map((lines) => lines.splice(0))")

        received = {}
        for name, who, *calls in steps(*(lines[0] for lines in take_lines(bool))):
            if name in without:
                continue
            if who == "view":
                direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                direct.open(f"http://127.0.0.1:{ports[0]}/", json.dumps(calls).encode(),
                            PATIENCE).close()
            elif who == "close":
                clients("clients.pop().socket.close()")
            else:
                clients(f"clients[{who}].say({json.dumps(calls)})")
            received[name] = [lines[:-1] for lines in take_lines(lambda lines: "done" in lines)]
        return received


@pytest.fixture
def redis(overlay):
    socket = overlay.folder / "redis.sock"
    server = overlay.enter_context(Program(
        overlay.folder, "redis-server", "--port", 0, "--unixsocket", socket, "--save", "",
        "--requirepass", "right"))
    eventually(socket.exists)
    server.url = f"unix://{socket}"
    return server


def layers(redis, password=None):
    """Ours, and the two of Redis. Without `password` each has the right one."""
    ours = {"name": "shop", "token": password}
    # By default redis-py gives up after five seconds, just when an idle read of the layer ends.
    theirs = {"hosts": [{"address": f"{redis.url}?password={password or 'right'}",
                         "socket_timeout": None}]}
    return [{"BACKEND": backend, "CONFIG": config} for backend, config in (
        ("grapevine.adapters.channels.ChannelLayer", ours),
        ("channels_redis.core.RedisChannelLayer", theirs),
        ("channels_redis.pubsub.RedisPubSubChannelLayer", theirs))]


def test_a_job_fails_when_it_would_with_redis(hosts, redis):
    def exit_codes(password=None):
        codes = []
        for layer in layers(redis, password):
            with Program(install("python"), "venv/bin/python", "-c", JOB,
                         GRAPEVINE_STATE=hosts[0].state, LAYER=json.dumps(layer)) as job:
                codes.append(job.process.wait(PATIENCE))
        return codes

    assert exit_codes() == [0] * 3
    assert exit_codes(password="wrong") == [1] * 3
    hosts[0].stop()
    redis.process.kill()
    assert exit_codes() == [1] * 3


@pytest.mark.parametrize("server_count", [1, 2])
def test_clients_receive_the_same_as_with_redis(hosts, redis, server_count):
    ours, default, pub_sub = (
        play(layer, hosts[:server_count], without)
        for layer, without in zip(layers(redis), ((), NOT_FOR_DEFAULT, ()), strict=True))
    assert ours["a view revokes"] == [[], ["before"], ["before", "after"]]

    # The guide lists these differences from the default layer.
    differences = {"a name with a blank": [[]] * 3}
    if server_count == 2:
        differences["a view adds"] = [["RuntimeError"]] * 3
    assert {name: ours[name] for name in default if ours[name] != default[name]} == differences

    for name in NOT_FOR_PUB_SUB:
        del ours[name], pub_sub[name]
    assert ours == pub_sub
