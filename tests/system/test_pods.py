"""What a daemon in a container needs: a token given in advance, a probe that knows whether it has
joined, and a status that misses the daemon of a web server."""

import contextlib
import json
import socket
import subprocess
import sys

import pytest

from harness.agents import KEY, Agent
from harness.daemons import CHECKOUT, NO_DEATHS, OK, environment, free_port, run
from harness.waiting import Failed, eventually

SECRET = "a-secret-of-exactly-32-letters-!"
PROBE = "/v1/ready?without=never_joined"


def member(name, *more, key=KEY):
    return Agent("--name", name, "--overlay", "demo", "--key", key, "--bind", "127.0.0.1:0",
                 *NO_DEATHS, *more)


def seed_of(agent):
    return "--seed", "%s:%d" % agent.bound()


def with_secret(secret, *more):
    agent = member("one", *more)
    agent.variables = {"GRAPEVINE_HTTP_CLIENT_TOKEN": secret, "GRAPEVINE_NAMESPACE": "staging"}
    return agent


@pytest.mark.smoke
def test_the_client_token_reads_and_publishes_and_is_no_administrator():
    with with_secret(SECRET + "\n") as agent:
        def code(*words, token=SECRET):
            return run(*words, "--url", agent.url, GRAPEVINE_TOKEN=token)[0]
        assert code("publish", "chat", "hello") == OK
        assert code("state", "put", "color", "red") == OK
        assert code("state", "get", "color") == OK
        assert code("members", token=SECRET[:-1] + "?") != OK
        assert agent.ask("POST", "/v1/tokens", {"name": "more"}, token=SECRET).status == 403
        assert code("invite") != OK
        subprocess.run([sys.executable, "-Bc", "import grapevine; grapevine.Client().get('color')"],
                       env=environment(PYTHONPATH=CHECKOUT / "clients/python",
                                       GRAPEVINE_URL=agent.url, GRAPEVINE_TOKEN=SECRET + "\n"),
                       check=True)
        assert "GRAPEVINE_NAMESPACE" not in agent.log()
        for file in agent.folder.rglob("*"):
            assert not file.is_file() or SECRET.encode() not in file.read_bytes(), file


def test_a_new_secret_ends_the_old_one_and_its_logins(tmp_path):
    file = tmp_path / "secret"
    file.write_bytes(b"\xef\xbb\xbf" + SECRET.encode() + b"\r\n")
    with member("one", "--http-client-token-file", file) as agent:
        code = agent.ask("POST", "/v1/logins", token=SECRET).json["code"]
        login = agent.ask("POST", "/v1/logins/redeem", {"code": code}).json["token"]
        assert agent.ask_overlay("GET", token=login).status == 200
        file.write_text("x" * 4096)
        agent.restart()
        assert agent.ask_overlay("GET", token="x" * 4096).status == 200
        assert agent.ask_overlay("GET", token=SECRET).status == 401
        assert agent.ask_overlay("GET", token=login).status == 401


@pytest.mark.parametrize("secret", [SECRET[:-1], SECRET + " two", "x" * 4097],
                         ids=["short", "two words", "long"])
def test_a_bad_secret_is_refused_and_not_printed(secret):
    agent = with_secret(secret)
    with contextlib.ExitStack() as stack, pytest.raises(Failed, match="http.client_token") as error:
        stack.push(agent)
        agent.start()
    assert secret not in str(error.value)


def test_the_secret_has_no_flag_and_a_check_hides_it(tmp_path):
    config = tmp_path / "grapevine.toml"
    config.write_text(f'state = "state"\n[http]\nclient_token = "{SECRET}"\n')
    config.chmod(0o644)
    code, out, err = run("agent", "--check", "--config", config)
    assert code == OK and "# client_token: not shown" in out and "chmod 600" in out + err
    assert SECRET not in out + err
    assert run("agent", "--check", "--config", config, "--http-client-token", SECRET)[0] != OK
    code, out, err = run("agent", "--check", "--config", config, "--http-client-token-file", config)
    assert code != OK and "remove one of the two" in out + err


def test_a_child_program_does_not_get_the_secret(tmp_path):
    agent, seen = with_secret(SECRET), tmp_path / "seen"
    command = json.dumps(["sh", "-c", f"env > {seen}.new; mv {seen}.new {seen}"])
    (agent.folder / "grapevine.toml").write_text(f"[overlay.demo]\nseeds_command = {command}\n")
    with agent:
        eventually(seen.exists)
    assert "PATH=" in seen.read_text() and SECRET not in seen.read_text()


