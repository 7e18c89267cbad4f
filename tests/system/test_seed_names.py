"""The probe of a new daemon, while the name of its seeds is unknown or its lookup fails."""

import contextlib
import socket
import socketserver
import threading

import pytest

from harness.agents import KEY, OTHER_KEY, Agent
from harness.daemons import NO_DEATHS
from harness.networks import isolated
from harness.waiting import eventually

pytestmark = pytest.mark.root

NO_ERROR, SERVER_FAILURE, NO_SUCH_NAME = 0, 2, 3  # The response codes of RFC 1035.
FAILURE = "the name server did not answer"


class NameServer(socketserver.UDPServer):
    """Responds to every name with `code`, and without an error with the address 127.0.0.1."""

    code = SERVER_FAILURE

    def finish_request(self, request, client_address):
        query, code = request[0], self.code
        question = query[12:query.index(b"\0", 12) + 5]
        has_address = code == NO_ERROR and question.endswith(b"\0\1\0\1")
        header = query[:2] + bytes([0x85, 0x80 | code, 0, 1, 0, has_address, 0, 0, 0, 0])
        record = b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4" + socket.inet_aton("127.0.0.1")
        self.socket.sendto(header + question + (record if has_address else b""), client_address)


@pytest.fixture
def names(tmp_path):
    """The test runs in a network of its own, because resolv.conf cannot name a port."""
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    (tmp_path / "nsswitch.conf").write_text("hosts: files dns\n")
    with (isolated(f"cd {tmp_path}; for file in *.conf; do mount --bind $file /etc/$file; done"),
          NameServer(("127.0.0.1", 53), None) as server, contextlib.ExitStack() as stack):
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        stack.callback(server.shutdown)
        yield server


def member(name, *more, key=KEY):
    return Agent("--name", name, "--overlay", "demo", "--key", key, "--bind", "127.0.0.1:0",
                 *NO_DEATHS, *more)


def is_ready(agent):
    return agent.ask("GET", "/v1/ready?without=never_joined").status == 200


def wait_for_a_failed_lookup(agent):
    """Returns when the daemon has updated its conditions after one. A refused join marks that."""
    before = agent.log().count(FAILURE)
    eventually(lambda: agent.log().count(FAILURE) > before, agent.log)
    with member("stranger", "--seed", "%s:%d" % agent.bound(), key=OTHER_KEY):
        eventually(lambda: "join_refused" in agent.conditions(), agent.log)


@pytest.mark.smoke
def test_a_new_host_waits_while_the_lookup_fails_and_then_joins(names):
    with member("old") as old, member("new", "--seed", f"seeds.test.:{old.bound()[1]}") as new:
        old.ok("state", "put", "flags/payments", "false")
        wait_for_a_failed_lookup(new)
        assert not is_ready(new)
        names.code = NO_ERROR
        eventually(lambda: is_ready(new), new.log)
        assert new.ok("state", "get", "flags/payments") == "false\n"


def test_a_host_that_has_joined_before_is_ready_while_the_lookup_fails(names):
    names.code = NO_ERROR
    with member("old") as old, member("new", "--seed", f"seeds.test.:{old.bound()[1]}") as new:
        eventually(lambda: is_ready(new))
        new.stop()
        old.stop()
        names.code = SERVER_FAILURE
        new.start()
        wait_for_a_failed_lookup(new)
        assert is_ready(new)


def test_the_first_host_is_ready_without_such_a_name_and_stays_so_when_lookups_fail(names):
    names.code = NO_SUCH_NAME
    with member("first", "--seed", "seeds.test.:9471") as first:
        eventually(lambda: is_ready(first))
        names.code = SERVER_FAILURE
        wait_for_a_failed_lookup(first)
        assert is_ready(first)
        seed, = first.view()["seed_reports"]
        assert seed["result"] == "unknown_name" and "a host name that was not found" in seed["text"]
