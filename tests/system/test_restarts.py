"""What outlasts restarts and reloads: subscribers, overlays, services and seeds."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile

import pytest

from harness.agents import KEY, Agent, Follower, agents, all_see, end
from harness.claims import check, skip
from harness.daemons import BINARY, NOT_FOUND, NO_DEATHS, end_with_parent, environment
from harness.waiting import PATIENCE, eventually

pytestmark = pytest.mark.scenario

MEMBER = ("--overlay", "demo", "--key", KEY, "--bind", "127.0.0.1:0", *NO_DEATHS)
DEMO = f'[overlay.demo]\nbind = "127.0.0.1:0"\nkeys = ["{KEY}"]\n'


def address_of(agent):
    return agent.run_file["overlays"]["demo"]


def conditions(agent):
    return {each["name"]: each for each in agent.ask("GET", "/v1/info").json["conditions"]}


def await_condition(agent, name, words):
    eventually(lambda: words in conditions(agent).get(name, {}).get("text", ""),
               f"{name} says '{words}'")


@contextlib.contextmanager
def pair():
    with agents({"one": MEMBER}) as first:
        with agents({"two": (*MEMBER, "--seed", address_of(first["one"]))}) as second:
            all_see(first | second)
            yield first["one"], second["two"]


@contextlib.contextmanager
def configured(text, *arguments):
    """A daemon that is not started yet, and its configuration file."""
    with tempfile.TemporaryDirectory(prefix="gv-system-") as folder:
        config = pathlib.Path(folder) / "grapevine.toml"
        config.write_text(text)
        agent = Agent("--name", "here", *arguments, folder=folder)
        try:
            yield agent, config
        finally:
            end(agent)


class Subscriber(contextlib.AbstractContextManager):
    """`grapevine subscribe --json`, over the Unix socket, whose path outlasts a restart."""

    def __init__(self, agent, *arguments):
        self._out = tempfile.TemporaryFile()
        self.process = subprocess.Popen(
            [BINARY, "subscribe", "--json", "--url", f"unix:{agent.state}/api.sock", *arguments],
            stdout=self._out, stderr=subprocess.DEVNULL, env=environment(),
            preexec_fn=end_with_parent)

    def items(self):
        text = os.pread(self._out.fileno(), 1 << 26, 0)
        return [json.loads(line) for line in text.split(b"\n")[:-1]]

    def until(self, payload):
        """The payloads of all events, once this one is among them. A gap is "gap"."""
        def payloads():
            return [item.get("payload", item["type"]) for item in self.items()
                    if item["type"] != "missed"]
        eventually(lambda: payload in payloads(), f"{payload[:20]} is printed")
        return payloads()

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self._out.close()


def logged(agent):
    page = agent.ask_overlay("GET", "/events?from=oldest", headers={"Accept": "application/json"})
    return [item for item in page.json["items"] if item["type"] == "event"]


# -- Subscribers ----------------------------------------------------------------------------------

def test_subscribe_prints_each_event_once_over_restarts():
    with pair() as (one, two), Subscriber(two, "t", "--from", "oldest") as subscriber:
        published = []

        def publish(payload):
            one.publish("t", payload)
            one.publish("other", "not asked for")
            published.append(payload)

        for number in (signal.SIGTERM, signal.SIGKILL):
            publish(f"before {number.name}")
            subscriber.until(published[-1])
            two.stop(number)
            publish(f"during {number.name}")
            two.start()
            eventually(lambda: two.sees("one"), "it is back")
            publish(f"after {number.name}")
            printed = subscriber.until(published[-1])
            check(printed == published, f"each event once, over {number.name}", printed)

        with Subscriber(two, "t", "--cursor", subscriber.items()[0]["cursor"]) as later:
            printed = later.until(published[-1])
            check(printed == published[1:], "a printed cursor outlasts restarts", printed)


def test_both_forms_of_cursors_continue():
    with pair() as (one, two):
        one.publish("t", "first")
        one.publish("other", "not asked for")
        eventually(lambda: len(logged(two)) == 2, "the events arrive")
        two.publish("t", "second")
        eventually(lambda: len(logged(one)) == len(logged(two)) == 3, "both have all")
        one.publish("t", "third")
        with Subscriber(two, "t", "--from", "oldest") as subscriber:
            subscriber.until("third")
            whole = subscriber.items()[1]["cursor"]
        with Subscriber(two, "t", "--cursor", whole) as later:
            check(later.until("third") == ["third"], "another topic is no gap", later.items())
        with contextlib.closing(Follower(two, cursor=whole)) as follower:
            eventually(follower.payloads, "the stream has an event")
            check(follower.payloads() == ["third"], "a plain stream takes a printed cursor")
        with Subscriber(two, "t", "--cursor", logged(two)[2]["cursor"]) as later:
            later.until("third")
            two.stop()
            two.start()
            eventually(lambda: len(logged(two)) >= 3, "it fetches the events again")
            one.publish("t", "fourth")
            printed = later.until("fourth")
            check(printed == ["third", "fourth"],
                  "what is before the cursor of a plain stream stays out after a restart", printed)


def test_subscribe_continues_after_the_window_of_its_session():
    with agents({"one": MEMBER}) as started:
        payloads = [letter * 600_000 for letter in "abcde"]
        for payload in payloads:
            check(started["one"].publish("t", payload).status == 202, "a large event is taken")
        with Subscriber(started["one"], "--from", "oldest") as subscriber:
            check(subscriber.until(payloads[-1]) == payloads, "3 MB arrive, each event once")
        code, _, err = started["one"].run("subscribe", "--cursor", "nonsense")
        check(code == 1 and "not a cursor" in err, "a wrong cursor is refused", code, err)


def test_a_quiet_log_expires():
    with agents({"one": (*MEMBER, "--retention-age", "2s")}) as started:
        one = started["one"]
        with contextlib.closing(Follower(one, "members=1")) as follower:
            one.publish("t", "the only one")
            eventually(follower.payloads, "the event is in the log")
        eventually(lambda: not logged(one), "the event leaves the log")
        check(True, "an event expires although no other follows")


# -- Reloads --------------------------------------------------------------------------------------

def test_a_file_without_settings_changes_nothing():
    with configured(DEMO) as (agent, config):
        agent.start()
        for text in ("", " \n\t\r\n", "# prod\n", "\ufeff", None):
            config.unlink()
            if text is not None:
                config.write_text(text)
            code, _, err = agent.run("reload")
            check(code == 1 and str(config) in err and "reload_failed" in conditions(agent)
                  and agent.view()["state"] == "running", f"{text!r} is a problem", code, err)
            check(text is None or "[overlay]" in err, "the cure says how to leave", err)
        config.write_text(DEMO)
        agent.ok("reload")
        check("reload_failed" not in conditions(agent), "the restored file ends the condition")

        with (contextlib.closing(Follower(agent)) as follower,
              Subscriber(agent, "--from", "oldest") as subscriber):
            agent.publish("t", "it follows")
            subscriber.until("it follows")
            config.write_text("[overlay]\n")
            agent.ok("reload")
            check(agent.ask("GET", "/v1/overlays").json["overlays"] == [], "[overlay] leaves all")
            # A stream that waited for its heartbeat would now get the reason shutting_down.
            agent.stop()
            follower.join(PATIENCE)
            check(follower.items[-1] == {"type": "ended", "reason": "overlay_removed"},
                  "its streams end with the reload", follower.items)
            check(subscriber.process.wait(PATIENCE) == NOT_FOUND, "and so does subscribe")


def test_a_default_file_that_vanishes_changes_nothing():
    with configured("") as (agent, config):
        usual = config.parent / "grapevine" / "grapevine.toml"
        usual.parent.mkdir()
        usual.write_text(DEMO)
        # The default file of root is that of the machine.
        user = ["unshare", "--map-user=1000"] if os.geteuid() == 0 else []
        if subprocess.run([*user, "true"], check=False).returncode != 0:
            skip("a default file that vanishes", "root may not make a user namespace")
            return
        with open(agent.folder / "log", "wb") as log:
            agent.process = subprocess.Popen(
                [*user, BINARY, "agent", "--state", agent.state, "--http-bind", "127.0.0.1:0"],
                stderr=log, env=environment(XDG_CONFIG_HOME=str(config.parent)),
                preexec_fn=end_with_parent)
        eventually((agent.state / "run.json").exists, "it starts")
        agent.run_file = json.loads((agent.state / "run.json").read_text())
        usual.unlink()
        agent.process.send_signal(signal.SIGHUP)
        await_condition(agent, "reload_failed", f"{usual} is gone")
        check(agent.view()["state"] == "running", "the overlay runs on")


def test_a_file_that_was_always_empty_is_no_problem():
    with agents({"one": MEMBER}) as started:
        code, _, err = started["one"].run("reload")
        check(code == 0, "a daemon of flags reloads", err)


# -- Leaving and returning ------------------------------------------------------------------------

def test_rejoin_brings_the_host_and_its_services_back():
    with pair() as (one, two), contextlib.closing(Follower(two)) as follower:
        def is_listed(at):
            answer = at.ask_overlay("GET", "/services/web")
            return answer.status == 200 and len(answer.json["instances"]) == 1

        two.ask_overlay("PUT", "/services/web", {"port": 80})
        identity = two.view()["id"]
        published = []
        for back in (["rejoin", "--overlay", "demo"], ["join", address_of(one), "--timeout", "60"]):
            published += [f"before {back[0]}", f"during {back[0]}"]
            one.publish("t", published[-2])
            eventually(lambda: is_listed(one) and published[-2] in follower.payloads(),
                       "service and event have arrived")
            cure = "grapevine rejoin --overlay demo"
            check(cure in two.run("leave")[2] and cure in two.run("members")[2],
                  "leave and the errors after it name the command")
            eventually(lambda: one.status_of("two") == "left" and not is_listed(one),
                       "host and service are gone")
            one.publish("t", published[-1])
            two.ok(*back)
            eventually(lambda: one.sees("two") and is_listed(one) and is_listed(two),
                       "host and service are back")
            check(two.view()["id"] == identity, f"{back[0]} returns as the same member")
            eventually(lambda: published[-1] in follower.payloads(), "it catches up")
            check(follower.payloads() == published, "a stream has each event once",
                  follower.payloads())
        incarnation = two.members()["two"]["incarnation"]
        two.ok("rejoin")
        check(two.members()["two"]["incarnation"] == incarnation, "a second rejoin does nothing")


def test_a_reload_does_not_undo_leave():
    text = '[overlay.demo]\nbind = "127.0.0.1:0"\n'
    with configured(text) as (agent, config):
        agent.start()
        agent.ok("leave")
        config.write_text(text + 'profile = "wan"\n')
        agent.ok("reload")
        check("grapevine rejoin" in agent.run("members")[2], "the host stays out")
        agent.ok("rejoin")
        check(agent.view()["profile"] == "wan", "it returns with the new settings")


# -- Seeds from a command -------------------------------------------------------------------------

def test_seeds_come_from_a_command():
    command = 'seeds_command = ["sh", "-c", "echo a warning >&2; cat seeds.txt"]\n'
    failing = "seeds_command_failing"
    with (agents({"one": MEMBER}) as started,
          configured(DEMO + command, *NO_DEATHS) as (agent, config)):
        seed, seeds = address_of(started["one"]), config.parent / "seeds.txt"
        agent.start()
        await_condition(agent, failing, "seeds.txt: No such file")
        seeds.write_text(f"# of the overlay\n{seed}\n")
        eventually(lambda: agent.sees("one") and failing not in conditions(agent), "it joins")
        check(True, "a failure is a condition with its text, and the command runs again")

        for text, words in (("", "no seed"), ("<html>", "'<html>"), ("#" * 262_145, "more than")):
            seeds.write_text(text)
            agent.ok("reload")
            await_condition(agent, failing, words)
            check(agent.view()["seeds"] == [seed], f"{words}: the last list stays")
        agent.ok("leave")
        agent.ok("rejoin")
        eventually(lambda: agent.view()["seeds"] == [seed], "the list outlasts a leave")

        seeds.write_text(address_of(agent))
        agent.ok("reload")
        eventually(lambda: agent.view()["seeds"] == [address_of(agent)], "a new list")
        config.write_text(DEMO)
        agent.ok("reload")
        eventually(lambda: agent.view()["seeds"] == [], "the seeds go with the command")
        check(True, "a new list replaces the last one")

        answer = agent.ask("POST", "/v1/overlays", {"name": "x", "seeds_command": ["true"]})
        check(answer.status == 400 and "seeds_command" in answer.text, "the API refuses the key")


def test_a_host_that_is_alone_runs_the_command_again():
    command = 'seeds_command = ["cat", "seeds.txt"]\n'
    with (agents({"one": MEMBER, "stranger": MEMBER[:2] + MEMBER[4:]}) as started,
          configured(DEMO + command, *NO_DEATHS) as (agent, config)):
        seeds = config.parent / "seeds.txt"
        seeds.write_text(address_of(started["stranger"]))
        agent.start()
        eventually(lambda: agent.view()["seeds"], "it has the first list")
        (config.parent / "next.txt").write_text(address_of(started["one"]))
        (config.parent / "next.txt").replace(seeds)
        eventually(lambda: agent.sees("one"), "it joins")
        check(True, "it finds the overlay by a later list, without a reload")


def test_a_command_ends_with_its_daemon():
    command = 'seeds_command = ["sh", "-c", "sleep 600 & echo $! > next; mv next pid; wait"]\n'
    with configured(DEMO + command) as (agent, config):
        agent.start()
        eventually((config.parent / "pid").exists, "the command runs")
        program = pathlib.Path("/proc", (config.parent / "pid").read_text().strip(), "cmdline")
        check(agent.view()["state"] == "running", "a command that hangs delays nothing")
        agent.kill()

        def has_ended():
            try:
                return not program.read_bytes()
            except OSError:
                return True

        eventually(has_ended, "its child is killed")
        check(True, "nothing of it outlives the daemon")
