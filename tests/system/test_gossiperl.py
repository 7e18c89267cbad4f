"""Clients, scripts and peers of gossiperl with real daemons."""

import base64
import json
import pathlib
import signal
import socket
import sqlite3
import subprocess
import sys
import urllib.parse

import pytest

from client import Client
from harness.agents import KEY, Agent, Follower
from harness.batches import entry
from harness.claims import check, tell
from harness.daemons import FAILED, free_port, run
from harness.waiting import PATIENCE, eventually
from protocol import STRING
from station import Address

CONFORMANCE = pathlib.Path(__file__).resolve().parent.parent / "conformance" / "gossiperl"


SYMMETRIC = "v3JElaRswYgxOt4b"
# For the flows in which a timer must expire. A living member is silent for at most a round, so it
# survives a stop of 4 s.
SHORT_TIMES = {"quarantine-after": 5, "max-quarantined": 2, "drop-unreachable-after": 10,
               "drop-stale-subscriptions-after": 6, "redelivery-retry-every": 1,
               "gossip-round-every": 1}
# For all other flows: nothing expires, however slow the machine is.
LONG_TIMES = {**dict.fromkeys(SHORT_TIMES, 3600), "gossip-round-every": 1}
CLIENT_FLOWS = ("Attach", "Subscribe", "Exit",
                "MemberEvents", "Publish")
DAEMON_FLOWS = ("Gossip", "Subscriptions", "Forwarding",
                "BadManners")


def old_overlay(port, name="old", **more):
    """Arguments of an agent with one overlay of the old protocol."""
    arguments = ["--overlay", name, "--protocol", "gossiperl", "--bind", f"127.0.0.1:{port}",
                 "--symmetric-key", SYMMETRIC, "--secret", "overlay-secret", "--name", "n1"]
    for key, value in more.items():
        arguments += [f"--{key.replace('_', '-')}", str(value)]
    return arguments