def test_a_host_with_the_key_from_before_a_rotation_fails_the_probe():
    with member("one") as one, member("two", *seed_of(one)) as two:
        eventually(lambda: two.ask("GET", PROBE).status == 200)
        assert one.ask("GET", PROBE).status == 200
        assert "never_joined" not in one.log() + two.log()
        code, _, err = one.run("keys", "rotate", "--wait")
        assert code == OK and "a new host that gets the old key from there cannot join" in err
        with member("late", *seed_of(one)) as late:
            assert late.ask("GET", PROBE).status == 503
            assert late.ask("GET", "/v1/ready").status == 200
            eventually(lambda: {"alone", "never_joined"} <= late.conditions())
            late.ok("join", one.ok("invite").strip())
            eventually(lambda: late.ask("GET", PROBE).status == 200)


def test_an_overlay_that_has_not_joined_takes_no_other_out_of_service():
    agent = member("one")
    with member("other") as other, socket.socket(type=socket.SOCK_DGRAM) as holder:
        holder.bind(("127.0.0.1", 0))
        # The seed is a member of another overlay, and so never answers.
        (agent.folder / "grapevine.toml").write_text(
            f'[overlay.staging]\nbind = "127.0.0.1:0"\nkeys = ["{KEY}"]\n'
            f'seeds = ["{seed_of(other)[1]}"]\n')
        with agent:
            def status(path):
                return agent.ask("GET", path).status
            eventually(lambda: status("/v1/overlays/demo/ready") == 200)
            eventually(lambda: "never_joined" in agent.conditions())
            assert status(PROBE) == 200
            answer = agent.ask("GET", "/v1/overlays/staging/ready")
            assert answer.status == 503 and "not met another" in answer.text
            answer = agent.ask("GET", "/v1/overlays/stagnig/ready")
            assert answer.status == 404 and "GRAPEVINE_OVERLAY" in answer.text

            with open(agent.folder / "grapevine.toml", "a") as config:
                config.write(f'[overlay.blocked]\nbind = "127.0.0.1:{holder.getsockname()[1]}"\n')
            agent.restart()
            eventually(lambda: status(PROBE + "&any_overlay=1") == 200)
            assert status("/v1/overlays/demo/ready") == 200
            assert status("/v1/overlays/blocked/ready") == status("/v1/ready") == 503


def test_the_only_replica_of_an_ephemeral_group_is_not_alone():
    def only_seed_of_itself(*more):
        address = f"127.0.0.1:{free_port()}"
        return member("one", "--bind", address, "--seed", address, *more)

    with only_seed_of_itself("--ephemeral") as replica, only_seed_of_itself() as later:
        eventually(lambda: later.conditions() == {"alone"})
        assert replica.conditions() == set()
        assert later.ask("GET", PROBE).status == 200


def test_a_host_that_has_joined_before_passes_the_probe_when_it_is_alone():
    with member("one") as one, member("two", *seed_of(one)) as two:
        eventually(lambda: two.sees("one"))
        two.stop()
        one.stop()
        two.start()
        assert two.ask("GET", PROBE).status == 200


def test_the_rotation_of_a_key_that_the_daemon_has_made_gives_no_warning():
    with Agent("--overlay", "demo", "--bind", "127.0.0.1:0") as agent:
        code, _, err = agent.run("keys", "rotate", "--wait")
        assert (code, err) == (OK, "")


def open_session(agent, stack):
    """Returns the path of a session that lasts until the stack is closed."""
    connection = stack.enter_context(contextlib.closing(agent.connect()))
    connection.request("POST", "/v1/overlays/demo/sessions",
                       headers={"Authorization": f"Bearer {agent.token}"})
    stream = stack.enter_context(connection.getresponse())
    return "/sessions/" + json.loads(stream.readline().removeprefix(b"data: "))["id"]


def test_a_host_is_expected_back_only_if_an_adapter_was_subscribed_at_its_stop():
    adapter = {"topics": ["rooms.general"], "is_adapter": True}
    # The host that is expected stops last, so the status that names it knows of the others.
    bodies = {"plain": {"topics": ["channels.general", "socketio.chat.>"]},
              "unsubscribed": adapter, "serving": adapter}
    with member("one") as one, contextlib.ExitStack() as stack:
        for name, body in bodies.items():
            agent = stack.enter_context(member(name, *seed_of(one)))
            eventually(lambda: one.sees(name) and agent.sees("one"))
            session = open_session(agent, stack)
            assert agent.ask_overlay("PUT", f"{session}/subscriptions/1", body).status == 200
            if name == "unsubscribed":
                assert agent.ask_overlay("DELETE", f"{session}/parts/1").status == 204
            agent.stop()
        eventually(lambda: "serving" in one.run("status")[1])
        status = one.run("status")[1]
        assert "plain" not in status and "unsubscribed" not in status, status
