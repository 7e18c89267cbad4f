"""The library under eventlet's patch. process_test.py runs this file as a program.

The argument says when the patch is applied: "first", "after_import" or "after_fork".
"""

import importlib
import io
import json
import os
import sys
import warnings
from collections.abc import Callable
from pathlib import Path

with warnings.catch_warnings(action="ignore"):  # eventlet warns that it is deprecated.
    eventlet = importlib.import_module("eventlet")
warnings.filterwarnings("ignore", "Using fork")
if sys.argv[1] == "first":
    eventlet.monkey_patch()

import grapevine  # noqa: E402

DEADLINE_SECONDS = 60


def check_calls(client: grapevine.Client) -> None:
    def work(number: int) -> None:
        client.put(key := f"green/{number}", value := f"{id(client)} {number}")
        assert getattr(client.get(key), "value") == value.encode()
        assert keys.text(key) == value or keys.changes(DEADLINE_SECONDS)
        publisher.publish("green", bytes(200_000))

    keys, events, publisher = client.follow("green/"), client.subscribe("green"), client.publisher()
    client.ready()
    list(eventlet.GreenPool().imap(work, range(12)))
    publisher.flush()
    assert all(isinstance(events.get(DEADLINE_SECONDS), grapevine.Event) for _ in range(12))
    with client.register("green", 1), client.serve("echo", lambda query: query.payload):
        assert client.lookup("green").wait(1, DEADLINE_SECONDS)
        assert client.ask("echo", "a", timeout=30).answers[0].payload == b"a"


def check_calls_by_name(client: grapevine.Client) -> None:
    import requests
    from grapevine.adapters.requests import mount

    def application(_environ: object, start_response: Callable[..., object]) -> list[bytes]:
        start_response("200 OK", [])
        return [b"hello"]

    listener = eventlet.listen(("127.0.0.1", 0))
    serve = importlib.import_module("eventlet.wsgi").server
    eventlet.spawn(serve, listener, application, log=io.StringIO())
    with client.register("web", listener.getsockname()[1], address="127.0.0.1"):
        assert client.lookup("web").wait(1, DEADLINE_SECONDS)
        with mount(requests.Session(), client) as http:
            for _ in range(2):  # The second call has a kept connection.
                assert http.get("http://web/").text == "hello"


def check_a_closed_connection_is_not_used(client: grapevine.Client) -> None:
    client.members()
    for connection in client._http._idle:
        assert connection.is_usable()
        grapevine._http.cut(connection.socket)
        assert not connection.is_usable()
    client.add("count")


def check_the_log_works() -> None:
    with grapevine.Client(state=".", timeout=0.01) as away:
        away.publisher().publish("t")


def main() -> None:
    state = Path(os.environ["GRAPEVINE_STATE"])
    address = json.loads((state / "run.json").read_bytes())["http"]
    clients = [
        grapevine.Client(),
        grapevine.Client(url=f"http://{address}", token_file=state / "token"),
    ]
    if sys.argv[1] == "after_fork" and (child := os.fork()):
        sys.exit(os.waitpid(child, 0)[1] != 0)
    eventlet.monkey_patch()
    for client in clients:
        with client:
            check_calls(client)
            check_a_closed_connection_is_not_used(client)
    with grapevine.Client() as client:
        check_calls_by_name(client)
    check_the_log_works()
    if not (child := os.fork()):  # The hooks of a fork must find their lock.
        os._exit(0)
    os.waitpid(child, 0)


main()