def play(flows, daemon, *more):
    """Starts one program of flows; the caller waits for it."""
    return subprocess.Popen(
        [sys.executable, "-B", CONFORMANCE / "flows_test.py", "--daemon", daemon, "--key",
         SYMMETRIC, "--slack", "30", *more, flows],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(programs):
    for flows, program in programs.items():
        out, _ = program.communicate(timeout=4 * PATIENCE)
        check(program.returncode == 0 and "more than --patience" not in out,
              f"{flows}: {out.strip().splitlines()[-3:]}", out)


def test_every_flow_of_the_old_protocol():
    # Each program has an overlay of its own, so that all can play at once: mostly they wait.
    runs = [(flows, "without", LONG_TIMES) for flows in CLIENT_FLOWS + DAEMON_FLOWS]
    runs += [(flows, "with", SHORT_TIMES) for flows in CLIENT_FLOWS + DAEMON_FLOWS]
    agents, programs = [], {}
    try:
        for index, (flows, timers, times) in enumerate(runs):
            settings = {key: f"{value}s" for key, value in times.items()}
            agent = Agent(*old_overlay(free_port(), **settings), overlay="old").start()
            agents.append(agent)
            hosts = ",".join(f"127.0.{index + 1}.{host}" for host in (2, 3, 4))
            programs[f"{flows} {timers} timers"] = play(
                flows, f"127.0.0.1:{agent.bound()[1]}", "--peer-hosts", hosts, "--timers", timers,
                *(f"--{key}={value}" for key, value in times.items()))
        finish(programs)
    finally:
        for agent in agents:
            agent.stop()


@pytest.mark.smoke
def test_clients_of_a_native_overlay():
    with Agent("--overlay", "demo", "--bind", "127.0.0.1:0", "--key", KEY, "--client-key",
               SYMMETRIC, "--client-port", free_port()) as agent:
        port = agent.arguments[agent.arguments.index("--client-port") + 1]
        finish({flows: play(flows, f"127.0.0.1:{port}", "--peer-hosts", "")
                for flows in CLIENT_FLOWS[:3] + CLIENT_FLOWS[4:]})


def test_an_old_message_and_a_native_event_are_the_same_event():
    def native(name, *more):
        return Agent("--overlay", "demo", "--bind", "127.0.0.1:0", "--key", KEY, "--name", name,
                     "--client-key", SYMMETRIC, "--client-port", free_port(), *more)

    def attach(agent, name):
        port = int(agent.arguments[agent.arguments.index("--client-port") + 1])
        client = Client(Address("127.0.0.1", port), SYMMETRIC, name).start()
        check(client.attach(), f"{name} is attached")
        return client

    with native("a") as a:
        with native("b", "--seed", "127.0.0.1:%d" % a.bound()[1]) as b:
            eventually(lambda: a.sees("a", "b") and b.sees("a", "b"), "a and b see each other")
            follower = Follower(b, "topic=orderPlaced")
            publisher, listener = attach(a, "publisher"), attach(b, "listener")
            check(listener.subscribe("orderPlaced", "member_in", "member_unreachable",
                                     "member_quarantine"), "subscribed")
            identifier = publisher.publish("orderPlaced", [(1, STRING, "forty-two")])
            check(publisher.is_acknowledged(identifier), "acknowledged")
            eventually(lambda: listener.messages("orderPlaced"), "the old client has it")
            item = eventually(lambda: [i for i in follower.items if i.get("topic")],
                              "the native subscriber has it")
            seen = base64.b64decode(item[0]["payload_base64"]) if "payload_base64" in item[0] \
                else item[0]["payload"].encode()
            [letter] = listener.messages("orderPlaced")
            check(seen == letter.payload, "both have the same bytes", seen, letter.payload)

            check(a.publish("orderPlaced", bytes(range(256))).status == 202, "published by HTTP")
            eventually(lambda: len(listener.messages("orderPlaced")) == 2, "it arrives")
            check(listener.messages("orderPlaced")[1].payload == bytes(range(256)),
                  "byte for byte")
            a.publish("orderPlaced", "marker")
            eventually(lambda: listener.messages("orderPlaced")[-1].payload == b"marker",
                       "a later event arrives")
            check(len(listener.messages("orderPlaced")) == 3, "each once")

            a.kill()
            eventually(lambda: ("member_unreachable", "a") in listener.events(),
                       "the old client hears of the death of a native member")
            check(("member_quarantine", "a") in listener.events(), "after its quarantine")
            check(not listener.violations, "nothing a client must not see", listener.violations)
            follower.close()
            publisher.stop()
            listener.stop()


def test_an_old_client_gets_the_events_of_the_time_when_its_daemon_was_stopped():
    port = free_port()
    native = ("--overlay", "demo", "--bind", "127.0.0.1:0", "--key", KEY)
    with Agent(*native, "--name", "a") as a, \
            Agent(*native, "--name", "b", "--seed", "127.0.0.1:%d" % a.bound()[1],
                  "--client-key", SYMMETRIC, "--client-port", port) as b, \
            Client(Address("127.0.0.1", port), SYMMETRIC, "listener") as listener:
        eventually(lambda: a.sees("a", "b") and b.sees("a", "b"), "both see each other")
        check(listener.attach() and listener.subscribe("news"), "attached, subscribed")

        def heard():
            return [letter.payload.decode() for letter in listener.messages("news")]

        def say(text):
            a.publish("news", text)
            eventually(lambda: text in heard(), f"{text} arrives")
        say("before")
        b.stop()
        a.publish("news", "meanwhile")
        b.start()
        say("after")
        check(heard() == ["before", "meanwhile", "after"], "each comes once", heard())
        await_earlier_writes(b)
        b.kill()
        b.start()
        say("after the crash")
        check(len(heard()) == 4, "a crash repeats nothing", heard())


def test_what_only_native_overlays_can_is_refused_with_the_cure():
    with Agent(*old_overlay(free_port()), overlay="old") as agent:
        for method, path, body in (
                ("POST", "/invite", {}), ("POST", "/join", {"seeds": ["192.0.2.1:1"]}),
                ("GET", "/record", None), ("PUT", "/record/a", {"value": "b"}),
                ("DELETE", "/members/n1", None), ("PATCH", "", {"profile": "fast"})):
            answer = agent.ask_overlay(method, path, body)
            check(answer.status in (400, 409) and "cure" in answer.text, f"{method} {path}",
                  answer.status, answer.text)
        check(agent.publish("digest", b"x").status == 400, "a type of the protocol's own")
        check(agent.publish("big", b"x" * 50_000).status in (400, 413), "what fits no datagram")
        check(agent.ask("POST", "/v1/overlays", {"name": "b", "protocol": "gossiperl"}).status
              == 400, "making one over /v1")
        check(agent.process.poll() is None, "the daemon lives")


def test_a_batch_is_published_whole_or_not_at_all():
    port = free_port()
    with Agent(*old_overlay(port), overlay="old") as agent, \
            Client(Address("127.0.0.1", port), SYMMETRIC, "listener") as listener:
        check(listener.attach() and listener.subscribe("t"), "a client listens")
        follower = Follower(agent)
        for status, wrong in ((400, entry("digest")), (413, entry("t", bytes(48_001)))):
            answer = agent.ask_overlay("POST", "/batches", entry("t", b"no") + wrong + entry("t"))
            check(answer.status == status and "(event 2)" in answer.text,
                  "the refusal names the event", answer.status, answer.text)
        texts = [str(number) for number in range(50)]
        batch = b"".join(entry("t", text.encode()) for text in texts)
        answer = agent.ask_overlay("POST", "/batches", batch)
        check(answer.status == 202 and answer.json["runs"] == [{"sequence": 1, "count": 50}],
              "the receipt names all events", answer.text)
        eventually(lambda: texts[-1] in follower.payloads(), "a subscriber has the last event")
        follower.close()
        seen = [(event["publisher"], event["sequence"], event["payload"])
                for event in follower.events()]
        check(seen == [(answer.json["publisher"], *each) for each in enumerate(texts, 1)],
              "each once, in order, with the id of the receipt, and none of a refused batch", seen)
        eventually(lambda: {letter.payload.decode() for letter in listener.messages("t")}
                   == set(texts), "the client has one message for each event")


def await_earlier_writes(agent):
    """Old clients are answered before the disk is written. A new token is not, and writes are in
    order."""
    answer = agent.ask("POST", "/v1/tokens", {"scopes": ["read"]})
    check(answer.status == 201, "the daemon has written all that came before", answer.text)


@pytest.mark.smoke
def test_subscriptions_survive_the_death_of_the_daemon():
    agent = Agent(*old_overlay(free_port(), redelivery_retry_every="1s"), overlay="old").start()
    try:
        daemon = Address("127.0.0.1", agent.bound()[1])
        # Two seconds between digests: less than what would tell it that the daemon was away.
        with Client(daemon, SYMMETRIC, "scala-like", keepalive=2) as client:
            check(client.attach() and client.subscribe("news", "member_in"), "attached, subscribed")
            await_earlier_writes(agent)
            agent.kill()
            agent.start()
            with Client(daemon, SYMMETRIC, "newcomer") as newcomer:
                check(newcomer.attach(), "another one attaches after the restart")
                eventually(lambda: ("member_in", "newcomer") in client.events(),
                           "the first is still subscribed, and did nothing for it")
                newcomer.exit()
            client.exit()
        eventually(lambda: not [m for m in agent.members() if m != "n1"], "both are gone")
        await_earlier_writes(agent)
        agent.kill()
        agent.start()
        check(list(agent.members()) == ["n1"], "and leave nothing behind", agent.members())
    finally:
        agent.stop()


def change_store(agent, statement, *values):
    """Stops the agent, changes its store, and starts it again."""
    agent.stop()
    store = sqlite3.connect(agent.state / "state.db")
    with store:
        check(store.execute(statement, values).rowcount == 1, "one entry of the store is changed")
    store.close()
    agent.start()


def test_after_a_reboot_a_client_has_no_types_of_its_predecessor():
    with Agent(*old_overlay(free_port()), overlay="old") as agent:
        with Client(Address(*agent.bound()), SYMMETRIC, "app") as client:
            check(client.attach() and client.subscribe("before"), "a client subscribes")
            client.fall_silent()
            await_earlier_writes(agent)
            change_store(agent, "UPDATE entries SET value = CAST(json_replace(CAST(value AS TEXT), "
                         "'$.boot', 'b3RoZXI') AS BLOB) WHERE bucket = 'clients/old'")
            check(client.attach() and client.subscribe("after"), "the next has its port and secret")
            agent.publish("before", "x")
            agent.publish("after", "x")
            eventually(lambda: client.messages("after"), "it gets its own type")
            check(not client.messages("before"), "and no other")


def test_hosts_with_one_host_name_have_different_member_names():
    def unnamed(host, port):
        return Agent("--overlay", "old", "--protocol", "gossiperl", "--bind", f"{host}:{port}",
                     "--symmetric-key", SYMMETRIC, "--seed", "127.0.0.2", overlay="old")

    port = free_port(host="127.0.0.2")
    with unnamed("127.0.0.2", port) as a, unnamed("127.0.0.3", port) as b:
        names = [agent.view()["member_name"] for agent in (a, b)]
        check(names[0] != names[1], "the names differ", names)
        eventually(lambda: a.sees(*names) and b.sees(*names), "they see each other")
        a.stop()
        check(a.start().view()["member_name"] == names[0], "a restart keeps the name")
        change_store(a, "DELETE FROM entries WHERE bucket = 'name-suffix'")
        check(a.view()["member_name"] == socket.gethostname(),
              "with a state folder that has no suffix it is the host name")


def test_a_reload_makes_and_ends_a_bridge():
    old_port, native_port = free_port(), free_port()
    old = (f'workers = 2\n[overlay.old]\nprotocol = "gossiperl"\nbind = "127.0.0.1:{old_port}"\n'
           f'symmetric_key = "{SYMMETRIC}"\nlocal_delivery = "on"\n')
    native = (f'[overlay.demo]\nbind = "127.0.0.1:0"\nclient_key = "{SYMMETRIC}"\n'
              f'client_port = {native_port}\nsubscriber_topics = ["news"]\n')
    agent = Agent()

    def configure(text):
        (agent.folder / "grapevine.toml").write_text(text)
        return agent

    def reload(text):
        code, _, errors = configure(text).run("reload")
        check(code == 0, "the configuration is reloaded", errors)

    def texts(client, kind):
        return [letter.fields[0][2].decode() for letter in client.messages(kind)]

    def say(client, kind, text):
        check(client.is_acknowledged(client.publish(kind, [(1, STRING, text)])), f"{text} is said")

    long = "t" * 1024
    with configure(old + native), \
            Client(Address("127.0.0.1", old_port), SYMMETRIC, "stayed") as stayed, \
            Client(Address("127.0.0.1", native_port), SYMMETRIC, "moved") as moved:
        check(stayed.attach() and stayed.subscribe("news", long), "one client is at the old port")
        check(moved.attach() and moved.subscribe("order", long), "one is at the native port")
        say(stayed, "order", "before")
        reload(f'{old}{native}replaces = "odl"\n')
        eventually(lambda: "bridge_missing" in agent.log(), "a typo is a condition")
        reload(f'{old}{native}replaces = "old"\n')
        eventually(lambda: "bridge_missing (demo) has ended" in agent.log(), "it ends")
        eventually(lambda: "hear each other" in agent.log(), "the log names the bridge")
        follower = Follower(agent, "topic=order")
        say(stayed, "order", "forth")
        say(stayed, long, "long")
        say(moved, "news", "back")
        eventually(lambda: texts(stayed, "news") and texts(moved, long), "both hear")
        eventually(follower.events, "so does a subscriber of the API")
        follower.close()
        reload(old + native)
        say(stayed, "order", "after")
        say(moved, "news", "after")
        check(stayed.attach() and moved.attach(), "later answers have arrived")
        check((texts(moved, "order"), texts(stayed, "news")) == (["forth"], ["back"]),
              "only while the bridge exists, and once")
        check(not texts(stayed, long), "no message returns to its publisher")

    for cause, text in (
            ("serves old clients", f'{old}[overlay.demo]\nreplaces = "old"'),
            ("names a native overlay", f'{native}replaces = "demo"'),
            ("another one replaces", f'{native}replaces = "old"\n[overlay.other]\n'
                                     'client_key = "k"\nreplaces = "old"')):
        code, _, errors = run("agent", "--check", "--config", "/dev/stdin", stdin=text)
        check(code == FAILED and cause in errors, f"refused: {cause}", code, errors)


def test_an_ipv6_overlay_serves_clients_of_both_families():
    port = free_port()
    arguments = old_overlay(port)
    arguments[arguments.index(f"127.0.0.1:{port}")] = f"[::]:{port}"
    with Agent(*arguments, overlay="old"):
        for host in ("127.0.0.1", "::1"):
            with Client(Address(host, port), SYMMETRIC, f"at-{host[-1]}") as client:
                check(client.attach(), f"a client at {host} is answered")
                check(client.subscribe("x"), "and can subscribe")
                check(not client.violations, "as it should be", client.violations)


# -- Scripts --

def certificate(folder):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2",
                    "-subj", "/CN=localhost", "-keyout", folder / "key.pem", "-out",
                    folder / "cert.pem"], check=True, capture_output=True)


