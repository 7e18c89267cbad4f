"""An instance without checks is listed only while the program that was seen there listens."""

import socket

import pytest

from harness.overlays import Overlay
from harness.waiting import becomes


def checks_of(host, instance):
    return [each["check"]["name"] for each in host.local_services()[instance]["checks"]]


@pytest.mark.smoke
def test_a_crashed_server_is_unlisted_until_it_returns_or_is_registered_again():
    with Overlay() as overlay, socket.socket() as holder:
        one, two = overlay.add("one"), overlay.add("two")
        # It keeps the port from other tests while nothing listens there.
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        one.ok("service", "register", "unseen", "--port", 1)
        with socket.create_server(("127.0.0.1", port)):
            one.ok("service", "register", "web", "--port", port)
            becomes(lambda: (checks_of(one, "web"), two.ports("web")), (["listener"], [port]))
        becomes(lambda: two.ports("web"), [])
        assert "no program listens" in two.run("service", "show", "web")[1]
        one.restart()
        assert checks_of(one, "web") == ["listener"]
        with socket.create_server(("127.0.0.1", port)):
            becomes(lambda: two.ports("web"), [port])
        becomes(lambda: two.ports("web"), [])
        one.ok("service", "register", "web", "--port", port)
        becomes(lambda: (two.ports("web"), two.ports("unseen")), ([port], [1]))
        assert checks_of(one, "web") == checks_of(one, "unseen") == []
