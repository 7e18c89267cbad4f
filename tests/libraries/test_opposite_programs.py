"""Pairs of programs that want opposite things of a library. Both must get their results.

The tests make namespaces, in which they have the port 80 and reach no name server.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "clients/conformance"))

from adapters import ERROR, OK, Caller, start_adapter
from backends import Backends
from languages import BINARY, BUILT, PATIENCE_SECONDS, Program, environment, install
from world import World, expect

pytestmark = pytest.mark.isolated

SHORT_JOB = """
import asyncio, sys, grapevine.aio
async def main():
    async with grapevine.aio.Client() as client:
        try:
            async with asyncio.timeout(int(sys.argv[1])):
                print((await client.lookup("web")).pick().port)
        except TimeoutError:
            print("too late")
asyncio.run(main())
"""

# Each program is a file, because a child that multiprocessing spawns imports it again.
SERVER_WITH_A_WORKER = """
import atexit, multiprocessing, os, sys, time, grapevine, grapevine.aio
def serve():
    while not os.path.exists(os.environ["GRAPEVINE_STATE"] + "/ending"):
        time.sleep(0.05)
    with grapevine.Client() as client:
        print(len(client.request("GET", "services/web")["instances"]), flush=True)
if __name__ == "__main__":
    client = grapevine.Client()
    if sys.argv[2] == "atexit":
        atexit.register(client.close)
    client.register("web", 8080)
    client.ready()
    multiprocessing.get_context(sys.argv[1]).Process(target=serve).start()
    # Python runs this finalizer just before it waits for the worker.
    ending = os.environ["GRAPEVINE_STATE"] + "/ending"
    multiprocessing.util.Finalize(None, os.mkdir, [ending], exitpriority=0)
"""

WORKER_THAT_PUBLISHES = """
import grapevine, multiprocessing, sys
publisher = grapevine.Client().publisher()
def work():
    publisher.publish("result", "done")
if __name__ == "__main__":
    events = grapevine.Client().subscribe("result")
    multiprocessing.get_context(sys.argv[1]).Process(target=work).start()
    print(next(events).text, flush=True)