def settings_json(folder):
    """As the original shipped it, but for the port."""
    certificate(folder)
    path = folder / "settings.json"
    path.write_text(json.dumps({
        "rest_ip": "127.0.0.1", "rest_port": free_port(socket.SOCK_STREAM),
        "rest_ssl": {"certfile": "cert.pem", "keyfile": "key.pem"},
        "superuser": {"username": "superuser", "password": "superpass"},
        "rest_user": {"username": "gossiperl_username", "password": "gossiperl_password"}}))
    return path


def scripted_agent():
    """One that its `with` starts."""
    agent = Agent("--gossiperl", overlay="ov")
    agent.arguments += ["--gossiperl-settings", str(settings_json(agent.folder))]
    return agent


def curl(url, *arguments):
    """What curl -i prints: status line and headers, body."""
    done = subprocess.run(["curl", "-s", "-k", "-i", "--http1.1", *arguments, url], check=True,
                          capture_output=True, text=True, timeout=PATIENCE)
    head, _, body = done.stdout.replace("\r\n", "\n").partition("\n\n")
    return head, body


def test_scripts_written_for_the_original():
    with scripted_agent() as agent:
        url = f"https://{agent.run_file['gossiperl_rest']}"
        user = ["-u", "gossiperl_username:gossiperl_password"]
        port = free_port()

        # start-and-wait.sh: until the first line says 200 OK.
        head, body = curl(f"{url}/overlays", *user)
        check("200 OK" in head.splitlines()[0], "the API is up", head)
        check(json.loads(body)["overlays"] == [], "without overlays, as after every start", body)

        # test-overlay.sh: with its misspelt header and curl's own content type.
        body = json.dumps({"ip": "127.0.0.1", "port": port, "symmetric_key": SYMMETRIC,
                           "secret": "s", "member_name": "script"})
        head, answer = curl(f"{url}/overlays/ov", "-X", "POST", "-H",
                            "Contetnt-Type: application/json", "-d", body, *user)
        check("201 Created" in head.splitlines()[0], "an overlay is added", head, answer)
        token = next(line.split(": ")[1] for line in head.splitlines()
                     if line.startswith("x-session-token: "))
        check(json.loads(answer)["token"] == token, "with its token")
        head, _ = curl(f"{url}/overlays/ov", "-X", "POST", "-d", body, *user)
        check("409 Conflict" in head.splitlines()[0], "twice is a conflict")

        with Client(Address("127.0.0.1", port), SYMMETRIC, "ruby") as client:
            check(client.attach() and client.subscribe("deploy"), "a client attaches")
            session = ["-H", f"X-Session-Token: {token}"]
            _, answer = curl(f"{url}/membership/ov", *session)
            names = [(m["name"], m["state"]) for m in json.loads(answer)["membership"]]
            check(names == [("script", "reachable"), ("ruby", "reachable")], "both are listed",
                  answer)
            _, answer = curl(f"{url}/subscriptions/ov", "-u", f"ov:{token}")
            check(json.loads(answer)["subscriptions"][0]["event_type"] == "deploy",
                  "so is the subscription, by Basic auth too", answer)
            head, answer = curl(f"{url}/digest/ov", "-X", "POST", "-d", json.dumps(
                {"deploy": [{"what": "web", "string": 1}, {"build": 7, "i32": 2}]}), *session)
            check("202 Accepted" in head.splitlines()[0], "a digest is sent", answer)
            eventually(lambda: client.messages("deploy"), "and delivered")
            head, answer = curl(f"{url}/overlays/ov/quarantine_after", "-X", "PUT", "-d", "9",
                                *session)
            check("202 Accepted" in head.splitlines()[0], "one property is changed", answer)
            _, answer = curl(f"{url}/configuration/ov", *session)
            configuration = json.loads(answer)["configuration"]
            check(configuration["quarantine_after"] == 9 and
                  configuration["symmetric_key"] == "protected", "and shown", answer)
            head, answer = curl(f"{url}/statistics/ov/1m", *session)
            series = json.loads(json.loads(answer)["statistics"])
            check(series["digest-in"]["sum_packets"] >= 1, "statistics are kept", answer)
            check("digestAck-out" in series, "in both directions", answer)
            # The same routes beside /v1.
            head, _ = curl(f"http://{agent.run_file['http']}/membership/ov", *session)
            check("200 OK" in head.splitlines()[0], "the old paths are beside /v1 too", head)

        for bad in ("Basic !!!", "Basic", "basic YTpi", "Bearer " + "x" * 3000, "Basic Og=="):
            head, _ = curl(f"{url}/overlays", "-H", f"Authorization: {bad}")
            check("401 Unauthorized" in head.splitlines()[0], f"401 for '{bad[:12]}'", head)
        head, _ = curl(f"{url}/tokens", "-u", "superuser:superpass")
        check("200 OK" in head.splitlines()[0], "the superuser sees the tokens")
        head, answer = curl(f"{url}/overlays/ov", "-X", "DELETE", "-H", f"X-Session-Token: {token}")
        check("202 Accepted" in head.splitlines()[0], "the overlay is removed", answer)
        head, answer = curl(f"{url}/overlays/Capital.Letters", "-X", "POST", "-d", json.dumps(
            {"ip": "127.0.0.1", "port": free_port(), "symmetric_key": "k"}), *user)
        check("201 Created" in head.splitlines()[0], "names may have capitals", answer)
        head, _ = curl(f"{url}/overlays/ov", "-X", "DELETE", "-H", f"X-Session-Token: {token}")
        check("404 Not Found" in head.splitlines()[0], "and gone")
        check(agent.process.poll() is None, "the daemon lives")


