"""A reload reads the files of secrets again."""

import base64
import contextlib
import http.client
import json
import pathlib
import ssl
import subprocess
from collections.abc import Iterator

import pytest

from harness.agents import Agent
from harness.daemons import FAILED, OK
from harness.discovery import Request
from harness.waiting import PATIENCE, becomes

OLD, NEW = "o" * 32, "n" * 32
FILES = '[http]\nclient_token_file = "client"\nmetrics_token_file = "metrics"\n'


def make_certificate(folder: pathlib.Path) -> str:
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj",
                    "/CN=localhost", "-keyout", "key.pem", "-out", "cert.pem"],
                   cwd=folder, capture_output=True, check=True)
    return (folder / "cert.pem").read_text()


def served_certificate(address: str) -> str:
    host, _, port = address.rpartition(":")
    return ssl.get_server_certificate((host, int(port)), timeout=PATIENCE)


@pytest.fixture(name="agent")
def agent_with_secrets(tmp_path: pathlib.Path) -> Iterator[Agent]:
    (tmp_path / "client").write_text(OLD)
    (tmp_path / "metrics").write_text("m" * 32)
    (tmp_path / "grapevine.toml").write_text(FILES)
    with Agent("--overlay", "demo", "--bind", "127.0.0.1:0", "--consul-bind", "127.0.0.1:0",
               folder=tmp_path) as agent:
        yield agent


def works(agent: Agent, token: str) -> bool:
    return bool(agent.ask_overlay("GET", token=token).status == 200)


@contextlib.contextmanager
def stream(agent: Agent, method: str, path: str, token: str) -> Iterator[http.client.HTTPResponse]:
    with contextlib.closing(agent.connect()) as connection:
        connection.request(method, f"/v1/overlays/demo/{path}", headers={
            "Authorization": f"Bearer {token}", "Accept": "text/event-stream"})
        response = connection.getresponse()
        assert response.status == 200, response.read()
        yield response


@pytest.mark.smoke
def test_a_new_client_token_ends_all_uses_of_the_old_one(agent: Agent) -> None:
    code = agent.ask("POST", "/v1/logins", token=OLD).json["code"]
    login = agent.ask("POST", "/v1/logins/redeem", {"code": code}).json["token"]
    unused_code = agent.ask("POST", "/v1/logins", token=OLD).json["code"]
    index = Request(agent, "kv/a", token=OLD).answer().index
    waiting = Request(agent, f"kv/a?index={index}&wait=10m", token=OLD)
    becomes(lambda: agent.metrics()["grapevine_consul_requests_waiting"], 1)
    with (stream(agent, "GET", "events", OLD) as events,
          stream(agent, "POST", "sessions", OLD) as session,
          stream(agent, "GET", "events", login) as page):
        (agent.folder / "client").write_text(NEW)
        assert agent.run("reload") == (OK, "", "")
        for ended in (events, session, page):
            assert b"token_deleted" in ended.read()
    assert waiting.answer().status == 403
    assert [works(agent, token) for token in (OLD, login, NEW)] == [False, False, True]
    assert agent.ask("POST", "/v1/logins/redeem", {"code": unused_code}).status == 404


def test_an_unchanged_client_token_keeps_its_streams(agent: Agent) -> None:
    with stream(agent, "GET", "events?topic=t", OLD) as events:
        agent.ok("reload")
        agent.publish("t", "marker")
        assert any(b"marker" in line for line in events)


def test_the_client_token_can_move_into_the_configuration_and_be_removed(agent: Agent) -> None:
    (agent.folder / "grapevine.toml").write_text(f'[http]\nclient_token = "{NEW}"\n')
    assert agent.run("reload") == (OK, "", "")
    assert works(agent, NEW) and not works(agent, OLD)
    (agent.folder / "grapevine.toml").write_text("[http]\n")
    agent.ok("reload")
    assert not works(agent, NEW)


@pytest.mark.parametrize("content", [None, "", "short"])
@pytest.mark.parametrize("name", ["client", "metrics"])
def test_a_bad_file_changes_nothing(agent: Agent, name: str, content: str | None) -> None:
    (agent.folder / "client").write_text(NEW)
    (agent.folder / "metrics").write_text("x" * 32)
    (agent.folder / "grapevine.toml").write_text(FILES + '[labels]\nrack = "r1"\n')
    file = agent.folder / name
    if content is None:
        file.unlink()
    else:
        file.write_text(content)
    code, _, err = agent.run("reload")
    assert code == FAILED and str(file) in err
    assert works(agent, OLD) and not works(agent, NEW)
    assert agent.ask("GET", "/metrics", token="m" * 32).status == 200
    assert "r1" not in agent.ok("members", "--json")
    assert "reload_failed" in agent.conditions()


def test_the_reload_says_how_to_replace_the_administrators_token(agent: Agent) -> None:
    token = agent.token
    (agent.state / "token").write_text(NEW)
    [problem] = agent.ask("POST", "/v1/reload", token=token).json["problems"]
    assert "the old token is still valid" in problem["text"]
    assert "remove the file and restart" in problem["cure"]
    (agent.state / "token").unlink()
    answer = agent.ask("POST", "/v1/reload", token=token).json
    assert (answer["problems"], answer["keys_needing_restart"]) == ([], ["http.token_file"])
    agent.restart()
    assert works(agent, agent.token) and not works(agent, token)


def test_certificates_and_the_logins_of_gossiperl_are_read_again(tmp_path: pathlib.Path) -> None:
    def write_settings(password: str, **more: object) -> None:
        (tmp_path / "settings.json").write_text(json.dumps({
            "rest_ssl": {"certfile": "cert.pem", "keyfile": "key.pem"},
            "rest_user": {"username": "user", "password": password}, **more}))

    def status_with(password: str) -> int:
        login = base64.b64encode(f"user:{password}".encode()).decode()
        answer = agent.ask("GET", "/overlays", headers={"Authorization": f"Basic {login}"})
        return int(answer.status)

    def reload() -> tuple[int, list[str]]:
        answer = agent.ask("POST", "/v1/reload").json
        return len(answer["problems"]), answer["keys_needing_restart"]

    make_certificate(tmp_path)
    write_settings(OLD)
    with Agent("--http-tls-certificate", tmp_path / "cert.pem", "--http-tls-key",
               tmp_path / "key.pem", "--gossiperl", "--gossiperl-rest-bind", "127.0.0.1:0",
               "--gossiperl-settings", tmp_path / "settings.json", folder=tmp_path) as agent:
        agent.tls = ssl.create_default_context()
        agent.tls.check_hostname = False
        agent.tls.verify_mode = ssl.CERT_NONE
        write_settings(NEW)
        (tmp_path / "key.pem").write_text("")
        assert reload() == (1, [])
        assert (status_with(OLD), status_with(NEW)) == (200, 401)
        certificate = make_certificate(tmp_path)
        assert reload() == (0, [])
        assert (status_with(OLD), status_with(NEW)) == (401, 200)
        for listener in ("http", "gossiperl_rest"):
            assert served_certificate(agent.run_file[listener]) == certificate
        (tmp_path / "copy.pem").write_text(certificate)
        write_settings(NEW, rest_ssl={"certfile": "copy.pem", "keyfile": "key.pem"})
        assert reload() == (0, ["gossiperl.settings"])
