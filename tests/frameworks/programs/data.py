"""Writes and reads each kind of data with the library, and calls a service by its name."""

import http.server
import threading

import grapevine
import requests
from commands import serve
from grapevine.adapters import httpx
from grapevine.adapters.requests import mount

client = grapevine.Client()


def write(word: str, amount: int) -> None:
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(word.encode())

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    client.register("library", server.server_port, id=f"library-{word}", address="127.0.0.1")
    client.serve("who", lambda query: word)
    client.ready()
    client.publish("library", word)
    client.put("library/key", word)
    client.add("library/counter", amount)
    client.change_set("library/set", [word])
    client.set_record("library", word)


def read(source: str, writer: str) -> dict[str, object]:
    entries = {entry.key: entry for entry in client.entries(f"{source}/")}
    with client.lookup(source) as lookup:
        return {
            "key": (entries[f"{source}/key"].value or b"").decode(),
            "counter": entries[f"{source}/counter"].count,
            "set": entries[f"{source}/set"].elements,
            "record": client.record(writer)[source],
            "service": [instance.id for instance in lookup.instances],
        }


def events_until(last: str) -> list[str]:
    found = []
    with client.subscribe("commands", "library", last, from_oldest=True) as items:
        for item in items:
            if isinstance(item, grapevine.Event):
                if item.topic == last:
                    break
                found.append(item.text)
    return found


def call_by_name(count: int) -> list[str]:
    with mount(requests.Session()) as one, httpx.Client(trust_env=False) as two:
        one.trust_env = False
        answers = {one.get("http://library/").text for _ in range(count)}
        return sorted(answers | {two.get("http://library/").text for _ in range(count)})


serve(globals())