def test_what_the_original_accepts_is_accepted():
    with scripted_agent() as agent:
        def post(path, body, *login):
            head, answer = curl(f"https://{agent.run_file['gossiperl_rest']}/{path}", "-H",
                                "Expect:", "-d", json.dumps(body), *login)
            return int(head.split()[1]), answer

        def add(name, seeds=1):
            rack = [f"127.1.{number // 250}.{number % 250 + 1}" for number in range(seeds)]
            return post(f"overlays/{urllib.parse.quote(name, safe='')}",
                        {"ip": "127.0.0.1", "port": free_port(), "symmetric_key": "k",
                         "racks": {"default": rack}}, "-u", "gossiperl_username:gossiperl_password")

        for name in ("a b", "a:b", "_a", 'a/"b\\', "é" * 127 + "x"):
            status, answer = add(name)
            check(status == 201 and name in json.loads(answer)["overlays"], f"the name {name[:8]}",
                  answer)
        check(r'overlay="a/\"b\\"' in agent.ask("GET", "/metrics").text, "metrics escape it")
        for words in (("members", "--overlay", "a b"), ("overlay", "remove", 'a/"b\\')):
            code, _, errors = agent.run(*words)
            check(code == 0, f"grapevine {words[0]} takes such a name", errors)
        statuses = [add(name)[0] for name in ("x" * 256, "a\tb")]
        check(statuses == [409, 404], "a longer one, or one with a tab, is refused", statuses)
        check(add("more", 1025)[0] == 409, "1,025 seeds are refused")
        status, answer = add("many", 1024)
        check(status == 201, "1,024 are accepted", answer)
        session = ("-H", f"X-Session-Token: {json.loads(answer)['token']}")
        statuses = [post("digest/many", {"t" * size: []}, *session)[0] for size in (1024, 1025)]
        check(statuses == [202, 400], "a type has up to 1,024 bytes", statuses)


def test_overlays_of_scripts_are_made_again_after_a_restart():
    with scripted_agent() as agent:
        port = free_port()
        body = json.dumps({"ip": "127.0.0.1", "port": port, "symmetric_key": SYMMETRIC,
                           "member_name": "script"})

        def add():
            head, _ = curl(f"https://{agent.run_file['gossiperl_rest']}/overlays/ov", "-X", "POST",
                           "-d", body, "-u", "gossiperl_username:gossiperl_password")
            return "201 Created" in head.splitlines()[0]

        check(add(), "the script adds its overlay")
        with Client(Address("127.0.0.1", port), SYMMETRIC, "app", keepalive=2) as client:
            check(client.attach() and client.subscribe("member_in"), "a client is in it")
            agent.process.send_signal(signal.SIGTERM)
            agent.process.wait()
            agent.start()
            check(add(), "after a restart it adds it again, with 201")
            with Client(Address("127.0.0.1", port), SYMMETRIC, "other") as other:
                check(other.attach(), "another client attaches")
                eventually(lambda: ("member_in", "other") in client.events(),
                           "the first is still subscribed")
    tell("done")
