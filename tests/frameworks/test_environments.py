"""Two environments on the same daemons, by docs/guide/environments.md. Both use the same names."""

import json

from harness.waiting import PATIENCE, becomes, eventually
from installed import Program, install
from test_flags import COMMANDS

PYTHON = "venv/bin/python"
CALL_COUNT = 20  # Each would go to the other environment with a chance of one half.


class Environment:
    """Writes its name, or else its number, on one host, and reads on another."""

    def __init__(self, overlay, name, number):
        self.resources, self.name, self.number = overlay, name, number
        self.writer, self.reader = overlay.hosts["one"], overlay.hosts["two"]
        hosts = (self.writer, self.reader)
        self.libraries = [self.start(host, "python", PYTHON, "data.py") for host in hosts]
        self.layers = [self.start(host, "python", PYTHON, "layer.py", "shop") for host in hosts]
        self.servers = [self.start(host, "node", "node", "server.js") for host in hosts]
        self.channel = self.layers[1]("listen('chat')")
        self.clients = self.start(self.reader, "node", "node", "clients.js")
        self.clients(f"connect('socket.io', {self.servers[1]('port')})")
        for server in self.servers:
            becomes(lambda: server("io.of('/').adapter.serverCount()"), 2)

    def start(self, host, language, *command):
        return self.resources.enter_context(Program(
            install(language), *command, PORT=0, GRAPEVINE_STATE=host.state,
            GRAPEVINE_OVERLAY=self.name))

    def run(self, host, *command):
        return host.ok(*command, GRAPEVINE_OVERLAY=self.name).strip()

    def write(self):
        name = self.name
        for command in (("publish", "commands", name), ("state", "put", "commands/key", name),
                        ("state", "count", "commands/counter", self.number),
                        ("state", "set-add", "commands/set", name),
                        ("record", "set", "commands", name), ("state", "put", "flags/who", name),
                        ("service", "register", "commands", "--id", f"commands-{name}")):
            self.run(self.writer, *command)
        assert self.libraries[0](f"write('{name}', {self.number})") is None
        self.layers[0](f"call('group_send', 'chat', {{'type': '{name}'}})")
        self.servers[0](f"void io.emit('chat', 'server {name}')")
        job = self.start(self.writer, "node", "node", "--input-type=module", "--eval", f"""
            import {{ Emitter }} from "grapevine-client/socket.io-emitter";
            const emitter = new Emitter({{ name: "shop" }});
            emitter.emit("chat", "job {name}");
            await emitter.close();""")
        assert job.process.wait(PATIENCE) == 0, job.log()

    def check_library(self):
        name, library = self.name, self.libraries[1]
        for source in ("commands", "library"):
            becomes(lambda: library(f"read('{source}', 'one')"), {
                "key": name, "counter": self.number, "set": [name], "record": name,
                "service": [f"{source}-{name}"]})
        self.run(self.writer, "publish", "last", "")
        assert library("events_until('last')") == [name, name]
        becomes(lambda: library("[each.text for each in client.ask('who').answers]"), [name])

    def check_commands(self):
        def read(*command):
            return self.run(self.reader, *command)

        name = self.name
        for source in ("commands", "library"):
            values = [read("state", "get", f"{source}/{key}") for key in ("key", "counter", "set")]
            assert values == [name, str(self.number), name]
            assert read("record", "get", source, "--member", "one") == name
            service = json.loads(read("service", "show", source, "--json"))
            assert [instance["id"] for instance in service["instances"]] == [f"{source}-{name}"]
        events = read("subscribe", "--json", "--from", "oldest", "--count", 3,
                      "commands", "library", "last")
        items = [json.loads(line) for line in events.splitlines()]
        assert [item["payload"] for item in items if item["type"] == "event"] == [name, name, ""]
        assert read("query", "who", "--timeout", "30s").split()[:2] == ["one", name]

    def check_adapters(self):
        name = self.name
        self.layers[0]("say('last')")
        assert self.layers[1](f"read_until('{self.channel}', 'chat.line')") == [name]
        self.servers[0]("void io.emit('chat', 'the last')")
        becomes(lambda: sorted(self.clients("others()[0]")),
                [f"job {name}", f"server {name}", "the last"])
        assert self.servers[0]("io.fetchSockets().then((all) => all.length)") == 1
        assert self.libraries[1](f"call_by_name({CALL_COUNT})") == [name]
        assert self.servers[1](f"callByName({CALL_COUNT})") == [name]

    def check_provider(self, language):
        with self.start(self.reader, language, *COMMANDS[language][1]) as flags:
            becomes(lambda: flags("string who"), [self.name, "STATIC", None], flags.log)


def test_nothing_crosses_between_two_environments(overlay, hosts):
    one, two, _ = hosts
    one.ok("overlay", "create", "staging", "--bind", "127.0.0.1:0")
    two.ok("join", one.ok("invite", "--overlay", "staging").strip())
    eventually(lambda: two.sees("one", overlay="staging") and one.sees("two", overlay="staging"))
    assert "several overlays" in one.run("state", "put", "flags/who", "nobody")[2]

    environments = [Environment(overlay, "demo", 1), Environment(overlay, "staging", 2)]
    for each in environments:
        each.write()
    for each in environments:
        each.check_library()
        each.check_commands()
        each.check_adapters()
        for language in COMMANDS:
            each.check_provider(language)
