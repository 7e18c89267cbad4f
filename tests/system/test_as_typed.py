"""Data arrives as it was typed, or the command fails and names the cause."""

import json
import os
import subprocess
import sys

import pytest

from harness.agents import Agent
from harness.daemons import BINARY, FAILED, USAGE, environment, run
from harness.waiting import PATIENCE


@pytest.fixture(scope="module", name="daemon")
def running_daemon():
    with Agent("--overlay", "demo", "--bind", "127.0.0.1:0") as daemon:
        yield daemon


def local(daemon, *arguments, **more):
    """For commands with `--`, behind which the harness cannot put its flags."""
    return run(*arguments, GRAPEVINE_URL=f"unix:{daemon.state}/api.sock", **more)


def failure(result, code=USAGE):
    assert result[0] == code, result
    return result[2]


def test_brackets_and_plus_signs_stay(daemon):
    words = ["[a,b]", "[]", "[::1]", "++", "050"]
    daemon.ok("state", "set-add", "words", *words)
    assert json.loads(daemon.ok("state", "get", "words", "--json"))["elements"] == sorted(words)
    for word in (*words, "\x01["):
        daemon.ok("state", "put", "word", word)
        assert daemon.ok("state", "get", "word") == word + "\n"
    _, out, err = local(daemon, "service", "run", "echo", "--", sys.executable, "-c",
                        "import json, sys; print(json.dumps(sys.argv[1:]))", *words)
    assert json.loads(out) == words, err


def test_numbers_are_decimal(daemon):
    assert daemon.ok("state", "count", "hits", "050") == "50\n"
    assert daemon.ok("state", "count", "hits", "-09") == "41\n"
    assert "not a whole number" in failure(daemon.run("subscribe", "--count", "-1"))


@pytest.mark.smoke
def test_a_dash_is_standard_input(daemon):
    daemon.ok("publish", "piped", "-", stdin="version 12")
    assert daemon.ok("subscribe", "piped", "--from", "oldest", "-n", 1, "--lines") == "version 12\n"
    daemon.ok("record", "set", "release", "-", stdin="12\r\n")
    assert daemon.ok("record", "get", "release") == "12\n"


def test_a_pipe_gets_the_bytes_of_a_value(daemon):
    def command(*arguments, stdin=b""):
        return subprocess.run([BINARY, "state", *arguments], input=stdin, capture_output=True,
                              env=environment(GRAPEVINE_STATE=str(daemon.state)), check=True,
                              timeout=PATIENCE).stdout
    command("put", "latin", "-", stdin=b"K\xf6ln")
    assert command("get", "latin") == b"K\xf6ln"


def test_a_value_with_a_dash_needs_two_more(daemon):
    for value in ("-hello", "-x", "--zzzzzz", "-----BEGIN KEY-----"):
        assert "write -- before" in failure(daemon.run("state", "put", "dashed", value))
        assert local(daemon, "state", "put", "dashed", "--", value)[0] == 0
        assert daemon.ok("state", "get", "dashed") == value + "\n"


@pytest.mark.parametrize("line, cause", [
    ('{"key":"loaded","flags":0,"value":"ZGI="}', "export of Consul"),
    ('{"key":"loaded","value":"a","expires_at":1}', "did you mean expires_at_ms?"),
    ('{"key":"loaded","value":true}', "put it in quotes"),
    ('{"key":"","value":"a"}', "empty key")])
def test_a_load_names_what_it_cannot_store(daemon, line, cause):
    assert cause in failure(daemon.run("state", "load", stdin=line))
    assert daemon.ok("state", "dump", "loaded") == ""


def test_a_switch_stays_a_boolean_unless_forced(daemon):
    for value in ("true", "OFF", "yes"):
        daemon.ok("state", "put", "flags/pay", value)
    assert "--force" in failure(daemon.run("state", "put", "flags/pay", "flase"), FAILED)
    assert daemon.ok("state", "get", "flags/pay") == "yes\n"
    daemon.ok("state", "put", "flags/pay", "half", "--force")
    for key, value in (("flags/share", "0"), ("flags/share", "25"), ("pay", "on"), ("pay", "x")):
        daemon.ok("state", "put", key, value)


def test_mistakes_get_their_own_cause(daemon):
    assert "key: is empty" in failure(daemon.run("state", "put", "", "x"))
    check = ("agent", "--check", "--config", os.devnull, "--overlay", "demo")
    assert "did you mean GRAPEVINE_OVERLAY_SEEDS?" in run(*check, GRAPEVINE_SEEDS="a:1")[2]
    assert "'localhost' is a name" in run(*check, "--http-bind", "localhost:9470")[2]
    assert "a blank between two labels" in run(*check, GRAPEVINE_LABELS="rack=r1 dc=ams")[2]
    assert run(*check, GRAPEVINE_LABELS="rack = r 1, dc=a=b")[0] == 0
    said = failure(daemon.run("service", "register", "web", "--meta", "a=1", "b=2"))
    assert "write --meta before each" in said


@pytest.mark.skipif(os.geteuid() != 0, reason="makes a pid namespace")
def test_a_pid_of_another_namespace_is_refused(daemon):
    register = ("service", "register", "inner", "--pid", 1)
    said = failure(local(daemon, *register, prefix=("unshare", "--pid", "--fork")), FAILED)
    assert "another pid namespace" in said
    assert "inner" not in daemon.ok("service", "list")