"""


@pytest.fixture(scope="session")
def library() -> Path:
    """With this scope it is installed before a test is isolated from the registries."""
    install(["python"])
    return BUILT / "python"


@pytest.fixture(scope="session")
def node_library() -> None:
    install(["typescript"])


@pytest.fixture
def world() -> Iterator[World]:
    with World() as made:
        made.start("a")
        yield made


@pytest.fixture(params=["requests", "httpx", "httpx-async"])
def caller(request: pytest.FixtureRequest, library: Path) -> Iterator[Caller]:
    with Caller() as made:
        made.start(library / f"adapter-{request.param}")
        yield made


def start(world: World, *command: str | Path) -> Program:
    program = start_adapter(*command, GRAPEVINE_STATE=f"{world.root}/a",
                            GRAPEVINE_LISTS=f"{world.root}/lists", PYTHONPATH=f"{BUILT}/python")
    world.callback(program.kill)
    return program


def grapevine(world: World, *arguments: str, output: int = subprocess.PIPE) -> str:
    return subprocess.run([BINARY, *arguments], env=environment(GRAPEVINE_STATE=f"{world.root}/a"),
                          stdout=output, text=True, check=True, timeout=PATIENCE_SECONDS).stdout


class TestARequestAtAnInstanceThatFailsItsChecks:
    def test_a_slow_report_is_made_once(self, caller: Caller) -> None:
        caller.begin("GET", name := caller.checked_service(3), "hold/ok", timeout_ms=600_000)
        port, release = caller.wait_until_held()
        caller.report(name, port, "critical")
        time.sleep(1.5)  # An adapter asks for the reason twice a second.
        release.set()
        assert len(caller.finish({"status": 200, "body": "hold"})) == 1

    def test_a_read_leaves_a_hung_instance_within_its_timeout(self, caller: Caller) -> None:
        begun = time.monotonic()
        caller.begin("GET", name := caller.checked_service(3), "hold/ok", timeout_ms=9000)
        caller.report(name, caller.wait_until_held()[0], "critical")
        assert len(caller.finish(OK)) == 2
        assert time.monotonic() - begun >= 6

    def test_the_repetition_gets_only_the_rest(self, caller: Caller) -> None:
        caller.begin("GET", name := caller.checked_service(3), "hold/hold", timeout_ms=9000)
        caller.report(name, caller.wait_until_held()[0], "critical")
        release = caller.wait_until_held()[1]
        time.sleep(6)  # This is more than the last third, and less than a whole timeout.
        release.set()
        assert len(caller.finish(ERROR)) == 2


@pytest.mark.usefixtures("library")
class TestAShortJobWithoutItsDaemon:
    def job(self, world: World, seconds: int) -> Program:
        return start(world, sys.executable, "-c", SHORT_JOB, str(seconds))

    def save_list(self, world: World) -> None:
        world.instances("a", "web", 1)
        assert self.job(world, 600).process.wait(PATIENCE_SECONDS) == 0

    def test_only_the_first_run_waits_in_vain(self, world: World) -> None:
        self.save_list(world)
        world.kill("a", "TERM")
        assert [self.job(world, 3).read() for _ in range(3)][1:] == ["1", "1"]

    def test_a_run_during_a_restart_does_not_call_a_drained_instance(self, world: World) -> None:
        self.save_list(world)
        world.instances("a", "web", 2)
        world.http("a", "services/web-1", "DELETE")
        world.kill("a", "TERM")
        job = self.job(world, 600)
        expect(lambda: world.waited_lists(f"{world.root}/lists"), 1)
        world.start("a")
        assert job.read() == "2"


class TestPort80BeforeTheDaemonRuns:
    def test_a_service_is_reached_when_the_daemon_starts(self, library: Path, world: World) -> None:
        port = world.enter_context(Backends()).start()
        world.http("a", "services/web", "PUT", {"name": "web", "port": port})
        world.kill("a", "TERM")
        program = start(world, library / "adapter-requests")
        program.write(json.dumps({"do": "send", "url": "http://web:80/"}))
        expect(lambda: "(trying again)" in program.errors(), True)
        world.start("a")
        assert json.loads(program.read()) == OK

    def test_an_ordinary_host_is_reached_without_it(self, library: Path, world: World) -> None:
        world.enter_context(Backends()).start(80)
        world.write("hosts", "127.0.0.1 legacy\n")
        subprocess.run(["mount", "--bind", world.root / "hosts", "/etc/hosts"], check=True)
        world.kill("a", "TERM")
        program = start(world, library / "adapter-requests")
        assert program.obey("send", url="http://legacy:80/") == OK


class TestServiceShow:
    def test_a_pipe_gets_only_the_table(self, world: World) -> None:
        world.instances("a", "web", 2)
        assert len(grapevine(world, "service", "show", "web").splitlines()[1:]) == 2

    def test_a_terminal_also_gets_the_trial(self, world: World) -> None:
        world.instances("a", "web", 2)
        reader, terminal = os.openpty()
        world.callback(os.close, terminal)
        grapevine(world, "service", "show", "web", output=terminal)
        os.write(terminal, b"end\n")
        with open(reader) as screen:
            assert "ports:" in "".join(iter(screen.readline, "end\n"))


class TestStoppingTheLastInstance:
    def stop(self, world: World) -> dict[str, object]:
        server = start(world, "sleep", "600").process
        grapevine(world, "service", "register", "web", "--id=web-1", f"--pid={server.pid}")
        return dict(json.loads(grapevine(world, "service", "stop", "web-1", "--json")))

    def test_a_script_finds_it_confirmed(self, world: World) -> None:
        assert self.stop(world)["is_confirmed"] is True

    def test_a_unit_waits_for_no_reader(self, world: World) -> None:
        assert self.stop(world)["is_wait_skipped"] is True


@pytest.mark.usefixtures("library")
@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
class TestAWorkerOfMultiprocessing:
    def run(self, world: World, source: str, *arguments: str) -> str:
        world.write("program.py", source)
        return start(world, sys.executable, world.root / "program.py", *arguments).read()

    @pytest.mark.parametrize("closer", ["atexit", "library"])
    def test_its_server_is_listed_while_python_waits(self, world: World, method: str,
                                                     closer: str) -> None:
        assert self.run(world, SERVER_WITH_A_WORKER, method, closer) == "1"

    def test_its_events_are_sent_before_it_ends(self, world: World, method: str) -> None:
        assert self.run(world, WORKER_THAT_PUBLISHES, method) == "done"


@pytest.mark.usefixtures("node_library")
class TestArgumentsInPlainJavaScript:
    def run(self, world: World, body: str) -> object:
        """Returns the result of this body of a function."""
        source = f"""import {{ Client }} from "grapevine-client";
            const log = [], client = new Client({{ onError: (error) => log.push(error.message) }});
            console.log(JSON.stringify(await (async () => {{ {body} }})()));"""
        return json.loads(start(world, "env", "-C", BUILT / "typescript", "node",
                                "--input-type=module", "-e", source).read())

    @pytest.mark.parametrize("empty", ['""', "new Uint8Array()"])
    def test_empty_text_and_bytes_are_an_empty_payload(self, world: World, empty: str) -> None:
        assert self.run(world, f"""
            const events = await client.subscribe("t");
            await client.serve("q", (query) => `got ${{query.text}}`);
            await client.publish("t", {empty});
            return [(await events.next()).value.text, (await client.put("k", {empty})).text,
                    (await client.ask("q", {empty}, {{ timeoutMs: 30000 }})).answers[0].text];
        """) == ["", "", "got "]

    def test_no_other_value_is_a_payload(self, world: World) -> None:
        assert self.run(world, """
            const values = [{}, [], new (class Signal {})(), new Map(), new ArrayBuffer(0),
                true, 42, { id: 7 }, new Date(), new ArrayBuffer(1)];
            const calls = values.flatMap((value) =>
                [client.put("k", value), client.publish("t", value), client.ask("q", value)]);
            return (await Promise.allSettled(calls)).map((each) => each.reason?.name);
        """) == ["TypeError"] * 30

    @pytest.mark.parametrize("own", ["{ handlers: new Map([[1, 2]]) }", "{ id: 1n }",
                                     "{ get self() { return this; } }", "new Map([[1, 2]])"])
    def test_an_object_of_the_program_is_a_filter(self, world: World, own: str) -> None:
        assert self.run(world, f"""
            const events = await client.subscribe(Object.assign({own}, {{ topics: ["b"] }}));
            for (const topic of "ab") await client.publish(topic);
            return (await events.next()).value.topic;
        """) == "b"

    def test_a_filter_does_not_lose_its_topics(self, world: World) -> None:
        assert self.run(world, """
            const calls = [{ topic: "a" }, { topics: new Set("a") }, new Set("a")].map((what) =>
                client.subscribe(what));
            return (await Promise.allSettled(calls)).map((each) => each.reason?.name);
        """) == ["TypeError"] * 3

    @pytest.mark.parametrize("result", ["true", "42", "({ ok: true })"])
    def test_a_handler_that_returns_no_payload_answers_and_is_logged(self, world: World,
                                                                     result: str) -> None:
        assert self.run(world, f"""
            await client.serve("q", () => {result});
            const {{ answers }} = await client.ask("q", "", {{ timeoutMs: 30000 }});
            return [answers.map((each) => each.text), log.map((line) => line.split(":")[0])];
        """) == [[""], ["the query 'q' gets an empty answer"]]
